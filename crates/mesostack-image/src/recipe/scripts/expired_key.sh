# The verification of ClusterD's archive without apt. The build machine and the user's computer both run this file.
# shellcheck shell=bash

# signed_packages ROOT SUITE ARCHITECTURE…: prints a line for each architecture, with `valid` or `expired` for the key, the day of the
# signature, the architecture, and the address and the checksum of ClusterD's package.
# The key CLUSTERD_KEY in CLUSTERD_KEY_FILE has to have signed the release, and the release has to have the checksum of the list
# of packages. Otherwise the function prints the reason, and fails.
signed_packages() (
    root=${1%/} suite=$2 lines=() key=valid
    refuse() { echo "$*" && exit 1; }
    # The address can have a password, which must not be an argument.
    download() { curl -fsgL --proto '=http,https' --max-time 20 --max-filesize 16M -o "$2" --config - <<<"url = $root/dists/$suite/$1"; }
    run_gpg() { gpg --homedir . --batch --no-autostart --no-auto-key-retrieve --trust-model always "$@" 2>/dev/null; }
    for program in gpg curl sha256sum; do
        command -v "$program" >/dev/null || refuse "its check needs the program $program. Install $program, and run the command again"
    done
    folder=$(mktemp -d) || exit
    trap 'rm -rf "$folder"' EXIT
    cd "$folder" || exit
    run_gpg --import "$CLUSTERD_KEY_FILE" || true
    [[ $(run_gpg --with-colons --list-keys) != *[ps]ub:r:* ]] || refuse "a part of the key was revoked"

    # Only the signed text is read, and not what stands before or after that text.
    if download InRelease signed; then
        status=$(run_gpg --status-fd 1 --max-output 16777216 --output release --decrypt signed) || true
    elif download Release release && download Release.gpg signature; then
        status=$(run_gpg --status-fd 1 --verify signature release) || true
    else
        refuse "the release could not be fetched"
    fi
    signed_on=$(awk -v key="$CLUSTERD_KEY" '$2 == "VALIDSIG" && $NF == key { day = $4 } $2 == "PLAINTEXT" { texts++ }
        $2 == "BADSIG" || $2 == "ERROR" { is_bad = 1 } END { if (!is_bad && texts < 2) print day }' <<<"$status")
    [ -n "$signed_on" ] || refuse "the release has no correct signature of the key $CLUSTERD_KEY"
    ! grep -qE '^[^ ]+ EXP(KEY)?SIG ' <<<"$status" || key=expired

    for architecture in "${@:3}"; do
        for list in "main/binary-$architecture"/Packages{.gz,}; do
            sum=$(awk -v list="$list" '$3 == list && length($1) == 64 { print $1 }' release)
            { [ -n "$sum" ] && download "$list" list; } || continue
            [ "$(sha256sum <list)" = "$sum  -" ] || refuse "$list does not have the checksum in the signed release"
            newest=$(gzip -dcf list | awk -v RS= -F '\n' -v version="$CLUSTERD_VERSION" '{
                split("", field)
                for (at = 1; at <= NF; at++) if (split($at, pair, ": ") == 2) field[pair[1]] = pair[2]
                if (field["Package"] == "aventer-mesos" && index(field["Version"], version) == 1) print field["Version"], field["Filename"], field["SHA256"]
            }' | sort -V | tail -n 1)
            [[ $newest =~ ^[^\ ]+\ ([[:alnum:]+.:~_/%-]+)\ ([0-9a-f]{64})$ ]] || break
            lines+=("$key $signed_on $architecture $root/${BASH_REMATCH[1]} ${BASH_REMATCH[2]}")
            break
        done
    done
    [ ${#lines[@]} != 0 ] || refuse "the signed lists have no ClusterD $CLUSTERD_VERSION with a checksum"
    printf '%s\n' "${lines[@]}"
)

# offer_package ROOT SUITE ARCHITECTURE…: prints the lines for mesostack.toml that name ClusterD's package with its checksum.
offer_package() (
    said=$(signed_packages "$@") || { echo "the archive's own checksum for $2 is not offered, since $said" && exit 1; }
    choices=
    while read -r _ day architecture url sum; do
        signed_on=$day
        choices+="${choices:+, or }\`packages = { clusterd = { package = { url = \"$url\", sha256 = \"$sum\" }$MARATHON_KEY } }\` for $2 on $architecture"
    done <<<"$said"
    echo "under [image], write $choices. The checksum is from the archive's index, which has a correct signature of this key, dated" \
        "$signed_on. By copying the line, you trust that nobody but its owner has used the expired key, and that the owner has not" \
        "withdrawn this package. Later builds then take this one file, and no newer version"
)
