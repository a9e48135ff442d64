# shellcheck shell=bash
# Prints a line with the services of the ingress that do not run, and then the follower's report if there is one.
for unit in mesostack-{ingress,follower,names}; do
    systemctl is-active --quiet "$unit.service" || printf '%s ' "$unit"
done
echo
cat /var/lib/mesostack-ingress/report.json 2>/dev/null || true
