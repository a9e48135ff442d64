# A node's user-data and its SSH host keys. The part needs a zone without a cluster, and leaves none.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

keyed_nodes=(master-1 agent-1)

# Prints a script that keeps writing to the file `reached` what its user reaches.
trial_script() {
    cat <<END
connects() { timeout 2 bash -c ": </dev/tcp/\$1/\$2"; }
while sleep 1; do {
    wget -q -T 2 -t 1 -O - http://172.16.0.1/latest/user-data | grep -q ed25519_private && echo user-data
    connects 172.16.0.1 8080 && echo password
    grep -rqs ed25519_private /var/lib/cloud /run/cloud-init && echo copy
    connects 172.16.0.1 53 && echo dns
    connects $servers 80 && echo internet
    connects $public 8080 && echo public
} | xargs >reached.new; mv reached.new reached; done
END
}

try_in_task() { change=".user = \"nobody\" | .cmd = $(trial_script | jq -Rs '"(" + . + ") & "') + .cmd" runs web; }

# Runs the script as nobody behind a bridge with the layout of Docker's. Agents in containers have no bridge networks for tasks.
try_behind_bridge() {
    # shellcheck disable=SC2016 # the machine's shell expands it
    in_machine agent-1 bash -ec 'echo "$0" >/run/trial.sh
        ip link add trial up type bridge; ip address add 192.168.200.1/24 dev trial
        ip netns add trial; ip link add trial-task master trial up type veth peer name eth0 netns trial
        ip -n trial address add 192.168.200.2/24 dev eth0; ip -n trial link set eth0 up; ip -n trial route add default via 192.168.200.1
        echo 1 >/proc/sys/net/ipv4/ip_forward
        nft "table ip trial { chain out { type nat hook postrouting priority srcnat; ip saddr 192.168.200.0/24 masquerade; }; }"
        systemd-run --uid nobody -p NetworkNamespacePath=/run/netns/trial -p RuntimeDirectory=trial --working-directory /run/trial \
            bash /run/trial.sh' "$(trial_script)"
}

# tasks_reach WORDS: succeeds if the task and the process behind the bridge reach exactly these places.
tasks_reach() { within 90 prints "$1" ask web reached && within 60 prints "$1" in_machine agent-1 cat /run/trial/reached; }

forwarded_port() { mesostack output --json | jq -r --arg name "$1" '(.masters + .agents)[] | select(.name == $name) | .ssh_port'; }
shown_key_of() { ssh-keyscan -T 30 -t ed25519 -p "$(forwarded_port "$1")" "$public" 2>/dev/null | cut -d ' ' -f 3 | grep .; }
shown_keys() { for node in "${keyed_nodes[@]}"; do shown_key_of "$node" || return; done; }
user_data_of() { cloud getVirtualMachineUserData "virtualmachineid=$(machine_id "$1")" | jq -r '.[].virtualmachineuserdata.userdata' | base64 -d; }

# Succeeds if each node shows a key that its user-data lacks, and OpenSSH logs in with the exported file.
have_own_keys() {
    local node key text
    mesostack export ssh-config >exported || return
    for node in "${keyed_nodes[@]}"; do
        key=$(shown_key_of "$node") && text=$(user_data_of "$node") && [[ $text == *ed25519_public* && $text != *"$key"* ]] &&
            ssh -n -F exported -o BatchMode=yes "$node" true || return
    done
}

# changes_keys NUMBER COMMAND…: succeeds if the command gives this number of nodes another key, and mesostack knows all keys.
changes_keys() {
    shown_keys >keys.before && "${@:2}" && have_own_keys && [ "$(shown_keys | grep -cvxFf keys.before)" = "$1" ]
}

# with_first_key NODE COMMAND…: runs a command while a node shows the key of its user-data.
with_first_key() {
    in_machine "$1" sh -c 'rm /etc/ssh/sshd_config.d/00-mesostack-host-key.conf && systemctl restart ssh' && "${@:2}"
}
first_fingerprint() { in_machine "$1" ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub | cut -d ' ' -f 2; }

# Kills a revocation while the record has two keys of a node.
kill_revocation() {
    local pid status=0
    has_two_keys() { [ "$(cloud listTags resourcetype=Network | grep -o 'mesostack\.sshkey.\.mesos-agent-1' | wc -l)" = 2 ]; }
    # systemctl waits for this command, and so the agent's script does not end.
    in_machine agent-1 sh -c 'mkdir -p /run/systemd/system/ssh.service.d &&
        printf "[Service]\nExecStartPost=/bin/sleep 15\n" >/run/systemd/system/ssh.service.d/slow.conf && systemctl daemon-reload' || return
    "$program" rotate --revoke --yes --lease 40s &
    pid=$!
    within 120 has_two_keys || status=1
    kill -KILL "$pid"
    wait "$pid" || true
    in_machine agent-1 sh -c 'rm -r /run/systemd/system/ssh.service.d && systemctl daemon-reload' && has_two_keys && return "$status"
}

