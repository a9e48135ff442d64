# The guide's web application with PostgreSQL, which nobody helps: secrets, jobs, certificates and a lost agent.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# Seconds for which pebble's certificates are valid. The masters renew them after two thirds of that time.
certificate_life=270

# masters_agree MASTER…: succeeds if these masters serve the same certificate, which pebble has issued.
masters_agree() {
    local master
    for master in "$@"; do
        # shellcheck disable=SC2016 # the machine's shell expands it
        in_machine "$master" sh -c 'openssl s_client -connect "$(hostname):443" -servername shop.example.org 2>/dev/null | openssl x509 -noout -issuer -serial | paste -s'
    done | sort | uniq -c | grep -E "^ *$# .*Pebble"
}

ci_job() { mesostack apps --login-file ci.login run web.yaml --var version=1 "$@"; }
runs_sleep() { pgrep -xf "sleep $1" >/dev/null; }
has_no_sleep() { ! runs_sleep "$1"; }
restart_marathons_leader() { marathon /v2/leader -X DELETE; }

# A migration begins, each leader changes, and the migration ends. Succeeds if the migration has added one product.
migrates_once_through_new_leaders() {
    local job
    ci_job -- sh -c 'python3 shop.py migrate; sleep 75; echo finished; exit 7' >job.txt &
    job=$!
    within 120 grep -q 'added tea' job.txt && change_leader && mesostack status --wait-healthy 3m && restart_marathons_leader
    wait "$job"
    [ $? = 7 ] && [ "$(cat job.txt)" = $'added tea\nfinished' ] && mesostack status --wait-healthy 3m && shop_has 2 && has_no_job
}

# Marathon launches a second task of a job, as it does when it has lost the first. Succeeds if that task fails before its command.
refuses_a_second_task() {
    local job id
    ci_job -- sh -c 'python3 shop.py migrate; sleep 20' >job.txt &
    job=$!
    within 120 grep -q 'added tea' job.txt && id=$(mesostack apps --json | jq -r '.[].id | select(contains("-job-"))') &&
        marathon "/v2/apps$id?force=true" -X PATCH -d '{"instances": 2}' &&
        within 15 ends_with 0 409 mesostack apps logs "$id" --ended --stderr && wait "$job" && shop_has 3
}

# ends_job SIGNAL STATUS SECONDS: sends a signal to a job's client. Succeeds if the client has this exit status, and the job ends in time.
ends_job() {
    local job
    env --default-signal=INT "$program" apps --login-file ci.login run web.yaml --var version=1 --deadline 40s -- sleep "9$2" &
    job=$!
    within 35 runs_sleep "9$2" && kill "-$1" "$job"
    wait "$job"
    [ $? = "$2" ] && within "$3" has_no_job && within 10 has_no_sleep "9$2"
}

ids_of_users() { in_machine "$1" sh -c 'id shop; id db'; }

is_healed() {
    local agent users
    agent=$(agent_of /shop/db) && users=$(ids_of_users "$agent") && destroy_machine "$agent" && ! shop_has 3 &&
        within 600 shop_has 3 && mesostack status --wait-healthy 5m && [ "$(ids_of_users "$agent")" = "$users" ]
}

# renews MASTER…: succeeds if one more certificate is issued within a certificate's life, and these masters serve it.
renews() {
    local next=$(($(issued) + 1))
    within "$certificate_life" has_issued "$next" && sleep 10 && masters_agree "$@" && [ "$(issued)" = "$next" ]
}

renews_without_a_master() {
    local leader others
    leader=$(leading_master) && others=$(printf 'master-%s\n' 1 2 3 | grep -vx "$leader")
    # shellcheck disable=SC2086 # the names are words
    cloud_job stopVirtualMachine "id=$(machine_id "$leader")" forced=true && renews $others &&
        mesostack heal --yes && masters_agree master-{1,2,3}
}

# Succeeds if no certificate was issued before two thirds of the last one's life had passed.
has_no_early_order() {
    grep 'Issued certificate' pebble.log | cut -d ' ' -f 2,3 | date -f - +%s |
        awk -v least=$((certificate_life * 2 / 3 - 2)) 'NR > 1 { print $1 - last " s"; early += $1 - last < least } { last = $1 } END { exit early }'
}

# Prints everything in which a secret must not be: the nodes' logs and processes, the answers of Marathon and Mesos, and the cloud's records.
print_records() {
    local node path
    for node in master-{1,2,3} agent-{1,2}; do
        in_machine "$node" sh -c 'journalctl --all --output verbose; ps -eww -o args; find /var/log /var/lib/cloud /var/lib/zookeeper -type f ! -name "*.journal" \
            -exec cat {} +; find /var/lib/mesos \( -name "std*" -o -name "*.info" \) -type f -exec cat {} +' || true
        cloud getVirtualMachineUserData "virtualmachineid=$(machine_id "$node")" | jq -r '.[][].userdata' | base64 -d
    done
    for path in 'groups?embed=group.groups&embed=group.apps&embed=group.apps.tasks' info queue; do marathon "/v2/$path"; done
    curl --noproxy '*' --config cluster.curl -fsS "https://$public:5050/state"
    cloud listTags && cloud listVirtualMachines && cat heal.log
}

