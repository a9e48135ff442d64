# shellcheck shell=sh
mount -t overlay overlay -o "ro,index=off,lowerdir=$1" "$3" && exec mke2fs -q -F -t ext4 -d "$3" "$2"
