# The Docker containers of two teams, on an agent with a kernel of its own.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and tasks expand theirs

# define_container NAME FIELDS: writes NAME.json for a container of the test's image.
define_container() { define "$1" "{cpus: 0.3, container: {type: \"DOCKER\", docker: {image: \"$open_registry/web:oci\"}}} * ($2)"; }

# push_package NAME PACKAGE: adds a package of Debian and the teams' users to the test's image, as the image NAME:oci.
push_package() {
    apt-config dump Acquire::http >apt-settings &&
        mmdebstrap --quiet --variant=extract --include="$2" --aptopt=apt-settings bookworm layer 'deb http://deb.debian.org/debian bookworm main' || return
    # An emulated agent needs minutes to unpack these files, and seconds to compile a module of Python.
    rm -rf layer/{var,dev,etc} layer/usr/share/{doc,i18n,locale,man,perl} layer/usr/lib/*/{libLLVM*,libz3*,libperl*,perl,gconv} layer/usr/lib/postgresql/*/lib/bitcode
    [ ! -e layer/usr/bin/python3 ] || unshare --map-root-user --root layer /usr/bin/python3 -m compileall -q /usr/lib || return
    mkdir layer/etc && on_agent getent passwd root nobody shop bank >layer/etc/passwd && tar -C layer -cf package.tar . && rm -r layer &&
        umoci raw add-layer --image image:web --tag "$1" package.tar && umoci config --image "image:$1" --config.env PATH=/bin:/usr/bin &&
        push "oci:image:$1" "$1:oci"
}

# Prints the number of nightly runs that a team's database has counted.
runs_of() { mesostack ssh master-1 -- "exec 3<>/dev/tcp/$(addresses "$1/db" | tr : /) && echo GET runs >&3 && head -2 <&3 | tail -1" </dev/null | tr -dc 0-9; }

