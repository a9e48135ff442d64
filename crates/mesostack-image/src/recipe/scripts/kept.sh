# Functions for the folder KEPT, whose format is in docs/formats.md. The build machine and the user's computer both run this file.

# is_kept SOURCE: succeeds if the folder has the files of this source.
is_kept() { grep -qs "^$1 " "$KEPT/sources.txt"; }

# keep SOURCE FILE NAME [DETAIL]: moves a file into the folder.
keep() {
    local name
    name=$(printf %s "$3" | LC_ALL=C tr -c 'A-Za-z0-9._+~-' _ | sed 's/^[.-]/_/')
    [ ! -e "$KEPT/$name" ] || name=$1-$name
    mv "$2" "$KEPT/$name"
    chmod 0644 "$KEPT/$name"
    echo "$1 $name ${4:--}" | LC_ALL=C tr -c 'A-Za-z0-9._+~:@/ \n-' _ >>"$KEPT/sources.txt"
}

write_checksums() (
    cd "$KEPT" || exit
    LC_ALL=C sort -o sources.txt sources.txt
    cut -d ' ' -f 2 sources.txt | xargs sha256sum sources.txt >SHA256SUMS
)

# Prints the release and the architecture, such as debian-12-amd64.
this_system() (
    # shellcheck source=/dev/null
    . /etc/os-release
    echo "$ID-${VERSION_ID:-rolling}-$(dpkg --print-architecture)"
)
