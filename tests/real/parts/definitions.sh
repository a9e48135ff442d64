# Definitions of applications: the plans of `mesostack apps`, judged by the real Marathon and the real agents.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# write_app NAME CHANGE: writes NAME.json, with a change in the language of jq.
write_app() { jq -n --arg id "$1" '{id: $id, cmd: "exec sleep 3600", cpus: 0.1, mem: 32} | '"$2" >"$1.json"; }

# deploy_refuses TEXT CHANGE: succeeds if the dry run refuses an application with this text.
deploy_refuses() { write_app refused "$2" && ends_with 1 "$1" mesostack apps deploy refused.json --dry-run; }

# Runs the seeded test through a tunnel to the gateway.
compare_with_marathon() {
    local tunnel status=0
    "$program" open marathon --json >tunnel.json &
    tunnel=$!
    within 60 test -s tunnel.json &&
        MARATHON_LOGIN=$(mesostack credentials --json | jq -r '"\(.user):\(.password)"') python3 -B "$here/parts/definitions/compare.py" --port "$(jq -r .port tunnel.json)" --program "$(dirname "$program")/examples/plan_apps" \
            ${SEED:+--seed "$SEED"} ${FILES:+--files "$FILES"} || status=1
    kill "$tunnel"
    return "$status"
}

limits_of() { marathon "/v2/apps/$1" | jq -c '.app | [.resourceLimits, .executorResources, .versionInfo.lastConfigChangeAt]'; }
tasks_of() { marathon "/v2/apps/$1" | jq -r '.app.tasks[].id'; }

# keeps_limits NAME COMMAND…: succeeds if the command changes nothing that restarts the tasks of the application.
keeps_limits() {
    local before
    before=$(limits_of "$1") && "${@:2}" && echo "before: $before, after: $(limits_of "$1")" && [ "$(limits_of "$1")" = "$before" ]
}

scaling_keeps_task() {
    local task
    task=$(tasks_of limited) && keeps_limits limited mesostack apps scale limited 2 && tasks_of limited | grep -qxF "$task"
}

# Answers the question of `apps remove` only after another application has been deployed in the group.
removal_spares_newcomer() {
    local command="$program apps remove team"
    : >question.txt
    # shellcheck disable=SC2094 # the answer waits for the question in this file
    { within 60 grep -q 'Remove 1 definition' question.txt && mesostack apps deploy team/late.json >&2 && echo yes; } |
        script -qec "$command" /dev/null >>question.txt
    cat question.txt
    grep -q 'has been deployed since' question.txt && mesostack apps show team/late && mesostack apps show team/old
}

# The old task fails its health check for good, and the new task needs 50 s to become healthy.
fix_outlasts_unhealthy_task() {
    local health='.healthChecks = [{protocol: "COMMAND", command: {value: "test -e healthy"}, delaySeconds: 0, intervalSeconds: 2,
        timeoutSeconds: 1, gracePeriodSeconds: 120, maxConsecutiveFailures: 1000}]'
    write_app sick "$health"' | .cmd = "touch healthy; exec sleep 3600"' && mesostack apps deploy sick.json &&
        mesostack apps exec sick -- rm healthy && within 60 ends_with 0 "fails its health check" mesostack apps show sick >/dev/null &&
        write_app sick "$health"' | .cmd = "sleep 50; touch healthy; exec sleep 3600"' && mesostack apps deploy sick.json
}

part_definitions() {
    write_file 1 2 '[mesos.agent]' 'resources = { cpus = 2, mem = "1GB", disk = "2GB" }' '[tasks]' 'limits = false' 'docker = false'
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    check "plans say what Marathon does" compare_with_marathon

    check "a Docker container without Docker is refused" deploy_refuses containerizers '.container.docker.image = "busybox"'
    check "an image without Docker is refused" deploy_refuses image_providers '.container = {type: "MESOS", docker: {image: "busybox"}}'
    check "a bridge without Docker is refused" deploy_refuses "network other than" '.networks = [{mode: "container/bridge"}]'
    check "a host's folder without Docker is refused" deploy_refuses hostPath \
        '.container = {type: "MESOS", volumes: [{containerPath: "/mnt", hostPath: "/tmp", mode: "RO"}]}'
    check "resourceLimits without limits are refused" deploy_refuses resourceLimits.cpus '.resourceLimits.cpus = 2'
    check "a relative URI is refused" deploy_refuses "relative path app.tar.gz" '.fetch = [{uri: "app.tar.gz"}]'
    check "a port that no agent offers is refused" deploy_refuses "ports 31000 to 32000" '.requirePorts = true | .ports = [5432]'
    check "a number as a text" deploy_refuses "refused.json, line 4: Marathon refuses /refused: /cpus has to be a number" '.cpus = "0.5"'
    check "a role of DC/OS" deploy_refuses "the ingress routes to every agent" '.acceptedResourceRoles = ["slave_public"]'
    check "a field in a list" deploy_refuses "line 8: Marathon refuses" '.healthChecks = [{protocol: "WEB"}]'
    check "a list with a refused definition" deploy_refuses "refuses /second" '[., .id = "second" | .env.A = (if .id == "second" then 1 else "1" end)]'
    check "nothing of that list is sent" ends_with 1 "refuses /second" mesostack apps deploy refused.json
    check "Marathon has no application" ends_with 0 "no applications" mesostack apps

    write_app broken '.cmd = "exit 1" | .healthChecks = [{protocol: "MESOS_TCP", portIndex: 0}]'
    check "a deployment fails" ends_with 3 "keeps trying" mesostack apps deploy broken.json
    check "the removal cancels that deployment" ends_with 0 "removed /broken" mesostack apps remove broken --yes
    check "an unhealthy old task does not fail the deployment of its fix" fix_outlasts_unhealthy_task
    mkdir -p team
    write_app team/old '.instances = 0'
    write_app team/late '.instances = 0'
    mesostack apps deploy team/old.json
    check "a removal spares what is deployed during its question" removal_spares_newcomer
    check "remove" mesostack apps remove sick team --yes

    # Agents in containers refuse tasks with a limit. Marathon stores an empty `resourceLimits` too, and restarts the tasks if it goes.
    write_app limited '.resourceLimits = {} | .executorResources = {cpus: 0.2}'
    check "an application with resourceLimits" marathon /v2/apps -d @limited.json
    within "$patience" has_no_deployment
    check "scale keeps the limits and the task" scaling_keeps_task
    need "another image" mesostack image build
    check "upgrade keeps the limits" keeps_limits limited mesostack upgrade --yes --only agents
    check "destroy" mesostack destroy --yes
}
