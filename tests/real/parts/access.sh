# Operators, named logins and secrets on nodes from a base that follows CloudStack's guide for templates.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# write_access_file MASTERS AGENTS: writes the file with the login in `account`, and with ada and the people in `listed`.
write_access_file() {
    local name list=
    for name in ada "${!listed[@]}"; do list+="${list:+, }$name = \"$name.pub\""; done
    write_file "$1" "$2" "${with_tasks[@]}"
    sed -i "s|^private_key = .*|private_key = \"ada\"\nuser = \"$account\"\noperators = { $list }|" mesostack.toml
}

# logs_in KEY ACCOUNT NODE: logs in with OpenSSH. If the key is refused, it tries the template's password.
logs_in() {
    local port=$((${3#*-} + 2221))
    [[ $3 == agent-* ]] || port=$((port - 1000))
    echo "node $(in_machine "$3" sh -c 'cat /etc/ssh/mesostack_host_key.pub 2>/dev/null || cat /etc/ssh/ssh_host_ed25519_key.pub')" >node.hosts
    SSH_ASKPASS=$work/type-password SSH_ASKPASS_REQUIRE=force ssh -nq -F none -i "$1" -p "$port" -o IdentitiesOnly=yes -o ConnectTimeout=30 \
        -o "NumberOfPasswordPrompts=${prompts:-1}" -o UserKnownHostsFile=node.hosts -o HostKeyAlias=node "$2@$public" true
}

# accounts_of KEY NODE: prints the accounts with a shell to which a person can log in.
accounts_of() {
    local name
    for name in $(in_machine "$2" sed -n '/sh$/s/:.*//p' /etc/passwd); do ! logs_in "$1" "$name" "$2" || printf '%s ' "$name"; done
}

# admits_exactly NODE…: succeeds if the listed people reach the login and root, and the others reach no account.
admits_exactly() {
    local node name found
    for node in "$@"; do
        for name in ada bob eve; do
            found=$(accounts_of "$name" "$node")
            echo "$node admits $name as: ${found:-nobody}"
            if [[ $name == ada || -v listed[$name] ]]; then [[ $found == *root* && $found == *"$account"* ]]; else [ -z "$found" ]; fi || return
        done
    done
}

has_run_cloud_init() { in_machine "$1" test -e /run/cloud-init/result.json 2>/dev/null; }
reboot_node() { cloud_job rebootVirtualMachine "id=$(machine_id "$1")" >/dev/null && within 300 has_run_cloud_init "$1"; }
secret_on() { in_machine "$1" cat /etc/task-secrets/nobody/DATABASE_URL 2>/dev/null || echo none; }
set_secret() { mesostack secrets set DATABASE_URL --user nobody --yes "${@:2}" <<<"$1"; }
login_state() { if [ -e ci.curl ] && gets 200 ci "$marathon_url/v2/apps"; then echo added; else echo none; fi; }
application_answers() { mesostack status --wait-healthy 10m && log_in && starts_working web; }

# disturbed ARGUMENT…: runs mesostack, and draws whether it is killed and whether an agent is cut off or reboots meanwhile.
disturbed() {
    local agent=agent-$((RANDOM % 2 + 1)) fault=$((RANDOM % 5)) seconds=$((RANDOM % 12 + 2)) status=0 rebooting=
    case $fault in
    0) mesostack zone cut --name "$zone" "mesos-$agent" && seconds=20 ;;
    1) reboot_node "$agent" & rebooting=$! seconds=600 ;;
    2) ;;
    *) seconds=600 ;;
    esac
    echo "\$ mesostack $*, with the fault $fault of $agent, killed after $seconds s"
    timeout --signal KILL "$seconds" "$program" "$@" --yes --lease 20s --wait=10m </dev/null || status=$?
    [ -z "$rebooting" ] || wait "$rebooting"
    [ "$fault" != 0 ] || mesostack zone reconnect --name "$zone" "mesos-$agent"
    return "$status"
}

toggle_operator() {
    if [[ -v listed[$1] ]]; then unset "listed[$1]"; else listed[$1]=1; fi
    write_access_file 1 2
}

# Draws a command. `secrets` and `logins` have the value of the last successful command, and those of unfinished later commands.
random_access_command() {
    local people=(bob eve) value=value-$RANDOM
    local name=${people[RANDOM % 2]}
    case $((RANDOM % 8)) in
    0 | 1 | 2) toggle_operator "$name"; disturbed apply || { toggle_operator "$name" && disturbed apply; } ;;
    3 | 4) echo "$value" >value && secrets+=" $value" && disturbed secrets set DATABASE_URL --user nobody --from value && secrets=$value ;;
    5) secrets+=" none" && disturbed secrets remove DATABASE_URL --user nobody && secrets=none ;;
    6) if [ "$logins" = added ]; then
        logins+=" none" && disturbed credentials remove ci && logins=none
    else
        logins+=" added" && disturbed credentials add ci --curl ci.curl && logins=added
    fi ;;
    7) mesostack replace "agent-$((RANDOM % 2 + 1))" --yes --wait=10m ;;
    esac
    has_access_or_is_named
}

