#!/bin/sh
# Written by mesostack
# Runs before each start of the Mesos agent. Arguments: the file for the key of executors' tokens, and this script's folder.
set -eu
key=$1 own=$2

# The key never changes, because running executors keep their tokens.
if [ ! -s "$key" ]; then
    (umask 077 && od -An -v -N32 -tx1 /dev/urandom | tr -d ' \n' > "$key.new")
    sync "$key.new"
    mv -f "$key.new" "$key"
fi

help=$(mesos-agent --help 2>&1 || true)
case $help in
    *--jwt_secret_key*) ;;
    *) echo "this Mesos was built without SSL, so pods cannot log in to the agent: build an image from packages with SSL" ;;
esac

# The agent finds all its programs in this folder. They are links to those of the package, except mesos-executor.
packaged=$(printf '%s\n' "$help" | sed -n '/^ *--launcher_dir=/,/^ *--/s/.*(default: \(\/[^)]*\)).*/\1/p' | head -n 1)
packaged=${packaged:-/usr/libexec/mesos}
ln -sfT "$packaged" "$own/packaged"
for program in "$packaged"/*; do
    if [ -e "$program" ] && [ "${program##*/}" != mesos-executor ]; then ln -sfT "$program" "$own/${program##*/}"; fi
done
