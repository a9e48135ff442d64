# shellcheck shell=bash
if command -v nft >/dev/null && ! cmp -s "$FIREWALL_RULES" "$APPLIED/firewall"; then
  systemctl daemon-reload
  systemctl enable --quiet "$FIREWALL_SERVICE"
  systemctl restart "$FIREWALL_SERVICE" || failed "$FIREWALL_SERVICE"
  cp "$FIREWALL_RULES" "$APPLIED/firewall"
fi