# Checks each node that `status` does not name.
has_access_or_is_named() {
    local node named values=()
    named=$(mesostack status --json | jq -r '.remarks[]' | grep -E 'operators|last change') || true
    echo "status: ${named:-names no node}"
    for node in master-1 agent-{1,2}; do
        grep -qE "^($node|all nodes) .*operators" <<<"$named" || admits_exactly "$node" || return
        ! grep -q "^$node .*last change" <<<"$named" || continue
        if [ "$node" = master-1 ]; then
            [[ " $logins " == *" $(login_state) "* ]]
        else
            values+=("$(secret_on "$node")") && [[ " $secrets " == *" ${values[-1]} "* && ${values[0]} == "${values[-1]}" ]]
        fi || return
    done
}

removed_key_stays_out() {
    local node
    unset 'listed[eve]' && write_access_file 1 2
    if [ -n "${RELEASED:-}" ]; then
        need "the released program removes eve" "$RELEASED" apply --yes
        note "with the released program, eve's key logs in as: $(prompts=0 accounts_of eve agent-1)"
        reboot_node agent-1
        note "and after a reboot as: $(prompts=0 accounts_of eve agent-1)"
        note "the template's password logs in as: $(accounts_of bob agent-1)"
        check "status names the released nodes" ends_with 0 "agent-2 has missed a change" mesostack status --wait-healthy 5m
    fi
    need "apply without eve" mesostack apply --yes
    check "eve reaches no account" admits_exactly master-1 agent-{1,2}
    for node in master-1 agent-{1,2}; do need "$node reboots" reboot_node "$node"; done
    check "eve reaches no account after the reboots" admits_exactly master-1 agent-{1,2}
    need "the application answers after the reboots" application_answers
    check "audit" mesostack audit
}

missed_secret_is_named() {
    local text="agent-2 may lack the last change"
    need "a secret has the name of a variable" set_secret first
    write_access_file 1 1
    check "a secret removes no agent" ends_with 1 "removes no node" set_secret other
    write_access_file 1 2 && sed -i 's|^allow = .*|allow = ["198.18.0.0/16"]|' mesostack.toml
    check "a secret opens no port" ends_with 1 "firewall rule" set_secret other
    write_access_file 1 2
    mesostack zone cut --name "$zone" mesos-agent-2
    check "a secret reaches its deadline" ends_with 1 deadline set_secret second --deadline 40s
    mesostack zone reconnect --name "$zone" mesos-agent-2
    check "status names the agent" ends_with 0 "$text" mesostack status --wait-healthy 5m
    check "audit names the agent" ends_with 3 "$text" mesostack audit
    check "the list names the agent" ends_with 0 "$text" mesostack secrets list
    check "the list does not name the other agent" says_not agent-1 mesostack secrets list
    need "apply gives the agent the secret" mesostack apply --yes --wait=10m
    check "the agent has the secret" test "$(secret_on agent-2)" = second
}

recovery_keeps_logins() {
    write_access_file 3 2
    need "three masters" mesostack apply --yes --wait=10m
    need "a secret for the recovery" set_secret kept
    need "a login for the recovery" mesostack credentials add kept --login-file kept.login --yes
    need "recover" ends_with 0 "1 secret of applications" recover_without master-2 master-3
    check "the application answers after the recovery" application_answers
    check "the login file still works" ends_with 0 /web mesostack apps --login-file kept.login
    check "the secret is still listed" ends_with 0 DATABASE_URL mesostack secrets list
    check "the new masters admit only the operators" admits_exactly master-{1,2,3}
}

# `operator` is a group of Debian. With root as the login, cloud-init gives the keys to the template's default user too.
other_logins_work() {
    for account in operator root; do
        listed=([eve]=1) && write_access_file 1 0
        need "a cluster with the login $account" mesostack apply --yes
        public=$(mesostack output --json | jq -r .public_ip)
        listed=() && write_access_file 1 0
        need "apply without eve" mesostack apply --yes
        check "eve reaches no account beside $account" admits_exactly master-1
        need "destroy" mesostack destroy --yes
    done
}

part_access() {
    local -A listed=([eve]=1)
    local BASE=template-guide account=cloud-user seed=${SEED:-$RANDOM} secrets=second logins=none public name at
    for name in ada bob eve; do [ -e "$name" ] || ssh-keygen -q -t ed25519 -N '' -f "$name"; done
    install /dev/stdin type-password <<<$'#!/bin/sh\necho password'
    need "the base $BASE" make_base "$BASE"
    write_access_file 1 2
    need "image build" build_image "${RELEASED:-$program}"
    need "apply with ada and eve" "${RELEASED:-$program}" apply --yes
    public=$(mesostack output --json | jq -r .public_ip)
    log_in
    need "an application answers" runs web
    removed_key_stays_out
    missed_secret_is_named
    note "the seed is $seed"
    RANDOM=$seed
    for at in $(seq "${ROUNDS:-12}"); do check "random command $at" random_access_command; done
    recovery_keeps_logins
    need "destroy" mesostack destroy --yes
    other_logins_work
}
