# Stops everything that uses ZooKeeper, and then ZooKeeper.
mkdir -p -- "${drop_in%/*}"
printf '# Written by mesostack restore\n[Unit]\nAssertPathExists=!%s\n' "$mark" > "$drop_in"
# An interrupted restore of an earlier release has its name only in the mark.
if [ -s "$mark" ] && [ ! -s "$id" ]; then cp -- "$mark" "$id"; fi
[ -s "$id" ] || cat /proc/sys/kernel/random/uuid > "$id"
cp -- "$id" "$mark"
sync -f "$data"
systemctl daemon-reload
systemctl stop "$MARATHON" "$MASTER"
systemctl stop "$ZOOKEEPER"
