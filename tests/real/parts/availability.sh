# The availability of six web servers that need 20 s to start, and of the APIs, during upgrades and changes of the masters.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# Runs a command on the virtual router, which outlasts all nodes.
on_router() { ip netns exec "$zone-r-${network//-/}" "$@"; }

# Prints how many web servers answer, about once a second. It asks every task that Marathon has ever listed.
count_answers() {
    local urls network
    network=$(cloud listVirtualMachines | jq -r '.[].virtualmachine[0].nic[0].networkid')
    : >servers.urls
    while :; do
        marathon /v2/apps/slow/tasks --max-time 1 2>/dev/null |
            jq -r '.tasks[] | select(.ipAddresses[0]) | "http://\(.ipAddresses[0].ipAddress):\(.ports[0])/"' 2>/dev/null |
            sort -u -o servers.urls - servers.urls || true
        mapfile -t urls <servers.urls
        on_router curl --noproxy '*' -s --no-progress-meter --parallel --parallel-immediate --connect-timeout 2 --max-time 10 "${urls[@]}" |
            grep -c hello || true
        sleep 1
    done
}

has_six() { [ "$(addresses slow | wc -l)" = 6 ] && [ "$(marathon /v2/apps/slow | jq .app.instances)" = 6 ]; }

# keeps_six COMMAND…: succeeds if six web servers answer all the time, and the application has six instances afterwards.
keeps_six() {
    local counter status=0 fewest
    within 300 has_six || return
    count_answers >answers &
    counter=$!
    "$@" || status=1
    kill "$counter"
    fewest=$(sort -n answers | head -n 1)
    note "web servers that answered: $fewest to $(sort -n answers | tail -n 1), in $(wc -l <answers) rounds"
    [ "$status" = 0 ] && [ "$fewest" -ge 6 ] && has_six && mesostack plan
}

# upgrade_killed_at PATTERN OPTION…: runs an upgrade, and kills it at its first event with this pattern.
upgrade_killed_at() {
    local run
    : >events
    "$program" upgrade --yes --json --lease 30s --wait "${@:2}" >>events &
    run=$!
    until grep -qE "$1" events; do
        kill -0 "$run" 2>/dev/null || { echo "the upgrade has ended without an event with $1" && return 1; }
        sleep 0.2
    done
    kill -KILL "$run"
    wait "$run" 2>/dev/null
    note "killed at '$1', with $(marathon /v2/apps/slow 2>/dev/null | jq .app.instances) instances"
}

upgrade_killed_five_times() {
    local point
    for point in 'to have 8 healthy' '"started".*"drain mesos-agent' '"started".*"set up mesos-master' \
        '"done".*"let mesos-agent-2 leave' '"started".*"set up mesos-agent-3'; do
        upgrade_killed_at "$point" "$@" || return
    done
    mesostack upgrade --yes --wait "$@"
}

# The part needs a zone without a cluster, and forbids its users to expunge machines.
part_availability() {
    local images
    start_zone --stock
    write_file 3 3 "${with_tasks[@]}"
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    remove slow
    need "another image" mesostack image build
    mapfile -t images < <(mesostack image list --json | jq -r '.[].id')
    start slow
    check "an upgrade keeps six web servers" keeps_six with_gaps upgrade mesostack upgrade --yes
    remove slow
    # Each agent has memory for two of these, so the cluster is full.
    change='.mem = 350' start slow
    within 300 has_six
    check "a full cluster refuses an upgrade" ends_with 1 --surge mesostack upgrade --yes --image "${images[1]}"
    check "an upgrade with --surge, killed five times, keeps six web servers" \
        keeps_six upgrade_killed_five_times --surge --image "${images[1]}"
    remove slow
    check "3 to 5 masters" with_gaps "3 → 5 masters" change_masters 5
    check "5 to 3 masters" with_gaps "5 → 3 masters" change_masters 3
}
