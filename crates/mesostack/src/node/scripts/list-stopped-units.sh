# shellcheck shell=bash
# Prints each of UNITS that systemd has started and that does not run. A unit that the node lacks, or whose program the image
# lacks, has another ConditionResult. A unit with a timer or a watched path runs only now and then. systemd remembers a
# removed unit that has failed.
list_stopped_units() {
  for unit in "${UNITS[@]}"; do
    state=$(systemctl show --property ActiveState,ConditionResult,LoadState,TriggeredBy "$unit")
    if grep -qx ConditionResult=yes <<<"$state" && ! grep -qxE 'ActiveState=active|LoadState=(not-found|masked)|TriggeredBy=.+' <<<"$state"; then echo "$unit"; fi
  done
}
