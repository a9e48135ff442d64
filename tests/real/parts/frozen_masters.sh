# What `status` says while masters are frozen.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# has_one_problem TEXT: succeeds if `status` prints exactly one problem, which has this text.
has_one_problem() { ends_with 3 "$1" mesostack status | tee status.txt && [ "$(grep -c '^!' status.txt)" = 1 ]; }

part_frozen_masters() {
    local public node
    write_file 3 3 "${with_tasks[@]}" '[ingress]' "allow = [\"198.18.$number.1\"]"
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    has_three || start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 3'
    need "the deployment has ended" within 120 has_three
    need "an application answers" soon_says_hello routed web.example
    mesostack zone freeze --name "$zone" mesos-master-1
    check "a frozen master is one problem" within 90 has_one_problem "! master-1 does not answer"
    mesostack zone freeze --name "$zone" mesos-master-2
    check "two frozen masters are one problem" within 90 has_one_problem "! the majority of the masters is missing"
    check "the application keeps answering" soon_says_hello routed web.example
    for node in master-1 master-2; do mesostack zone thaw --name "$zone" "mesos-$node"; done
    check "the masters elect a leader by themselves" mesostack status --wait-healthy 5m
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
