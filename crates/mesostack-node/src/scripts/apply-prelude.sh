# shellcheck shell=bash
set -eu
mkdir -p "$APPLIED"
failed() { systemctl status --no-pager --lines 10 "$@" >&2 || true; exit 1; }
# A reload runs all of systemd's generators. The units are delivered before this script, so one reload reads them all.
reload_once() { [ -n "${reloaded:-}" ] || systemctl daemon-reload; reloaded=yes; }
