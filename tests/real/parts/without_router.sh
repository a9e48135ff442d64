# A node that boots while CloudStack's router is away.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

has_booted() { [ "$(in_machine "$1" systemctl is-active cloud-final.service 2>/dev/null)" != inactive ] && in_machine "$1" pgrep -x sshd; }
is_down() { ! in_machine "$1" test -e /run/before-the-reboot; }

# boots_without_router NODE: reboots a node while it is cut off from everything, and reconnects it after cloud-init has run.
boots_without_router() {
    mesostack zone cut --name "$zone" "mesos-$1" && in_machine "$1" touch /run/before-the-reboot || return
    in_machine "$1" systemctl reboot
    within 120 is_down "$1" && within 600 has_booted "$1" && mesostack zone reconnect --name "$zone" "mesos-$1" &&
        mesostack status --wait-healthy 5m
}

keeps_key_and_files() {
    local before
    before=$(in_machine "$1" cat /etc/hosts /etc/hostname) && boots_without_router "$1" &&
        [ "$(mesostack ssh "$1" -- cat /etc/hosts /etc/hostname </dev/null)" = "$before" ]
}

part_without_router() {
    local rows='' fingerprint change='.constraints += [["hostname", "LIKE", "mesos-agent-1([.].*)?"]]'
    write_file 1 1 "${with_tasks[@]}"
    need "image build" build_image "${RELEASED:-$program}"
    need "apply" "${RELEASED:-$program}" apply --yes
    log_in
    need "a database with a volume on the root disk" and_has_rows start database
    # Nodes of earlier releases lack these files.
    in_machine agent-1 rm -f /etc/cloud/cloud.cfg.d/99-mesostack.cfg /etc/ssh/sshd_config.d/00-mesostack-host-key.conf
    need "an agent without mesostack's setting boots without the router" boots_without_router agent-1
    check "status names the lost host key" ends_with 0 "host key of agent-1 has changed" mesostack status
    check "another fingerprint is refused" ends_with 1 "shows the host key" mesostack ssh agent-1 --restore-host-key SHA256:other
    fingerprint=$(in_machine agent-1 ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub | cut -d ' ' -f 2)
    need "the agent is taken back" mesostack ssh agent-1 --restore-host-key "$fingerprint"
    check "the database has its rows" and_has_rows true
    [ -n "${RELEASED:-}" ] || in_machine master-1 cat /etc/cloud/cloud.cfg.d/99-mesostack.cfg >setting.cfg
    [ -n "${RELEASED:-}" ] || mesostack copy --sudo setting.cfg agent-1:/etc/cloud/cloud.cfg.d/99-mesostack.cfg
    need "apply" mesostack apply --yes
    keeps_rows "the agent's next boot without the router" keeps_key_and_files agent-1
    check "the master boots without the router" keeps_key_and_files master-1
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --destroy-volumes
}
