# The parts of the run. Each continues with the cluster of the one before.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables
# Agents in containers see the host's memory, and have no cgroups of their own.
in_containers=('[mesos.agent]' 'resources = { mem = "1GB", disk = "2GB" }')
# Mesos never lets a framework change its user.
with_tasks=("${in_containers[@]}" '[tasks]' 'limits = false' 'docker = false' 'user = "root"')
with_kernel=('[[cluster.group]]' 'name = "kernel"' 'agents = 1' 'offering = "t1.qemu"' 'mesos = { resources = { cpus = 4 } }'
    '[tasks]' 'registry_logins = "docker.json"')

# build_image PROGRAM: builds an image, unless a kept zone's newest one has the recipe.
build_image() {
    [ "$("$1" image list --json | jq -r '.[0].label.recipe')" = "$("$1" image validate --json | jq -r .recipe)" ] || "$1" image build
}

# A file without [tasks]. RELEASED names another program that makes this cluster.
part_plain() {
    local name
    write_file 3 3 "${in_containers[@]}"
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

# operation NAME COMMAND…: a command after which the cluster is healthy, and the applications answer.
operation() { check "$1" and_serves "${@:2}"; }
and_serves() {
    "$@" && mesostack status --wait-healthy 5m && log_in && starts_working web && starts_working volume &&
        [ "$(ask volume data/id)" = "$volume_id" ]
}

restore_brings_back() { mesostack backup backup.tar.gz && remove web && mesostack restore --yes backup.tar.gz; }
change_masters() { write_file "$1" 3 "${with_tasks[@]}" && mesostack apply --yes; }
heal_without() { destroy_machine "$1" && mesostack heal --yes; }
recover_without() { destroy_machine "$1" && destroy_machine "$2" && mesostack recover --yes; }

pod_instance() { marathon /v2/pods/pod::status | jq -c '[.instances[].containers[].containerId]'; }
rotate_keeps_pod() {
    local before
    runs pod && before=$(pod_instance) && mesostack rotate --yes && log_in && starts_working pod &&
        [ "$(pod_instance)" = "$before" ] && remove pod
}

verify_fails_without_curl() {
    local agent status=0
    for agent in agent-{1,2,3}; do mesostack ssh "$agent" -- sudo mv /usr/bin/curl /usr/bin/curl.moved; done
    ends_with 3 curl mesostack verify || status=1
    for agent in agent-{1,2,3}; do mesostack ssh "$agent" -- sudo mv /usr/bin/curl.moved /usr/bin/curl; done
    return "$status"
}

# Each day-two command, beside a web server and a persistent volume.
part_operations() {
    local with_volume other
    write_file 3 3 "${with_tasks[@]}"
    log_in
    volume_id=$(ask volume data/id)
    with_volume=$(addresses volume | sed 's/^mesos-//; s/[.:].*//')
    other=$(printf '%s\n' agent-{1,2,3} | grep -vx "$with_volume" | head -n 1)
    operation "verify fails on agents without curl" verify_fails_without_curl
    operation "replace keeps a volume" ends_with 1 --destroy-volumes mesostack replace --yes "$with_volume"
    operation "replace $other" mesostack replace --yes "$other"
    operation "rotate leaves a pod running" rotate_keeps_pod
    operation "rotate --all" mesostack rotate --all --yes
    check "audit" mesostack audit
    operation "backup and restore" restore_brings_back
    operation "heal of a destroyed agent" heal_without "$other"
    operation "recover after two masters were destroyed" recover_without master-2 master-3
    operation "3 to 5 masters" change_masters 5
    operation "5 to 3 masters" change_masters 3
    check "replace --destroy-volumes" mesostack replace --yes --destroy-volumes "$with_volume"
}

on_agent() { mesostack ssh "$(mesostack output --json | jq -r '.agents[0].name')" -- "$@" </dev/null; }

# The web server's cgroup keeps its limits when systemd restarts the agent. Mesos adds 32 MB and 0.1 processors for the executor.
limits_stay() {
    on_agent sudo systemctl daemon-reload && on_agent sudo systemctl restart mesos-agent && mesostack status --wait-healthy 5m &&
        starts_working web && sleep 10 && ends_with 0 '100663296 60000' ask web limits
}

# An emulated agent cannot start all of verify's tasks at once. This application leaves room for two.
verify_in_turns() {
    local status=0
    marathon /v2/apps -d '{"id": "/idle", "cmd": "exec sleep infinity", "cpus": 3.8, "mem": 32}' >/dev/null &&
        within "$patience" has_no_deployment && mesostack verify --deadline 20m --image "$open_registry/web:v2s2" || status=1
    remove idle
    return "$status"
}

has_image() { [[ $(on_agent sudo docker image ls) == *"$private_registry"* ]]; }
has_no_image() { on_agent true && ! has_image; }

full_disk_loses_images() {
    local free
    free=$(on_agent df --output=avail -k / | tr -dc 0-9)
    has_image && on_agent sudo docker container prune --force && on_agent sudo fallocate -l $((free * 85 / 100))K /full &&
        within 300 has_no_image && on_agent sudo rm /full
}

# Builds an image with limits and Docker. Fails on Debian 13 with Apache Mesos, where the build has to refuse them.
build_with_limits() {
    if [ "${BASE:-}" = debian-13 ] && ! is_clusterd; then
        check "image build refuses limits and Docker" ends_with 1 'needs cgroup v1' mesostack image build
        return 1
    fi
    need "image build with limits and Docker" build_image "$program"
}

# The running cluster gets limits and Docker, on an agent with a kernel of its own.
part_limits() {
    local name
    patience=600
    start_zone --qemu
    log_in
    remove "${eight[@]}"
    write_file 3 0 "${with_kernel[@]}" 'user = "root"'
    build_with_limits || return 0
    need "apply with an agent under QEMU" mesostack apply --yes --destroy-volumes
    for name in memory docker; do check "the cluster of before: $name" runs "$name"; done
    need "destroy" mesostack destroy --yes
}

# A new cluster with all of [tasks], and one agent with a kernel of its own.
part_kernel() {
    local name
    patience=600
    start_zone --qemu
    write_file 1 0 "${with_kernel[@]}"
    # With limits, ClusterD 0.9 cannot run the command checks of pods.
    if is_clusterd; then change='del(.containers[]?.healthCheck | select(.exec))'; fi
    build_with_limits || return 0
    need "apply of a new cluster" mesostack apply --yes
    log_in
    for name in "${eight[@]}" host; do
        check "with [tasks]: $name" runs "$name"
        [ "$name" != memory ] || note "memory: $(reason memory)"
        [ "$name" != web ] || check "tasks run as nobody" is_running_as web nobody
        [ "$name" != web ] || check "limits stay when the agent restarts" limits_stay
        remove "$name"
    done
    check "verify with limits and Docker" verify_in_turns
    check "a full disk loses its unused images" full_disk_loses_images
    check "audit" mesostack audit
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --destroy-volumes
}
