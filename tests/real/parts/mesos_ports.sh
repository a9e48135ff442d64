# The messages that a task can send to Mesos, to the executors of others, and to Marathon.
# shellcheck shell=bash disable=SC2154,SC2016,SC2034 # the other files set and read the variables, and the tasks expand their own

# The attempts of intruder.py. The last two leave no victim behind.
attempts=(start-task end-task end-task-as-marathon end-executor end-executor-through-agent report-to-agent report-as-itself
    report-to-master end-marathon delete-volume remove-agent)
# Without the filter, a pod's executor has the intruder's user.
attempts_at_pod=(report-as-itself kill-executor)
on_first_agent='.constraints = [["hostname", "CLUSTER", "mesos-agent-1"]]'

# on_victims_agent COMMAND…: runs a command as root, also under QEMU.
on_victims_agent() { as_root_on agent-1 "$(printf '%q ' "$@")" 2>/dev/null; }
mesos_state() { curl --noproxy '*' --config cluster.curl -fsS --max-time 20 "${marathon_url%:*}:5050/state"; }
# task_of NAME: prints Mesos' description of an application's running task.
task_of() { mesos_state | jq -e --arg name "$1" 'first(.frameworks[].tasks[] | select(.name == $name and .state == "TASK_RUNNING"))'; }

# describe_victim NAME: writes victim.json, with what intruder.py needs to know about the task of an application.
describe_victim() {
    local task executor pid process
    read -r task executor < <(task_of "$1" | jq -er '"\(.id) \(if .executor_id == "" then .id else .executor_id end)"') || return
    # A pod's executor has no process of libprocess.
    read -r pid process < <(on_victims_agent sh -c 'cd /var/lib/mesos/agent/meta/slaves/latest/frameworks/*/executors/"$0"/runs/latest/pids &&
        echo "$(cat forked.pid) $(cat libprocess.pid)"' "$executor") || return
    mesos_state | jq -ec --arg task "$task" --arg executor "$executor" --arg pid "$pid" --arg process "$process" '(.frameworks[] | select(.name == "marathon")) as $marathon
        | ($marathon.tasks[] | select(.id == $task).slave_id) as $agent
        | {$task, $agent, framework: $marathon.id, marathon_process: $marathon.pid, master_process: .pid,
           $executor, executor_pid: $pid, executor_process: $process, agent_process: (.slaves[] | select(.id == $agent).pid)}' >victim.json
}

# attempt INTRUDER NAME: makes an attempt in the task of this application.
attempt() { mesostack apps exec "/$1" -- python3 - "$2" "$(cat victim.json)" <"$here/parts/intruder.py"; }

# Prints what the attempts can change: the tasks, the agents, Marathon's process, a file of root, and the files in volumes.
state_for_intruder() {
    mesos_state | jq -c '[.frameworks[].tasks[] | select(.state == "TASK_RUNNING").id], [.slaves[].id] | sort' &&
        in_machine master-1 systemctl show --property InvocationID marathon &&
        on_victims_agent sh -c 'ls /var/tmp/intruder /var/lib/mesos/agent/volumes/roles/*/*/text 2>/dev/null; true'
}
differs_from() {
    local now
    now=$(state_for_intruder) && ! diff <(echo "$1") - <<<"$now"
}
has_victim_and_intruder() { has_no_deployment && task_of intruder >/dev/null && describe_victim "$1"; }

# does_harm VICTIM ATTEMPT
does_harm() {
    local before
    within 180 has_victim_and_intruder "$1" && before=$(state_for_intruder) || return
    attempt intruder "$2"
    within 40 differs_from "$before"
}

refuses_all() { refuses_each "$@" "${attempts[@]}"; }

# refuses_each INTRUDER VICTIM ATTEMPT…: each attempt is refused, and the cluster stays as it is.
refuses_each() {
    local before name status=0
    describe_victim "$2" && before=$(state_for_intruder) || return
    for name in "${@:3}"; do
        printf '%s: ' "$name"
        ends_with 0 refused attempt "$1" "$name" || status=1
    done
    sleep 10
    prints "$before" state_for_intruder && [ "$status" = 0 ]
}

running_tasks_of_mesos() { mesos_state | jq -c '[.frameworks[].tasks[] | select(.state == "TASK_RUNNING").id] | sort'; }
has_restarted_agent() { says_not "$1" on_victims_agent systemctl show --property InvocationID mesos-agent; }

tasks_outlast() { keeps_tasks_of_mesos on_victims_agent "$@"; }

# keeps_tasks_of_mesos COMMAND…: the command makes agent-1 restart, and each executor comes back.
keeps_tasks_of_mesos() {
    local tasks invocation
    tasks=$(running_tasks_of_mesos) && invocation=$(on_victims_agent systemctl show --property InvocationID mesos-agent) || return
    "$@" && within "$patience" has_restarted_agent "$invocation" && mesostack status --wait-healthy 10m || return
    sleep 10
    prints "$tasks" running_tasks_of_mesos
}

outlast_their_services() {
    check "tasks outlast a restart of the agent" tasks_outlast systemctl restart mesos-agent
    check "and of the filter" tasks_outlast systemctl restart mesostack-mesos-filter
    check "and the filter's crash" tasks_outlast systemctl kill --signal KILL mesostack-mesos-filter
}

log_of_silent_executor() { on_victims_agent sh -c 'cat /var/lib/mesos/agent/slaves/*/frameworks/*/executors/silent*/runs/latest/stderr'; }

# Linux forgets the redirection of a connection after five days without a packet, and here after 70 s.
silent_executor_reports() {
    local setting=net.netfilter.nf_conntrack_tcp_timeout_established before status=0
    before=$(on_victims_agent sysctl -n "$setting") && on_victims_agent sysctl -w "$setting=70" || return
    write_small silent true
    mesostack apps run silent.json -- sleep 100 && within 30 ends_with 0 "Command exited" log_of_silent_executor &&
        sleep 2 && says_not "Agent exited" log_of_silent_executor || status=1
    on_victims_agent sysctl -w "$setting=$before" && return "$status"
}

deploy_victim_and_intruder() {
    write_small intruder 'exec sleep infinity' "{id: \"/intruder\"} | $on_first_agent" && "$1" apps deploy intruder.json &&
        write_small victim 'exec sleep infinity' "{id: \"/victim\", user: \"shop\", backoffFactor: 1} | $on_first_agent" &&
        "$1" apps deploy victim.json && write_keeper data "$on_first_agent" && "$1" apps deploy data.json &&
        jq -n '{id: "/pair", user: "shop", networks: [{mode: "host"}], scheduling: {backoff: {backoffFactor: 1}}, containers: [
            {name: "in-pod", resources: {cpus: 0.1, mem: 32}, exec: {command: {shell: "exec sleep infinity"}}}]}' >pair.json &&
        "$1" apps deploy pair.json
}

