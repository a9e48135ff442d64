# The health of a cluster right after its first apply. The part needs a zone without a cluster, and leaves none.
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

was_set_up_at_boot() { as_root_on "$1" grep -w restarted /var/log/cloud-init-output.log && as_root_on "$1" systemctl is-active mesostack-watch; }

# The nodes of an unprotected cluster get their files as user-data. A master's files are close to the limit of its size.
part_user_data() {
    local node
    write_file 3 1 "${in_containers[@]}" '[security]' {tls,password,authentication,firewall}' = false'
    sed -i 's/^\[access\]$/&\nbootstrap = "user-data"/' mesostack.toml
    need "image build" build_image "$program"
    # A set-up over SSH could come before that of cloud-init.
    need "the machines" mesostack apply --yes --only infrastructure
    for node in master-1 agent-1; do check "cloud-init has set up $node" within 120 was_set_up_at_boot "$node"; done
    need "apply" mesostack apply --yes
    check "an application answers" mesostack verify
    need "destroy" mesostack destroy --yes
}
