# The requirements of tests. A test fails without its requirement, so the run leaves it out and counts it as skipped.
# shellcheck shell=bash disable=SC2034,SC2154 # test.sh sets and reads the variables
# The filters are nextest's filtersets.
on_machines='binary(=end_to_end) or binary(=machines) or test(/^(guests|killed::hosted|actions::volume_files::tests::as_root)::/)'
simulated='binary(=simulated_cluster)'
# The slow tests of devcloud itself, which only `make test-long` runs.
only_long='package(=devcloud) and binary(=zone) and test(/^(guests::qemu|killed::hosted|browser|fuzz)::/)'
# Other tests start the first two as processes, and `make test-cloud` starts the third.
no_tests='test(=killed::serves_until_it_is_killed) or test(=login::log_in_with_the_agent) or test(=each_network_kind::on_the_cloud_of_the_environment)'

has() { for program; do command -v "$program" >/dev/null || return; done; }
is_root() { [ "$(uname -s) $(id -u)" = "Linux 0" ]; }
has_zookeeper() { has java && [ -e /usr/share/java/zookeeper.jar ] && [ -e /usr/share/java/slf4j-simple.jar ]; }
has_script() { script --version >/dev/null 2>&1; }
has_qemu() { [ "$(uname -m)" = x86_64 ] && has qemu-system-x86_64; }
has_sandbox() { has apt-get curl && unshare --mount --pid --fork true 2>/dev/null; }
machines_can_run() {
    is_root && has systemd-nspawn mmdebstrap nft haproxy dnsmasq ip ssh && [ -z "${MESOSTACK_TEST_NO_MACHINES:-}" ]
}

# need NAME REASON FILTER COMMAND…: skips the tests of the filter unless the command succeeds.
need() {
    "${@:4}" && return
    list "($3) and ($runnable)" | record_skips "$1" "$2" || echo "list of skipped tests: FAILED" >>"$work/parts"
    runnable+=" and not ($3)"
}

# select_tests FILTER: sets `runnable` to the filter of those tests that this host can run.
select_tests() {
    local setup='scripts/host-setup.sh test installs it'
    local long_setup='scripts/host-setup.sh test-long installs it'
    runnable="($1) and not ($no_tests)"
    need machines "no machines: they need root on Linux, the zone's packages, and MESOSTACK_TEST_NO_MACHINES unset" \
        "$on_machines" machines_can_run
    need qemu "no QEMU for x86-64; $long_setup" 'test(/^guests::qemu::/)' has_qemu
    need br_netfilter "security groups need br_netfilter; run modprobe br_netfilter" \
        'test(/^guests::shared_networks::security_groups/) or (package(conformance) and binary(=machines))' test -d /proc/sys/net/bridge
    # sshd gives a terminal to the group tty, which needs root unless /dev/pts is mounted with that group.
    need root "not root" '(binary(=sshd) and test(/^(delivery::|shell::a_shell_gets_the_terminal)/)) or test(/^ssh::transfer::tests::a_folder_that_the_user_may_not/)' is_root
    need sshd "no sshd; $setup" \
        'binary(=sshd) or test(/^(tests::reaching|recipe::tests::sshd)::/) or (binary(=command_line) and test(/^(nodes|public_keys)::/))' test -x /usr/sbin/sshd
    need users "no user namespaces" 'test(/^targets::a_user_without_a_home/)' unshare --map-user=54321 true
    need haproxy "no HAProxy; $setup" 'binary(=gateway)' test -x /usr/sbin/haproxy
    need zookeeper "no Java or no ZooKeeper; $setup" 'binary(=zookeeper) or binary(=rehearsal)' has_zookeeper
    need python "no Python; $setup" 'test(/ingress/) or test(/^actions::volume_files::tests::as_root::/) or test(/^job_output::/) or test(/^pages::/) or test(/^three_masters_survive/) or binary(=end_to_end)' has python3
    need age "no age; $setup" 'test(/^backup_inputs::/) or binary(=end_to_end)' has age ssh-keygen
    need restic "no restic; $setup" 'test(/^from_repository::/)' has restic
    need gpg "no gpg; $setup" 'test(/^recipe::tests::(clusterd::|kept_packages::|only_a_single_valid_key)/) or test(/^package_source::/)' has gpg
    need sandbox "image scripts need root on Debian or Ubuntu" 'test(/^recipe::tests::(clusterd|kept_packages|old_bases|seal|sshd|tasks|updates_and_proxy)::/)' has_sandbox
    need podman "no podman; $setup" 'test(/::a_missing_container_image_is_reported_with_advice$/)' has podman
    need skopeo "no skopeo; $setup" 'test(/::a_missing_container_image_is_reported_with_advice$/)' has skopeo
    need shells "no zsh or no fish; $setup" 'test(=help::each_shell_accepts_its_completions)' has zsh fish
    need script "no script of util-linux" 'binary(=command_line) and test(/^terminal::/)' has_script
    need node "no Node.js; $setup" 'test(/::web_interface::agents_pages_/)' has node
    need dpkg "no dpkg-deb" 'test(/^package::/) or (binary(=rehearsal) and test(/^program::.*packages/))' has dpkg-deb
    need chromium "no /usr/bin/chromium; $long_setup on Debian" 'test(/^browser::/)' test -x /usr/bin/chromium
    need recordings "DEVCLOUD_RECORDINGS names no recordings of a real CloudStack; the repository has none" \
        'test(/^recorded::/)' test -n "${DEVCLOUD_RECORDINGS:-}"
}
