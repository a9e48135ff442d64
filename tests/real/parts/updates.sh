# Updates of the distribution: in a build, on running nodes, and with the monthly recipe of the guide.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

refresh_metrics() { in_machine "$1" systemctl start mesostack-updates.service; }
waiting_updates() { in_machine "$1" apt-get -s dist-upgrade | grep -c ^Inst; }
node_metrics() { curl --noproxy '*' --config cluster.curl -fsS "https://$public:5050/metrics/$(address_of "$1")/node"; }
node_has_metric() { node_metrics "$1" | grep -E "$2"; }
boots() { in_machine master-1 cat /etc/machine-id && in_machine agent-1 cat /etc/machine-id; }
image_count() { mesostack image list --json | jq length; }
monthly() { guide updates monthly; }

make_image_old() {
    local node
    for node in master-{1,2,3} agent-1; do
        in_machine "$node" sed -i "s/\"built\":\"[^T]*/\"built\":\"$(date -u -d '62 days ago' +%F)/" /etc/mesostack/manifest.json
    done
}

check_outdated_nodes() {
    check "audit cannot know the updates of new nodes" ends_with 0 "master-3, agent-1: waiting updates are unknown" mesostack audit
    check "status has no remark on a new image" says_not "days old" mesostack status
    make_image_old && refresh_metrics master-1
    note "updates that wait without image.updates: $(waiting_updates master-1)"
    check "status remarks on an old image" ends_with 0 "master-3, agent-1 is 62 days old" mesostack status
    check "audit names security updates" ends_with 0 "master-1: security updates are waiting" mesostack audit
    # A container's root is an overlay, which shows a file as deleted only if the container itself has written that file.
    in_machine master-1 sh -c 'apt-get -qqy install libssl3 && systemctl restart mesos-gateway && apt-get -qqy reinstall libssl3' >/dev/null
    check "audit names a replaced library" ends_with 0 "master-1: processes still use replaced libraries: lib" mesostack audit
    refresh_metrics master-1
    check "the metrics have the updates" node_has_metric master-1 '^apt_upgrades_pending.*security.* [1-9]'
    check "the metrics have the library" node_has_metric master-1 '^node_processes_linking_deleted_libraries.*lib(ssl|crypto)'
    check "the metrics have the image's time" node_has_metric master-1 '^mesostack_image_built_timestamp_seconds 1'
    check "a timer writes the metrics" in_machine agent-1 systemctl is-active mesostack-updates.timer
    check "the base's rsyslog does not run" prints inactive in_machine agent-1 systemctl is-active rsyslog.service
}

part_updates() {
    local BASE=outdated public before node
    need "a base with outdated packages" make_base "$BASE"
    write_file 3 1 "${with_tasks[@]}"
    sed -i 's/^\[image\]$/&\nupdates = false/' mesostack.toml
    need "image build without updates" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    need "a web server" runs web
    check_outdated_nodes
    sed -i '/^updates = false$/d' mesostack.toml
    need "the monthly recipe names the new packages, and upgrades" ends_with 0 "~ libssl3:" monthly
    for node in master-{1,2,3} agent-1; do
        refresh_metrics "$node"
        check "no update waits on $node" prints 0 waiting_updates "$node"
    done
    check "audit has no remark" says_not remark mesostack audit
    check "the web server answers" starts_working web
    before=$(boots)
    check "the next month makes no template" ends_with 0 "no package has changed" monthly
    check "no node was replaced" prints "$before" boots
    check "two images are kept" prints 2 image_count
    check "prune deletes the earlier image" ends_with 0 "1 image deleted" mesostack image prune --keep 1 --yes
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}

# Succeeds if the build has installed a kernel, and the test machine has booted that kernel.
boots_new_kernel() {
    local booted
    mesostack image build --deadline 3h --verbose 2>&1 | tee build.log | tail -n 20 || return
    booted=$(sed -n 's/.*kernel: \([0-9].*\)/\1/p' build.log)
    note "the test machine has booted $booted; $(grep -m 1 -o '[0-9]\+ upgraded' build.log)"
    [ -n "$booted" ] && grep -F "Setting up linux-image-$booted " build.log
}

part_new_kernel() {
    local disk_base
    need "a disk image becomes a template" add_disk_image
    BASE=$disk_base write_file 1 1
    # The kernel does not depend on Mesos, whose checks take long on an emulated processor.
    sed -i 's/^packages = .*/packages = "standin"\noffering = "Medium Instance"/' mesostack.toml
    need "image build" boots_new_kernel
}
