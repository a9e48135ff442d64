# Spark and pymesos inside the cluster, each through a change of the leading master.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# PyPI's pyspark has the folders of Spark's own archive. The source of http-parser does not build with today's Python.
# Its Python part suffices, and its only wheel has that part.
fetch_frameworks() {
    [ ! -e spark.tgz ] || return 0
    python3 -m venv pip && pip/bin/pip install --quiet --no-deps --no-compile --target fetched 'pyspark>=3.5,<4' &&
        pip/bin/pip install --quiet --no-deps --no-compile --target scheduler pymesos==0.3.15 addict six &&
        pip/bin/pip install --quiet --no-deps --no-compile --target scheduler --platform macosx_10_15_x86_64 --python-version 3.7 \
            http-parser==0.9.0 &&
        tar -C fetched -cf - pyspark | gzip -1 >spark.tgz
}

# spark_job [OPTION…]: runs the guide's job, with the library that use_apache_library has copied.
spark_job() { guide frameworks job --replace /usr/lib/libmesos.so "${libmesos:-/usr/lib/libmesos.so}" "$@"; }

# The guide's job waits for a file before it computes, and the file appears when Spark has registered with the next leader.
spark_outlasts_leader() {
    mesostack ssh agent-1 -- "rm -f go; sed '/^    partitions = /i\\    while not __import__(\"os\").path.exists(\"go\"): __import__(\"time\").sleep(1)' \
        /opt/spark/examples/src/main/python/pi.py >late.py" </dev/null
    spark_job --replace /opt/spark/examples/src/main/python/pi.py late.py >spark.txt 2>&1 &
    local job=$! status=0
    within 120 grep -qs 'Framework registered with' spark.txt && change_leader &&
        within 90 awk '/Framework (re)?registered with/ { seen++ } END { exit seen < 2 }' spark.txt || status=1
    mesostack ssh agent-1 -- touch go </dev/null
    wait "$job" && grep -E 'registered with|New master|Pi is roughly' spark.txt && grep -q 'Pi is roughly' spark.txt && [ "$status" = 0 ]
}

# pymesos_outlasts_leader: the scheduler asks a master that does not lead, and runs one task before and one after the change.
pymesos_outlasts_leader() {
    local standby
    standby=$(mesostack status --json | jq -r 'first(.masters[] | select(.leading | not) | .node)')
    mesostack ssh agent-1 -- timeout 180 python3 scheduler/scheduler.py "mesos-$standby:5050" spark.secret >pymesos.txt 2>&1 </dev/null &
    local job=$!
    within 60 grep -q 'task 1 TASK_FINISHED' pymesos.txt && change_leader
    wait "$job"
    grep -E '^(registration|task|a new driver)|redirect' pymesos.txt
    grep -q 'task 2 TASK_FINISHED' pymesos.txt
}

# Succeeds if the web interface and the redirect name no guest address of the leader.
stays_outside() {
    local url
    url=$(mesostack output --json | jq -r '.mesos_url | rtrimstr("/")')
    [ "$(curl --noproxy '*' --config cluster.curl -sS --max-time 20 -o /dev/null -w '%{redirect_url}' "$url/redirect")" = "$url/" ] &&
        curl --noproxy '*' --config cluster.curl -fsS --max-time 20 "$url/app/controllers.js" | grep -F "'//' + location.host"
}

# ClusterD's library cannot be used from Java, so Spark's driver gets the library of Apache Mesos.
use_apache_library() {
    mesostack copy --recursive "$LIBMESOS" agent-1:apache &&
        libmesos=$(mesostack ssh agent-1 -- realpath apache/libmesos.so </dev/null)
}

part_frameworks() {
    local id libmesos=''
    need "Spark and pymesos from PyPI" fetch_frameworks
    need "the guide puts Spark on the agents" guide frameworks install
    need "the guide makes a login" guide frameworks login
    if is_clusterd; then
        check "ClusterD's library fails as the guide says" ends_with 1 UnsatisfiedLinkError spark_job
        [ -z "${LIBMESOS:-}" ] || need "Apache's library is on the agent" use_apache_library
    fi
    if is_clusterd && [ -z "$libmesos" ]; then
        note "Spark was left out: with ClusterD, it needs the variable LIBMESOS"
    else
        check "the guide's job" ends_with 0 "Pi is roughly 3.1" spark_job
        check "Spark outlasts a change of leader" spark_outlasts_leader
    fi
    need "the cluster is healthy" mesostack status --wait-healthy 3m
    cp "$here/parts/scheduler.py" scheduler/
    need "the scheduler is on an agent" mesostack copy --recursive scheduler agent-1:
    check "pymesos finds the leader, and outlasts its change" pymesos_outlasts_leader
    check "status names the framework that has gone" ends_with 0 "framework example" mesostack status --wait-healthy 3m
    id=$(mesostack status --json | jq -r '.disconnected_frameworks[0].id')
    check "it is removed" mesostack apps remove --framework "$id" --yes
    check "status names no framework" ends_with 0 '"disconnected_frameworks": []' mesostack status --json
    log_in
    check "links and redirects lead to the public address" within 30 stays_outside
}
