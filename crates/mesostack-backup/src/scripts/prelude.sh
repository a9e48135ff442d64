set -euo pipefail
export LC_ALL=C
shopt -s nullglob
settings=/etc/mesostack/zookeeper/zoo.cfg
[ -r "$settings" ] || { echo "there is no $settings: mesostack has not set up this ZooKeeper" >&2; exit 1; }
data=$(sed -n 's/^dataDir=//p' "$settings")
live=$data/version-2
# Data that a restore puts in place of the live data, and the data from before it.
new=$data/restored
old=$data/before-restore
# While this file exists, ZooKeeper does not start: its servers could have different data.
mark=$data/restore-was-interrupted
# Names a restore from its first change to its end. A repeated restore has the same name.
id=$data/restore-id
drop_in=/etc/systemd/system/$ZOOKEEPER.d/mesostack-restore.conf
