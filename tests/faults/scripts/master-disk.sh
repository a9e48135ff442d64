# Gives a master's data a small file system, and fills it: master-disk.sh mount|fill|free|unmount [UNIT…]
# A container's root is on the host's disk, which must never become full. The units are stopped while their data moves.
# shellcheck shell=sh
small=/run/small-disk
folders='zookeeper mesos mesostack-ingress'
step=$1
shift
case $step in
mount)
    systemctl stop "$@"
    mkdir -p $small
    mount -t tmpfs -o size=300m,mode=755 tmpfs $small
    for folder in $folders; do
        cp -a --sparse=always "/var/lib/$folder" $small/
        mount --bind "$small/$folder" "/var/lib/$folder"
    done
    systemctl start "$@"
    ;;
fill)
    # This leaves no free space, and unlike a large file it takes none of the machine's memory.
    for _ in 1 2 3 4 5; do
        if mount -o "remount,size=$(df --output=used -k $small | tr -dc 0-9)k" $small; then exit; fi
    done
    exit 1
    ;;
free) mount -o remount,size=300m $small ;;
unmount)
    systemctl stop "$@"
    for folder in $folders; do
        umount "/var/lib/$folder"
        find "/var/lib/$folder" -mindepth 1 -delete
        cp -a --sparse=always "$small/$folder" /var/lib/
    done
    umount $small
    rmdir $small
    systemctl start "$@"
    ;;
esac
