# Sends a signal to the processes of services, and prints their ids: signal.sh SIGNAL UNIT…
# shellcheck shell=sh
signal=$1
shift
processes=$(for unit; do
    # The agent's control group can contain its tasks, which are no services.
    if [ "$unit" = mesos-agent ]; then
        systemctl show --property MainPID --value "$unit" | grep -vx 0
    else
        cat "/sys/fs/cgroup/system.slice/$unit.service/cgroup.procs"
    fi
    # A container has a control group of its own.
    if [ "$unit" = marathon ] && first=$(podman inspect --format '{{.State.Pid}}' marathon 2>/dev/null) && [ "$first" != 0 ]; then
        echo "$first"
        pgrep --parent "$first" || true
    fi
done)
[ -n "$processes" ]
for process in $processes; do
    # A process can end by itself in the meantime.
    if kill "-$signal" "$process" 2>/dev/null; then echo "$process"; fi
done
