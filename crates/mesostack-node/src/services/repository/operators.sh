# shellcheck shell=bash
# Prints the public keys with which operators log in: those of LIST, or without that file those of the account LOGIN.
if [ -e "$LIST" ]; then cat "$LIST"; else cat "$(getent passwd "$LOGIN" | cut -d: -f6)/.ssh/authorized_keys"; fi
