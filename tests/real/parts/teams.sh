# Two teams in one cluster: their limits at the gateway, on the agents and in Mesos' quotas.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and tasks expand theirs

bank_limits=('[teams.bank]' 'hosts = ["bank.example"]' 'ports = [5433]' 'cpus = 2')
shop_limits=('[teams.shop]' 'users = ["shop", "shop-db"]' 'hosts = ["shop.example"]' 'ports = [5432]'
    'cpus = 2' 'memory_mb = 1024' 'disk_mb = 2000')

# as_team TEAM ARGUMENT…: runs `apps` with the team's login.
as_team() { mesostack apps --login-file "$1.login" "${@:2}"; }
# sent_by TEAM PATH [OPTION…]: sends a request with curl, and prints the answer.
sent_by() { curl --noproxy '*' --config "$1.curl" -sS --fail-with-body --max-time 60 -H 'Content-Type: application/json' "${@:3}" "$marathon_url$2"; }
team_says() { [ "$(routed "$1.example" "$2" 2>/dev/null)" = "$3" ]; }

# quota_is TEAM CONDITION: succeeds if the team's entry of Mesos' /roles meets a condition of jq.
quota_is() {
    curl --noproxy '*' --config cluster.curl -fsS --max-time 20 "https://$public:5050/roles" 2>/dev/null |
        jq -e --arg team "$1" "[.roles[] | select(.name == \$team)][0].quota | $2" >/dev/null
}

# define NAME FIELDS: writes NAME.json, from fields in the language of jq.
define() { jq -n "{cpus: 0.1, mem: 64} + $2" >"$1.json"; }

add_team_logins() {
    local team
    for team in shop bank; do
        need "a login for $team" ends_with 0 "cannot become root" \
            mesostack credentials add "$team" --kind deploy --group "/$team" --login-file "$team.login" --curl "$team.curl" --yes
        need "a secret for $team" mesostack secrets set token-of-"$team" --user "$team" --yes <<<"secret of $team"
    done
}

# probe_finds ANSWERS COMMAND…: runs teams/probe.py as a job, and compares its answers.
probe_finds() {
    local found
    found=$("${@:2}" run probe.json -- python3 -c "$(cat "$here/parts/teams/probe.py")" "$(address_of master-1)") && echo "$found" &&
        jq -e ". as \$found | $1 | to_entries | all(.value == \$found[.key])" <<<"$found" >/dev/null
}

