# shellcheck shell=bash
# Prints the last MAX_LINES lines about changes, from the entries of the journal that MATCHES selects.
set -euo pipefail
journalctl --quiet --output cat "${MATCHES[@]}" | sed -n '/^change /p' | tail -n "$MAX_LINES"
