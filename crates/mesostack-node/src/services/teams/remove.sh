# shellcheck shell=bash
# Removes the stopped UNITS, the TABLE and the FOLDER. This script is in the FOLDER, so a set-up that was killed before runs it again.
nft "table $TABLE; delete table $TABLE"
for unit in "${UNITS[@]}"; do rm -f "/etc/systemd/system/$unit"; done
rm -rf /etc/mesostack/applied/teams /etc/mesostack/applied/teams-firewall "$FOLDER"
systemctl daemon-reload
