# The forecast of placement, judged by the real Marathon: with random cases, and in the decisions of the watcher.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# Creates a range of 1 to 3 agents. Marathon gets no offers of agent-2, which has a GPU and the only data disk.
apply_range_beside_gpu() {
    write_file 1 1 'max_agents = 3' "shrink_after = \"$1\"" \
        '[[cluster.group]]' 'name = "gpu"' 'agents = 1' 'data_disk = "5GB"' 'mesos = { resources = { cpus = 8, gpus = 1, mem = "1GB" } }' \
        '[mesos.agent]' 'resources = { cpus = 2, mem = "1GB", disk = "2GB" }' '[tasks]' 'limits = false' 'docker = false'
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
}

# The script starts its own daemons from the programs of an agent's image.
record_placements() {
    tar -C "$here/parts" -c placement | mesostack ssh agent-1 -- tar -x &&
        as_root_on agent-1 python3 -B placement/record_placements.py ${SEED:+--seed "$SEED"} ${CASES:+--cases "$CASES"} >placements.jsonl &&
        gzip -9nf placements.jsonl
}

part_placement() {
    apply_range_beside_gpu never
    need "Marathon places random definitions" record_placements
    check "the forecast agrees" env MESOSTACK_PLACEMENTS="$PWD/placements.jsonl.gz" "$here/../../scripts/test-one.sh" node placement::
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --delete-data-disks --destroy-volumes
}

# limit_role LIMITS: sets the quota of Marathon's role, in the language of jq.
limit_role() {
    jq -n "{type: \"UPDATE_QUOTA\", update_quota: {force: true, quota_configs: [{role: \"marathon\", limits: $1}]}}" |
        marathon_url=$(mesostack output --json | jq -r '.mesos_url | rtrimstr("/")') marathon /api/v1 -d @-
}

deploy_sleeper() { write_small "$1" 'exec sleep infinity' "$2" && mesostack apps deploy "$1.json"; }
range_settles_at() { poll_seconds=10 within 500 has_settled_at $(($1 + 1)); }
adds_no_agent() { restart_watcher && watcher_says "$1" && sleep 30 && ! grep '"adding"' watcher.json; }

# deploy_volumes SIZE INSTANCES LABELS: deploys /store.
deploy_volumes() {
    deploy_sleeper store "{instances: $2, labels: $3,
        container: {type: \"MESOS\", volumes: [{containerPath: \"data\", mode: \"RW\", persistent: {size: $1}}]}}"
}

checks_of_versions_and_quotas() {
    local spread='{cpus: 1.5, instances: 2, constraints: [["hostname", "GROUP_BY", "2"]]}'
    check "the range grows beside an idle agent with a GPU" deploy_sleeper web "$spread"
    check "a new version gets an agent in spite of GROUP_BY" deploy_sleeper web "$spread + {env: {A: \"2\"}}"
    # On a busy host, Marathon's queue can take over 3 s to answer. Marathon then kills the old tasks first, and this check fails.
    check "the range has three agents" within 120 has_settled_at 4
    remove web
    check "a range that never shrinks" ends_with 0 '3 agents (1 to 3), stays: shrink_after is "never"' mesostack status
    need "a quota" limit_role '{cpus: {value: 1.6}}'
    check "apps deploy names the quota" ends_with 3 "exceed the quota of the role marathon" deploy_sleeper web '{cpus: 1.5, instances: 3}'
    check "status names the quota" ends_with 0 "exceed the quota of the role marathon" mesostack status
    apply_range_beside_gpu 20s
    restart_watcher
    check "one agent stays for the one task" range_settles_at 1
    remove web
    limit_role '{}'
}

checks_of_volumes() {
    local cache='{MESOSTACK_VOLUMES: "cache"}'
    check "a volume that is larger than an agent's disk is not waited for" ends_with 3 "too little disk" deploy_volumes 3000 1 "$cache"
    check "status says why" ends_with 0 "no new agent would have the resources" mesostack status
    remove store
    check "a volume without a data disk is not waited for" ends_with 3 "0 of 2 running" deploy_volumes 1500 2 '{}'
    check "that volume gets no agent" adds_no_agent "a new agent has no data disk"
    remove store
    check "caches get agents for their sizes" deploy_volumes 1500 3 "$cache"
}

checks_of_short_jobs() {
    poll_seconds=5 within 300 has_settled_at 4
    apply_range_beside_gpu 2m
    restart_watcher
    write_schedule each '* * * * *' 'sleep 25'
    check "a job each minute" mesostack apps deploy each.json
    remove store
    check "the range shrinks in spite of the job" range_settles_at 1
    check "remove the schedule" mesostack apps remove /shop/each --yes
}

# The forecast lets every agent pass a pattern that only Java reads.
checks_of_declines() {
    apply_range_beside_gpu 20s
    restart_watcher
    check "the deployment ends with Marathon's reason" ends_with 3 "a constraint is not met" \
        deploy_sleeper web '{cpus: 1.5, instances: 2, constraints: [["hostname", "LIKE", "(?=mesos-agent-1).*"]]}'
    check "the empty agent is removed" watcher_says '"removed"'
    check "another watcher does not add the agent again" adds_no_agent "has not launched on an empty agent"
    check "status gives Marathon's reason" ends_with 0 "empty agent (no offer fits: a constraint is not met" mesostack status
    check "plan shows no change" has_empty_plan
    remove web
}

names_taken_address() {
    local like machine status=0
    mapfile -t like < <(cloud listVirtualMachines name=mesos-agent-1 |
        jq -r '.[].virtualmachine[0] | {zoneid, templateid, serviceofferingid, networkids: .nic[0].networkid} | to_entries[] | "\(.key)=\(.value)"')
    machine=$(cloud_job deployVirtualMachine name=printer startvm=false ipaddress=172.16.0.102 "${like[@]}") || return
    ends_with 0 "printer has the address 172.16.0.102 of agent-3" mesostack plan || status=1
    cloud_job destroyVirtualMachine "id=$machine" expunge=true >/dev/null && return "$status"
}

part_scaling_decisions() {
    local watcher
    apply_range_beside_gpu never
    log_in
    check "plan names a machine with the address of a later agent" names_taken_address
    start_watcher
    checks_of_versions_and_quotas
    checks_of_volumes
    checks_of_short_jobs
    checks_of_declines
    stop_watcher
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --delete-data-disks --destroy-volumes
}
