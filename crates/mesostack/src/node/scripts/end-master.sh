# shellcheck shell=bash
end_master() (
  set +eu
  address=$(sed -n 's/^MESOS_IP=//p' "$MASTER_FLAGS" 2>/dev/null)
  if [ -z "$address" ] || ! systemctl is-active --quiet "$MASTER"; then exec systemctl "$1" "$MASTER"; fi
  coproc zookeeper_client "$address" timeout 30
  trap '' PIPE
  send() { echo "$1" >&"${COPROC[1]}"; } 2>/dev/null
  ask() {
    send "$1"
    while read -r -t 10 -u "${COPROC[0]}" reply; do
      # shellcheck disable=SC2254 # a pattern
      case $reply in $2 | 'Node does not exist'*) return 0;; *KeeperErrorCode*) break;; esac
    done
    return 1
  } 2>/dev/null
  send "$(zookeeper_login)"
  own=
  # shellcheck disable=SC2013 # names have no spaces
  ask 'ls /mesos' '\[*\]' && for name in $(grep -o 'json.info_[0-9]*' <<<"$reply"); do
    ask "get /mesos/$name" '{*' || break
    case $reply in *"\"master@$address:"*) own+=" $name";; esac
  done
  systemctl "$1" "$MASTER"
  status=$?
  [ $status != 0 ] || for name in $own; do send "delete /mesos/$name"; done
  send quit
  wait
  exit $status
)
