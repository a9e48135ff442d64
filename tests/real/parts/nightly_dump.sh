# The guide's nightly dump with restic, and its way back into a new cluster. Needs a zone without a cluster.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

print_and_deploy() {
    mesostack apps --login-file ci.login show "/shop/$1" --yaml | tee printed.yaml && mesostack apps --login-file ci.login deploy printed.yaml
}

# Starts an SFTP server at which Debian's user `backup` has a folder. The folder ends with the server's mount namespace.
start_sftp_server() {
    ssh-keygen -q -t ed25519 -N '' -f sftp-server-key
    echo "$servers $(cut -d ' ' -f 1,2 sftp-server-key.pub)" >sftp-host
    printf '%s\n' "ListenAddress $servers" "HostKey $work/sftp-server-key" 'PidFile none' 'AllowUsers backup' \
        'AuthenticationMethods publickey' 'AuthorizedKeysFile /run/key' 'StrictModes no' 'DisableForwarding yes' \
        'ChrootDirectory /run/root' 'Subsystem sftp internal-sftp' 'ForceCommand internal-sftp -d /dumps' >sftp-server.conf
    serve unshare --mount sh -c "mount -t tmpfs -o mode=755 none /run && install -d /run/sshd /run/root &&
        install -d -o backup /run/root/dumps && install -m 644 sftp-key.pub /run/key && exec /usr/sbin/sshd -De -f '$work/sftp-server.conf'"
}

task_of_shop_has() {
    local task
    task=$(mesostack apps --json | jq -r '.[] | select(.id == "/shop/web") | .tasks[0]')
    prints "$1 products" in_machine master-1 wget -q -T 10 -t 1 -O - "http://$task/"
}

dumps_by_itself() {
    changed_definition dump '.labels.MESOSTACK_SCHEDULE = "* * * * *"' | mesostack apps deploy - &&
        within 240 schedule_is dump 'any(.runs[]; .state == "succeeded" and (.manual | not))' &&
        mesostack apps deploy dump.yaml && within 120 schedule_is dump '.runs[0].ended_at'
}

dumps_the_shop() {
    need "the database" guide web-application database
    need "the code" guide web-application code
    cp shop-1.tar.gz served/ && cp shop-1.tar.gz served/shop-2.tar.gz
    need "the migration and the deployment" guide web-application deploy
    rm -f sftp-*
    need "the key and the password" guide web-application dump-key
    start_sftp_server
    need "the secrets and the definition" guide web-application dump-definition
    need "the first dump" ends_with 0 "snapshot" guide web-application first-dump
    need "a second product" mesostack apps run web.yaml --var version=1 -- python3 shop.py migrate
    need "a login for deployments" mesostack credentials add ci --kind deploy --group /shop --may-become-root --login-file ci.login --yes
    MESOSTACK_LOGIN_FILE=ci.login check "that login deploys the next version" ends_with 0 shop-2.tar.gz guide web-application next-version
    for name in db web dump; do
        check "that login prints $name, and deploys it without a change" ends_with 0 "/shop/$name: no changes" print_and_deploy "$name"
    done
    check "a dump at a due time" dumps_by_itself
    need "the database stops" mesostack apps scale /shop/db 0 --yes
    check "a dump without the database fails" ends_with 1 "failed with 1" mesostack apps start /shop/dump
    check "the strict check names the failure" ends_with 3 "schedule /shop/dump: the run of" mesostack status --strict
}

part_nightly_dump() {
    write_small_shop_file 1 2
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    dumps_the_shop
    need "the cluster and its disks are lost" mesostack destroy --yes --delete-data-disks --destroy-volumes --delete-snapshots
    need "a new cluster" mesostack apply --yes
    need "an empty database" guide web-application database
    need "the secrets and the definition" guide web-application dump-definition
    need "the way back" guide web-application load-dump
    check "the shop has both products" within 60 task_of_shop_has 2
    check "the new cluster dumps too" mesostack apps start /shop/dump
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --delete-data-disks --destroy-volumes
}
