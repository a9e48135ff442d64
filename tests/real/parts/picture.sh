# The picture of the README.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

draw_picture() {
    PATH=$(dirname "$program"):$PATH "$here/../../scripts/terminal_picture.py" 'mesostack apply --yes --quiet | tail -n 4' \
        'mesostack apps deploy web.json --quiet' 'mesostack status' >terminal.svg && cp terminal.svg "$here/../../docs/start/"
}

part_picture() {
    write_file 3 3 "${with_tasks[@]}" '[ingress]' "allow = [\"198.18.$number.1\"]"
    jq '.instances = 3 | .labels = {HAPROXY_GROUP: "external", HAPROXY_0_VHOST: "web.example"}' "$here/shared/applications/web.json" >web.json
    need "image build" build_image "$program"
    need "the picture" draw_picture
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
