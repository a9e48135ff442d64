# pull SOURCE IMAGE [OPTION…]: keeps a container image as marathon.tar, with the logins of the file LOGINS if that file exists.
# The build machine and the user's computer both run this file.
pull() {
    local name=$2 repository=${2%@*} digest=${2#*@} said
    [ ! -s "$LOGINS" ] || local -x REGISTRY_AUTH_FILE=$LOGINS
    # skopeo checks the contents against the digest, so a tag is first replaced by its present digest.
    if [[ $name != *@* ]]; then
        said=$(skopeo "${@:3}" inspect --raw --retry-times 2 "docker://$name" 2>&1 >"$workshop/manifest") || fail_pull "$2" "$said"
        digest=$(skopeo manifest-digest "$workshop/manifest")
        repository=${name%:*}
        name+=@$digest
    fi
    said=$(cd "$workshop" && skopeo "${@:3}" copy --quiet --retry-times 2 --remove-signatures "docker://$repository@$digest" oci-archive:pulled.tar 2>&1) ||
        fail_pull "$2" "$said"
    keep "$1" "$workshop/pulled.tar" marathon.tar "$name"
}

# fail_pull IMAGE OUTPUT
fail_pull() {
    local cause=$no_connection login='name a file from "docker login" in image.registry_logins'
    if grep -qiE 'too ?many ?requests|[ :]429[ ,]' <<<"$2"; then
        cause="The registry's limit of pulls is reached. Docker Hub counts the pulls of each address over 6 hours: try again later, or $login"
    elif grep -qiE 'unauthorized|authentication required|is denied|invalid username' <<<"$2"; then
        cause="The registry wants another login, or lacks the image: check the name, and $login"
    fi
    fail "Marathon's container image $1 could not be pulled: $(sed -n '$ { s/^time=.* msg=//; s/\\//g; p; }' <<<"$2"). $cause"
}