deploys_containers() {
    local team=$1 id redis="docker: {image: \"$open_registry/redis:oci\"}"
    id=$(on_agent id -u "$team" | tr -dc 0-9)
    define_container web "{id: \"/$team/web\", env: {GREETING: \"hello\", LD_PRELOAD: \"./own.so\", BASH_ENV: \"./own.sh\", PATH: \".:/bin\"},
        cmd: \"cd /tmp && echo \$GREETING \$LD_PRELOAD >index.html && ls /etc/task-secrets >users && cat /etc/task-secrets/$team/token-of-$team >token && grep -E '^(Uid|Gid|CapBnd|NoNewPrivs)' /proc/self/status | xargs >rights && exec httpd -f -p 80\",
        fetch: [{uri: \"http://$servers/own.tar.gz\"}], labels: {HAPROXY_GROUP: \"external\", HAPROXY_0_VHOST: \"$team.example\"},
        networks: [{mode: \"container/bridge\"}], container: {portMappings: [{containerPort: 80, hostPort: 0}]},
        healthChecks: [{protocol: \"COMMAND\", command: {value: \"test \$(id -u) = $id\"}, gracePeriodSeconds: 600, intervalSeconds: 120, timeoutSeconds: 110}]}"
    define_container db "{id: \"/$team/db\", cmd: \"exec redis-server --dir /var/lib/db --appendonly yes --appendfsync always --protected-mode no --port \$PORT0\",
        unreachableStrategy: \"disabled\", upgradeStrategy: {minimumHealthCapacity: 0, maximumOverCapacity: 0},
        container: {$redis, volumes: [{containerPath: \"data\", mode: \"RW\", persistent: {size: 10}}, {containerPath: \"/var/lib/db\", hostPath: \"data\", mode: \"RW\"}]}}"
    # Mesos gives `docker inspect` five seconds, in which an emulated processor serves only one starting container, and few running ones.
    check "$team deploys a database" as_team "$team" deploy --deadline 15m db.json
    check "$team deploys a web server" as_team "$team" deploy --deadline 15m web.json
    define_container nightly "{id: \"/$team/nightly\", labels: {MESOSTACK_SCHEDULE: \"@daily\"}, container: {$redis},
        cmd: \"cat /etc/task-secrets/$team/token-of-$team && redis-cli -u redis://$(addresses "$team/db") incr runs\"}"
    check "$team deploys a nightly job" as_team "$team" deploy nightly.json
    check "$team's server has its variables" within 60 team_says "$team" "" "hello ./own.so"
    check "$team's server has its secret" team_says "$team" token "secret of $team"
    check "and no folder of another user" team_says "$team" users "$team"
    check "$team's server has its user and no privileges" team_says "$team" rights \
        "Uid: $id $id $id $id Gid: $id $id $id $id CapBnd: 0000000000000400 NoNewPrivs: 1"
    check "the same files are no change for $team" as_team "$team" deploy --dry-run web.json db.json nightly.json
    check "$team's variables do not reach root" executors_lack_variables
    check "$team enters its container" prints "$id hello" as_team "$team" exec "/$team/web" -- sh -c 'echo $(id -u) $GREETING'
    check "$team opens its port" through_tunnel "--login-file $team.login" "/$team/web" prints "hello ./own.so" page_in_tunnel
    as_team "$team" scale "/$team/web" 0
    check "$team's nightly job runs" ends_with 0 "secret of $team" as_team "$team" start "/$team/nightly"
    check "$team restarts its database" as_team "$team" restart --deadline 15m "/$team/db"
    check "which has kept the job's write in its volume" within 120 prints 1 runs_of "$team"
    as_team "$team" scale "/$team/db" 0
}

# Succeeds if the executors of Docker run as root, and have none of the tasks' variables.
executors_lack_variables() {
    local variables
    variables=$(on_agent 'for one in $(pgrep -u 0 -f packaged/mesos-docker-executor); do sudo cat /proc/$one/environ; done | tr "\0" "\n"')
    grep -c ^MESOS_EXECUTOR_ID= <<<"$variables" && ! grep -E '^(GREETING|LD_PRELOAD|BASH_ENV|PATH=\.)' <<<"$variables" &&
        on_agent test ! -e /ran-as-root
}

# Serves a library and a script that note whether root has loaded them.
serve_own_code() {
    mkdir -p own && echo '[ "$(id -u)" != 0 ] || touch /ran-as-root' >own/own.sh
    cc -shared -fPIC -x c -o own/own.so - <<<'#include <fcntl.h>
        __attribute__((constructor)) static void note(void) { creat("/ran-as-root", 0600); }'
    tar -czf served/own.tar.gz -C own own.so own.sh
}

confines_containers() {
    define_container filler '{id: "/shop/filler", disk: 20, backoffSeconds: 600, cmd: "dd if=/dev/zero of=/tmp/full bs=1M count=30 && exec sleep 600"}'
    sent_by shop /v2/apps -d @filler.json >/dev/null
    check "a container is ended above its disk" within 300 ends_with 0 "may use 20 MB" as_team shop logs /shop/filler
    check "the filler has ended" within 120 prints TASK_FAILED state_of_failure shop/filler
    as_team shop remove /shop/filler --yes
    define_container group '{id: "/shop/group", cmd: "true", container: {docker: {parameters: [{key: "user", value: ":0"}]}}}'
    check "a container can have the group 0" ends_with 0 "group 0 of" as_team shop run group.json -- sh -c 'test $(id -u) != 0 && echo group $(id -g) of'
    define probe '{id: "/shop/probe", cmd: "true", cpus: 0.5}'
    check "a team's command is confined with limits too" probe_finds '{user: "shop", can_gain_privileges: false, sees_token: false,
        sees_other_sandboxes: false, tmp_is_in_sandbox: true, poses_as_master: false, reaches_executors: false}' as_team shop
    jq '.id = "/shop/pod" | del(.containers[0].healthCheck)' "$here/shared/applications/pod.json" | jq "$(change_for_limits)" >pod.json
    check "a team's pod shares a volume" as_team shop deploy --deadline 15m pod.json
}

part_teams_docker() {
    local public=198.18.$number.10
    patience=600
    # A login to an emulated machine can take more than ten seconds.
    local -x MESOSTACK_DEADLINE_FACTOR=5
    start_zone --qemu
    write_file 3 0 "${with_kernel[@]}" '[ingress]' "allow = [\"198.18.$number.1\"]" 'ports = [5432, 5433]' "${shop_limits[@]}" "${bank_limits[@]}"
    build_with_limits || return 0
    need "apply of a new cluster with teams" mesostack apply --yes
    log_in
    add_team_logins
    serve_own_code
    need "an image with Redis" push_package redis redis-server
    deploys_containers shop
    deploys_containers bank
    confines_containers
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --destroy-volumes
}
