# shellcheck shell=bash
# The work on a master that may not be set up yet. DATA is the folder of ZooKeeper's data.
set -eu
settings=/etc/mesostack/zookeeper/zoo.cfg

# Prints whether the master began with the data of the backup, began without that data, or has not begun.
print_state() {
    if [ -e "$DATA/filled-from-backup" ]; then
        echo filled
    elif [ -e "$settings" ]; then
        echo started
    else
        rm -rf -- "$DATA/restored"
        echo empty
    fi
}

# Puts the copied data in place.
fill() {
    touch -- "$RESTORED_FILE"
    sync -f "$RESTORED_FILE"
    chown -R zookeeper:zookeeper -- "$DATA/restored"
    rm -rf -- "$DATA/version-2"
    mv -T -- "$DATA/restored" "$DATA/version-2"
    sync -f "$DATA"
    : >"$DATA/filled-from-backup"
    sync -f "$DATA"
}
