# Builds of images.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# build_image PROGRAM [OPTION…]: builds an image, unless the newest image with the file's name has the recipe.
build_image() {
    local wanted newest
    wanted=$("$1" image validate --json) || return
    newest=$("$1" image list --json | jq -r --argjson wanted "$wanted" 'map(select(.name == $wanted.image))[0].label.recipe') || return
    [ "$newest" = "$(jq -r .recipe <<<"$wanted")" ] || "$1" image build "${@:2}"
}

# Builds an image with limits and Docker. Fails on Debian 13 with Apache Mesos, where the build has to refuse them.
build_with_limits() {
    if [ "${BASE:-}" = debian-13 ] && ! is_clusterd; then
        check "image build refuses limits and Docker" ends_with 1 'needs cgroup v1' mesostack image build
        return 1
    fi
    need "image build with limits and Docker" build_image "$program"
}
