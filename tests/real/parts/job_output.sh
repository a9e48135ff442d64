# The output of `mesostack apps run`, and a job whose agent is destroyed.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# A command that writes $0 random bytes at full speed, and their checksum to stderr.
# shellcheck disable=SC2016 # the task's shell expands it
random_output='head -c "$0" /dev/urandom >data; cat data; sha256sum <data >&2; rm data'

# with_peak_memory COMMAND…: runs a command, and writes its largest resident size in kB to peak.txt.
with_peak_memory() {
    python3 -c 'import resource, subprocess, sys
code = subprocess.call(sys.argv[1:])
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss, file=open("peak.txt", "w"))
sys.exit(code)' "$@"
}

# delivers BYTES WAIT PROGRAM [OPTION…]: succeeds if a job's bytes reach a reader that first runs the command WAIT.
delivers() {
    local status=0 began=$SECONDS
    with_peak_memory "$3" apps "${@:4}" run dump.json --quiet -- sh -c "$random_output" "$1" 2>sent.txt |
        { "$2" </dev/null >&2 && cat; } >dump.bin || status=$?
    note "exit code $status after $((SECONDS - began)) s, $(wc -c <dump.bin) of $1 bytes, $(cat peak.txt) kB of memory"
    note "on the agent: $(tail -n 3 sent.txt)"
    note "received:     $(sha256sum <dump.bin)"
    [ "$status" = 0 ] && sha256sum <dump.bin | cmp - sent.txt && [ "$(cat peak.txt)" -lt 97000 ]
}

# prints_all_lines PROGRAM: succeeds if 400,000 lines arrive, and stderr only names the job.
prints_all_lines() {
    local status=0
    "$1" apps run dump.json -- python3 -c 'for i in range(400000): print(i,"x"*90)' >lines.txt 2>said.txt || status=$?
    note "exit code $status, $(wc -l <lines.txt) lines; stderr: $(paste -sd '|' said.txt)"
    [ "$status $(wc -l <lines.txt) $(wc -l <said.txt)" = "0 400000 1" ]
}

does_not() { ! "$@"; }
until_the_job_is_removed() { within 120 does_not has_no_job && sleep 590 && within 300 has_no_job; }
to_a_full_disk() { "$@" >/dev/full; }

marks_a_gap() {
    jq -n '{id: "/shop/bursts", cmd: "while sleep 8; do yes $(printf %01023d 0) | head -c 20M; done", cpus: 0.1, mem: 64}' | as_ci deploy - &&
        as_ci logs /shop/bursts --stdout --follow --json --deadline 30s | grep '"event":"gap"' && as_ci remove /shop/bursts --yes
}

# Succeeds if the client ends within a minute after `heal`, and long before its time limit.
ends_with_its_agent() {
    local job healed status=0
    mesostack apps run dump.json --deadline 15m -- sh -c 'echo begun; sleep 3000' >job.txt 2>&1 &
    job=$!
    within 120 grep -q begun job.txt && destroy_machine agent-1 && mesostack heal --yes || return
    healed=$SECONDS
    wait "$job" || status=$?
    note "the client has ended $((SECONDS - healed)) s after heal"
    [ "$status" = 1 ] && [ $((SECONDS - healed)) -lt 60 ] && ends_with 0 "lost with its agent" cat job.txt && has_no_job
}

part_job_output() {
    write_file 1 1 "${in_containers[@]}" '[tasks]' 'limits = false' 'docker = false'
    need "image build" build_image "${RELEASED:-$program}"
    need "apply" "${RELEASED:-$program}" apply --yes
    need "a login for deployments" add_unconfined_login ci --group /shop --login-file ci.login
    jq -n '{id: "/shop/web", cmd: "serve", cpus: 0.1, mem: 64}' >dump.json
    if [ -n "${RELEASED:-}" ]; then
        note "the released program:"
        prints_all_lines "$RELEASED" || true
        delivers 200000000 true "$RELEASED" || true
        check "a login gets 200 MB before this program's apply" delivers 200000000 true "$program" --login-file ci.login
        accept_risk deploy_logins_can_become_root
        need "apply of this program" mesostack apply --yes
    fi
    jq -n '{id: "/shop/web", cmd: "serve", cpus: 0.1, mem: 64, disk: 50}' >dump.json
    check "400,000 lines arrive" prints_all_lines "$program"
    check "200 MB arrive over SSH, with 50 MB of disk in the definition" delivers 200000000 true "$program"
    check "a full local disk fails the job" ends_with 1 "No space left" to_a_full_disk as_ci run dump.json -- echo 1
    check "logs mark a gap among equal lines" marks_a_gap
    check "a job ends when its agent was destroyed" ends_with_its_agent
    check "a reader that waits until the masters have removed the job gets 30 MB" \
        delivers 30000000 until_the_job_is_removed "$program" --login-file ci.login
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
