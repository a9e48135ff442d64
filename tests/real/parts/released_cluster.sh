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
    check "apply" mesostack apply --yes
    check "the task has kept running" within 60 has_task "$task"
    check "plan has no changes" ends_with 0 "no changes" mesostack plan
    check "status" mesostack status --wait-healthy 2m
    check "destroy" mesostack destroy --yes --delete-data-disks
}

# Prints a line for each start of a service of the cluster, with its node and its unit.
starts_of_services() {
    local node
    for node in $(mesostack output --json | jq -r '(.masters + .agents)[].name'); do
        as_root_on "$node" systemctl show --property Id,InvocationID "'mesos*.service'" marathon.service zookeeper.service |
            awk -v RS= -v node="$node" '/InvocationID=./ { sub(/Id=/, ""); print node, $1, $2 }'
    done | sort
}

# restarts_only UNITS COMMAND…: notes the units that start during a command. Succeeds if all match the regular expression.
restarts_only() {
    starts_of_services >starts.txt && [ -s starts.txt ] && "${@:2}" || return
    starts_of_services | comm -13 starts.txt - | cut -d' ' -f1,2 >restarted.txt
    note "restarted: $(awk '{ nodes[$2] = nodes[$2] " " $1 } END { for (unit in nodes) printf "%s on%s; ", unit, nodes[unit] }' restarted.txt)"
    ! cut -d' ' -f2 restarted.txt | grep -vxE "$1"
}

# Each program reads the nodes that the other program has set up, and no request fails during the change between them.
takes_over_under_requests() {
    local public failures
    check "status of the released nodes" mesostack status --wait-healthy 2m
    check "audit of the released nodes" mesostack audit
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 3 | .cpus = 0.1'
    need "an application answers" soon_says_hello routed web.example
    # Released agents lack mesostack-launches, which starts for the first time.
    check "no request fails during the first apply of this program" \
        restarts_only '(mesos-gateway|mesostack-(watch|follower|resolver|launches|rotation|group-filter|encryption|encryption-rules)).service' \
        fails_no_request "first apply" mesostack apply --yes
    check "status by the released program" "$RELEASED" status
    check "audit by the released program" "$RELEASED" audit
    sed -i 's/^\[ingress\]$/&\nnames = ["web.example"]/' mesostack.toml
    check "a new certificate restarts nothing" restarts_only none fails_no_request "a new certificate" mesostack apply --yes
    check "the new certificate is served" within 10 says_hello secure web.example cluster.pem
    remove web
}
