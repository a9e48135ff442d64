# shellcheck shell=bash
if [ -e "/etc/systemd/system/$LOGS_SERVICE" ]; then
  systemctl disable --now --quiet "$LOGS_SERVICE"
  rm -f "${LOGS_FILES[@]}" "$APPLIED/logs"
  systemctl daemon-reload
fi
