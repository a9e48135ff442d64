# The Docker containers of two teams, on an agent with a kernel of its own.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and tasks expand theirs

# define_container NAME FIELDS: writes NAME.json for a container of the test's image.
define_container() { define "$1" "{cpus: 0.3, container: {type: \"DOCKER\", docker: {image: \"$open_registry/web:oci\"}}} * ($2)"; }

# Prints the rows of a team's database.
rows_of() { mesostack ssh master-1 -- wget -q -T 20 -t 1 -O - "http://$(addresses "$1/db")/rows" </dev/null; }

deploys_containers() {
    local team=$1 id
    id=$(on_agent id -u "$team" | tr -dc 0-9)
    define_container web "{id: \"/$team/web\", env: {GREETING: \"hello\", LD_PRELOAD: \"./own.so\", BASH_ENV: \"./own.sh\", PATH: \".:/bin\"},
        cmd: \"cd /tmp && echo \$GREETING \$LD_PRELOAD >index.html && ls /etc/task-secrets >users && cat /etc/task-secrets/$team/token-of-$team >token && grep -E '^(Uid|Gid|CapBnd|NoNewPrivs)' /proc/self/status | xargs >rights && exec httpd -f -p 80\",
        fetch: [{uri: \"http://$servers/own.tar.gz\"}], labels: {HAPROXY_GROUP: \"external\", HAPROXY_0_VHOST: \"$team.example\"},
        networks: [{mode: \"container/bridge\"}], container: {portMappings: [{containerPort: 80, hostPort: 0}]},
        healthChecks: [{protocol: \"COMMAND\", command: {value: \"test \$(id -u) = $id\"}, gracePeriodSeconds: 600, intervalSeconds: 45, timeoutSeconds: 44}]}"
    define_container db "{id: \"/$team/db\", cmd: \"echo row >>/var/lib/db/rows && exec httpd -f -h /var/lib/db -p \$PORT0\",
        unreachableStrategy: \"disabled\", upgradeStrategy: {minimumHealthCapacity: 0, maximumOverCapacity: 0},
        container: {volumes: [{containerPath: \"data\", mode: \"RW\", persistent: {size: 10}}, {containerPath: \"/var/lib/db\", hostPath: \"data\", mode: \"RW\"}]}}"
    define_container nightly "{id: \"/$team/nightly\", cmd: \"cat /etc/task-secrets/$team/token-of-$team\", labels: {MESOSTACK_SCHEDULE: \"@daily\"}}"
    check "$team deploys a web server, a database and a nightly job" as_team "$team" deploy --deadline 15m web.json db.json nightly.json
    check "$team's server has its variables" within 60 team_says "$team" "" "hello ./own.so"
    check "$team's server has its secret" team_says "$team" token "secret of $team"
    check "and no folder of another user" team_says "$team" users "$team"
    check "$team's server has its user and no privileges" team_says "$team" rights \
        "Uid: $id $id $id $id Gid: $id $id $id $id CapBnd: 0000000000000400 NoNewPrivs: 1"
    check "$team's database writes to its volume" ends_with 0 row rows_of "$team"
    check "the same files are no change for $team" as_team "$team" deploy --dry-run web.json db.json nightly.json
    check "$team's nightly job runs" ends_with 0 "secret of $team" as_team "$team" start "/$team/nightly"
}

# Succeeds if the executors of Docker run as root, and have none of the tasks' variables.
executors_lack_variables() {
    local variables
    variables=$(on_agent 'for one in $(pgrep -u 0 -f packaged/mesos-docker-executor); do sudo cat /proc/$one/environ; done | tr "\0" "\n"')
    grep -c ^MESOS_EXECUTOR_ID= <<<"$variables" && ! grep -E '^(GREETING|LD_PRELOAD|BASH_ENV|PATH=\.)' <<<"$variables" &&
        on_agent test ! -e /ran-as-root
}

part_teams_docker() {
    local public=198.18.$number.10
    patience=600
    start_zone --qemu
    write_file 3 0 "${with_kernel[@]}" '[ingress]' "allow = [\"198.18.$number.1\"]" 'ports = [5432, 5433]' "${shop_limits[@]}" "${bank_limits[@]}"
    build_with_limits || return 0
    need "apply of a new cluster with teams" mesostack apply --yes
    log_in
    add_team_logins
    # A library and a script that note whether root has loaded them.
    mkdir -p own && echo '[ "$(id -u)" != 0 ] || touch /ran-as-root' >own/own.sh
    cc -shared -fPIC -x c -o own/own.so - <<<'#include <fcntl.h>
        __attribute__((constructor)) static void note(void) { creat("/ran-as-root", 0600); }'
    tar -czf served/own.tar.gz -C own own.so own.sh
    deploys_containers shop
    deploys_containers bank
    check "the tasks' variables do not reach root" executors_lack_variables
    define_container filler '{id: "/shop/filler", disk: 20, backoffSeconds: 600, cmd: "dd if=/dev/zero of=/tmp/full bs=1M count=30 && exec sleep 600"}'
    sent_by shop /v2/apps -d @filler.json >/dev/null
    check "a container is ended above its disk" within 300 ends_with 0 "may use 20 MB" as_team shop logs /shop/filler
    check "the filler has ended" within 120 prints TASK_FAILED state_of_failure shop/filler
    as_team shop remove /shop/filler --yes
    define probe '{id: "/shop/probe", cmd: "true", cpus: 0.5}'
    check "a team's command is confined with limits too" probe_finds '{user: "shop", can_gain_privileges: false, sees_token: false,
        sees_other_sandboxes: false, tmp_is_in_sandbox: true, poses_as_master: false, reaches_executors: false}' as_team shop
    jq '.id = "/shop/pod" | del(.containers[0].healthCheck)' "$here/shared/applications/pod.json" | jq "$(change_for_limits)" >pod.json
    check "a team's pod shares a volume" as_team shop deploy --deadline 15m pod.json
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --destroy-volumes
}
