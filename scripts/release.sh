#!/usr/bin/env bash
# Makes a commit a release: release.sh [COMMIT]
#
# Writes the packages to dist, and changes files of this clone, which you then commit. CONTRIBUTING.md lists the steps.
# After a failure, discard those changes, and run the script again.
set -euo pipefail
cd "$(dirname "$0")/.."

refuse() { echo "no release was prepared, since $1" >&2 && exit 1; }
version_in() { sed -n 's/^version = "\(.*\)"/\1/p'; }

commit=$(git rev-parse --quiet --verify --short=8 "${1:-HEAD}^{commit}") || refuse "'${1:-HEAD}' is no commit: name one, or none for HEAD"
version=$(git show "$commit:Cargo.toml" | version_in)
next=$(version_in <Cargo.toml)
[ "$version" = "$next" ] || refuse "$commit has the version $version, and the next release is $next: name a commit with that version"
[ -z "$(git status --porcelain)" ] || refuse "this clone has changes: commit them, or put them aside with \`git stash -u\`"
git merge-base --is-ancestor "$commit" HEAD || refuse "$commit is not part of this branch: merge it first"
git diff --quiet "$commit" HEAD -- CHANGELOG.md || refuse "the changelog differs from that of $commit: release a later commit"
[ "$(id -u)" = 0 ] || refuse "the stored files come from a zone with machines: run this as root"
for program in cargo-deny sqlite3 jq python3; do
    command -v "$program" >/dev/null || refuse "$program is missing: install it"
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
git clone --quiet --no-checkout . "$work/source"
git -C "$work/source" checkout --quiet --detach "$commit"

echo "== the oldest Rust"
"$work/source/scripts/check-oldest-rust.sh"

echo "== the packages"
make -C "$work/source" package
mkdir -p dist
cp "$work/source/dist"/* dist/

echo "== the stored files"
tar -xzf "$work/source/dist"/*.tar.gz --strip-components=1 -C "$work"
scripts/store-release.sh "$commit" "$work/bin/mesostack"

echo "== the versions"
python3 -B scripts/next_version.py "$commit"
cargo update --quiet --offline --workspace
cargo fmt --all

echo "$commit is $version, and its packages are in dist. Run \`make test\`, and commit these changes:"
git status --short
