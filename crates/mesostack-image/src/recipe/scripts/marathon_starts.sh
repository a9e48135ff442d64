# marathon_starts: starts Marathon as a node does, with a ZooKeeper address at which nothing listens. Marathon ends with
# 100 there, after it has loaded libmesos and all of its own classes. Every other end means that it can't run on this
# image. It has no flag that prints its version.
marathon_starts() {
    local said state=0
    local settings=(
        MARATHON_MASTER=zk://127.0.0.1:1/mesos
        MARATHON_ZK=zk://127.0.0.1:1/marathon
        MARATHON_ZK_CONNECTION_TIMEOUT=2000
        MARATHON_HOSTNAME=127.0.0.1
        MARATHON_HTTP_ADDRESS=127.0.0.1
        LIBPROCESS_IP=127.0.0.1
        JAVA_OPTS=-Xmx384m
        JDK_JAVA_OPTIONS=--add-opens=java.base/java.lang=ALL-UNNAMED
    )
    if [ -n "$MARATHON_IMAGE" ]; then
        # podman would store the proxy's variables, with the password, in its database.
        said=$(timeout "$(lengthened 600)" podman run --rm --http-proxy=false --pull never --user 65534:65534 --network host "${settings[@]/#/--env=}" "$MARATHON_IMAGE" 2>&1) || state=$?
    else
        # Marathon reads every MARATHON_… variable as a flag, also those of this script.
        said=$(timeout "$(lengthened 600)" env -i PATH="$PATH" HOME=/root LC_ALL="$LC_ALL" "${settings[@]}" /usr/bin/marathon 2>&1) || state=$?
    fi
    if [ "$state" = 100 ] || [[ $said == *'Failed to connect to ZK'* ]]; then
        echo "marathon: starts, and asks for ZooKeeper"
        return
    fi
    local reason
    reason=$(printf '%s\n' "$said" | grep -E '^Caused by:|Error' | tail -n 2 | tr '\n' ' ') || reason=$(printf '%s\n' "$said" | tail -n 3 | tr '\n' ' ')
    fail "Marathon does not start on this image (exit status $state): $reason"
}