# Reboots the agent with a cloud-init that writes the host key of the user-data at each boot, as some templates do.
reboots_with_first_key() {
    in_machine agent-1 sh -c 'sed -i "s/^ *- ssh$/ - [ssh, always]/" /etc/cloud/cloud.cfg && grep -q "ssh, always" /etc/cloud/cloud.cfg &&
        touch /run/before-the-reboot' && restart_machine agent-1 &&
        within 120 is_down agent-1 && within 300 has_booted agent-1 && mesostack status --wait-healthy 5m
}

gets_protection_of_user_data() {
    check "tasks of the released program reach the user-data" tasks_reach "user-data password $1"
    check "audit names the key" ends_with 3 "trusts the SSH host key that is in the user-data" mesostack audit
    check "audit names the bridge network" ends_with 3 "tasks in bridge networks reach the node's user-data" mesostack audit
    check "the plan names the exported files" ends_with 2 "\`known-hosts\` and \`ansible\` become outdated" mesostack plan
    mesostack export ssh-config >outdated
    shown_keys >keys.released
    need "apply does its work, and names the open choice" ends_with 1 "readable_host_keys = true" mesostack apply --yes
    check "apply has kept the keys" prints "$(cat keys.released)" shown_keys
    check "apply --secure gives new keys, and no service restarts" changes_keys 2 restarts_only none guide updating-mesostack secure
    check "the earlier export is refused" ends_with 255 "Host key verification failed" ssh -n -F outdated -o BatchMode=yes agent-1 true
}

# The program RELEASED makes the cluster, if the variable is set.
part_host_keys() {
    local public open='dns internet public'
    write_file 1 1 "${with_tasks[@]}"
    [ -e key ] || ssh-keygen -q -t ed25519 -N '' -f key
    sed -i "s|^\[access\]\$|&\noperators = { ada = \"$(ssh-keygen -y -f key | cut -d ' ' -f 1,2)\" }|" mesostack.toml
    need "image build" build_image "${RELEASED:-$program}"
    need "first apply" "${RELEASED:-$program}" apply --yes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    # The router lets only allowed addresses reach the public address, and nodes have that address.
    sed -i "s|^allow = \[|&\"$public\", \"172.16.0.0/16\", |" mesostack.toml
    need "the nodes may use the public address" "${RELEASED:-$program}" apply --yes
    need "a task in the host's network" try_in_task
    need "a process behind a bridge" try_behind_bridge
    [ -z "${RELEASED:-}" ] || gets_protection_of_user_data "$open"

    check "each node has its own key" have_own_keys
    check "tasks reach DNS, the internet and the public address, and no user-data" tasks_reach "$open"
    check "root reaches the user-data" as_root_on agent-1 wget -q -T 10 -O /dev/null http://172.16.0.1/latest/user-data
    check "audit passes" mesostack audit
    in_machine agent-1 sh -c 'nft delete table ip mesostack-user-data && chmod o+r /var/lib/cloud/instance/user-data.txt'
    check "without the protection, tasks reach the user-data" tasks_reach "user-data password copy $open"
    for place in "tasks reach the node's user-data or password at 172.16.0.1:80" "tasks in bridge networks reach" "tasks can read"; do
        check "audit says: $place" ends_with 3 "$place" mesostack audit
    done
    check "a reboot keeps the keys" changes_keys 0 reboots_with_first_key
    need "a process behind a bridge, after the reboot" try_behind_bridge
    check "a reboot brings the protection back" tasks_reach "$open"

    check "the key of the user-data is refused" with_first_key agent-1 ends_with 1 "host key" mesostack ssh agent-1 -- true
    check "the agent gets its own key back" mesostack ssh agent-1 --restore-host-key "$(first_fingerprint agent-1)"
    check "a revocation is killed between two keys" kill_revocation
    check "the agent is reached meanwhile" within 60 as_root_on agent-1 true
    check "the next revocation replaces the keys" changes_keys 2 mesostack rotate --revoke --yes --wait=5m
    check "a machine that others have reinstalled gets a new key" changes_keys 1 is_set_up_again agent-1
    check "a replaced machine gets a new key" changes_keys 1 mesostack replace agent-1 --yes --allow-outage
    check "audit passes at the end" mesostack audit
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
