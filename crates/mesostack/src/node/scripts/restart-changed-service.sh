# shellcheck shell=bash
# Enables and restarts UNITS if the FILES of the service NAME have changed.
if ! cat "${FILES[@]}" | cmp -s - "$APPLIED/$NAME"; then
  systemctl daemon-reload
  systemctl enable --quiet --no-reload "${UNITS[@]}"
  systemctl restart "${UNITS[@]}" || failed "${UNITS[@]}"
  cat "${FILES[@]}" > "$APPLIED/$NAME"
fi
