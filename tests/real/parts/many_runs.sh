# What years do to a cluster, brought about at once: many ended runs, and certificates that end.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and tasks expand their commands

# lasts DAYS PORT: succeeds if the public address has a certificate of the cluster's authority that lasts these days.
lasts() {
    local host=${marathon_url#*//}
    openssl s_client -connect "${host%:*}:$2" -CAfile first.pem -verify_return_error </dev/null 2>/dev/null |
        openssl x509 -noout -checkend $(($1 * 86400))
}

ends_soon() { lasts 10 "$1" && ! lasts 30 "$1"; }

# connects_from_namespace PORT: connects to the master through the agent's forwarding, as a task in a bridge network does.
connects_from_namespace() {
    in_machine agent-1 bash -ec '
        trap "ip link delete outside; ip netns delete task; nft delete table ip task" EXIT
        ip netns add task
        ip link add outside up type veth peer inside netns task
        ip address add 192.168.77.1/30 dev outside
        ip -n task address add 192.168.77.2/30 dev inside
        ip -n task link set inside up
        ip -n task route add default via 192.168.77.1
        echo 1 >/proc/sys/net/ipv4/ip_forward
        nft "table ip task { chain out { type nat hook postrouting priority srcnat; iifname outside masquerade; }; }"
        nsenter --net=/run/netns/task timeout 10 bash -c ": </dev/tcp/$0/$1"' "$zookeeper_address" "$1"
}

# Lets an application crash once, and then run.
crash_once() {
    write_small once "test -e /tmp/crashed-$$ && exec sleep infinity; touch /tmp/crashed-$$; echo last words; exit 3"
    marathon /v2/apps -d @once.json >/dev/null && within "$patience" ends_with 0 "last words" mesostack apps logs /once --ended
}

start_runs() { for _ in $(seq "$1"); do mesostack apps start /shop/yearly >/dev/null 2>&1 || return; done; }
count_sandboxes() { in_machine agent-1 find /var/lib/mesos/agent/slaves -mindepth 5 -maxdepth 5 -name '*-run-*' | wc -l; }
has_few_sandboxes() { [ "$(count_sandboxes)" = 12 ]; }

# milliseconds COMMAND…: prints the time that a command takes.
milliseconds() {
    local started=${EPOCHREALTIME//[.,]/}
    "$@" >/dev/null 2>&1 </dev/null && echo $(((${EPOCHREALTIME//[.,]/} - started) / 1000))
}

# compares_times ARGUMENT…: notes the medians of a command on both clusters. The clusters take turns, so both have the same load.
compares_times() {
    local file
    rm -f {new,mesostack}.times
    for _ in $(seq 11); do
        for file in new mesostack; do milliseconds mesostack --file "$file.toml" "$@" >>"$file.times" || return; done
    done
    note "$*: $(sort -n new.times | sed -n 6p) ms on a new cluster, $(sort -n mesostack.times | sed -n 6p) ms after 10,000 runs"
}

# Prints the processor time in seconds of mesostack's programs on the agent during two minutes, with that of ended programs.
agent_seconds() {
    local ticks='for one in 1 $(pgrep -f "^/usr/bin/python3|^python3"); do cut -d ")" -f 2 /proc/$one/stat; done |
        awk "NR > 1 { sum += \$12 + \$13 } { sum += \$14 + \$15 } END { print sum }"'
    in_machine agent-1 bash -c "ticks() { $ticks; }; before=\$(ticks); sleep 120; echo \$((\$(ticks) - before))" | awk '{ print $1 / 100 }'
}

# Prints the median of the processor time in seconds that one start of `upkeep` takes on the master.
upkeep_seconds() {
    in_machine master-1 bash -c 'cd /etc/mesostack/upkeep && TIMEFORMAT="%U %S" &&
        for _ in {1..5}; do time python3 -B -m upkeep settings.json >/dev/null || exit; done 2>&1' |
        awk '{ print $1 + $2 }' | sort -n | sed -n 3p
}

# Notes the figures of bench/README.md. They depend on the host, so they fail no check.
notes_costs() {
    local seconds
    sed 's/^\[cluster\]$/&\nname = "new"/' mesostack.toml >new.toml
    printf '%s\n' '[network]' 'name = "new"' >>new.toml
    mesostack --file new.toml apply --yes && mesostack --file new.toml apps deploy yearly.json once.json &&
        compares_times status && compares_times apps && compares_times apps start /shop/yearly &&
        mesostack --file new.toml destroy --yes &&
        seconds=$(agent_seconds) && note "the agent's programs need $seconds s in 120 s" &&
        seconds=$(upkeep_seconds) && note "upkeep on the master needs $seconds s each minute"
}

part_many_runs() {
    local zookeeper_address
    # The agent has the address after the master's, which the firewalls must not take for that of a further master.
    write_file 1 1 'first_agent = 21' "${in_containers[@]}" 'max_completed_executors_per_framework = 5' \
        '[tasks]' 'limits = false' 'docker = false' '[ingress]' "allow = [\"198.18.$number.1\"]"
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in && cp cluster.pem first.pem
    need "the steps on nodes" send_steps master-1 agent-1
    check "a new cluster's ZooKeeper needs a login" is_refused_znode /new
    check "a forwarded connection reaches Mesos" connects_from_namespace 5050
    check "a forwarded connection cannot ask for tickets" ends_with 124 "" connects_from_namespace 5051
    check "audit" mesostack audit
    write_schedule yearly '0 0 29 2 *' true
    need "a schedule" mesostack apps deploy yearly.json
    need "an application crashes once" crash_once
    need "more runs than the agent lists" start_runs 10
    check "the crashed task's output is found" ends_with 0 "last words" mesostack apps logs /once --ended
    need "copies of a run in ZooKeeper" step_on master-1 add-runs 9990
    # The timer would delete the copies of the agent's records before their sandboxes exist.
    in_machine agent-1 systemctl stop mesostack-upkeep.timer
    need "copies of a run on the agent" step_on agent-1 add-sandboxes 9990
    in_machine agent-1 systemctl start mesostack-upkeep.timer
    need "a run after the copies" start_runs 1
    check "the old versions are deleted" within 300 has_fewer_versions_than 200
    check "the old sandboxes are deleted" within 300 has_few_sandboxes
    check "the costs after 10,000 runs" notes_costs
    in_machine master-1 systemctl stop mesostack-upkeep.timer
    need "the certificates end in 20 days" step_on master-1 shorten-certificates 20
    for port in 8080 443; do check "port $port has the short certificate" within 60 ends_soon "$port"; done
    check "status --strict fails" within 60 ends_with 3 certificate mesostack status --strict
    in_machine master-1 systemctl start mesostack-upkeep.timer
    check "the gateway's certificate is renewed" within 120 lasts 800 8080
    check "the ingress' certificate is renewed" within 120 lasts 800 443
    check "status --strict" within 60 mesostack status --strict
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
