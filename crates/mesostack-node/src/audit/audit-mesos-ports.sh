# shellcheck shell=bash disable=SC2154 # audit-user-data.sh sets as_task
# Prints what the tasks of an agent can send to Mesos. It follows audit-services.sh and audit-user-data.sh.
# The caller has to wait for the jobs in the background.

# send_message ADDRESS PORT COMMAND…: prints the status of the reply to a message for which Mesos has no receiver.
send_message() {
    # shellcheck disable=SC2016 # the inner shell expands them
    timeout $((5 * ${DEADLINE_FACTOR:-1})) "${@:3}" "${as_task[@]}" bash -c 'exec 3<>"/dev/tcp/$0/$1" &&
        printf "POST /audit/none HTTP/1.1\r\nLibprocess-From: audit@$0:$1\r\nContent-Length: 0\r\n\r\n" >&3 && head -n 1 <&3' \
        "$1" "$2" 2>/dev/null | cut -d ' ' -f 2
}

# send_from_each_network ADDRESS PORT
send_from_each_network() {
    local namespace
    send_message "$@" &
    for namespace in $(bridge_namespaces); do send_message "$@" nsenter "--net=$namespace" & done
    wait
}

send_from_each_network "$MESOS_ADDRESS" "$MESOS_PORT" | fact messages-to-agent &
if [ -n "$MASTER" ]; then
    send_from_each_network "$MASTER" "$MASTER_PORT" | fact messages-to-master &
    reach marathon-driver "$MASTER" "$DRIVER_PORT"
fi

# The kernel shortens the names of processes to 15 letters.
mapfile -t executors < <(grep -lsxE 'mesos-executor|mesos-docker-ex' "$PROCESSES"/[0-9]*/comm | sed 's/comm$/environ/')
mapfile -t of_pods < <(grep -lsx mesos-default-e "$PROCESSES"/[0-9]*/comm | sed 's/comm$/status/')
echo "earlier-executors $({
    [ "$HAS_CLOSED_PORTS" = false ] || grep -lsxz LIBPROCESS_PORT=0 /dev/null "${executors[@]}"
    grep -hs '^Uid:' /dev/null "${of_pods[@]}" | cut -f 2 | grep -vxE "0|$POD_USER_ID"
} | wc -l)"
ports=$(grep -hsxzE 'LIBPROCESS_PORT=[1-9][0-9]*' /dev/null "${executors[@]}" | tr '\0' '\n' | sed 's/.*=//' | head -n 10)
{
    for port in $ports; do is_open "$MESOS_ADDRESS" "$port" "${as_task[@]}" && echo "$port" & done
    wait
} | fact open-executor-ports &
