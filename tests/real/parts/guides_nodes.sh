# The guides on teams, nodes, repairs and protection, on one cluster. Each agent has room for two instances of /web.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

cluster_for_node_guides() {
    write_file 1 2 '[mesos.agent]' 'resources = { cpus = 1, mem = "1GB", disk = "2GB" }' '[tasks]' 'limits = false' 'docker = false'
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
}

write_greeting_shop() { write_small shop "echo $1 && exec sleep infinity" '{id: "/shop/web"}'; }

guide_on_ci() {
    check "a login for deployments" guide team ci-login --replace '/shop --login-file' '/shop --may-become-root --login-file'
    write_greeting_shop first
    need "a first version" as_ci deploy shop.json
    write_greeting_shop second
    check "CI deploys, reads logs and rolls back" guide team ci-deploy
    check "the changes of CI" guide team changes
}

guide_on_operators() {
    mkdir -p keys && ssh-keygen -y -f key >keys/ada.pub
    ssh-keygen -q -t ed25519 -N '' -C bob -f bob && cp bob.pub keys/
    need "the file lists two operators" guide team operators
    check "ada adds bob" guide team add-operator
    # All further commands use bob's key.
    mv bob key && mv bob.pub key.pub
    check "bob has access" guide team second-operator
    sed -i 's|ada = "keys/ada.pub", ||' mesostack.toml
    check "the plan names ada" guide team removal-plan
    check "ada leaves" guide team remove-operator
    check "CI's new file works" as_ci remove /shop/web --yes
    check "a login is removed" guide team remove-login
}

guides_on_agents() {
    check "an instance on each agent" guide faults application
    check "a plan without room" guide moving-tasks no-room
    check "a plan with an extra agent" guide moving-tasks surge
    check "a third agent" guide nodes more-agents
    check "an agent is replaced" guide nodes replace
    check "the first agent leaves" guide nodes fewer-agents
}

guides_on_repairs() {
    need "an agent's machine stops" cloud_job stopVirtualMachine "id=$(machine_id agent-3)"
    check "heal starts the machine" guide heal stopped
    check "a Mesos agent hangs" guide faults hang
    check "the watch has restarted the Mesos agent" within 120 guide faults restarted
}

# The page has the watcher and the application's command in two terminals.
scales_beside_watcher() {
    local watcher status=0
    guide scaling watch >watcher.log 2>&1 &
    watcher=$!
    guide scaling grow || status=1
    # The watcher's block ends by itself only if it has printed all shown lines.
    within 180 has_ended "$watcher" || end_children_of "$watcher"
    wait "$watcher" || status=1
    cat watcher.log && return "$status"
}

guide_on_scaling() {
    write_small web 'exec sleep infinity' '{cpus: 0.4, instances: 2}'
    need "instances may share an agent" mesostack apps deploy web.json
    check "a range" guide scaling range
    check "the watcher adds an agent" scales_beside_watcher
    check "status announces a removal" guide scaling shrink
    sed -i '/^max_agents/d; s/^agents = .*/agents = 2/' mesostack.toml
    need "a fixed size again" mesostack apply --yes
}

guides_on_protection() {
    check "a read-only login" guide security login
    check "new passwords" guide security rotate
    check "encryption" guide encryption on
    sed -i 's/^encryption = true/encryption = false/' mesostack.toml
    need "no encryption again" mesostack apply --secure --yes
}

guide_on_updates() {
    # No update has appeared since the first build, so a further package makes the image differ.
    sed -i 's/^\[image\]$/&\ninstall = ["hello"]/' mesostack.toml
    check "a second image" guide updates build
    check "the plan of an upgrade" guide nodes upgrade
}

guides_on_lost_masters() {
    need "one master is lost" destroy_machine master-3
    check "status names the master" within 120 guide faults lost-master
    need "a second master is lost" destroy_machine master-2
    check "status advises recover" within 120 guide lost-majority status
    check "recover" guide lost-majority recover
}

part_guides_nodes() {
    cluster_for_node_guides
    guide_on_ci
    guide_on_operators
    guides_on_agents
    guides_on_repairs
    guide_on_scaling
    guides_on_protection
    check "three masters" guide nodes masters
    guide_on_updates
    guides_on_lost_masters
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
