# Builds after the sources of Mesos and Marathon have vanished. The parts need packages in ClusterD's layout.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# write_kept_file MASTERS: Marathon comes from the registry that wants a login.
write_kept_file() {
    write_file "$1" 1 "${with_tasks[@]}" '[ingress]' "allow = [\"198.18.$number.1\"]"
    sed -i "s/$open_registry/$private_registry/" mesostack.toml
}

add_to_image() { sed -i "/^\[image\]\$/a $1" mesostack.toml; }
take_from_folder() { sed -i "s|^packages = .*|packages = { folder = \"$1\" }|" mesostack.toml; }
kept_on() { in_machine "$1" cat /etc/mesostack/manifest.json | jq -ce '.kept | select(length == 2)'; }
newest_image() { mesostack image list --json | jq -er '.[0].id'; }
has_no_machines() { cloud listVirtualMachines | jq -e '.[].count == null'; }
prunes_no_last_copy() { guide images prune >prune.txt && says_not "last copy" cat prune.txt; }

# measured WHAT ARGUMENT…: runs mesostack, and notes its time and its largest memory.
measured() { command time -o measured.txt -f '%e s, %M kB' "$program" "${@:2}" && note "$1: $(cat measured.txt)"; }

# The second operator has only the file, the key, and the certificate that the file adds to the image.
updates_without_sources() {
    local kept first web_instances=2
    kept=$(kept_on master-1) first=$(newest_image)
    stop_servers
    check "doctor needs no source" ends_with 0 "the image $first keeps them" mesostack doctor
    # This package takes the place of the month's updates.
    add_to_image 'install = ["hello"]'
    ssh-keygen -y -f key >key.pub && copy_to_cron
    check "the monthly entry upgrades, and the application keeps answering" fails_no_request "the monthly entry" ends_with 0 "4 nodes upgraded" cron_entry upgrade
    check "the masters have the new image" guide images added
    check "all nodes have that image" mesostack upgrade --dry-run
    check "that image has the same files" prints "$kept" kept_on master-1
    check "prune deletes no last copy" prunes_no_last_copy
    in_machine master-1 sed -i '/,bookworm,/s/,202[6-9]-/,2020-/g' /usr/share/distro-info/debian.csv
    in_machine master-2 sed -i '/,bookworm,/s/,202[6-9]-/,2020-/g' /usr/share/distro-info/debian.csv
    check "status names the end of the support" ends_with 0 "has Debian 12, whose support ended on 2020-" mesostack status
}

restores_in_other_account() {
    mkdir other && mv packages kept.tar.gz other/ && cp -r mesostack.toml key certificates other/ && cd other || return
    jq '.keys.admin | {api_key: .[0], secret_key: .[1]}' "/var/lib/mesostack/zones/$zone/keys.json" >account.json
    sed -i "s|^command = .*|command = [\"cat\", \"$PWD/account.json\"]|" mesostack.toml
    check "the other account has no image" prints 0 image_count
    cp -r packages changed && printf X | dd of=changed/marathon.tar bs=1 seek=99 conv=notrunc status=none
    take_from_folder changed
    check "a changed byte is refused" ends_with 1 "marathon.tar does not have its checksum" mesostack image build
    take_from_folder packages
    need "image build from the folder" measured "a build from the folder" image build
    need "restore --empty" mesostack restore kept.tar.gz --empty --yes
    public=$(mesostack output --json | jq -r .public_ip)
    check "the application answers" within 300 curl --noproxy '*' -fsS --max-time 10 -o /dev/null -H 'Host: web.example' "http://$public"
    check "destroy in the other account" mesostack destroy --yes
    cd ..
}

part_kept_packages() {
    local public failures
    need "the packages have ClusterD's layout" is_clusterd
    write_kept_file 3
    add_to_image 'registry_logins = "docker.json"'
    need "the first build" guide images build
    need "apply" mesostack apply --yes
    note "the kept files: $(in_machine master-1 du -sm /usr/share/mesostack/packages)"
    # The brackets keep the pattern from finding itself in the journal's entry of this command.
    check "the image lacks the registry's login" prints "" in_machine agent-1 grep -rl "$(jq -r '.auths[].auth | "[\(.[:1])]\(.[1:])"' docker.json)" /etc /root /home /var /usr/share/mesostack -D skip -s --exclude-dir=vfs
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    # shellcheck disable=SC2016 # the task expands it
    write_small web 'exec python3 -m http.server $PORT0' '{instances: 2, labels: {HAPROXY_GROUP: "external", HAPROXY_0_VHOST: "web.example"},
        healthChecks: [{protocol: "HTTP", intervalSeconds: 5}]}'
    need "an application" mesostack apps deploy web.json
    updates_without_sources
    need "a backup" mesostack backup kept.tar.gz
    need "destroy" mesostack destroy --yes
    need "the guide's folder" guide packages folder
    check "that command leaves no machine" has_no_machines
    check "image delete names the last copy" ends_with 0 "last copy of marathon.tar" mesostack image delete mesos --yes --quiet
    restores_in_other_account
    start_servers
}

# Runs the guide's download with a file whose keys cannot be read.
download_without_cloud() (
    mkdir -p offline && cp -r docker.json certificates offline/ && cd offline &&
        sed 's/^command = .*/command = ["false"]/' ../mesostack.toml >mesostack.toml &&
        SSL_CERT_FILE=$PWD/certificates/ca.crt guide packages download && mv packages ../downloaded
)

# pin_files_of FOLDER: names the folder's package by its checksum, and its container image by its digest.
pin_files_of() {
    local sum image
    sum=$(awk '/\.deb$/ { print $1 }' "$1/SHA256SUMS") image=$(awk '$2 == "marathon.tar" { print $3 }' "$1/sources.txt")
    sed -i "s|^packages = .*|packages.clusterd = { package = { url = \"http://$servers/gone.deb\", sha256 = \"$sum\" }, marathon = \"$image\" }|" mesostack.toml
}

part_package_folder() {
    need "the packages have ClusterD's layout" is_clusterd
    write_kept_file 1
    check "a download without the login says so" ends_with 1 "image.registry_logins" download_without_cloud
    add_to_image 'registry_logins = "docker.json"'
    need "a download before any image exists" download_without_cloud
    check "the package is that of the archive" cmp downloaded/*.deb "$packages"/aventer-mesos*.deb
    stop_servers
    take_from_folder downloaded
    need "image build from that folder" mesostack image build
    mv downloaded moved
    check "a computer without the folder builds the same" ends_with 0 "no package has changed" mesostack image build --if-changed
    write_kept_file 1
    add_to_image 'access = "none"'
    need "a build without SSH takes the kept files of the first sources" mesostack image build --deadline 20m
    write_kept_file 1
    need "its image gives a folder" measured "image packages" image packages exported
    check "that folder has the first bytes" diff -r moved exported
    pin_files_of moved
    need "the kept files also serve their checksum and digest" mesostack image build
    need "apply" mesostack apply --yes
    log_in
    check "an application answers" runs web
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
    start_servers
}

part_build_times() {
    write_file 1 1
    for _ in $(seq "${ROUNDS:-3}"); do
        need "a build from the sources" measured "from the sources" image build --download
        need "a build from kept packages" measured "from kept packages" image build
        need "image prune" mesostack image prune --keep 1 --yes
    done
}
