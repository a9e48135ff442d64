#!/bin/bash
# Written by mesostack
# Runs in place of `docker` for the executor of a team's container. In the bridge network, the MAC address has the team's label.
PATH=${PATH#*:}
[ "${3:-}" != run ] || [ "$MESOSTACK_MAC_ADDRESS" = none ] || exec docker "${@:1:3}" --mac-address "$MESOSTACK_MAC_ADDRESS" "${@:4}"
exec docker "$@"
