# shellcheck shell=sh
first=$1
shift
while :; do
    disks=
    [ ! -e "$0" ] || while read -r path device _; do disks="$disks --bind=$device:$path"; done <"$0"
    # shellcheck disable=SC2086 # each disk is an option of its own
    "$@" $disks /bin/sh -c "$first"
    ended=$?
    [ $ended -eq 133 ] || exit $ended
done