audit_names_no_executor() { mesostack audit >audit.txt 2>&1 && says_not executors cat audit.txt; }

write_file_for_intruder() {
    closes_mesos_ports=yes write_file 1 1 "${in_containers[@]}" '[tasks]' 'limits = false' 'docker = false' 'users = ["shop"]'
}

# Shows on a cluster of RELEASED that each attempt does harm without the filter.
intrudes_on_released_cluster() {
    local name
    write_file_for_intruder
    need "image build by the released program" build_image "$RELEASED"
    need "apply by the released program" "$RELEASED" apply --yes
    log_in
    need "applications of two users" deploy_victim_and_intruder "$RELEASED"
    for name in "${attempts_at_pod[@]}"; do check "without the filter, $name harms a pod" does_harm in-pod "$name"; done
    for name in "${attempts[@]}"; do check "without the filter, $name does harm" does_harm victim "$name"; done
    check "audit names the open ports" ends_with 3 "the messages of a master" mesostack audit
    need "destroy" destroy_with_data
}

part_mesos_ports() {
    [ -z "${RELEASED:-}" ] || intrudes_on_released_cluster
    write_file_for_intruder
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    need "applications of two users" deploy_victim_and_intruder mesostack
    check "a pod" runs pod
    check "a task's attempts are refused" refuses_all intruder victim
    check "so are those at another user's pod" refuses_each intruder in-pod "${attempts_at_pod[@]}"
    check "a task does not get its executor's port" prints 0 mesostack apps exec /intruder -- printenv LIBPROCESS_PORT
    check "an executor reports its task's end after a long silence" silent_executor_reports
    outlast_their_services
    check "the attempts are still refused" refuses_all intruder victim
    check "audit" audit_names_no_executor
    need "the rules are deleted" on_victims_agent nft flush chain inet mesostack users_to_mesos
    check "audit names the open ports" ends_with 3 "the messages of an agent" mesostack audit
    need "the rules are back" on_victims_agent systemctl restart mesostack-firewall
    check "audit passes" mesostack audit
    accept_risk tasks_can_command_mesos
    check "the line of the risk removes the filter, and keeps the tasks" keeps_tasks_of_mesos mesostack apply --yes
    check "a pod starts without the filter" mesostack apps restart /pair
    check "a task's attempt then does harm" does_harm victim end-task
    sed -i '/^tasks_can_command_mesos/d' mesostack.toml
    need "the victim runs again" within 180 has_victim_and_intruder victim
    check "without that line, the choice is open" ends_with 1 "tasks_can_command_mesos = true" mesostack apply --yes
    check "apply --secure keeps the tasks" keeps_tasks_of_mesos mesostack apply --secure --yes
    need "the victim gets a new executor" mesostack apps restart /victim
    check "audit names the pod's executor from before" ends_with 0 executors mesostack audit
    need "the pod gets a new executor" mesostack apps restart /pair
    check "audit names no executor" audit_names_no_executor
}

# Continues with a cluster whose agent-1 has Docker.
part_mesos_ports_docker() {
    local name in_bridge='.networks = [{mode: "container/bridge"}] | .container = {type: "MESOS", portMappings: []}'
    patience=600
    log_in
    need "a task in the host's network" deploy_small intruder "$on_first_agent"
    need "a task in the bridge network" deploy_small bridged "$on_first_agent | $in_bridge"
    need "another task there" deploy_small neighbour "$on_first_agent | $in_bridge"
    local change="$on_first_agent | .cpus = 0.1 | .container.docker.image = \"$open_registry/web:v2s2\""
    for name in docker image; do check "an application: $name" runs "$name"; done
    check "the host's network does not reach Docker's executor" refuses_all intruder docker
    check "nor an executor in the bridge" refuses_all intruder neighbour
    check "the bridge does not reach Docker's executor" refuses_all bridged docker
    check "nor another executor in the bridge" refuses_all bridged neighbour
    outlast_their_services
    check "audit" mesostack audit
}
