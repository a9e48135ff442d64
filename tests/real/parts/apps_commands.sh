# The subcommands of `mesostack apps`.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# write_shop COMMAND [CHANGE]: writes shop.json, with a change in the language of jq.
write_shop() {
    jq -n --arg command "$1" '{id: "shop", cmd: $command, cpus: 0.1, mem: 32, instances: 2, env: {GREETING: "hello"},
        healthChecks: [{protocol: "MESOS_HTTP", portIndex: 0, delaySeconds: 0, intervalSeconds: 2}],
        labels: {HAPROXY_GROUP: "external", HAPROXY_0_VHOST: "shop.example"}} | '"${2:-.}" >shop.json
}

shop_answers() {
    curl --noproxy '*' -fsS --max-time 10 -o /dev/null -H 'Host: shop.example' "http://$(mesostack output --json | jq -r .public_ip)/"
}

# Succeeds if the output of the two tasks before a restart is followed by that of the two new tasks.
follows_restart() {
    "$program" apps logs shop --follow --stdout >followed.txt &
    local follower=$! status=0
    mesostack apps restart shop && sleep 4 || status=1
    kill "$follower"
    grep opened followed.txt
    [ "$status" = 0 ] && [ "$(grep -c opened followed.txt)" = 4 ]
}

# The shell has a terminal only if the user has one.
has_shell() { echo 'tty; exit 7' | ends_with 7 /dev/pts/ script -qec "$program apps exec shop" /dev/null; }

part_apps_commands() {
    # shellcheck disable=SC2016 # the task's shell expands it
    local server='echo opened && exec python3 -m http.server $PORT0'
    write_file 3 2 '[mesos.agent]' 'resources = { cpus = 2, mem = "2GB", disk = "2GB" }' '[tasks]' 'limits = false' 'docker = false' \
        '[ingress]' "allow = [\"198.18.$number.1\"]"
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    write_shop "$server" '.constraints = [["hostname", "GROUP_BY"]]'
    check "GROUP_BY without a number is refused" ends_with 1 "has no number" mesostack apps deploy shop.json
    write_shop "$server" '.labels.HAPROXY_0_BACKEND_WEIGHT = "1"'
    check "a dry run names a label without effect" ends_with 2 BACKEND_WEIGHT mesostack apps deploy shop.json --dry-run
    write_shop "$server" '.mem = -1'
    check "Marathon's reason for a refusal is shown" ends_with 1 /mem mesostack apps deploy shop.json
    write_shop "$server"
    need "deploy" ends_with 0 http://shop.example/ mesostack apps deploy shop.json
    check "the application answers" shop_answers
    check "the same file changes nothing" ends_with 0 "no changes" mesostack apps deploy shop.json --dry-run
    check "logs" ends_with 0 "stdout | opened" mesostack apps logs shop -n 3
    check "logs follow a restart" follows_restart
    # shellcheck disable=SC2016 # the task's shell expands it
    check "exec has the task's user and variables" ends_with 5 "nobody hello" mesostack apps exec shop -- sh -c 'echo "$(id -un) $GREETING"; exit 5'
    check "exec opens a shell" has_shell
    check "scale" ends_with 0 "3 of 3" mesostack apps scale shop 3
    write_shop 'python3 shop.py' '.instances = 3'
    check "a failed deployment says why" ends_with 3 "can't open file" mesostack apps deploy shop.json
    check "the old tasks answer meanwhile" shop_answers
    check "logs of an ended task" ends_with 0 "can't open file" mesostack apps logs shop --ended --stderr -n 8
    check "show" ends_with 0 "a task failed" mesostack apps show shop
    check "a locked application is explained" ends_with 1 --force mesostack apps rollback shop
    check "rollback" ends_with 0 "3 of 3" mesostack apps rollback shop --force
    check "status shows how full the agents are" ends_with 0 "of 4 GiB reserved" mesostack status
    check "a pod" ends_with 0 "1 of 1" mesostack apps deploy "$here/shared/applications/pod.json"
    check "the same pod changes nothing" ends_with 0 "no changes" mesostack apps deploy "$here/shared/applications/pod.json" --dry-run
    check "logs of a pod's container" ends_with 0 '"GET / HTTP/1.1" 200' mesostack apps logs pod --task server -n 3
    check "exec in a pod's container" ends_with 0 hello mesostack apps exec pod --task server -- cat site/index.html
    check "restart of a pod" mesostack apps restart pod
    jq -n '{id: "jobs", apps: [("a", "b") | {id: ., cmd: "sleep 600", cpus: 0.1, mem: 32}]}' >jobs.json
    sed 's/echo hello/echo changed/' "$here/shared/applications/pod.json" >pod.json
    check "a changed pod" mesostack apps deploy pod.json
    check "rollback of a pod" ends_with 0 'echo hello' mesostack apps rollback pod
    check "a group" ends_with 0 "/jobs/b 1 of 1" mesostack apps deploy jobs.json
    jq '.apps |= .[:1]' jobs.json >fewer.json
    check "a group's removals need confirmation" ends_with 1 "- application /jobs/b" mesostack apps deploy fewer.json </dev/null
    check "a group loses an application" ends_with 0 "removed /jobs/b" mesostack apps deploy fewer.json --yes
    check "remove" mesostack apps remove shop pod jobs --yes
    check "nothing is left" ends_with 0 "no applications" mesostack apps
}

# job_as NAME USER SCRIPT: runs a script as a job in an application's image, with the secrets of the user shop as a volume.
job_as() {
    jq --arg user "$2" '.user = $user | .container.volumes = [{hostPath: "/etc/task-secrets/shop", containerPath: "/run/secrets", mode: "RO"}]' \
        "sleeping-$1.json" | mesostack apps run - --deadline 10m -- sh -c "$3"
}

prints_more_than_is_rotated() {
    # shellcheck disable=SC2016 # the task's shell expands them
    job_as "$1" shop 'for n in $(seq 0 29); do seq -w ${n}00000 ${n}15000; sleep 1; done' >job.txt &&
        [ "$(grep -cE '^[0-9]+$' job.txt)" = 450030 ]
}

# Commands, logs, secrets and jobs in containers with their own images, on one agent under QEMU.
part_containers() {
    local name
    start_zone --qemu
    write_file 1 0 "${with_kernel[@]}" 'users = ["shop:2001", "other:2002"]' '[logs]' 'task_output_mb = 1'
    build_with_limits || return 0
    need "apply" mesostack apply --yes
    need "a secret" mesostack secrets set token --user shop --yes <<<"a secret value"
    for name in docker image; do
        sed "s|OPEN_REGISTRY|$open_registry|; s|PRIVATE_REGISTRY|$private_registry|" "$here/shared/applications/$name.json" |
            jq 'del(.healthChecks) | .cmd = "echo opened; exec sleep 3600"' >"sleeping-$name.json"
        check "deploy of $name" mesostack apps deploy "sleeping-$name.json" --deadline 15m
        check "logs of $name" within 60 ends_with 0 "stdout | opened" mesostack apps logs "$name" --stdout
        check "exec in $name" ends_with 0 hello mesostack apps exec "$name" -- cat /www/index.html
        mesostack apps remove "$name" --yes
        check "a job in $name reads its secret" ends_with 5 "2001 a secret value" job_as "$name" shop 'id -u; cat /run/secrets/token; exit 5'
        check "another user in $name cannot" ends_with 1 "Permission denied" job_as "$name" other 'cat /run/secrets/token'
        check "a job's output in $name is whole beyond the size of a rotation" prints_more_than_is_rotated "$name"
    done
}
