# The mesostack.toml of the test's clusters.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# Agents in containers see the host's memory, and have no cgroups of their own.
in_containers=('[mesos.agent]' 'resources = { mem = "1GB", disk = "2GB" }')
# Mesos never lets a framework change its user.
with_tasks=("${in_containers[@]}" '[tasks]' 'limits = false' 'docker = false' 'user = "root"')
with_kernel=('[[cluster.group]]' 'name = "kernel"' 'agents = 1' 'offering = "t1.qemu"' 'mesos = { resources = { cpus = 4 } }'
    '[tasks]' 'registry_logins = "docker.json"')

# write_file MASTERS AGENTS [LINE…]: writes mesostack.toml.
write_file() {
    local source
    if is_clusterd; then
        source="{ clusterd = { mirror = \"http://$servers\", key = \"http://$servers/key.asc\", fingerprint = \"$(cat fingerprint)\","
        source+=" marathon = \"$open_registry/marathon:v1.11.24\" } }"
    else
        source="{ debs = $(jq -cn '$ARGS.positional' --args "$packages"/*.deb) }"
    fi
    cat >mesostack.toml <<END
[cloud]
api_url = "http://127.0.0.1:$((8800 + number))/client/api"
command = $(jq -cn '$ARGS.positional' --args -- "$program" zone credentials --name "$zone" --json)
zone = "$zone"

[access]
allow = ["198.18.$number.1"]
private_key = "key"

[image]
base = "${BASE:-Debian 12}"
packages = $source
files = [{ source = "certificates/ca.crt", path = "/usr/local/share/ca-certificates/registry.crt" }]

[deadlines]
set_up = "20m"
health = "15m"

[cluster]
masters = $1
agents = $2
$(printf '%s\n' "${@:3}")
END
    # Only the part `defaults` tries a cluster that has no place for volumes.
    if grep -qxF '[tasks]' mesostack.toml && ! grep -q '^agent_data_disk' mesostack.toml && [ -z "${closes_root_disks:-}" ]; then
        accept_risk volumes_on_root_disks
    fi
    # The clusters of earlier releases get the filter only from `apply --secure`.
    if [ -n "${RELEASED:-}" ] && [ -z "${closes_mesos_ports:-}" ]; then accept_risk tasks_can_command_mesos; fi
    [ -n "${SHARED_NETWORK:-}" ] || return 0
    grep -qxF '[network]' mesostack.toml || echo '[network]' >>mesostack.toml
    sed -i 's/^\[network\]$/&\nexisting = true\nname = "shared"/' mesostack.toml
    accept_risk neighbours_can_pose_as_nodes
}

# accept_risk KEY: writes a line of [risks] into mesostack.toml.
accept_risk() {
    grep -qxF '[risks]' mesostack.toml || sed -i '1i [risks]' mesostack.toml
    sed -i "s/^\[risks\]\$/&\n$1 = true/" mesostack.toml
}

# Creates the cluster of the parts `service_ports` and `unusual_applications`, unless the cluster exists.
apply_with_listed_port() {
    write_file 1 2 '[tasks]' 'limits = false' 'docker = false' '[ingress]' "allow = [\"198.18.$number.1\"]" 'ports = [10000]'
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
}
