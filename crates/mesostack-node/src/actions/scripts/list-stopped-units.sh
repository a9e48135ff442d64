# shellcheck shell=bash
# Prints each of UNITS that systemd has started and that does not run. A unit that the node lacks, or whose program the image
# lacks, has another ConditionResult. A unit with a timer or a watched path runs only now and then. systemd remembers a
# removed unit that has failed.
list_stopped_units() {
  # `systemctl show` is slow, so it gets only the units that are not active.
  local idle
  mapfile -t idle < <(systemctl list-units --all --plain --no-legend --full "${UNITS[@]}" | awk '$3 != "active" { print $1 }')
  [ ${#idle[@]} -gt 0 ] || return 0
  systemctl show --property Id,ActiveState,ConditionResult,LoadState,TriggeredBy "${idle[@]}" |
    awk -v RS= '/ConditionResult=yes/ && !/ActiveState=active|LoadState=(not-found|masked)|TriggeredBy=[^\n]/ {
      for (at = 1; at <= NF; at++) if ($at ~ /^Id=/) print substr($at, 4) }'
}
