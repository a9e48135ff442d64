# The guide's shop under writes, through a dropped table, a deleted disk, a rehearsal and the loss of the whole cluster.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# sql STATEMENT: runs a statement from agent-1 with the shop's secret. The variable cluster can name another cluster.
sql() {
    # shellcheck disable=SC2016 # the machine's shell expands them
    mesostack zone exec --name "$zone" "${cluster:-mesos}-agent-1" -- sh -c 'PGPASSWORD=$(cat /etc/task-secrets/shop/db-password) timeout 20 \
        psql -qAt -h marathon-lb-internal.marathon.mesos -p 15432 -U shop postgres -c "$0"' "$1" </dev/null
}

# Inserts numbers until the file stop exists, and prints each number that the database has acknowledged.
write_orders() {
    while [ ! -e stop ] && kill -0 $$; do
        sql "insert into orders values ($(date +%s%N)) returning number" 2>/dev/null || true
        sleep 0.3
    done
}

has_lines() { [ "$(wc -l <"$1")" -ge "$2" ]; }

# under_writes COMMAND…: runs a command that takes a snapshot. Adds the rows that were acknowledged before to expected.txt.
under_writes() {
    local status=0 writer
    rm -f stop && : >orders.txt
    write_orders >>orders.txt &
    writer=$!
    within 120 has_lines orders.txt 20 && cat orders.txt >>expected.txt && "$@" || status=1
    touch stop && wait "$writer" && return "$status"
}

has_orders() {
    sql 'select number from orders' >found.txt && ! grep -vxFf found.txt expected.txt &&
        note "$(wc -l <found.txt) rows, with all $(wc -l <expected.txt) that were acknowledged before the snapshot"
}

# check_shop NAME: checks the rows, the shop with its secret and its ordered certificate, and the login of CI.
check_shop() {
    check "$1: the rows" within 120 has_orders
    check "$1: the shop" within 120 shop_has 1
    check "$1: status names no replaced task" says_not Reconciliation mesostack status
    sed -E "/^address/s/[0-9]+(\.[0-9]+){3}/$public/" ci.login >moved.login && chmod 600 moved.login
    check "$1: the login of CI" ends_with 0 /shop/db mesostack apps --login-file moved.login
}

disk_of() { cloud listVolumes type=DATADISK "virtualmachineid=$(machine_id "$1")" | jq -er '.[].volume[0].id'; }
awaits_policy() { mesostack zone clock --name "$zone" --forward 1h && within 120 ends_with 0 "[snapshots]" mesostack list; }

loses_disk() {
    local disk
    disk=$(disk_of "$agent") && destroy_machine "$agent" && cloud deleteVolume "id=$disk"
}

loses_everything() {
    local id
    for id in $(cloud listVirtualMachines | jq -r '.[].virtualmachine[].id'); do cloud_job destroyVirtualMachine "id=$id" expunge=true || return; done
    for id in $(cloud listVolumes | jq -r '.[].volume[].id'); do cloud deleteVolume "id=$id" || return; done
    for id in $(cloud listNetworks | jq -r '.[].network[].id'); do cloud_job deleteNetwork "id=$id" || return; done
}

# killed_at TEXT ARGUMENT…: runs mesostack, and kills it when it has printed this text.
killed_at() {
    local running
    "$program" "${@:2}" --yes --lease 30s >killed.txt 2>&1 &
    running=$!
    timeout 300 grep -m 1 -F "$1" <(tail -n +1 -F --pid "$running" killed.txt) && kill -KILL "$running"
}

# Succeeds if the program age and mesostack both read a backup that is encrypted to a key of age.
is_read_with_age() {
    rm -f age.key && age-keygen -o age.key && mesostack backup --encrypt --recipient "$(age-keygen -y age.key)" whole.tar.gz.age &&
        age -d -i key whole.tar.gz.age | tar -xzOf - marathon/apps.json | grep /shop/db &&
        ends_with 0 "decrypts its secrets" mesostack backup --check whole.tar.gz.age --identity age.key
}

restores_only_on_request() {
    check "a wholly encrypted backup" is_read_with_age
    need "the login is removed" mesostack credentials remove ci --yes
    check "restore into the running cluster" mesostack restore whole.tar.gz.age --yes
    check "the login stays removed" ends_with 1 "refuse" mesostack apps --login-file moved.login
    check "restore --secrets-only" ends_with 0 "+ login ci" mesostack restore whole.tar.gz.age --secrets-only --yes
    check_shop "a removed login"
}

