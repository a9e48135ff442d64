# The guides to a web application, data disks, backups, restores, the ingress, certificates and stopping. Needs a zone without a cluster.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# Sets `public`, and lets the guides' curl send each request to that address and trust pebble.
point_curl_at_cluster() {
    public=$(mesostack output --json | jq -r .public_ip)
    printf '%s\n' silent show-error 'max-time = 20' 'noproxy = "*"' "connect-to = \"::$public:\"" "cacert = \"$work/pebble.pem\"" >.curlrc
}

# with_patient_curl COMMAND…: repeats a guide's requests, since routes and certificates need some seconds.
with_patient_curl() { CURL_HOME=$work within 180 "$@"; }

# with_guides_backup COMMAND…: runs a guide with the file that the guide to backups has written.
with_guides_backup() { "$@" --replace backups/mesos-20270102T160040Z.tar.gz.age backups/*.age; }

# keep_output FILE COMMAND…
keep_output() { "${@:2}" | tee "$1"; }

guides_data_cluster() {
    write_shop_file 2
    sed -i 's/^masters = .*/masters = 1/' mesostack.toml
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    point_curl_at_cluster
    certificate_life=864000 need "pebble" start_pebble
}

guides_data_shop() {
    check "the database" guide web-application database
    check "the code" guide web-application code
    cp shop-1.tar.gz served/ && cp shop-1.tar.gz served/shop-2.tar.gz
    check "the migration and the deployment" guide web-application deploy
    need "the shop answers" with_patient_curl guide web-application visit
}

guides_data_backup() {
    rm -rf backups
    check "the snapshot policies" guide backup policies
    check "the first backup" guide backup first
    check "the check of the copies" with_guides_backup guide backup check
    check "the next version" guide web-application next-version
    check "a query" guide web-application sql
    check "ZooKeeper's data" with_guides_backup guide restore zookeeper
}

guides_data_dropped_table() {
    need "the table is dropped" within 120 sql 'drop table products'
    check "restore --app" keep_output restored.txt guide restore application --replace '2027-01-02 16:02' "$(date -u '+%F %T')"
    check "the table is back" with_patient_curl guide restore visit
    check "the undo" guide restore undo --replace 20270102T160304Z "$(grep -oP -m 1 -- '--undo \K\w+' restored.txt)"
    check "the table is gone again" within 120 ends_with 1 '"products" does not exist' sql 'table products'
    check "the replaced data is deleted" guide restore delete-replaced
}

guides_data_other_losses() {
    local agent snapshot
    agent=$(agent_of /shop/db)
    snapshot=$(mesostack list --snapshots --json | jq -er ".[\"mesos-$agent\"][0].id")
    need "the web server is removed" mesostack apps remove /shop/web --yes
    check "restore --disk" guide restore disk --replace agent-1 "$agent" --replace bcbbb073-4199-465d-9bcf-a600e5b3fb74 "$snapshot"
    check "the table is back" within 120 prints tea sql 'table products'
    need "the database is removed" mesostack apps remove /shop/db --destroy-volumes --yes
    need "the secret is removed" mesostack secrets remove db-password --user db --user shop --yes
    check "restore --secrets-only" with_guides_backup guide restore secrets
    check "a removed application" with_guides_backup guide restore removed
    check "restore --apps-only" with_guides_backup guide restore definitions
    check "the shop answers" within 120 shop_has 1
}

guides_data_ingress() {
    check "an application with a host name" guide ingress publish
    check "its route and its name" with_patient_curl guide ingress visit
    check "a further port" guide ingress port
    check "its certificate" with_patient_curl guide certificates visit
    need "a host name that leads elsewhere" mesostack apps deploy - < <(sed s/hello.example.org/broken.example.org/ hello.yaml)
    check "status names the failed order" within 120 guide certificates failure
    need "the application is removed" mesostack apps remove /hello --yes
}

guides_data_lost_cluster() {
    need "the cluster and its disks are lost" destroy_with_disks
    check "the whole cluster" with_guides_backup guide restore cluster
    point_curl_at_cluster
    check "the shop answers" within 180 shop_has 1
}

guides_data_stop() {
    check "stop" guide stopping stop
    check "start" guide stopping start
    check "the shop answers" within 120 shop_has 1
}

guides_data_disks() {
    need "the web server, which needs both agents, is removed" mesostack apps remove /shop/web --yes
    check "an application with a volume" guide data-disks deploy
    check "its data outlasts the machine" guide data-disks replace --replace agent-1 "$(agent_of /notes)"
    check "a snapshot saves its volume" guide data-disks saved
    check "it grows" guide growing-data grow
    check "it moves" guide growing-data move --replace agent-1 "$(agent_of /notes)"
}

guides_data_troubleshooting() {
    write_small report 'cat settings.ini' '{healthChecks: [{protocol: "MESOS_TCP", portIndex: 0}]}'
    check "an application fails" ends_with 3 "keeps trying" mesostack apps deploy report.json
    check "status and logs have the cause" within 60 guide troubleshooting application
    check "doctor" guide troubleshooting doctor
    need "the failing application is removed" mesostack apps remove report --yes
}

part_guides_data() {
    local public
    guides_data_cluster
    guides_data_troubleshooting
    guides_data_shop
    guides_data_backup
    guides_data_dropped_table
    guides_data_other_losses
    guides_data_ingress
    guides_data_lost_cluster
    guides_data_stop
    guides_data_disks
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --delete-data-disks --destroy-volumes --delete-snapshots
}
