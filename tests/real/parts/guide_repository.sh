# The guide on the repository, with the shop of the guide on web applications, whose disks have ext4. Needs a zone without a cluster.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

print_and_deploy() {
    mesostack apps --login-file ci.login show "/shop/$1" --yaml | tee printed.yaml && mesostack apps --login-file ci.login deploy printed.yaml
}

# Starts an SFTP server at which Debian's user `backup` has a folder. The folder ends with the server's mount namespace.
start_sftp_server() {
    ssh-keygen -q -t ed25519 -N '' -f sftp-server-key
    printf '%s\n' "ListenAddress $servers" "HostKey $work/sftp-server-key" 'PidFile none' 'AllowUsers backup' \
        'AuthenticationMethods publickey' 'AuthorizedKeysFile /run/key' 'StrictModes no' 'DisableForwarding yes' \
        'ChrootDirectory /run/root' 'Subsystem sftp internal-sftp' 'ForceCommand internal-sftp' >sftp-server.conf
    serve unshare --mount sh -c "mount -t tmpfs -o mode=755 none /run && install -d /run/sshd /run/root &&
        install -d -o backup /run/root/copies && install -m 644 store-key.pub /run/key && exec /usr/sbin/sshd -De -f '$work/sftp-server.conf'"
}

task_of_shop_has() {
    local task
    task=$(mesostack apps --json | jq -r '.[] | select(.id == "/shop/web") | .tasks[0]')
    prints "$1 products" in_machine master-1 wget -q -T 10 -t 1 -O - "http://$task/"
}

deploys_saved_shop() {
    need "the database" guide web-application database
    need "the code" guide web-application code
    cp shop-1.tar.gz served/ && cp shop-1.tar.gz served/shop-2.tar.gz
    need "the migration and the deployment" guide web-application deploy
    need "a login for deployments" mesostack credentials add ci --kind deploy --group /shop --may-become-root --login-file ci.login --yes
    MESOSTACK_LOGIN_FILE=ci.login check "that login deploys the next version" ends_with 0 shop-2.tar.gz guide web-application next-version
    for name in db web; do
        check "that login prints $name, and deploys it without a change" ends_with 0 "/shop/$name: no changes" print_and_deploy "$name"
    done
}

add_product() { mesostack apps run web.yaml --var version=2 -- python3 shop.py migrate; }

rehearses_beside_original() {
    sed '/^acme_/d; s/^\[cluster\]$/&\nname = "rehearsal"/' mesostack.toml >rehearsal.toml
    printf '%s\n' '[network]' 'name = "rehearsal"' >>rehearsal.toml
    mesostack --file rehearsal.toml restore --repository mesos --yes && mesostack --file rehearsal.toml apps scale /shop/db 1 &&
        mesostack --file rehearsal.toml backup &&
        mesostack --file rehearsal.toml destroy --delete-data-disks --destroy-volumes --delete-snapshots --yes
}

part_guide_repository() {
    local time
    write_small_shop_file 3 2
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    deploys_saved_shop
    rm -f store-key* sftp-server-key*
    need "the key" guide repository key
    start_sftp_server
    need "the section" guide repository section --replace 'ssh-ed25519 AAAA…' "$(cut -d ' ' -f 1,2 sftp-server-key.pub)"
    need "new machines" guide repository apply
    check "the disk has ext4" prints ext4 in_machine "$(agents_with /shop/db)" findmnt -no FSTYPE /var/lib/mesos/agent
    need "a backup" guide repository backup
    time=$(date -u '+%F %T')
    need "a second product" add_product
    check "one application" guide repository application --replace '2027-01-09 16:02' "$time"
    check "the shop has the first product" within 60 task_of_shop_has 1
    need "a second product" add_product
    need "a backup" mesostack backup
    check "a rehearsal" rehearses_beside_original
    need "the cluster and its disks are lost" mesostack destroy --yes --delete-data-disks --destroy-volumes --delete-snapshots
    need "the way back" guide repository cluster
    need "the start" guide repository start
    check "the shop has both products" within 90 task_of_shop_has 2
    [ -n "${KEEP:-}" ] || check "destroy" destroy_with_data
}