restores_disks() {
    local kept
    rm -f expected.txt
    need "a policy takes snapshots under writes" under_writes awaits_policy
    need "the table is dropped" sql 'drop table orders'
    check "the restore names the application" ends_with 2 "of /shop/db on mesos-$agent returns to" mesostack restore --disk "$agent" --dry-run
    kept=$(disk_of "$agent")
    need "a killed restore --disk" killed_at "the restored data disk: done" restore --disk "$agent"
    need "restore --disk" mesostack restore --disk "$agent" --yes --wait=3m
    check_shop "a dropped table"
    need "the restore is undone" mesostack restore --disk "$agent" --kept-disk "$kept" --yes
    check "the table is gone again" within 120 ends_with 1 'relation "orders" does not exist' sql 'select * from orders'
    rm expected.txt && need "a new table" sql 'create table orders (number bigint)'
    need "a snapshot by hand under writes" under_writes cloud_job createSnapshot "volumeid=$(disk_of "$agent")"
    # The snapshot then knows neither the agent's id nor the database's last task.
    need "the agent is replaced" mesostack replace "$agent" --yes
    need "the shop answers" within 120 shop_has 1
    need "the machine and its disk are deleted" loses_disk
    check "plan names the loss" ends_with 1 "had volumes of /shop/db" mesostack plan
    check "status names the loss" ends_with 3 "had volumes of /shop/db" mesostack status
    check "heal makes no empty disk" ends_with 3 "restore --disk $agent" mesostack heal --yes
    need "restore --disk" mesostack restore --disk "$agent" --yes
    check_shop "a deleted disk"
    need "the agent reboots" cloud_job rebootVirtualMachine "id=$(machine_id "$agent")"
    check_shop "a reboot"
    check "the kept disk and its snapshots are deleted" mesostack apply --yes --delete-data-disks --delete-snapshots
}

rehearses() {
    local requests
    sed 's/^\[cluster\]$/[network]\nname = "rehearsal"\n\n&\nname = "rehearsal"/; s/^masters = 3$/masters = 1/' mesostack.toml >rehearsal.toml
    rm -f stop
    send_requests >requests.txt &
    requests=$!
    check "a killed rehearsal" with_requests "its start" 0 killed_at "check the nodes' health" --file rehearsal.toml restore shop.tar.gz --start
    check "a rehearsal beside the cluster" with_requests rehearsal 0 mesostack --file rehearsal.toml restore shop.tar.gz --start --yes --wait=3m
    cluster=rehearsal public=$(mesostack --file rehearsal.toml output --json | jq -r .public_ip) check_shop "the rehearsal"
    check "the rehearsal is destroyed" with_requests "its end" 0 ends_with 0 "1 named login, 1 secret" \
        mesostack --file rehearsal.toml destroy --yes --delete-data-disks --destroy-volumes --delete-snapshots
    touch stop && wait "$requests"
    check "the cluster is unchanged" mesostack plan
}

restores_as_second_operator() {
    cp mesostack.toml shop.tar.gz homes/bob/
    need "all machines, disks and the network are deleted" loses_everything
    check "another key is refused" ends_with 1 "is encrypted to other keys" mesostack restore shop.tar.gz --identity stranger --yes
    need "bob restores the cluster" as bob mesostack restore shop.tar.gz --yes
    public=$(mesostack output --json | jq -r .public_ip)
    check_shop "a lost cluster"
    check "no certificate was ordered again" prints 1 issued
    check "the plan is empty" mesostack plan
    check "audit" mesostack audit
}

creates_shop_for_losses() {
    local key
    mkdir -p homes/bob/.ssh
    for key in key stranger; do [ -e $key ] || ssh-keygen -q -t ed25519 -N '' -f $key; done
    [ -e homes/bob/.ssh/id_rsa ] || ssh-keygen -q -t rsa -N '' -f homes/bob/.ssh/id_rsa
    write_shop_file 3 '[snapshots]' 'hourly = 2'
    sed -i "/^\[access\]\$/a operators = { ada = \"$(ssh-keygen -y -f key)\", bob = \"$(cat homes/bob/.ssh/id_rsa.pub)\" }" mesostack.toml
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    public=$(mesostack output --json | jq -r .public_ip)
    certificate_life=864000 need "pebble" start_pebble
    need "the database" guide web-application database
    need "the code" guide web-application code
    cp shop-1.tar.gz served/
    need "the migration and the deployment" guide web-application deploy
    need "the shop answers" within 90 shop_has 1
    need "a login for deployments" mesostack credentials add ci --kind deploy --group /shop --may-become-root --login-file ci.login --yes
    need "a table" sql 'create table orders (number bigint)'
}

part_losses() {
    local public agent summary
    creates_shop_for_losses
    agent=$(agent_of /shop/db)
    restores_disks
    need "a backup with snapshots under writes" under_writes mesostack backup --snapshots shop.tar.gz
    check "tar cannot read the backup" ends_with 2 "not in gzip format" tar -xzOf shop.tar.gz marathon/apps.json
    rehearses
    restores_as_second_operator
    restores_only_on_request
    need "destroy" destroy_with_disks
}

destroy_with_disks() { mesostack destroy --yes --delete-data-disks --destroy-volumes; }

# The summary has the time of each command.
part_restore_time() {
    local round
    for round in 1 2 3; do
        need "first apply $round" mesostack apply --yes
        need "destroy" destroy_with_disks
        need "whole restore $round" mesostack restore shop.tar.gz --yes
        need "destroy" destroy_with_disks
    done
}
