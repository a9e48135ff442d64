# shellcheck shell=bash
if ! cat "${LOGS_FILES[@]}" | cmp -s - "$APPLIED/logs"; then
  systemctl daemon-reload
  systemctl enable --quiet "$LOGS_SERVICE"
  systemctl restart "$LOGS_SERVICE"
  cat "${LOGS_FILES[@]}" > "$APPLIED/logs"
fi
