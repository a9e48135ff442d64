# shellcheck shell=bash
# Reads a script up to a zero byte, and runs it. The end of the input ends the process group, which has to be a new group.
# The script can have passwords, so it is neither an argument nor a file.
IFS= read -r -d '' script || exit
exec 3<&0 </dev/null
{ read -r _ <&3 || kill 0; } 2>/dev/null &
eval "$script"
