# shellcheck shell=bash
# Stops this master's ingress after its requests have ended. The router sends new connections to the other masters.
# If the machine is still there after five minutes, it serves again.
if systemctl is-active --quiet mesostack-ingress.service; then
    systemd-run --quiet --on-active=5min systemctl start mesostack-ingress.service &&
        systemctl stop mesostack-ingress.service
fi
