# The guide for teams, with three home folders: the operators ada and bob, and a CI job.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# list_operators NAME…: changes the team's file, and gives bob the files of the team's repository.
list_operators() {
    local name list=
    for name in "$@"; do list+="${list:+, }$name = \"keys/$name.pub\""; done
    sed -i "/^operators = /d; s|^\[access\]\$|&${list:+\\noperators = { $list \}}|" "$work/mesostack.toml"
    cp -r "$work"/{mesostack.toml,keys} "$work/homes/bob/"
}

# write_team_shop ID GREETING: writes the CI job's definition.
write_team_shop() {
    jq -n --arg id "$1" --arg greeting "$2" '{id: $id, cpus: 0.1, mem: 32, env: {GREETING: $greeting},
        cmd: "echo $GREETING | tee index.html && exec python3 -m http.server $PORT0",
        healthChecks: [{protocol: "MESOS_HTTP", portIndex: 0, delaySeconds: 0, intervalSeconds: 2}],
        labels: {HAPROXY_GROUP: "external", HAPROXY_0_VHOST: ($id | ltrimstr("/") | split("/")[0] + ".example")}}' >"$work/homes/ci/shop.json"
}

ci_apps() { as ci mesostack apps --login-file "${login:-ci}.login" "$@"; }

# Runs a command with the variables that hold the same as the CI job's login file.
with_variables() {
    local name
    for name in address user password; do
        local -x "MESOSTACK_${name^^}=$(sed -n "s/^$name = \"\(.*\)\"\$/\1/p" homes/ci/ci.login)"
    done
    MESOSTACK_CERTIFICATE=$(sed -n '/^-----BEGIN/,/^-----END/p' homes/ci/ci.login) "$@"
}

is_refused() { ends_with 1 "refuses the SSH key" "$@" && says_not "mesostack heal" "$@"; }
shop_says() { [ "$(routed shop.example)" = "$1" ]; }

with_key_in_agent() {
    local status=0
    mv homes/bob/.ssh/id_ed25519 bob.key
    # shellcheck disable=SC2016 # the inner shell expands them
    as bob ssh-agent sh -c 'ssh-add -q "$0" && exec "$@"' "$work/bob.key" "$program" "$@" || status=1
    mv bob.key homes/bob/.ssh/id_ed25519 && return "$status"
}

serves_own_certificate() {
    # shellcheck disable=SC2016 # the machine's shell expands it
    [ "$(in_machine "$1" sh -c 'openssl s_client -connect "$(hostname):443" -servername own.example 2>/dev/null | openssl x509')" = "$(cat own.pem)" ]
}

# Adds a key to root's account by hand. Succeeds if `audit` names it.
audit_names_other_key() {
    local status=0
    ssh-keygen -q -t ed25519 -N '' -C eve -f eve.key && in_machine agent-1 sh -c "echo '$(cat eve.key.pub)' >>/root/.ssh/authorized_keys" &&
        ends_with 3 "does not list: eve" as bob mesostack audit || status=1
    in_machine agent-1 sed -i /eve/d /root/.ssh/authorized_keys && return "$status"
}

has_few_flags() {
    curl --noproxy '*' -fsS --config homes/bob/viewer.curl "https://$public:5050/agent/$(mesostack output --json | jq -r '.agents[0].address')/state" |
        jq -e '.flags | has("isolation") and length <= 5'
}

# Saves what an operator can copy.
copy_secrets() {
    mkdir -p copied && cp homes/ci/ci.login copied/ && mesostack credentials --certificate copied/cluster.pem >/dev/null &&
        mesostack ssh master-1 -- sudo cat /etc/mesostack/secrets.json </dev/null >copied/secrets.json
}

# copied_login NAME FILTER: prints a curl configuration with a copied password.
copied_login() { jq -r --arg name "$1" "\"user = \\\"\\(\$name):\\($2)\\\"\"" "$work/copied/secrets.json"; }

is_refused_outside() {
    { copied_login "$@" && echo "cacert = \"$work/homes/bob/cluster.pem\""; } >old.curl && gets 401 old "$marathon_url/v2/apps"
}

# Succeeds if no node has a copied password or the authority's key any more, in any file of mesostack.
nodes_lack_copied_secrets() {
    local node
    jq -r '(.generations[][], .logins.by_name[].password), (.authority.private_key | split("\n")[2])' copied/secrets.json >copied/words.txt
    [ "$(grep -c . copied/words.txt)" -ge 9 ] || return
    for node in master-{1,2,3} agent-{1,2}; do
        as bob mesostack ssh "$node" -- sudo grep -rlFf - /etc/mesostack <copied/words.txt
        [ $? = 1 ] || return
    done
}

