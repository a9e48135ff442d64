# Functions with which the user's computer fills a folder of packages.
no_connection="Check the connection of this computer, and its variables http_proxy and https_proxy"
LOGINS=$(mktemp)
trap 'rm -f "$LOGINS"' EXIT
printf %s "$LOGINS_TEXT" >"$LOGINS"

need_programs() {
    local program
    for program in "$@"; do
        command -v "$program" >/dev/null || fail "the download needs the program $program. Install $program, and run the command again"
    done
}

# download_clusterd SOURCE ROOT SUITE SYSTEM: keeps the package that the archive's signed index names.
download_clusterd() {
    local said key url sum
    [ -z "$CLUSTERD_KEY_URL" ] || fetch "$CLUSTERD_KEY_URL" "$CLUSTERD_KEY_FILE"
    said=$(signed_packages "$2" "$3" "${4##*-}") || fail "ClusterD's package for $4 cannot be verified, since $said"
    read -r key _ _ url sum <<<"$said"
    [ "$key" = valid ] || fail "the archive's key has expired. Instead, $(offer_package "$2" "$3" "${4##*-}")"
    fetch "$url" "$workshop/clusterd.deb"
    expect_sum "$sum" "$workshop/clusterd.deb"
    keep "$1" "$workshop/clusterd.deb" "${url##*/}" "$4"
}
