# Checks the files that have arrived from an earlier image or from the user's folder, and takes those of SOURCES. With
# SOURCES=all, nothing can be downloaded, so the package of another release is taken too.
rm -rf "$KEPT"
mkdir -p "$KEPT"
: >"$KEPT/sources.txt"
cd "$ARRIVED" 2>/dev/null || exit 0
said=$(sha256sum --check --strict --quiet SHA256SUMS 2>&1) || fail "the kept packages differ from their checksums: ${said%%$'\n'*}"
touch sources.txt
system=$(this_system)
key() { printf '%s-%.16s' "$1" "$(printf %s "$2" | sha256sum)"; }
while read -r sum name; do
    [ "$name" != sources.txt ] || continue
    read -r source detail < <(awk -v name="$name" '$2 == name { print $1, $3 }' sources.txt) || source=folder
    # The user can have named the same file by its checksum or digest. kept/copies.rs computes the same keys.
    for pinned in "$(key deb "$sum")" "$(key marathon "$(sed -E 's|:[^/:@]*@|@|' <<<"$detail")")"; do
        [[ " $SOURCES " == *" $pinned "* ]] || continue
        source=$pinned
        [[ $name != *.deb ]] || detail=-
    done
    [[ $SOURCES == all || " $SOURCES " == *" $source "* ]] || continue
    if [[ $name == *.deb && ${detail:--} != - && $detail != "$system" ]]; then
        if [ "$SOURCES" != all ]; then
            warn "the kept $name is for $detail, and the base is $system, so the build downloads the package for this base"
            continue
        fi
        warn "the folder's $name is for $detail, and the base is $system. If it cannot be installed, name its source in image.packages again, which has a package for each release"
    fi
    keep "$source" "$name" "$name" "$detail"
    echo "takes the kept $name"
done <SHA256SUMS
rm -rf "$ARRIVED"
