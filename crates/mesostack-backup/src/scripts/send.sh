# Writes a compressed archive of the files in `names`. A log that grows meanwhile is no failure: tar then ends with 1.
state=0
tar -c --format=ustar -I 'gzip -1' -f - -C "$live" -- "${names[@]}" || state=$?
[ "$state" -le 1 ] || { echo "$live could not be read completely" >&2; exit 1; }
