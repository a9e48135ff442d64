#!/bin/bash
# Written by mesostack
# Runs in place of `docker` for its executor. A team's container in the bridge network gets a MAC address with the team's label.
PATH=${PATH#*:}
[ "${3:-}" != run ] || [ -z "$MESOSTACK_MAC_ADDRESS" ] || exec docker "${@:1:3}" --mac-address "$MESOSTACK_MAC_ADDRESS" "${@:4}"
exec docker "$@"
