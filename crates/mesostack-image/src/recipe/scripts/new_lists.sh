# The package lists of the sources that were just added, each by itself, so that a failure names its source.
for list in $NEW_SOURCES; do
    said=$(
        apt-get -q -o Dir::Etc::sourcelist="/etc/apt/sources.list.d/$list.list" -o Dir::Etc::sourceparts=- \
            -o APT::Get::List-Cleanup=0 update 2>&1
    ) || {
        reason=$(printf '%s\n' "$said" | grep '^[EW]:' | head -n 3 | tr '\n' ' ') || reason=$said
        source=$(sed 's/ \[[^]]*\]//' "/etc/apt/sources.list.d/$list.list")
        fail "the package source \"$source\" gives no packages: $reason"
    }
done
