# Limits of tasks and Docker, on an agent with a kernel of its own.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# The web server's cgroup keeps its limits when systemd restarts the agent. Mesos adds 32 MB and 0.1 processors for the executor.
limits_stay() {
    on_agent sudo systemctl daemon-reload && on_agent sudo systemctl restart mesos-agent && mesostack status --wait-healthy 5m &&
        starts_working web && sleep 10 && ends_with 0 '100663296 60000' ask web limits
}

has_image() { [[ $(on_agent sudo docker image ls) == *"$private_registry"* ]]; }
has_no_image() { on_agent true && ! has_image; }

full_disk_loses_images() {
    local free
    free=$(on_agent df --output=avail -k / | tr -dc 0-9)
    has_image && on_agent sudo docker container prune --force && on_agent sudo fallocate -l $((free * 85 / 100))K /full &&
        within 300 has_no_image && on_agent sudo rm /full
}

# The running cluster gets limits and Docker, on an agent with a kernel of its own.
part_limits() {
    local name
    patience=600
    start_zone --qemu
    log_in
    remove "${eight[@]}"
    write_file 3 0 "${with_kernel[@]}" 'user = "root"'
    build_with_limits || return 0
    need "apply with an agent under QEMU" mesostack apply --yes --destroy-volumes
    for name in memory docker; do check "the cluster of before: $name" runs "$name"; done
    need "destroy" mesostack destroy --yes
}

# A new cluster with all of [tasks], and one agent with a kernel of its own.
part_kernel() {
    local name
    patience=600
    start_zone --qemu
    write_file 1 0 "${with_kernel[@]}"
    change=$(change_for_limits)
    build_with_limits || return 0
    need "apply of a new cluster" mesostack apply --yes
    log_in
    for name in "${eight[@]}" host; do
        check "with [tasks]: $name" runs "$name"
        [ "$name" != memory ] || note "memory: $(reason memory)"
        [ "$name" != web ] || check "tasks run as nobody" is_running_as web nobody
        [ "$name" != web ] || check "limits stay when the agent restarts" limits_stay
        remove "$name"
    done
    check "verify with limits and Docker" verify_in_turns 4
    check "a full disk loses its unused images" full_disk_loses_images
    check "audit" mesostack audit
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --destroy-volumes
}
