# `apps exec`, `apps logs` and `replace` with unusual applications.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

on_agents() { mesostack ssh agent-1 -- sudo "$@" </dev/null && mesostack ssh agent-2 -- sudo "$@" </dev/null; }
has_more_lines() { [ "$(wc -l <"$1")" -gt "$2" ]; }

# Succeeds if no line of a counter is lost or repeated, although a new leader does not know its agent for 15 s.
follows_new_leader() {
    local follower status=0
    "$program" apps logs counter --follow --stdout -n 1 >counted.txt &
    follower=$!
    within 60 has_more_lines counted.txt 2 && on_agents systemctl stop mesos-agent &&
        mesostack ssh master-1 -- sudo systemctl restart mesos-master </dev/null && sleep 15 &&
        on_agents systemctl start mesos-agent && mesostack status --wait-healthy 5m &&
        within 60 has_more_lines counted.txt $(($(wc -l <counted.txt) + 5)) || status=1
    kill "$follower"
    [ "$status" = 0 ] && awk '$(NF - 1) == "line" { if (last && $NF != last + 1) exit 1; last = $NF }' counted.txt
}

# Succeeds if `replace` names the missing user while it waits, and continues when the other agent has that user.
names_missing_user() {
    local replacing status=0
    "$program" replace agent-1 --yes >replacing.txt 2>&1 &
    replacing=$!
    within 120 grep "No such user" replacing.txt || status=1
    mesostack ssh agent-2 -- sudo useradd shop </dev/null && wait "$replacing" && return "$status"
}

# shellcheck disable=SC2016 # the task's shell expands the variables
part_unusual_applications() {
    apply_with_listed_port
    write_small exporter 'cp /bin/sleep mesos-exporter && exec ./mesos-exporter 3600'
    need "deploy of a program named mesos-exporter" mesostack apps deploy exporter.json
    check "exec enters that program's task" ends_with 0 nobody mesostack apps exec exporter -- id -un
    write_small counter 'for number in $(seq 9999); do echo "line $number"; sleep 1; done'
    need "deploy of a counter" mesostack apps deploy counter.json
    check "logs follow a task whose agent is late at a new leader" follows_new_leader
    need "remove" mesostack apps remove exporter counter --yes

    mesostack ssh agent-1 -- sudo useradd shop </dev/null
    mesostack ssh agent-2 -- sudo systemctl stop mesos-agent </dev/null
    write_small own-user 'exec sleep 3600' '{user: "shop", maxLaunchDelaySeconds: 5}'
    need "deploy with a user that only agent-1 has" mesostack apps deploy own-user.json
    mesostack ssh agent-2 -- sudo systemctl start mesos-agent </dev/null
    need "both agents work" mesostack status --wait-healthy 5m
    check "replace names the missing user while it waits" names_missing_user
}
