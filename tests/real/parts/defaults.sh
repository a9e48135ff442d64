# What a cluster has without a key for it: data disks with snapshots, no volume on a root disk, and no task of root.
# shellcheck shell=bash disable=SC2154,SC2016,SC2034 # the other files set and read the variables, and the tasks expand their own

as_nobody='del(.user)'
task_user_is() { prints "$2" mesostack apps exec "$1" -- whoami; }
deploy_small_by() { write_small "$2" 'exec sleep infinity' "{id: \"/\(\$id)\"} | ${3:-.}" && "$1" apps deploy "$2.json"; }
deploy_small() { deploy_small_by mesostack "$@"; }
keepers_agent() { mesostack apps show "/v/$1" --json | jq -er '.volumes[0].agent | ltrimstr("mesos-")'; }
has_daily_snapshot() { mesostack apps show /v/db --json | jq -e '.volumes[0].state == "saved"'; }
apps_with_volumes() { marathon /v2/tasks | jq -c '[.tasks[] | select(.localVolumes | length > 0).appId]'; }
destroy_with_data() { mesostack destroy --yes --destroy-volumes --delete-data-disks --delete-snapshots; }

# Writes the file of `init`, with the connection and the packages of the test's own file.
write_file_of_init() {
    local settings
    write_file 1 2
    mapfile -t settings < <(sed -nE 's/^(api_url|command|zone) = /--set=cloud.\1=/p; s/^(allow|private_key) = /--set=access.\1=/p
        s/^(packages|files) = /--set=image.\1=/p; s/^(masters|agents) = /--set=cluster.\1=/p' mesostack.toml)
    mesostack init --yes --force "${settings[@]}"
}

# browse AUTHORITY URL: prints the page that Chromium shows if it trusts this certificate. Only bank.example has an address.
browse() {
    local home=$PWD/browser own=${marathon_url#*//}
    rm -rf "$home" && mkdir -p "$home/.pki/nssdb" && certutil -d "sql:$home/.pki/nssdb" -A -t C,, -n cluster -i "$1" || return
    HOME=$home timeout 60 chromium --headless --no-sandbox --no-proxy-server --disable-background-networking --dump-dom \
        --host-resolver-rules="MAP bank.example 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE ${own%:*}" "$2" 2>&1
}

trusts_only_own_names() {
    local server foreign=https://bank.example:$((9800 + number))/ password
    command -v chromium >/dev/null || { note "no chromium: the certificate is not tried in a browser" && return; }
    in_machine master-1 cat /etc/mesostack/secrets.json | jq -r '.authority | .certificate, .private_key' >signer.pem
    openssl x509 -in signer.pem -out unconstrained.pem
    openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=bank.example -addext subjectAltName=DNS:bank.example \
        -addext basicConstraints=CA:FALSE -CA signer.pem -CAkey signer.pem -keyout bank.key -out bank.pem 2>/dev/null
    timeout 200 openssl s_server -quiet -www -accept "127.0.0.1:$((9800 + number))" -cert bank.pem -key bank.key &
    server=$!
    check "the certificate of 0.1.8 lets the cluster's key pose as a foreign site" ends_with 0 s_server browse unconstrained.pem "$foreign"
    check "Chromium refuses that site with today's certificate" ends_with 0 ERR_CERT browse cluster.pem "$foreign"
    kill "$server"
    password=$(cat viewer.password)
    check "Chromium accepts the cluster" ends_with 0 pong browse cluster.pem "https://viewer:$password@${marathon_url#*//}/ping"
}

saves_database_of_init() {
    local agent text rows='' slow='trap "sleep 8; touch data/closed; exit" TERM; '
    need "init" write_file_of_init
    need "image build" build_image "$program"
    need "apply" ends_with 0 "daily snapshot policy of mesos-agent-2: keep 3" mesostack apply --yes
    log_in
    need "a database that takes 8 s to close" deploy_keeper db \
        "$as_nobody | .env.PASSWORD = \"hunter2\" | .cmd = $(jq -n --arg slow "$slow" '$slow') + (.cmd | sub(\"exec sleep infinity\"; \"sleep infinity & wait\"))"
    check "the same definition is no change" ends_with 0 "no changes" mesostack apps deploy db.json --dry-run
    need "the database restarts" mesostack apps restart /v/db
    check "it has had the time to close" mesostack apps exec /v/db -- test -e data/closed
    text=$(mesostack apps exec /v/db -- cat data/text) agent=$(keepers_agent db)
    change=".constraints = [[\"hostname\", \"CLUSTER\", \"mesos-$agent\"]]" need "SQLite on the same agent" and_has_rows start database

    need "a read-only login" mesostack credentials add viewer --kind read-only --login-file viewer.login --curl viewer.curl --yes
    mesostack credentials --login viewer --password viewer.password >printed.txt 2>&1
    check "a password that goes to a file is not printed" says_not "$(cat viewer.password)" cat printed.txt
    trusts_only_own_names
    check "a login that could become root needs its option" ends_with 1 --may-become-root \
        mesostack credentials add ci --kind deploy --group /v --yes
    check "it lists the applications" ends_with 0 /v/db mesostack apps --login-file viewer.login
    check "it gets no value of a variable" ends_with 0 '"PASSWORD": "(hidden)"' mesostack apps --login-file viewer.login show /v/db --definition
    for path in /v2/apps /v2/groups; do
        check "curl gets none at $path" ends_with 0 '"PASSWORD": "(hidden)"' curl -fsS --max-time 10 --config viewer.curl "$marathon_url$path"
    done
    check "it gets Mesos' state" ends_with 0 '"v_db' curl -fsS --max-time 10 --config viewer.curl "${marathon_url%:*}:5050/state"
    check "it gets that state as a script" ends_with 0 'a.b({' curl -fsS --max-time 10 --config viewer.curl "${marathon_url%:*}:5050/state?jsonp=a.b"
    for path in //v2/apps /v2/queue /v2/events /v%32/apps /v2/apps/v/db/versions; do
        check "neither at $path" says_not hunter2 curl -si --path-as-is --max-time 10 --config viewer.curl "$marathon_url$path"
    done

    need "the agents write their data" in_machine "$agent" sync
    need "a day passes" mesostack zone clock --name "$zone" --forward 1d
    need "the volume is saved" within 300 has_daily_snapshot
    need "the machine and its disk are deleted" loses_disk
    keeps_rows "restore --disk" mesostack restore --disk "$agent" --yes
    check "the database has its text" within 120 prints "$text" mesostack apps exec /v/db -- cat data/text
    check "destroy" destroy_with_data
}

refuses_volumes_on_root_disks() {
    closes_root_disks=yes write_file 1 1 "${in_containers[@]}" '[tasks]' 'limits = false' 'docker = false'
    need "image build" build_image "$program"
    need "apply without data disks" mesostack apply --yes
    log_in
    check "apps deploy refuses a volume" ends_with 1 "no agent has a data disk" deploy_keeper root "$as_nobody | $on_first"
    need "Marathon gets that definition" marathon /v2/apps -d @root.json
    check "a task without a volume runs" deploy_small later
    check "Marathon has created no volume" prints '[]' apps_with_volumes
    check "a cache runs" deploy_keeper cache "$as_nobody"' | .labels.MESOSTACK_VOLUMES = "cache"'
    check "verify" mesostack verify
    opens_only_agents_with_disks
    check "destroy" destroy_with_data
}

# The definition /v/root still waits for its volume on agent-1.
opens_only_agents_with_disks() {
    need "the cache is removed" remove_keeper cache
    write_file 1 2 'agent_data_disk = "2GB"' "${in_containers[@]}" '[tasks]' 'limits = false' 'docker = false'
    check "apply names the agent without its disk" ends_with 1 "can land on mesos-agent-1" mesostack apply --yes
    check "a new volume" deploy_keeper later "$as_nobody"
    check "it is on the new agent" prints agent-2 keepers_agent later
    check "the older agent has no volume" prints '["/v/later"]' apps_with_volumes
}

# keeps_strangers_out COMMAND…: no server of ZooKeeper lists Marathon's data for an agent without a login during the command.
keeps_strangers_out() {
    local zookeeper_address trying answered refused status=0
    send_steps agent-1 || return
    # shellcheck disable=SC2046 # one argument for each master
    step_on agent-1 try-without-login /var/tmp/steps/stop $(mesostack output --json | jq -r '.masters[].address') >tried.txt &
    trying=$!
    "$@" || status=1
    in_machine agent-1 touch /var/tmp/steps/stop && wait "$trying" && in_machine agent-1 rm /var/tmp/steps/stop || return
    read -r answered refused <tried.txt
    note "ZooKeeper has answered $answered and refused $refused requests without a login"
    [ "$status" = 0 ] && [ "$answered" = 0 ] && [ "$refused" -gt 0 ]
}

# task_answers_during COMMAND…: no request to the task of `web` fails during the command. These clusters have no ingress.
task_answers_during() {
    local load failures summary status=0
    mesostack ssh master-1 -- 'cat >/var/tmp/load.py' <"$here/shared/load.py" || return
    in_machine master-1 sh -c 'echo $$ >/var/tmp/load.pid && exec python3 /var/tmp/load.py "$0" web "$1"' "$(addresses web)" "${request_rate:-50}" >load.txt &
    load=$!
    "$@" || status=1
    in_machine master-1 sh -c 'kill "$(cat /var/tmp/load.pid)"' && wait "$load" || return
    read -r failures summary <load.txt
    note "$failures $summary"
    [ "$status" = 0 ] && [ "$failures" = 0 ]
}

on_masters_and_agent() {
    local node
    for node in master-{1,2,3} agent-1; do mesostack ssh "$node" -- "$@" </dev/null || return; done
}
agents_invocation() { mesostack ssh agent-1 -- systemctl show --property InvocationID mesos-agent </dev/null; }
runs_cron_entry() { mkdir -p cron && cp -r mesostack.toml key certificates cron/ && cron_entry "$1"; }

runs_no_task_as_root() {
    write_file 3 1 "${in_containers[@]}"
    need "apply of the smallest file" mesostack apply --yes
    log_in
    need "an application" deploy_small plain
    check "it runs as nobody" task_user_is plain nobody
    check "rotate --all keeps ZooKeeper's access rights" keeps_strangers_out mesostack rotate --all --yes
    log_in
    check "Marathon still deploys" deploy_small plain '.env.NEWER = "1"'
    check "verify" mesostack verify
    check "audit" mesostack audit
    check "destroy" destroy_with_data
}

keeps_root_of_released_cluster() {
    local tasks
    write_file 3 1 "${in_containers[@]}"
    need "image build" build_image "$RELEASED"
    need "apply of the smallest file by the released program" "$RELEASED" apply --yes
    log_in
    need "an application by the released program" deploy_small_by "$RELEASED" early
    need "a web server" runs web
    tasks=$(all_task_ids)
    check "apply names the open choice" task_answers_during ends_with 1 'mesos_user = "root"' mesostack apply --yes
    check "audit fails" ends_with 3 "runs as root" mesostack audit
    check "no task has restarted" prints "$tasks" all_task_ids
    check "cron's backup works beside the open choice" runs_cron_entry backup
    add_to_image 'install = ["jq"]'
    check "cron's upgrade works beside the open choice" runs_cron_entry upgrade
    check "all nodes have the new image" on_masters_and_agent command -v jq
    need "the web server runs on its new machine" starts_working web
    tasks=$(all_task_ids)
    need "apply --secure" task_answers_during mesostack apply --secure --yes
    check "no task has restarted" prints "$tasks" all_task_ids
    check "the plan has no changes" mesostack plan
    check "the next version of that application" deploy_small early '.env.NEWER = "1"'
    check "it keeps root" task_user_is early root
    check "a new application" deploy_small new
    check "it runs as nobody" task_user_is new nobody
    check "its definition is no change" ends_with 0 "no changes" mesostack apps deploy new.json --dry-run
    check "destroy" destroy_with_data
}

# keeps_volumes_of_released_cluster AGENTS LINE…: the lines follow the numbers of nodes in the file.
keeps_volumes_of_released_cluster() {
    local tasks text invocation
    closes_root_disks=yes write_file 3 "$@"
    need "image build" build_image "$RELEASED"
    need "apply with [tasks] by the released program" "$RELEASED" apply --yes
    log_in
    write_keeper early "$as_nobody"
    need "a volume on a root disk" "$RELEASED" apps deploy early.json
    need "a web server" runs web
    need "an application with a password" deploy_small_by "$RELEASED" hidden '.env.PASSWORD = "hunter2"'
    need "a read-only login by the released program" "$RELEASED" credentials add viewer --kind read-only --curl viewer.curl --yes
    tasks=$(all_task_ids) text=$(mesostack apps exec /v/early -- cat data/text) invocation=$(agents_invocation)
    check "apply names the open choice" task_answers_during ends_with 1 "volumes_on_root_disks = true" mesostack apply --yes
    check "Mesos has not restarted on the agent" prints "$invocation" agents_invocation
    check "audit names the open ports of Mesos" ends_with 3 tasks_can_command_mesos mesostack audit
    check "status --strict fails" ends_with 3 "is not saved" mesostack status --strict
    check "audit names the earlier login" ends_with 3 read_only_logins_see_variables mesostack audit
    check "that login keeps its rights" ends_with 0 hunter2 curl -fsS --max-time 10 --config viewer.curl "$marathon_url/v2/apps"
    check "the same definition is no change" ends_with 0 "no changes" mesostack apps deploy early.json
    need "apply --secure" task_answers_during mesostack apply --secure --yes
    check "no task has restarted" prints "$tasks" all_task_ids
    check "the plan has no changes" mesostack plan
    check "that login gets no variables" ends_with 0 '(hidden)' curl -fsS --max-time 10 --config viewer.curl "$marathon_url/v2/apps"
    check "a new volume is refused" ends_with 1 "no agent has a data disk" deploy_keeper new "$as_nobody"
    check "the next version gets 30 s" ends_with 0 taskKillGracePeriodSeconds deploy_keeper early "$as_nobody"' | .env.NEWER = "1"'
    check "it has its text" prints "$text" mesostack apps exec /v/early -- cat data/text
}

# RELEASED names 0.1.8, whose clusters then get the same defaults.
part_defaults() {
    local path closes_mesos_ports=yes
    saves_database_of_init
    refuses_volumes_on_root_disks
    runs_no_task_as_root
    [ -n "${RELEASED:-}" ] || return 0
    keeps_root_of_released_cluster
    keeps_volumes_of_released_cluster 3 "${in_containers[@]}" '[tasks]' 'limits = false' 'docker = false'
    check "destroy" destroy_with_data
}

# The cluster of the README of RELEASED gets the defaults. Its agents need their own kernel for limits and Docker.
part_readme_cluster() {
    # At 50 requests a second, the web server takes all of an emulated processor.
    local request_rate=3 closes_mesos_ports=yes
    patience=600
    need "RELEASED names 0.1.8" test -n "${RELEASED:-}"
    start_zone --qemu
    keeps_volumes_of_released_cluster "${AGENTS:-3}" 'agent_offering = "t1.qemu"' '[tasks]' \
        '[mesos.agent]' 'resources = { cpus = 2 }'
}
