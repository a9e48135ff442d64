#!/usr/bin/env bash
# Makes the packages of mesostack: package.sh [--programs FOLDER] [--out FOLDER]
#
# Writes an archive for any Linux and, where dpkg-deb is installed, a Debian package. Both have the same files. The programs
# are compiled and linked statically first, which takes minutes. --programs packs existing ones instead.
set -euo pipefail
cd "$(dirname "$0")/.."

out=dist programs=
while [ $# -gt 0 ]; do
    case $1 in
    --programs) programs=$(realpath "$2") && shift 2 ;;
    --out) out=$2 && shift 2 ;;
    *) echo "usage: $0 [--programs FOLDER] [--out FOLDER]" >&2 && exit 64 ;;
    esac
done

platform=$(rustc -vV | sed -n 's/^host: //p')
architecture=${platform%%-*}
staging=$(mktemp -d)
trap 'rm -rf "$staging"' EXIT

musl=$architecture-unknown-linux-musl
musl_library=$(rustc --print sysroot)/lib/rustlib/$musl/lib/self-contained/libc.a

if [ -z "$programs" ]; then
    if [ -f "$musl_library" ] && command -v musl-gcc >/dev/null; then
        platform=$musl
        export TARGET_CC=musl-gcc
    else
        echo "linking with glibc; for musl, install the package musl-tools and run: rustup target add $musl" >&2
    fi
    # Packed relocations make the program 1.4 MB smaller. It would crash with glibc before 2.36 or musl before 1.2.4.
    # With these it gets fixed addresses, which need no relocations.
    flags="-C target-feature=+crt-static -C link-arg=-Wl,-z,pack-relative-relocs"
    # shellcheck disable=SC2086 # the flags are several words
    if ! { echo 'fn main() {}' | rustc - --target "$platform" $flags -o "$staging/empty" && "$staging/empty"; } 2>/dev/null; then
        flags="-C target-feature=+crt-static -C relocation-model=static"
    fi
    # A platform is named so that the flags are for the programs only, not for what runs during the build.
    RUSTFLAGS=$flags cargo install --locked --path crates/mesostack --target "$platform" \
        --target-dir target --root "$staging/installed" --no-track
    programs=$staging/installed/bin
fi
version=$("$programs/mesostack" --version | cut -d' ' -f2)
# The same sources give the same archives.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null || date +%s)
export SOURCE_DATE_EPOCH

# Lists the crates from crates.io in the programs: NAME VERSION LICENCE. Our own have a path after the version.
crates() {
    cargo tree --locked --package mesostack --target "$platform" --edges normal,no-proc-macro --prefix none \
        --format '{p}|{l}' | sed -n 's, (\*)$,,; s,/, OR ,g; s/^\([^ ]*\) v\([^ |]*\)|/\1 \2 /p' | sort -u
}

# The C library is a part of static programs.
c_library() {
    if [ "$platform" = "$musl" ]; then
        echo "musl $(strings "$musl_library" | grep -xE '1\.[0-9]+\.[0-9]+' | sed -n 1p) MIT"
    else
        echo "$(getconf GNU_LIBC_VERSION) LGPL-2.1-or-later"
    fi
}

# Writes the components as a CycloneDX document.
components() {
    local name version licence comma=
    printf '{"bomFormat":"CycloneDX","specVersion":"1.5","version":1,"metadata":{"component":'
    printf '{"type":"application","name":"mesostack","version":"%s"}},"components":[' "$1"
    while read -r name version licence; do
        printf '%s\n{"type":"library","name":"%s","version":"%s","licenses":[{"expression":"%s"}]' \
            "$comma" "$name" "$version" "$licence"
        [ "$name" = glibc ] || [ "$name" = musl ] || printf ',"purl":"pkg:cargo/%s@%s"' "$name" "$version"
        printf '}'
        comma=,
    done
    printf ']}\n'
}

