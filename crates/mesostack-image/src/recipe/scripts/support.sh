# ending_support: prints the last day of this release's free security updates and the release's name, if that day has passed or is
# less than half a year away. Debian's column eol-lts counts, since those updates come from the same archive.
ending_support() (
    # shellcheck source=/dev/null
    . /etc/os-release
    awk -F , -v series="${VERSION_CODENAME:-}" -v name="${NAME%% *} ${VERSION_ID:-}" -v soon="$(date -u -d '6 months' +%F)" '
        NR == 1 { for (at = 1; at <= NF; at++) if ($at ~ /^eol(-lts|-server)?$/) columns[at] = 1 }
        $3 == series { for (at in columns) if ($at > end) end = $at }
        END { if (end != "" && end <= soon) print end, name }' "/usr/share/distro-info/$ID.csv" 2>/dev/null || true
)