# is_refused_inside FILTER NODE PORT: sends the copied password of mesostack itself to a daemon of Mesos.
is_refused_inside() {
    [ "$(copied_login operator-1 "$1" | as bob mesostack ssh master-1 -- curl --config - -s -o /dev/null -w '%{http_code}' "http://mesos-$2:$3/flags")" = 401 ]
}

# with_other_host_key NODES COMMAND…: runs a command while the nodes show another host key.
with_other_host_key() {
    local node status=0 key=/etc/ssh/mesostack_host_key
    # A node of 0.1.7 or earlier has no own key.
    in_machine "${1%% *}" test -e "$key" || key=/etc/ssh/ssh_host_ed25519_key
    for node in $1; do
        in_machine "$node" sh -c "mkdir /run/key && mv $key* /run/key && ssh-keygen -q -t ed25519 -N '' -f $key && systemctl restart ssh"
    done
    "${@:2}" && says_not "mesostack heal" mesostack status || status=1
    for node in $1; do in_machine "$node" sh -c 'mv /run/key/* /etc/ssh/ && rmdir /run/key && systemctl restart ssh'; done
    return "$status"
}

adds_an_operator() {
    check "the nodes refuse bob's key" is_refused as bob env MESOSTACK_SSH_KEY=.ssh/id_ed25519 "$program" status
    check "apps says the same" is_refused as bob env MESOSTACK_SSH_KEY=.ssh/id_ed25519 "$program" apps
    check "status names a master with another host key" with_other_host_key master-3 \
        ends_with 0 "host key of master-3 has changed" mesostack status
    check "other host keys of all masters give one error" with_other_host_key "master-1 master-2 master-3" \
        ends_with 1 "health is unknown" mesostack heal --yes
    list_operators ada bob
    check "bob cannot add himself" is_refused as bob mesostack apply --yes
    need "ada adds bob, and no service restarts" restarts_only none as ada guide team add-operator
    check "bob has a healthy cluster and no changes" as bob guide team second-operator
    check "ada has no changes" ends_with 0 "no changes" as ada mesostack plan
    check "bob's key can be in ssh-agent" with_key_in_agent ssh agent-1 -- true
    check "bob's apps, without packages and certificates" ends_with 0 /web as bob mesostack apps
    check "bob's logs" as bob mesostack logs master-1 -n 1
    check "bob's backup" as bob mesostack backup backup.tar.gz
    check "bob replaces a master" fails_no_request replace as bob mesostack replace master-2 --yes
    check "the new master has the site's certificate" within 30 serves_own_certificate master-2
    check "ada can log in to the new master" as ada mesostack ssh master-2 -- true
    destroy_machine agent-2
    check "bob's heal creates an agent" as bob mesostack heal --yes
    check "ada can log in to the new agent" as ada mesostack ssh agent-2 -- true
    check "ada still has no changes" ends_with 0 "no changes" as ada mesostack plan
    check "audit names a key that the file does not list" audit_names_other_key
}

deploys_from_ci() {
    need "a login for deployments" as bob guide team ci-login --replace '/shop --login-file' '/shop --may-become-root --login-file'
    need "a read-only login" as bob mesostack credentials add viewer --login-file viewer.login --curl viewer.curl --yes
    mv homes/bob/{ci,viewer}.login homes/ci/
    write_team_shop /bank/web secret
    need "an operator deploys to another group" as bob mesostack apps deploy ../ci/shop.json
    check "CI is refused outside of its group" ends_with 1 "of the group /shop" ci_apps deploy shop.json
    check "CI does not see the other group" says_not /bank ci_apps
    write_team_shop /shop/web first
    need "CI deploys with its file" ends_with 0 http://shop.example/ ci_apps deploy shop.json
    write_team_shop /shop/web second
    check "CI deploys, reads logs and rolls back" ends_with 0 "stdout | second" as ci guide team ci-deploy
    check "the earlier version answers" within 20 shop_says first
    check "variables work like the file" ends_with 0 "2 of 2" with_variables as ci mesostack apps scale /shop/web 2
    jq '.id = "/shop/pod"' "$here/shared/applications/pod.json" >homes/ci/pod.json
    check "CI deploys a pod" ci_apps deploy pod.json
    check "CI reads the pod's logs" ends_with 0 '"GET / HTTP/1.1" 200' ci_apps logs /shop/pod --task server -n 3
    check "changes names the login" ends_with 0 "ci done marathon: POST /v2/pods, creates /shop/pod" as bob guide team changes
    check "CI cannot exec" ends_with 1 "needs SSH" ci_apps exec /shop/web
    login=viewer check "the read-only login shows" ends_with 0 running ci_apps show /bank/web
    check "the read-only login sees few flags of an agent" has_few_flags
    login=viewer check "the read-only login changes nothing" ends_with 1 "may only read" ci_apps restart /bank/web
    log_in
    check "each route of Marathon stays inside the group" with_variables python3 -B "$here/parts/group_limit.py" cluster.curl
    check "no other machine gets the agents' password" gets 503 cluster "https://$public:5050/agent/172.16.0.250/state"
    check "CI removes a pod" ci_apps remove /shop/pod --yes
    check "changes names the operator" ends_with 0 "bob (operator) done marathon: PUT /v2/apps/bank/web" as bob mesostack changes --by bob
}

removes_an_operator() {
    local connection own
    need "ada copies the secrets" as ada copy_secrets
    as ada "$program" ssh master-1 -- sleep 3000 </dev/null &
    connection=$!
    as bob "$program" ssh master-1 -- sleep 3000 </dev/null &
    own=$!
    as bob log_in
    list_operators bob
    check "plan warns ada" ends_with 2 "refuse your SSH key" as ada mesostack plan
    check "ada is warned of removing the own key" ends_with 2 "refuse your SSH key" as ada mesostack apply --dry-run
    in_machine agent-1 systemctl stop ssh
    check "the removal misses an agent" ends_with 1 agent-1 as bob mesostack apply --yes
    check "ada's open connection has ended" within 10 has_ended "$connection"
    check "bob's connection is still open" end_children_of "$own"
    check "status names the agent" ends_with 0 "agent-1 has missed a change of the operators" as bob mesostack status
    in_machine agent-1 systemctl start ssh
    check "audit names the agent and the key" ends_with 3 "does not list: ada" as bob mesostack audit
    need "bob removes ada and renews the secrets" as bob fails_no_request "apply and rotate --revoke" guide team remove-operator
    as bob log_in
    check "ada's status is refused" is_refused as ada mesostack status
    check "ada's ssh is refused" is_refused as ada mesostack ssh agent-1 -- true
    check "ada's replace changes nothing" ends_with 1 "your key is not among them" as ada mesostack replace agent-1 --yes
    check "the copied password is refused" is_refused_outside mesos '.generations[].gateway'
    check "the copied login is refused" is_refused_outside ci '.logins.by_name.ci.password'
    check "the masters refuse the copied password of mesostack" is_refused_inside '.generations[].operator' master-1 5050
    check "the agents refuse theirs" is_refused_inside '.generations[].agent_operator' agent-1 5051
    check "no node has a copied secret" nodes_lack_copied_secrets
    check "the copied authority has not issued the ingress' certificate" ends_with 60 certificate secure web.example copied/cluster.pem
    check "the new authority has" says_hello secure web.example homes/bob/cluster.pem
    check "CI's old file names the cure" ends_with 1 "--login-file FILE" ci_apps
    mv homes/bob/ci.login homes/ci/
    check "CI's new file works" ci_apps restart /shop/web
}

part_team() {
    local public failures
    mkdir -p homes/{ada,bob/.ssh,ci} keys
    # mesostack takes no file of a parent folder that has another owner.
    chown nobody homes/ci
    openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=own.example -keyout own.key -out own.pem 2>/dev/null
    # Only ada's folder has the packages.
    ln -sfn "$packages" packages
    packages=packages write_file 3 2 "${with_tasks[@]}" '[ingress]' "allow = [\"198.18.$number.1\"]" 'names = ["web.example"]' \
        'certificates = [{ certificate = "own.pem", private_key = "own.key" }]'
    need "image build" build_image "${RELEASED:-$program}"
    need "ada makes the cluster" as ada "${RELEASED:-$program}" apply --yes
    ssh-keygen -y -f key >keys/ada.pub
    ssh-keygen -q -t ed25519 -N '' -f homes/bob/.ssh/id_ed25519 && mv homes/bob/.ssh/id_ed25519.pub keys/bob.pub
    list_operators
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 3 | .cpus = 0.1'
    need "an application answers" soon_says_hello routed web.example
    [ -z "${RELEASED:-}" ] || need "the first apply of this program" fails_no_request "first apply" mesostack apply --yes
    adds_an_operator
    deploys_from_ci
    removes_an_operator
    [ -n "${KEEP:-}" ] || check "bob destroys the cluster" as bob mesostack destroy --yes
}