deploys_commands() {
    local team=$1
    define web "{id: \"/$team/site\", env: {GREETING: \"hello\"}, labels: {HAPROXY_GROUP: \"external\", HAPROXY_0_VHOST: \"$team.example\"},
        cmd: \"echo \$GREETING | tee index.html && id -un >user && cp /etc/task-secrets/$team/token-of-$team token && exec python3 -m http.server \$PORT0\",
        fetch: [{uri: \"http://$servers/site.tar.gz\", cache: true}],
        healthChecks: [{protocol: \"COMMAND\", command: {value: \"test \$(id -un) = $team\"}, intervalSeconds: 2, delaySeconds: 0}]}"
    jq ".id = \"/$team/data\" | .cpus = 0.1" "$here/shared/applications/volume.json" >data.json
    jq ".id = \"/$team/pod\" | (.containers[].resources, .executorResources).cpus = 0.1
        | .containers[0].exec.command.shell |= \"test \$(id -un) = $team && grep -q 'NoNewPrivs:.1' /proc/self/status && \" + .
        | del(.containers[0].healthCheck) | .containers[1].healthCheck += {intervalSeconds: 5, timeoutSeconds: 4}" "$here/shared/applications/pod.json" >pod.json
    define nightly "{id: \"/$team/nightly\", cmd: \"id -un\", labels: {MESOSTACK_SCHEDULE: \"@daily\"}}"
    check "$team deploys a web server, a volume, a pod and a schedule" as_team "$team" deploy web.json data.json pod.json nightly.json
    check "$team's server runs as its user" within 30 team_says "$team" user "$team"
    check "$team's server has its secret" team_says "$team" token "secret of $team"
    check "the same files are no change for $team" as_team "$team" deploy --dry-run web.json data.json pod.json nightly.json
    check "and none for an operator" mesostack apps deploy --dry-run web.json data.json pod.json nightly.json
    check "$team reads its output" ends_with 0 "stdout | hello" as_team "$team" logs "/$team/site"
    check "$team reads its pod's output" ends_with 0 '"GET / HTTP/1.1" 200' as_team "$team" logs "/$team/pod" --task server -n 3
    check "$team's schedule runs as its user" ends_with 0 "$team" as_team "$team" start "/$team/nightly"
}

is_harmless_on_agents() {
    define probe '{id: "/shop/probe", cmd: "true", env: {MESOS_HTTP_COMMAND_EXECUTOR: "1"}}'
    check "a team's job reaches only what is the team's" probe_finds '{user: "shop", can_gain_privileges: false, sees_token: false,
        secrets: ["shop/token-of-shop"], sees_other_sandboxes: false, tmp_is_in_sandbox: true, poses_as_master: false,
        poses_as_marathon: false, reaches_executors: false, answers_for_agent: false}' as_team shop
    define probe '{id: "/other/probe", cmd: "true"}'
    check "a job outside of the teams is not confined" probe_finds '{user: "nobody", can_gain_privileges: true, secrets: [],
        sees_other_sandboxes: true, tmp_is_in_sandbox: false, reaches_executors: true, answers_for_agent: false}' mesostack apps
    mkdir -p links && ln -sfn /etc/cron.d links/data && tar -czf served/link.tar.gz -C links data
    define link "{id: \"/shop/link\", cmd: \"sleep 600\", backoffSeconds: 600, fetch: [{uri: \"http://$servers/link.tar.gz\"}]}"
    sent_by shop /v2/apps -d @link.json >/dev/null
    check "an archive's link does not reach root" within 60 ends_with 0 "may not put the link" as_team shop logs /shop/link
    define swap '{id: "/shop/swap", cmd: "echo swapped >&2 && ln -sfn /etc/mesostack/task-secrets.json stdout && exec sleep 600"}'
    as_team shop deploy swap.json
    check "the output is not read through a link" says_not by_name as_team shop logs /shop/swap
    define filler '{id: "/shop/filler", cmd: "fallocate -l 1100M /tmp/full && exec sleep 600", backoffSeconds: 600}'
    sent_by shop /v2/apps -d @filler.json >/dev/null
    check "a task without disk is ended at 1024 MB" within 60 ends_with 0 "may use 1024 MB" as_team shop logs /shop/filler
    check "the filler has ended" within 30 prints TASK_FAILED state_of_failure shop/filler
    as_team shop remove /shop/link /shop/swap /shop/filler --yes
    define dump '{id: "/shop/dump", cmd: "fallocate -l 1100M dump && sleep 15", disk: 1200, labels: {MESOSTACK_SCHEDULE: "@daily"}}'
    as_team shop deploy dump.json
    check "a scheduled run has the disk that it asks for" as_team shop start /shop/dump
    check "and so has a job" as_team shop run dump.json -- sh -c 'fallocate -l 1100M dump && sleep 15'
    as_team shop remove /shop/dump --yes
}

state_of_failure() { marathon "/v2/apps/$1?embed=app.lastTaskFailure" | jq -r .app.lastTaskFailure.state; }

keeps_operators_application() {
    check "the team scales an operator's application" as_team shop scale /shop/monitor 2
    check "and restarts it" as_team shop restart /shop/monitor
    check "and scales it down" as_team shop scale /shop/monitor 1
    check "but cannot change it" ends_with 22 "can scale, restart and remove" sent_by shop /v2/apps/shop/monitor -X PATCH -d '{"cmd": "id"}'
    check "nor run a job like it" ends_with 1 "no user of the team" as_team shop run monitor.json -- id
    define old '{id: "/shop/old", cmd: "sleep 600", user: "root"}' && mesostack apps deploy old.json
    define old '{id: "/shop/old", cmd: "sleep 600", user: "shop"}' && mesostack apps deploy old.json
    check "nor return to an operator's version" ends_with 1 "no user of the team" as_team shop rollback /shop/old
    as_team shop remove /shop/old --yes
}

fills_its_share() {
    define many '{id: "/shop/many", cmd: "exec sleep infinity", cpus: 0.3, mem: 16, instances: 4}'
    check "shop fills its share" as_team shop deploy many.json
    check "a group is scaled as a whole" sent_by shop /v2/groups/shop -X PUT -d '{"scaleBy": 1}'
    check "a further instance is refused" ends_with 1 "share is 2" as_team shop scale /shop/many 5
    check "also in a dry run" ends_with 1 "share is 2" as_team shop scale /shop/many 5 --dry-run
    check "also for curl" ends_with 22 "share is 2" sent_by shop /v2/apps/shop/many -X PUT -d '{"instances": 5}'
    check "the quota holds an operator's instances back" ends_with 3 "exceed the quota" mesostack apps scale /shop/many 9
    check "meanwhile bank deploys" as_team bank scale /bank/site 2
    check "shop shrinks again" as_team shop scale /shop/many 4 --force
    check "a new version at a full share is refused" ends_with 1 minimumHealthCapacity \
        as_team shop deploy - <<<"$(jq '.cmd = "exec sleep 9d" | .cpus = 0.3' many.json)"
    as_team shop remove /shop/many --yes --force && as_team shop deploy many.json
}

refuses_outdated_file() {
    sed 's/^cpus = 2$/cpus = 9/' mesostack.toml >outdated.toml
    check "an outdated file changes no login" ends_with 1 "cpus = 9 instead of 2" \
        mesostack credentials add late --kind read-only --yes --file outdated.toml
    check "its plan names the looser limits" ends_with 2 "looser limits" mesostack plan --file outdated.toml
    destroy_machine agent-3
    check "heal with that file" mesostack heal --yes --file outdated.toml
    check "keeps the cluster's limits" ends_with 0 "no changes" mesostack plan
}

# write_teams_file LINE…: writes the file of the part `teams`.
write_teams_file() {
    write_file 3 3 'agent_data_disk = "4GB"' '[mesos.agent]' 'resources = { cpus = 4, mem = "2GB" }' '[tasks]' 'limits = false' \
        'docker = false' '[ingress]' "allow = [\"198.18.$number.1\"]" 'ports = [5432, 5433]' "$@"
}

# A running cluster gets teams. It starts with the program RELEASED, if that is set.
starts_teams() {
    local earlier=${RELEASED:-$program}
    write_teams_file
    need "image build" build_image "$earlier"
    need "apply" "$earlier" apply --yes
    log_in
    start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 3 | .cpus = 0.1'
    define monitor '{id: "/shop/monitor", cmd: "exec sleep infinity", user: "root"}'
    define earlier '{id: "/shop/earlier", cmd: "exec sleep infinity"}'
    jq '.id = "/shop/kept" | .cpus = 0.1' "$here/shared/applications/volume.json" >kept.json
    need "applications of before" "$earlier" apps deploy monitor.json earlier.json kept.json
    need "a login of before" add_unconfined_login shop --group /shop >/dev/null
    check "another one needs the option" ends_with 1 "the group /shop has no limits" mesostack credentials add more --kind deploy --group /shop --yes
    check "that login can become root" ends_with 0 "the group /shop has no limits" mesostack credentials list
    write_teams_file "${shop_limits[@]}" "${bank_limits[@]}"
    check "the plan names an application that exceeds the limits" ends_with 2 '/shop/monitor exceeds the limits of /shop: `user`' mesostack plan
    check "and the volumes that are not counted" ends_with 2 "stay in Marathon's role: /shop/kept" mesostack plan
    need "apply fails no request" fails_no_request "apply with teams" guide team limits --replace shop.example.org shop.example
    closes_mesos_ports=yes
    sed -i '/^tasks_can_command_mesos/d' mesostack.toml
    need "apply --secure fails no request" fails_no_request "apply --secure" mesostack apply --secure --yes
    check "plan has no changes" ends_with 0 "no changes" mesostack plan
    check "Mesos has the quota" within 30 quota_is shop '.limit | .cpus == 2 and .mem == 1024 and .disk == 2000'
    check "an earlier application leaves a way to root" ends_with 0 "downloads of /shop/earlier" mesostack credentials list
    check "its next deployment confines it" mesostack apps deploy earlier.json
    check "an operator can undo that" mesostack apps rollback /shop/earlier
    check "which the list notices" ends_with 0 "downloads of /shop/earlier" mesostack credentials list
    mesostack apps deploy earlier.json
    add_team_logins
    check "the list names the operator's application" ends_with 0 "can become root: /shop/kept, /shop/monitor" mesostack credentials list
    mesostack credentials add ci --kind deploy --group /shop --yes >/dev/null
    check "the list says that the login is confined" guide team confined
}

part_teams() {
    local public=198.18.$number.10 failures
    starts_teams
    deploys_commands shop
    deploys_commands bank
    check "each example is refused" python3 -B "$here/parts/teams/refusals.py" "$program" shop.login shop.curl "$marathon_url"
    is_harmless_on_agents
    keeps_operators_application
    fills_its_share
    check "a full share lets an agent be replaced" fails_no_request replace mesostack replace agent-1 --yes
    check "the quota is back" within 30 quota_is shop '.limit.cpus == 2'
    refuses_outdated_file
    check "audit" mesostack audit
}

# The quotas return with new masters and with a restored cluster, and end with the teams. Continues the part `teams`.
part_teams_lost() {
    local public=198.18.$number.10
    need "recover" recover_without master-1 master-2
    log_in
    check "the quota returns" within 120 quota_is shop '.limit.cpus == 2'
    check "the team deploys again" within 120 as_team bank scale /bank/site 1
    need "a backup" mesostack backup teams.tar.gz
    need "the cluster is lost" mesostack destroy --yes --destroy-volumes --delete-data-disks
    need "restore" mesostack restore teams.tar.gz --empty --yes
    log_in
    check "the restored cluster has the quota" within 120 quota_is shop '.limit.cpus == 2'
    check "and refuses what exceeds the share" ends_with 1 "share is 2" as_team shop scale /shop/many 9
    write_teams_file
    sed -i 's/^\[tasks\]$/&\nusers = ["shop", "shop-db", "bank"]/' mesostack.toml
    need "apply without teams" mesostack apply --yes
    check "the quota is gone" quota_is shop '(.limit // {}) == {}'
    check "the agents have no confinement" on_agent test ! -e /etc/mesostack/teams
    check "the login can become root" ends_with 0 "the group /shop has no limits" mesostack credentials list
    check "and deploys as before" as_team shop deploy - <<<'{"id": "/shop/free", "cmd": "exec sleep infinity", "user": "root", "cpus": 0.1}'
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --destroy-volumes --delete-data-disks
}
