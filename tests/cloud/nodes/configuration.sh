# The mesostack.toml of a run. Each line has a whole key, so that a later line can replace an earlier line.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and jq expands its own

has_real_programs() { [ -n "$packages" ]; }
text() { jq -n --arg text "$1" '$text'; }
texts() { jq -cn '$ARGS.positional' --args "$@"; }

common_settings() {
    local networks source='"standin"'
    read -ra networks <<<"$ALLOW"
    ! has_real_programs || source="{ debs = $(texts "$packages"/*.deb) }"
    cat <<END
cloud.zone = $(text "$CLOUDSTACK_ZONE")
risks.api_without_tls = true
risks.neighbours_can_pose_as_nodes = true
access.allow = $(texts "${networks[@]}")
access.key_pair = "$cluster"
access.private_key = "key"
access.user = "debian"
network.name = "$cluster"
image.name = $(text "${IMAGE:-$cluster-first}")
image.base = $(text "${BASE:-$IMAGE}")
image.offering = $(text "${BUILD_OFFERING:-$CLOUDSTACK_OFFERING}")
image.packages = $source
cluster.name = "$cluster"
cluster.masters = 1
cluster.agents = 1
cluster.master_offering = $(text "${MASTER_OFFERING:-$CLOUDSTACK_OFFERING}")
cluster.agent_offering = $(text "${AGENT_OFFERING:-$CLOUDSTACK_OFFERING}")
cluster.agent_data_disk = "1GB"
tasks.docker = false
tasks.users = ["db"]
ingress.allow = $(texts "${networks[@]}")
END
}

part_settings() {
    case $part in
    nodes) echo 'snapshots.hourly = 3' ;;
    nodes-leader) printf '%s\n' 'cluster.masters = 3' 'cluster.anti_affinity = "none"' ;;
    nodes-vpc) echo "network.vpc = \"$cluster\"" ;;
    esac
}

# Lengthens the time limits of Mesos and Marathon. ZooKeeper grants a session at most 40 s.
slow_node_settings() {
    [ "$slowness" != 1 ] || return 0
    cat <<END
mesos.master.agent_ping_timeout = "$(scaled 15 60)"
mesos.master.authentication_v0_timeout = "$(scaled 15)"
mesos.master.registry_fetch_timeout = "$(scaled 15)"
mesos.master.registry_store_timeout = "$(scaled 20)"
mesos.master.zk_session_timeout = "$(scaled 10 40)"
mesos.agent.authentication_timeout_min = "$(scaled 5 30)"
mesos.agent.executor_registration_timeout = "$(scaled 60)"
mesos.agent.executor_reregistration_timeout = "$(scaled 2 15)"
mesos.agent.zk_session_timeout = "$(scaled 10 40)"
marathon.offer_matching_timeout = "$(scaled 3)"
marathon.on_elected_prepare_timeout = "$(scaled 180)"
marathon.task_launch_confirm_timeout = "$(scaled 300)"
marathon.task_launch_timeout = "$(scaled 300)"
marathon.task_reservation_timeout = "$(scaled 20)"
marathon.zk_connection_timeout = "$(scaled 60)"
marathon.zk_session_timeout = "$(scaled 10 40)"
marathon.zk_timeout = "$(scaled 30)"
END
}

write_configuration() {
    # Other flags in a later attempt would restart the nodes' services.
    remember slow-nodes.toml slow_node_settings
    touch changes.toml
    { common_settings && part_settings; } |
        awk -F ' *=' '!($1 in last) { keys[++count] = $1 } { last[$1] = $0 } END { for (at = 1; at <= count; at++) print last[keys[at]] }' \
            - slow-nodes.toml "$own_settings" changes.toml >mesostack.toml
}

# configure LINE…: changes keys for the rest of the run.
configure() { printf '%s\n' "$@" >>changes.toml && write_configuration; }
