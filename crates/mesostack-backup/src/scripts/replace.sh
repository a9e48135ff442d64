# Puts the new data in place. The data from before this restore is kept, also if the restore is repeated.
[ -d "$new" ] || { echo "there is no $new" >&2; exit 1; }
touch -- "$RESTORED_FILE"
# The restored log of changes lacks the newer lines, so upkeep has to copy the whole journal again.
rm -f -- "$CHANGES_CURSOR_FILE"
sync -f "$RESTORED_FILE"
if [ -d "$live" ]; then
    if cmp -s -- "$mark" "$old/restore"; then
        # The cluster may have worked for a long time since the unfinished restore.
        mv -T -- "$live" "$(mktemp -d "$old.$(date -u +%Y%m%dT%H%M%SZ).XXXX")"
    else
        rm -rf -- "$old" "$old".*
        mv -T -- "$live" "$old"
    fi
fi
mkdir -p -- "$old"
cp -- "$mark" "$old/restore"
chown -R zookeeper:zookeeper -- "$new"
mv -T -- "$new" "$live"
sync -f "$data"