finds_no_secret() {
    in_machine agent-1 cat /etc/task-secrets/db/db-password >secret.txt && print_records >records.txt || return
    note "$(du -m records.txt | cut -f 1) MB of records were searched"
    grep -qa 'PGUSER' records.txt && grep -qa 'ed25519_public' records.txt && grep -qa 'mesostack.security' records.txt &&
        [ "$(wc -c <secret.txt)" = 49 ] && ! grep -qaF -e "$(cat secret.txt)" -e "$(base64 -w 0 secret.txt)" records.txt
}

has_rotated_output() { in_machine "$(agent_of /shop/web)" find /var/lib/mesos -name stderr.1 | grep shop_web; }
has_certificate_metrics() {
    curl --noproxy '*' --config cluster.curl -fsS "https://$public:5050/metrics/172.16.0.20/ingress" >metrics.txt &&
        grep 'certificate_warning_timestamp_seconds{file="shop.example.org"' metrics.txt && grep 'order_failing{name="broken.example.org"} 1' metrics.txt
}

deploys_the_shop() {
    need "the database" guide web-application database
    need "the code" guide web-application code
    cp shop-1.tar.gz served/ && cp shop-1.tar.gz served/shop-2.tar.gz
    jq -n '{id: "/broken", cmd: "exec sleep 9999", cpus: 0.01, mem: 32, labels: {HAPROXY_GROUP: "external", HAPROXY_0_VHOST: "broken.example.org"}}' >broken.json
    need "an application whose name leads elsewhere" mesostack apps deploy broken.json
    need "the migration and the deployment" ends_with 0 "added tea" guide web-application deploy
    need "the shop answers with pebble's certificate" within 90 shop_has 1
    check "all masters serve that certificate" within 20 masters_agree master-{1,2,3}
    check "status names the failing name" within 60 ends_with 0 "certificate for broken.example.org fails" mesostack status
    check "the metrics have both" has_certificate_metrics
    check "another user cannot read the secret" ends_with 1 "Permission denied" mesostack apps exec /broken -- cat /etc/task-secrets/shop/db-password
    need "a login for deployments" mesostack credentials add ci --kind deploy --group /shop --may-become-root --login-file ci.login --yes
    changed_definition web '.user = "stranger"' >stranger.json
    check "deploy refuses an unknown user" ends_with 1 "the agents lack its user stranger" mesostack apps --login-file ci.login deploy stranger.json
    changed_definition web '.secrets = {a: {source: "a"}} | .env.A = {secret: "a"}' >secrets.json
    check "deploy says what to write instead of secrets" ends_with 1 "mesostack secrets set" mesostack apps deploy secrets.json
}

part_web_application() {
    local public summary requests healer
    write_shop_file 2
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    need "pebble" start_pebble
    deploys_the_shop
    rm -f stop
    send_requests >requests.txt &
    requests=$!
    check "the next version" with_requests deployment 0 guide web-application next-version
    check "a migration runs once through a change of each leader" with_requests "new leaders" 0 migrates_once_through_new_leaders
    check "a second task of a job does not run its command" refuses_a_second_task
    check "Ctrl-C ends a job" ends_job INT 130 10
    check "the masters remove the job of a killed client" ends_job KILL 137 150
    "$program" heal --watch --yes >heal.log 2>&1 &
    healer=$!
    check "heal brings the database's agent back, with its users and its secret" with_requests "lost agent" 9999 is_healed
    kill "$healer"
    wait "$healer" || true
    check "the certificate is renewed" with_requests renewal 0 renews master-{1,2,3}
    check "the certificate is renewed while the leading master is down" with_requests "lost master" 10 renews_without_a_master
    check "the shop's output is rotated" has_rotated_output
    check "no record has the secret" finds_no_secret
    check "backup" mesostack backup shop.backup
    check "audit" mesostack audit
    need "image build" mesostack image build
    check "upgrade of all nodes" with_requests upgrade 9999 mesostack upgrade --yes
    check "the shop has its secret and its data" within 120 shop_has 3
    check "the new masters serve one certificate" within 20 masters_agree master-{1,2,3}
    touch stop && wait "$requests"
    check "no request got a wrong certificate" says_not ' 60' cat requests.txt
    check "no certificate was ordered early" has_no_early_order
    note "pebble has issued $(issued) certificates, and refused $(grep -c 'set INVALID by completed challenge' pebble.log || true) orders"
    stop_server pebble
    check "status warns of a certificate that is not renewed" within "$certificate_life" ends_with 0 "certificate for shop.example.org expires within a day" mesostack status
    destroy_machine master-2 && destroy_machine master-3
    check "recover" mesostack recover --yes
    check "the new masters have the secret" ends_with 0 "db-password 49" mesostack secrets list
    check "the new masters serve the certificate" within 60 masters_agree master-{1,2,3}
    check "a secret is removed" mesostack secrets remove db-password --user db --user shop --yes
    check "the agents have lost it" ends_with 0 /etc/task-secrets/db in_machine agent-2 find /etc/task-secrets/db -empty
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --delete-data-disks --destroy-volumes
}
