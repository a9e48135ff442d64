# shellcheck shell=bash
# Replaces the lines of HOSTS_FILE that end with COMMENT by LINES_OF_SUBSTITUTES.
# The file stays the same one, since containers mount it.
set -eu
others=$(sed "/$COMMENT\$/d" "$HOSTS_FILE")
printf '%s\n%s' "$others" "$LINES_OF_SUBSTITUTES" >"$HOSTS_FILE"
