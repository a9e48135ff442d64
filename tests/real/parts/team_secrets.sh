# The secrets that a team sets with its login: beside an operator's, on new nodes, and in a backup.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and tasks expand theirs

# secrets_of TEAM ARGUMENT…: runs `secrets` with the team's login.
secrets_of() { mesostack secrets --login-file "$1.login" "${@:2}"; }
# agents_have USER/NAME VALUE
agents_have() { prints "$2" in_machine agent-1 cat "/etc/task-secrets/$1" && prints "$2" in_machine agent-2 cat "/etc/task-secrets/$1"; }
agents_lack() { in_machine agent-1 test ! -e "/etc/task-secrets/$1" && in_machine agent-2 test ! -e "/etc/task-secrets/$1"; }

sql_with() { PGPASSWORD=$2 timeout 60 psql -XAtq -h 127.0.0.1 -p "$port" -U "$1" -d postgres -c "$3"; }
# Changes the password in the database and in its secret, as a team does.
rotates_password() {
    secrets_of "$1" set "token-of-$1" --user "$1" <<<"second of $1" &&
        sql_with "$1" "secret of $1" "alter user $1 password '$(as_team "$1" exec "/$1/site" -- cat "/etc/task-secrets/$1/token-of-$1")'" &&
        prints "$1" sql_with "$1" "second of $1" 'select user' && ! sql_with "$1" "secret of $1" 'select user'
}

loses_none_beside_operator() {
    local operator count=0
    mesostack secrets set of-operator --user shop --yes <<<operator &
    operator=$!
    while kill -0 "$operator" 2>/dev/null && [ "$count" -lt 150 ]; do
        count=$((count + 1))
        # The gateways can restart meanwhile.
        within 30 secrets_of shop set "many-$count" --user shop --from shop.login >/dev/null || return
    done
    wait "$operator" && agents_have shop/of-operator operator &&
        prints "$count" in_machine agent-2 sh -c 'ls /etc/task-secrets/shop | grep -c ^many-'
}

has_own_limit() {
    local at
    head -c 64K /dev/urandom >large
    for at in {1..15}; do secrets_of bank set "large-$at" --user bank --from large >/dev/null || return; done
    ends_with 1 "A team has at most 200 secrets" secrets_of bank set large-16 --user bank --from large &&
        secrets_of shop set large --user shop --from large && mesostack secrets set large --user nobody --from large --yes
}

reaches_absent_agent() {
    local status=0
    in_machine agent-2 systemctl stop mesostack-team-secrets
    ends_with 0 "no answer from mesos-agent-2" secrets_of shop set late --user shop <<<late || status=1
    in_machine agent-2 systemctl start mesostack-team-secrets
    within 20 agents_have shop/late late && return "$status"
}

first_task_has_secret() {
    define reader '{id: "/shop/reader", constraints: [["hostname", "CLUSTER", "mesos-agent-3"]], cmd: "cat /etc/task-secrets/shop/token-of-shop; exec sleep infinity"}'
    sent_by shop /v2/apps -d @reader.json >/dev/null && sed -i 's/^agents = 2$/agents = 3/' mesostack.toml && mesostack apply --yes &&
        within 60 ends_with 0 "second of shop" as_team shop logs /shop/reader && says_not "secret of shop" as_team shop logs /shop/reader
}

restores_from_backup() {
    mesostack backup secrets.tar.gz.age && secrets_of shop remove late --user shop --yes && secrets_of shop set token-of-shop --user shop <<<third &&
        mesostack restore secrets.tar.gz.age --secrets-only --yes && agents_have shop/late late && agents_have shop/token-of-shop third &&
        mesostack restore secrets.tar.gz.age --secrets-only --replace --yes && agents_have shop/token-of-shop "second of shop"
}

part_team_secrets() {
    local public=198.18.$number.10 team
    need "this computer has psql" command -v psql
    write_file 3 2 'agent_data_disk = "4GB"' '[mesos.agent]' 'resources = { cpus = 4, mem = "2GB" }' '[tasks]' 'limits = false' \
        'docker = false' '[ingress]' "allow = [\"198.18.$number.1\"]" '[teams.shop]' 'hosts = ["shop.example"]' '[teams.bank]' 'hosts = ["bank.example"]'
    add_to_image 'install = ["postgresql"]'
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    add_team_logins
    for team in shop bank; do
        need "$team deploys a web server and a database" deploys_server_and_database "$team"
        check "$team rotates its password" through_tunnel "--login-file $team.login" "/$team/db" rotates_password "$team"
    done
    check "the guide's commands" guide team secrets --replace ci.login shop.login
    check "a team lists only its own secrets" says_not bank secrets_of shop list
    check "an operator lists those of teams" ends_with 0 "token-of-bank 15 /etc/task-secrets/bank/token-of-bank" mesostack secrets list
    check "another team's user is refused" ends_with 1 'has no user "bank"' secrets_of shop set x --user bank <<<x
    check "also for curl" ends_with 22 "is no user of the team" sent_by shop '/mesostack/secrets/set/x?user=root' -d '{"base64": "eA=="}'
    check "changes names the secret" ends_with 0 "/set/token-of-shop?user=shop" mesostack changes --by shop
    check "an operator's run at the same time loses none" loses_none_beside_operator
    check "and keeps the team's value" agents_have shop/token-of-shop "second of shop"
    check "a team removes an operator's secret" secrets_of shop remove of-operator --user shop --yes
    check "an operator sets it again" mesostack secrets set of-operator --user shop --yes <<<operator
    check "which reaches the agents" agents_have shop/of-operator operator
    check "an operator removes a team's secret" mesostack secrets remove many-1 --user shop --yes
    check "which the agents lose" agents_lack shop/many-1
    check "each team has its own limit" has_own_limit
    check "an absent agent gets a change later" reaches_absent_agent
    check "the first task of a new agent has the team's value" first_task_has_secret
    check "a backup has the team's secrets" restores_from_backup
    check "audit finds no readable secret" mesostack audit
    need "a new master" mesostack replace master-1 --yes
    check "which has the team's secrets" in_machine master-1 test -s /var/lib/mesostack-team-secrets/shop/late
    sed -i '/^\[teams\./,+1d' mesostack.toml
    sed -i 's/^\[tasks\]$/&\nusers = ["shop", "bank"]/' mesostack.toml
    accept_risk deploy_logins_can_become_root
    need "the teams are removed" mesostack apply --yes
    need "an agent gets a new machine" mesostack replace agent-2 --yes --allow-outage
    check "which still gets their secrets" within 20 agents_have shop/token-of-shop "second of shop"
    [ -n "${KEEP:-}" ] || check "destroy" destroy_with_data
}