# Writes a table of the components, and then each licence text once, with the components that have it.
licences() {
    local name version licence folder files=()
    printf 'mesostack contains these components. To link it with another C library, build it from its source.\n\n'
    while read -r name version licence; do
        printf '%-32s %-16s %s\n' "$name" "$version" "$licence"
        for folder in "${CARGO_HOME:-$HOME/.cargo}"/registry/src/*/"$name-$version"; do
            [ ! -d "$folder" ] || mapfile -t -O ${#files[@]} files < <(find "$folder" -maxdepth 1 -type f \
                \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'copyright*' -o -iname 'notice*' \) | sort)
        done
        # Debian has the text of the C library here.
        folder=/usr/share/doc/${name/glibc/libc6}
        case $name in glibc | musl) [ ! -f "$folder/copyright" ] || files+=("$folder/copyright") ;; esac
    done
    # The first file with each text stands for all of them.
    sha256sum "${files[@]}" | sort | awk '
        { sum = $1; path = substr($0, 67); n = split(path, part, "/"); crate = part[n - 1] }
        sum != last { if (last) print first "|" crates; last = sum; first = path; crates = crate; next }
        { if (index(", " crates ",", ", " crate ",") == 0) crates = crates ", " crate }
        END { if (last) print first "|" crates }' | sort -t'|' -k2 |
        while IFS='|' read -r file name; do
            printf '\n\n== %s\n\n' "$name" | fold -s -w 120
            cat "$file"
        done
}

# The tree is made for /usr/local, which the archive is unpacked to.
tree=$staging/mesostack-$version
doc=$tree/share/doc/mesostack
install -d "$tree"/{bin,share/man/man1} "$doc"
install -m 755 "$programs/mesostack" "$programs/mesostack-standin" "$tree/bin"
"$programs/mesostack" man-pages "$tree/share/man/man1"
gzip -9n "$tree"/share/man/man1/*
"$programs/mesostack" schemas "$tree/share/mesostack" >/dev/null
# completions SHELL PATH
completions() { install -D -m 644 <("$programs/mesostack" completions "$1") "$tree/share/$2"; }
completions bash bash-completion/completions/mesostack
completions zsh zsh/site-functions/_mesostack
completions fish fish/vendor_completions.d/mesostack.fish
cp -r --parents {README,CHANGELOG,CONTRIBUTING,ARCHITECTURE,SECURITY,bench/README}.md bench/*.svg LICENSE-{MIT,APACHE} docs examples "$doc"
{ c_library && crates; } >"$staging/components"
licences <"$staging/components" >"$doc/THIRD-PARTY-LICENSES"
components "$version" <"$staging/components" >"$doc/mesostack.cdx.json"
chmod -R u=rwX,go=rX "$tree"

mkdir -p "$out"
archive=$out/mesostack-$version-$architecture-linux.tar.gz
tar --create --directory "$staging" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" \
    "mesostack-$version" | gzip -n >"$archive"
echo "$archive"

command -v dpkg-deb >/dev/null || exit 0
debian=$staging/debian
install -d "$debian/DEBIAN"
mv "$tree" "$debian/usr"
# Debian's zsh looks here, and its tools expect this name for the licence.
mv "$debian/usr/share/zsh/site-functions" "$debian/usr/share/zsh/vendor-completions"
cp "$debian/usr/share/doc/mesostack/LICENSE-MIT" "$debian/usr/share/doc/mesostack/copyright"
architecture=$(dpkg --print-architecture)
cat >"$debian/DEBIAN/control" <<END
Package: mesostack
Version: $version
Architecture: $architecture
Maintainer: mesostack <mesostack@localhost>
Installed-Size: $(du -sk "$debian/usr" | cut -f1)
Recommends: $(scripts/host-setup.sh zone-packages | paste -sd, | sed 's/,/, /g')
Section: admin
Priority: optional
Description: builds a Mesos image on Apache CloudStack, and deploys a cluster from it
 One program and one file describe, deploy, grow and watch a cluster of ZooKeeper,
 Mesos and Marathon. The recommended packages run a local zone for rehearsals.
END
package=$out/mesostack_${version}_$architecture.deb
dpkg-deb --root-owner-group --build "$debian" "$package" >/dev/null
echo "$package"
