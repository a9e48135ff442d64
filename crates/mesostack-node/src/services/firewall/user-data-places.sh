# shellcheck shell=bash
# Functions that find the places of the user-data on the node itself.

# Prints the devices of config drives.
config_drives() { blkid -c /dev/null -o device -t LABEL=config-2 2>/dev/null || true; }

# Prints the numbers of the lines in FSTAB that mount the given device, or let users mount it.
fstab_lines() {
    local number=0 source
    while read -r source _; do
        number=$((number + 1))
        if [ "$source" = LABEL=config-2 ] || { [[ $source == /* ]] && [ "$source" -ef "$1" ]; }; then echo "$number"; fi
    done <"$FSTAB"
} 2>/dev/null

# copies [COMMAND…]: prints cloud-init's files that have the private key of the user-data. The command runs the search as another user.
copies() { "$@" grep -rlsF ed25519_private "${COPIES[@]}" || true; }
