# An apply on a cluster of an earlier mesostack. The part needs a zone without a cluster, and leaves none.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

has_task() { [ "$(addresses web)" = "$1" ]; }

# This program takes over a cluster that the program RELEASED has made.
part_released() {
    local task
    : "${RELEASED:?set it to the path of an earlier mesostack program}"
    write_file 3 1 'agent_data_disk = "2GB"' '[[cluster.group]]' 'name = "other"' 'agents = 1' \
        '[mesos.agent]' 'resources = { mem = "1GB" }' '[tasks]' 'limits = false' 'docker = false' \
        '[ingress]' "allow = [\"198.18.$number.1\"]"
    need "image build by the released program" build_image "$RELEASED"
    need "apply by the released program" "$RELEASED" apply --yes
    check "status before the first apply" mesostack status --wait-healthy 2m
    log_in
    need "a web server" runs web
    task=$(addresses web)
    write_schedule nightly @daily true
    "$RELEASED" apps start --help >/dev/null 2>&1 ||
        check "a schedule needs the apply" ends_with 1 "mesostack apply" mesostack apps deploy nightly.json
    check "apply" guide updating-mesostack apply
    check "a schedule is deployed" mesostack apps deploy nightly.json
    check "the schedule runs" mesostack apps start /shop/nightly
    check "the task has kept running" within 60 has_task "$task"
    check "plan has no changes, and the cluster is healthy" guide updating-mesostack check
    check "destroy" mesostack destroy --yes --delete-data-disks
}
