# The blocks of commands in the guides.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# guide_block NUMBER [GUIDE]: prints a block of commands of a guide, by default of the guide to frameworks.
guide_block() { awk -v wanted="$1" '/^```/ { inside = /sh real/ && ++seen == wanted; next } inside' "$here/../../docs/guides/${2:-frameworks}.md"; }
run_block() { PATH=$(dirname "$program"):$PATH bash -eu -c "$1" </dev/null; }
