# Tasks that run for a long time: the rotation of their output, their use of resources, and the rollback after a failure.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# A command that prints 1,000 numbered lines of 1,000 bytes each second, to the file descriptor in the variable OUTPUT.
chatty='exec python3 -c "import itertools, os, time
for n in itertools.count():
    os.write(int(os.environ[\"OUTPUT\"]), b\"line %d \".ljust(995, b\"x\") % n + b\"\\n\")
    n % 100 or time.sleep(0.1)"'

# are_in_order COUNT: succeeds if standard input has at least this many numbered lines, without a gap or a repetition.
are_in_order() {
    awk -v least="$1" '$4 == "line" { if (count++ && $5 != last + 1 && !wrong++) print "line " $5 " follows line " last; last = $5 }
        END { print count " lines"; exit wrong || count < least }'
}

# follows COMMAND…: succeeds if `--follow` prints each line through several rotations.
follows() { "$@" --follow -n 1 --deadline 30s | are_in_order 15000; }

# The last 4 MB reach into the rotated file, except shortly before a rotation.
reads_across_a_rotation() {
    for _ in 1 2 3; do as_ci logs /shop/chatty --stdout -n 4000 | are_in_order 4000 || return; done
}

# has_one_task ID: succeeds if the application's or the pod's first task still runs.
has_one_task() { mesostack apps show "$1" --json | jq -e '[.tasks[].state] == ["TASK_RUNNING"]'; }

sandboxes_mb() { mesostack ssh agent-1 -- sudo du -sm /var/lib/mesos/agent/slaves </dev/null | cut -f 1; }
has_usage() { "${@:2}" --json | jq -e "$1"; }

has_task_metrics() {
    curl --noproxy '*' --config cluster.curl -fsS --max-time 20 --user "viewer:$(sed -n 's/^password = "\(.*\)"$/\1/p' viewer.login)" \
        "$(mesostack output --json | jq -r .mesos_url)metrics/172.16.0.100/tasks" >metrics.txt
    cat metrics.txt
    [ "$(grep -cE '^mesos_task_[a-z_]+\{application="/(shop/chatty|shop/pod)",task=.*\} [0-9]' metrics.txt)" = 8 ]
}

rolls_back() {
    local name
    jq -n '{id: "/shop/web", cmd: "exec python3 -m http.server $PORT0", cpus: 0.1, mem: 32, backoffFactor: 1,
        healthChecks: [{protocol: "MESOS_HTTP", portIndex: 0, delaySeconds: 0, intervalSeconds: 2}]}' >good.json
    for name in broken other; do jq --arg name "$name" '.cmd = "python3 \($name).py" | .instances = 2' good.json >"$name.json"; done
    check "a new application has no definition to return to" ends_with 3 "Nothing is rolled back" as_ci deploy broken.json --rollback-on-failure
    check "a deployment that works is not rolled back" ends_with 0 "1 of 1" as_ci deploy good.json --force --rollback-on-failure
    check "a failed deployment is rolled back" ends_with 3 "runs again for /shop/web" as_ci deploy broken.json --rollback-on-failure
    check "the working definition is back, with its number of instances" ends_with 0 "no changes" as_ci deploy good.json --dry-run
    check "a failed deployment stays without the option" ends_with 3 "keeps trying" as_ci deploy broken.json
    check "the rollback passes over that definition" ends_with 3 "runs again" as_ci deploy other.json --force --rollback-on-failure
    check "the working definition is back again" ends_with 0 "no changes" as_ci deploy good.json --dry-run
    jq '.containers[0].exec.command.shell = "exit 1"' pod.json >broken-pod.json
    check "a pod is rolled back" ends_with 3 "runs again for /shop/pod" as_ci deploy broken-pod.json --rollback-on-failure
    check "the pod's working definition is back" ends_with 0 "no changes" as_ci deploy pod.json --dry-run
}

part_running_tasks() {
    local began lines=('[mesos.agent]' 'resources = { cpus = 2, mem = "2GB", disk = "2GB" }' '[tasks]' 'limits = false' 'docker = false')
    write_file 1 1 "${lines[@]}"
    need "image build" build_image "${RELEASED:-$program}"
    need "apply" "${RELEASED:-$program}" apply --yes
    if [ -n "${RELEASED:-}" ]; then
        need "apply of this program" mesostack apply --yes
        check "the earlier cluster does not rotate" ends_with 3 inactive mesostack ssh agent-1 -- systemctl is-active mesostack-rotation
        write_file 1 1 "${lines[@]}" '[logs]' 'task_output_mb = 5'
        need "the file asks for the rotation" mesostack apply --yes
    fi
    need "a login for deployments" mesostack credentials add ci --kind deploy --group /shop --may-become-root --login-file ci.login --yes
    need "a read-only login" mesostack credentials add viewer --kind read-only --login-file viewer.login --yes
    log_in
    jq -n --arg command "$chatty" '{id: "/shop/chatty", cmd: $command, env: {OUTPUT: "1"}, cpus: 0.2, mem: 64, disk: 50}' >chatty.json
    jq -n --arg command "$chatty" '{id: "/shop/pod", networks: [{mode: "host"}], environment: {OUTPUT: "2"},
        containers: [{name: "a", exec: {command: {shell: $command}}, resources: {cpus: 0.1, mem: 64, disk: 50}}]}' >pod.json
    jq -n '{id: "/busy", cmd: "exec python3 -c \"import time; b = b'"'x'"' * 100_000_000\nwhile True: sum(range(200000)); time.sleep(0.01)\"",
        cpus: 0.5, mem: 256}' >busy.json
    need "an application and a pod write 1 MB a second" mesostack apps deploy chatty.json pod.json busy.json
    began=$SECONDS
    check "top shows what a task uses" has_usage \
        '.[] | .cpus_used > 0.03 and .cpus_used < 1.1 and .mem_used_bytes > 1e8 and .mem_reserved_bytes == 288 * 1048576' mesostack apps top busy
    check "top has a table" ends_with 0 "MEMORY USED" mesostack apps top
    check "top shows a read-only login all groups" has_usage 'length == 3' mesostack apps --login-file viewer.login top
    check "top shows CI its group" has_usage 'map(.id) == ["/shop/chatty", "/shop/pod"]' as_ci top
    check "a read-only login reads the tasks' metrics" has_task_metrics
    mesostack apps remove busy --yes
    check "logs read across a rotation" reads_across_a_rotation
    check "logs follow through rotations" follows mesostack apps logs /shop/chatty --stdout
    check "CI's logs follow a pod's stderr through rotations" follows as_ci logs /shop/pod --stderr
    while [ $((SECONDS - began)) -lt "${OUTPUT_SECONDS:-600}" ]; do sleep 1; done
    note "after $((SECONDS - began)) s, the sandboxes have $(sandboxes_mb) MB"
    check "the task still runs" has_one_task /shop/chatty
    check "the pod still runs" has_one_task /shop/pod
    rolls_back
    write_file 1 1 "${lines[@]}" '[logs]' 'task_output_mb = 0'
    check "the file turns the rotation off" mesostack apply --yes
    check "Mesos then ends the task for its output" within 120 ends_with 0 "exceeds quota" mesostack apps show /shop/chatty
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
