# The parts that look at a cluster right after its first apply. Each needs a zone without a cluster, and leaves none.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# An apply that has succeeded leaves nothing to wait for.
part_first_applies() {
    local round
    write_file 3 3 "${in_containers[@]}"
    need "image build" build_image "$program"
    for round in $(seq "${ROUNDS:-10}"); do
        need "apply $round" mesostack apply --yes
        check "status right after apply $round says healthy" mesostack status
        need "destroy $round" mesostack destroy --yes
    done
}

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
    check "apply" mesostack apply --yes
    check "the task has kept running" within 60 has_task "$task"
    check "plan has no changes" ends_with 0 "no changes" mesostack plan
    check "status" mesostack status --wait-healthy 2m
    check "destroy" mesostack destroy --yes --delete-data-disks
}
