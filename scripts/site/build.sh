#!/usr/bin/env bash
# Builds the manual as a static site: build.sh [REPOSITORY OUT]
#
# By default it builds this repository's manual into target/site. A failed build leaves the previous site as it is.
set -euo pipefail
repository=$(realpath "$(dirname "$0")/../..")

case $# in
0) source=$repository out=$repository/target/site ;;
2) source=$1 out=$2 ;;
*) echo "usage: $0 [REPOSITORY OUT]" >&2 && exit 64 ;;
esac
if [ -e "$out" ] && [ ! -f "$out/searchindex.js" ]; then
    echo "the site is not built, since it would replace $out, which is no site: move that away, or name another folder" >&2
    exit 1
fi
PATH=$repository/target/linters/bin:$PATH
if ! command -v sphinx-build >/dev/null; then
    echo "the site cannot be built, since Sphinx is not installed: run \`scripts/host-setup.sh site\`" >&2
    exit 1
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# Python writes no compiled files into the repository.
if ! PYTHONDONTWRITEBYTECODE=1 sphinx-build --quiet --fail-on-warning --conf-dir "$repository/scripts/site" \
    --doctree-dir "$work/doctrees" "$source" "$work/site"; then
    echo "the site is not built, since the manual has the problems above: correct them, and run \`make site\` again" >&2
    exit 1
fi
mkdir -p "$(dirname "$out")"
rm -rf "$out"
mv "$work/site" "$out"
echo "the site begins at $out/index.html"
