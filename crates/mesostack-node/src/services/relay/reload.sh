# shellcheck shell=bash
# Reloads the RELAY if its SETTINGS differ from the LOADED ones. A restart would refuse clients until the open connections have ended.
if ! cmp -s "$SETTINGS" "$LOADED"; then
  [ ! -e "$LOADED" ] || control reload-or-restart "$RELAY"
  cp "$SETTINGS" "$LOADED"
fi
