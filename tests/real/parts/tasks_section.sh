# Applications in a cluster without [tasks], and after the cluster has got that section.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# A file without [tasks]. RELEASED names another program that makes this cluster.
part_plain() {
    local name
    # The later parts need tasks that run as root.
    write_file 3 3 "${in_containers[@]}" '[marathon]' 'mesos_user = "root"'
    need "image build" build_image "${RELEASED:-$program}"
    need "apply" "${RELEASED:-$program}" apply --yes
    note "programs: $(mesostack image list --json | jq -r '.[0].label.programs | "\(.mesos), \(.marathon)"')"
    log_in
    for name in "${eight[@]}"; do start "$name" 2>/dev/null || true; done
    check "without [tasks]: command" starts_working command
    if [ -z "${RELEASED:-}" ]; then
        for name in web pod; do check "without [tasks]: $name" starts_working "$name"; done
    fi
    sleep 45
    for name in "${eight[@]}"; do
        note "without [tasks]: $name $(works "$name" && echo works || echo "fails: $(reason "$name")")"
    done
    check "status names an application that does not start" ends_with 0 /docker mesostack status
    remove "${eight[@]:1}"
}

# The running cluster takes [tasks] on, as far as containers can.
part_tasks() {
    local name
    write_file 3 3 '[tasks]'
    log_in
    check "another user for Marathon's tasks is refused" ends_with 1 'user = "root"' mesostack apply --yes
    write_file 3 3 "${with_tasks[@]}"
    check "plan says what restarts" ends_with 2 restart mesostack plan
    need "apply with [tasks]" mesostack apply --yes
    need "image build" mesostack image build
    need "upgrade" mesostack upgrade --yes
    check "the application of before answers" starts_working command
    for name in web pod checks fetch volume; do check "$name" runs "$name"; done
    check "no daemon of a master runs as root" daemons_are_unprivileged
    check "verify" mesostack verify
    remove pod checks fetch command
}

daemons_are_unprivileged() {
    local users
    users=$(mesostack ssh master-1 -- ps -C java,mesos-master -o uid= </dev/null) || return
    [ "$(wc -w <<<"$users")" = 3 ] && ! grep -qw 0 <<<"$users"
}
