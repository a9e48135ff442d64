# shellcheck shell=bash
# Enables and restarts UNITS if the FILES of the service NAME have changed. Otherwise starts the UNITS if the first is stopped.
if ! cat "${FILES[@]}" | cmp -s - "$APPLIED/$NAME"; then
  reload_once
  [ -e "$APPLIED/$NAME" ] || : > "$APPLIED/new-units"
  systemctl enable --quiet --no-reload "${UNITS[@]}"
  systemctl restart "${UNITS[@]}" || failed "${UNITS[@]}"
  cat "${FILES[@]}" > "$APPLIED/$NAME"
elif ! systemctl is-active --quiet "${UNITS[0]}"; then
  systemctl start "${UNITS[@]}" || failed "${UNITS[@]}"
fi
