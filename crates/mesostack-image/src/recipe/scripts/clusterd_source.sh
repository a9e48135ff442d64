# The living Mesos distribution publishes for these releases; the archive's path differs between the two families.
# shellcheck source=/dev/null
. /etc/os-release
case "$ID:${VERSION_CODENAME:-}" in
    debian:bookworm) archive="$CLUSTERD_ARCHIVE/Debian/ $VERSION_CODENAME main" ;;
    ubuntu:jammy | ubuntu:noble) archive="$CLUSTERD_ARCHIVE/Ubuntu/$VERSION_CODENAME $VERSION_CODENAME main" ;;
    *)
        INSTEAD='Build from one of these, or use packages of your own (image.packages = { debs = [ … ] })'
        fail "ClusterD publishes packages for Debian 12, Ubuntu 22.04 and Ubuntu 24.04, and none for $ID ${VERSION_CODENAME:-}"
        ;;
esac
[ -z "$CLUSTERD_KEY_URL" ] || fetch "$CLUSTERD_KEY_URL" "$CLUSTERD_KEY_FILE"
advise() {
    local said
    if said=$(offer_package "${archive%% *}" "$VERSION_CODENAME" "$(dpkg --print-architecture)"); then echo "Instead, $said"; else echo "$INSTEAD; $said"; fi
}
trust clusterd "$CLUSTERD_KEY_FILE" "$CLUSTERD_KEY" advise
printf 'deb [signed-by=/etc/apt/keyrings/clusterd.gpg] %s\n' "$archive" >/etc/apt/sources.list.d/clusterd.list
