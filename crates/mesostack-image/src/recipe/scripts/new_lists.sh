# refresh_new_lists NAME…: fetches the package lists of added sources, each by itself, so that a failure names its source.
refresh_new_lists() {
    local name file
    for name in "$@"; do
        file=/etc/apt/sources.list.d/$name.list
        [ ! -e "$file" ] || refresh_lists 2 -o Dir::Etc::sourcelist="$file" -o Dir::Etc::sourceparts=- -o APT::Get::List-Cleanup=0 ||
            fail "the package source \"$(sed 's/ \[[^]]*\]//' "$file")\" gives no packages: $reason"
    done
}

# add_if_possible NAME FUNCTION: adds an archive whose packages were kept. Only the user's further packages can still need it.
add_if_possible() {
    local said file=/etc/apt/sources.list.d/$1.list
    if [ -e "$file" ] || said=$({ "$2" && refresh_new_lists "$1"; } 2>&1); then return; fi
    rm -f "$file"
    warn "the image has the kept packages of your archive, but not the archive itself: ${said##*mesostack: }"
}
