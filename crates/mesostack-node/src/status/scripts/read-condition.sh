# shellcheck shell=bash
# Prints the six lines that status/condition.rs describes.
date +%s%3N
df --output=avail,size --block-size=1M /var/lib | tail -n 1
readlink /var/lib/mesos/agent/meta/slaves/latest || echo
ls "/etc/systemd/system/$ZOOKEEPER.d/mesostack-restore.conf" 2>/dev/null || echo
[ -e "$CERTIFICATE" ] &&
  end=$(timeout $((5 * ${DEADLINE_FACTOR:-1})) openssl s_client -no-CAfile -connect "127.0.0.1:$GATEWAY_PORT" </dev/null | openssl x509 -noout -enddate) &&
  date --date "${end#*=}" +%s || echo
cd "$ENCRYPTION" 2>/dev/null && python3 -B -m encryption unreachable || echo
