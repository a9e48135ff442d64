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
