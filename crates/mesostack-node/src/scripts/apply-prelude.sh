# shellcheck shell=bash
set -eu
mkdir -p "$APPLIED"
failed() { systemctl status --no-pager --lines 10 "$@" >&2 || true; exit 1; }
