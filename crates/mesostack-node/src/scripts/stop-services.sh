# shellcheck shell=bash
if systemctl show --property NeedDaemonReload --value "${ENABLE[@]}" | grep -qx yes; then systemctl daemon-reload; fi
stop=()
for unit in "${DISABLE[@]}"; do
  if systemctl is-enabled --quiet "$unit" 2>/dev/null || systemctl is-active --quiet "$unit"; then stop+=("$unit"); fi
  rm -f "$APPLIED/$unit"
done
if [ ${#stop[@]} -gt 0 ]; then systemctl disable --now --quiet "${stop[@]}"; fi
