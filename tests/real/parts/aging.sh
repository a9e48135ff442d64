# A team's work, repeated as fast as the host allows, and measurements of all that can grow. The folder `aging` has the steps.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

aging_kinds=(runs jobs deployments rollbacks crashes scaling backups growth elections mixed)

aging() { PYTHONPATH=$here/parts:$here/../faults python3 -B -m aging --program "$program" --zone "$zone" --watcher "${watcher:-0}" "$@"; }

# write_aging_file AGENT_FLAGS MASTER_FLAGS: the bounds are those that aging/bounds.py expects. The heaps are those of a master
# with 1 GB.
write_aging_file() {
    # Java touches the whole heap at its start, so its memory shows what grows beside the heap. A full collection leaves no garbage.
    # The second compiler would take megabytes at a time.
    local java='-XX:+AlwaysPreTouch -XX:MarkSweepDeadRatio=0 -XX:TieredStopAtLevel=1'
    # Each of ZooKeeper's two caches of replies has 400 entries by default, which take more rounds to fill.
    local zookeeper=(-Dzookeeper.{snapCount=500,preAllocSize=64,maxResponseCacheSize=5,maxGetChildrenResponseCacheSize=5})
    write_file "${MASTERS:-1}" 1 'max_agents = 2' 'shrink_after = "1s"' \
        '[mesos.agent]' 'resources = { cpus = 4, mem = "1GB", disk = "2GB" }' 'max_completed_executors_per_framework = 5' "$1" \
        '[mesos.master]' 'max_completed_tasks_per_framework = 5' "$2" \
        '[marathon]' 'zk_max_versions = 3' 'group_versions_cache_size = 17' 'max_running_deployments = 8' \
        '[heap]' 'zookeeper = "200MB"' 'marathon = "300MB"' \
        '[environment.marathon]' "JAVA_OPTS = '-Xms300m $java'" \
        '[environment.zookeeper]' "ZOOKEEPER_JAVA_OPTIONS = '-Xms200m $java ${zookeeper[*]}'" \
        '[tasks]' 'limits = false' 'docker = false' '[ingress]' "allow = [\"198.18.$number.1\"]"
}

# A low gc_delay during the work would hide whether mesostack deletes the sandboxes of runs.
lower_bounds_of_time() {
    aging before-lowering && write_aging_file 'gc_delay = "20secs"' $'registry_gc_interval = "5secs"\nregistry_max_agent_age = "5secs"' &&
        mesostack apply --yes --wait && aging after-lowering
}

part_aging() {
    local kind watcher
    local -x XDG_STATE_HOME=$work/aging-journals
    rm -rf measurements
    write_aging_file '' ''
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    need "the steps on nodes" send_steps master-1
    need "50 applications" aging prepare "http://$servers/site.tar.gz"
    setpriv --pdeathsig TERM "$program" heal --watch --yes --json >watcher.json 2>watcher.log &
    watcher=$!
    for kind in ${KINDS:-${aging_kinds[*]}}; do
        check "2N rounds of $kind" aging repeat "$kind" "${ROUNDS:-12}"
    done
    check "the watcher has lasted" stop_watcher
    check "the bounds of time are set low" lower_bounds_of_time
    check "each quantity is flat, or has a bound that was seen at work" aging verdict
    check "the load reaches no limit within ten years" aging forecast
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
