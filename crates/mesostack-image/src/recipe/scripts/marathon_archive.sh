# Makes a class data archive, with which Marathon starts sooner. It gets the classes that Marathon loads
# until it leads and answers, so a ZooKeeper server runs meanwhile. Java ignores an archive that does not fit any more.
marathon_answers() {
    # shellcheck disable=SC2016 # the inner shell expands it
    timeout "$(lengthened 10)" bash -c 'exec 3<>/dev/tcp/127.0.0.1/18080 && printf "GET %s HTTP/1.0\r\n\r\n" "$0" >&3 && head -n 1 <&3' "$1" 2>/dev/null |
        grep -q ' 200 '
}

make_marathon_archive() (
    mkdir -p "${ARCHIVE%/*}"
    data=$(mktemp -d)
    printf '%s\n' "dataDir=$data" clientPort=12181 clientPortAddress=127.0.0.1 >"$data/zoo.cfg"
    /usr/bin/java -Xmx64m -XX:TieredStopAtLevel=1 -Dzookeeper.admin.enableServer=false -Dzookeeper.jmx.log4j.disable=true \
        -cp "$ZOOKEEPER_CLASSES" org.apache.zookeeper.server.ZooKeeperServerMain "$data/zoo.cfg" >/dev/null 2>&1 &
    zookeeper=$!
    trap 'kill "$zookeeper"; wait; rm -rf "$data"' EXIT
    # Marathon reads every MARATHON_… variable as a flag, also those of this script.
    timeout --kill-after "$(lengthened 120)" "$(lengthened 600)" env -i PATH="$PATH" HOME=/root LC_ALL="$LC_ALL" LIBPROCESS_IP=127.0.0.1 \
        MARATHON_MASTER=zk://127.0.0.1:12181/mesos MARATHON_ZK=zk://127.0.0.1:12181/marathon MARATHON_ZK_CONNECTION_TIMEOUT="$(lengthened 60)000" \
        MARATHON_HOSTNAME=127.0.0.1 MARATHON_HTTP_ADDRESS=127.0.0.1 MARATHON_HTTP_PORT=18080 \
        JAVA_OPTS="-Xmx384m -XX:TieredStopAtLevel=1 -XX:ArchiveClassesAtExit=$ARCHIVE" \
        JDK_JAVA_OPTIONS=--add-opens=java.base/java.lang=ALL-UNNAMED /usr/bin/marathon >/dev/null 2>&1 &
    marathon=$!
    until marathon_answers /v2/apps; do
        kill -0 "$marathon" 2>/dev/null || return 1
        sleep 0.5
    done
    # Java writes the archive when it ends.
    kill "$marathon"
    wait "$marathon"
    [ $? = 143 ] && [ -s "$ARCHIVE" ]
)

if [[ $(/usr/bin/java -XX:+PrintFlagsFinal -version 2>&1) != *ArchiveClassesAtExit* ]]; then
    echo "this Java makes no class data archive"
elif make_marathon_archive; then
    chmod 0644 "$ARCHIVE"
    # The second compiler would take a third of the start's processor time.
    echo "_JAVA_OPTIONS=-XX:SharedArchiveFile=$ARCHIVE -XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=128m" >"$ARCHIVE_VARIABLES"
else
    rm -f "$ARCHIVE"
    warn "no class data archive could be made for Marathon, so it needs some seconds longer for each start"
fi
