# Unpacks the archive on the standard input, and renames its files STAGED to TARGETS, with their OWNERS and MODES.
set -eu
# At its deadline, `timeout` sends TERM more than once. Without a trap of its own, bash could end before `rm`, or `rm` itself.
trap 'trap "" TERM; rm -f -- "${STAGED[@]}"' EXIT
trap 'trap "" TERM; exit 143' TERM

# Runs a command once for each distinct value, on the files that have it. Arguments: the command, and each file's value.
change() {
    local values=("${@:2}") value at files
    local -A is_done=()
    for value in "${values[@]}"; do
        [ -z "${is_done["=$value"]:-}" ] || continue
        is_done["=$value"]=yes
        files=()
        for at in "${!values[@]}"; do
            if [ "${values[at]}" = "$value" ]; then files+=("${STAGED[at]}"); fi
        done
        "$1" -- "$value" "${files[@]}"
    done
}

# A delivery that was killed, or ended by a power failure, has left its files. They can have passwords.
for staged in "${STAGED[@]}"; do
    for left in "${staged%.*}".????????????????; do
        if [[ -f $left && ${left##*.} != *[!0-9a-f]* ]]; then find "$left" -mmin +1 -delete || true; fi
    done
done

folders=()
for target in "${TARGETS[@]}"; do folders+=("${target%/*}/"); done
umask 022
mkdir -p -- "${folders[@]}"
umask 077
tar -x -f - --no-same-owner -m -C /
change chown "${OWNERS[@]}"
change chmod "${MODES[@]}"
# The data is flushed before the renames, so that the old or the new file exists after a power failure.
sync -- "${STAGED[@]}"
for at in "${!TARGETS[@]}"; do mv -fT -- "${STAGED[at]}" "${TARGETS[at]}"; done
