# shellcheck shell=bash
# Prints the lines that status/restarts.rs describes. The journal needs root, so it is read only after a recent start.
now=$(date +%s)
age() { local time && time=$(stat -c %Y "$1" 2>/dev/null) && echo $((now - time)); }
journal() { if [ "$(id -u)" = 0 ]; then journalctl -q "$@"; else sudo -n journalctl -q "$@"; fi; }
for file in "${CHANGE_FILES[@]}"; do if seconds=$(age "$file"); then echo "changed $seconds"; fi; done
if seconds=$(age "$LARGE_DELETION_FILE"); then echo "deleted $seconds"; fi
# `systemctl show` would take several times as long as these two calls.
mapfile -t started < <(systemctl list-units --plain --no-legend --full "${UNITS[@]}" | cut -d ' ' -f 1)
[ ${#started[@]} -gt 0 ] || exit 0
# `systemctl cat` prints the path of each unit in a comment, then the unit, and then its drop-ins.
restarting=$(systemctl cat "${started[@]}" | awk -F / '
  /^# \/[^ ]*\.service$/ { unit = $NF }
  /^Restart=/ { setting[unit] = $0 }
  END { for (unit in setting) if (setting[unit] == "Restart=always") print unit }' | sort)
recent=()
for unit in $restarting; do
  # systemd makes this link at each start. A unit that waits for its restart can lack the link.
  seconds=$(age "/run/systemd/units/invocation:$unit") || seconds=0
  echo "started $unit $seconds"
  [ "$seconds" -gt "$RECENT_SECONDS" ] || recent+=("$unit")
done
[ ${#recent[@]} -gt 0 ] || exit 0
restarts=$(journal -o short-unix --since "@$((now - 2 * RECENT_SECONDS))" "MESSAGE_ID=$RESTART_MESSAGE" "${recent[@]/#/UNIT=}") || exit
for unit in "${recent[@]}"; do
  last=
  while IFS=. read -r time message; do
    [[ $message == *" $unit: "* ]] || continue
    echo "exited $unit $((now - time))"
    last=$time
  done <<<"$restarts"
  [ -z "$last" ] || journal -a -o cat --since "@$((last - 60))" --until "@$((last + 1))" "_SYSTEMD_UNIT=$unit" |
    grep -av '^[[:space:]]' | tail -n 400 | cut -c -400 | sed "s/^/log $unit /"
done
