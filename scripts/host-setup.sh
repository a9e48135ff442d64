#!/usr/bin/env bash
# Installs missing packages, Rust and the test runner: host-setup.sh demo | test | test-long | real
# Installs only what builds the manual's site: host-setup.sh site
# Prints the packages that zones with real machines need: host-setup.sh zone-packages
#
# Supports Debian 12 or later and Ubuntu 22.04 or later. Does nothing if everything is installed. No service is started or
# enabled: the zone runs the installed programs in its own namespaces. If packages cannot be installed (no root, no sudo,
# another distribution), the script prints that and continues: the rehearsal then uses the simulator.
set -euo pipefail
cd "$(dirname "$0")/.."

purpose=${1:-demo}
# The Debian package of mesostack recommends these.
zone_packages=(ca-certificates iproute2 systemd-container mmdebstrap nftables haproxy dnsmasq-base e2fsprogs
    debian-archive-keyring openssh-client)
# A C compiler for ring, SQLite and linking.
packages=(gcc libc6-dev make curl "${zone_packages[@]}")
case $purpose in
demo) ;;
site) packages=(python3-venv) ;;
zone-packages) printf '%s\n' "${zone_packages[@]}" && exit ;;
# For tests: the library of ZooKeeper without a daemon, podman and skopeo for the image's scripts, Python,
# linters, the interpreters of completions and of the web interface, the ingress' name server with a client, and an ACME client with an authority.
# age makes encrypted backups and their keys, and restic and XFS are for repositories. tomlkit adds the guides' keys to a file. Only the long tests start a guest under QEMU.
test | test-long)
    packages+=(git openssh-server libzookeeper-java default-jre-headless python3-venv shellcheck lua-check jq
        gnupg podman skopeo procps zsh fish nodejs nsd bind9-dnsutils lego pebble age tzdata python3-tomlkit restic xfsprogs)
    [ "$purpose" != test-long ] || packages+=(qemu-system-x86)
    ;;
# For tests with real Mesos: registries, images, an archive of packages and an ACME authority. QEMU gives an agent its own kernel.
# dosfstools, fdisk and qemu-utils make a disk image. age reads an encrypted backup. tinyproxy is for `network.proxy`.
# libnss3-tools gives the browser a certificate.
real)
    packages+=(age apt-utils docker-registry dosfstools fdisk gnupg jq libnss3-tools openssl pebble perl prometheus python3 qemu-system-x86
        qemu-utils openssh-server restic skopeo python3-tomlkit tcpdump time tinyproxy-bin umoci wrk xz-utils)
    ;;
*) echo "usage: $0 demo|test|test-long|real|site|zone-packages" >&2 && exit 64 ;;
esac

say() { printf 'host-setup: %s\n' "$*"; }

is_for_tests() { [ "$purpose" = test ] || [ "$purpose" = test-long ]; }

missing_packages() {
    local package
    for package in "${packages[@]}"; do
        [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || echo "$package"
    done
}

# Keeps package scripts from starting services during the installation, unless the administrator has set a policy.
policy=/usr/sbin/policy-rc.d
units=({haproxy,ssh,dnsmasq,nsd,nftables,docker-registry,prometheus,podman,podman-restart,podman-auto-update,podman-clean-transient}.service
    {ssh,podman}.socket podman-auto-update.timer netavark-dhcp-proxy.{service,socket} netavark-firewalld-reload.service)
install_packages() {
    local sudo=() missing=("$@") unit before=()
    [ "$(id -u)" = 0 ] || sudo=(sudo)
    local apt_get=("${sudo[@]}" scripts/apt-get-waiting.sh 900)
    say "installing ${missing[*]}"
    "${apt_get[@]}" -qq update
    # This waits for another installation, whose services the policy would keep from starting.
    "${apt_get[@]}" -qq check
    for unit in "${units[@]}"; do
        systemctl list-unit-files "$unit" 2>/dev/null | grep -q "^$unit" && before+=("$unit")
    done
    if [ ! -e "$policy" ]; then
        printf '#!/bin/sh\nexit 101\n' | "${sudo[@]}" tee "$policy" >/dev/null
        "${sudo[@]}" chmod 755 "$policy"
        # shellcheck disable=SC2064 # the words are known now
        trap "${sudo[*]} rm -f $policy" EXIT
    fi
    "${apt_get[@]}" -q -y --no-install-recommends install "${missing[@]}"
    # Newly installed units must not start at the next boot either.
    for unit in "${units[@]}"; do
        case " ${before[*]-} " in *" $unit "*) continue ;; esac
        if systemctl list-unit-files "$unit" 2>/dev/null | grep -q "^$unit"; then
            "${sudo[@]}" systemctl disable "$unit" 2>/dev/null || true
        fi
    done
}

set_up_packages() {
    if ! command -v dpkg-query >/dev/null || ! command -v apt-get >/dev/null; then
        say "not a Debian or Ubuntu host: no packages installed; machines need root and the packages named in docs/start/install.md"
        return
    fi
    local missing
    mapfile -t missing < <(missing_packages)
    if [ ${#missing[@]} = 0 ]; then
        return
    fi
    if [ "$(id -u)" = 0 ] || { command -v sudo >/dev/null && sudo -v; }; then
        install_packages "${missing[@]}"
    else
        say "neither root nor sudo: not installed: ${missing[*]}"
        say "without root there are no machines: the simulator is used"
    fi
}

# A browser for the tests of the zone's page and of the cluster's certificate, which are skipped without one. On Ubuntu it is a snap,
# which needs a running snapd, so these tests are skipped there too.
set_up_browser() {
    [[ $purpose == test-long || $purpose == real ]] && grep -qx 'ID=debian' /etc/os-release 2>/dev/null || return 0
    [ ! -x /usr/bin/chromium ] && [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || return 0
    install_packages chromium || say "no chromium: the tests with a browser are left out"
}

wanted_rust() { sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml; }

# Succeeds if this cargo is new enough and has the needed components.
rust_is_installed() {
    command -v cargo >/dev/null || return 1
    local have
    have=$(cargo --version 2>/dev/null | cut -d' ' -f2) || return 1
    [ "$(printf '%s\n' "$(wanted_rust)" "$have" | sort -V | head -n 1)" = "$(wanted_rust)" ] || return 1
    ! is_for_tests || { cargo clippy --version && cargo fmt --version; } >/dev/null 2>&1
}

set_up_rust() {
    export PATH="$HOME/.cargo/bin:$PATH"
    rust_is_installed && return
    local components=(--profile minimal --component clippy --component rustfmt)
    if ! command -v rustup >/dev/null && [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
        # Newer distributions have rustup as a package.
        if apt-cache show rustup >/dev/null 2>&1; then install_packages rustup || true; fi
    fi
    if command -v rustup >/dev/null; then
        say "installing the stable Rust toolchain with rustup"
        rustup toolchain install stable "${components[@]}"
        rustup default stable
    else
        say "installing the stable Rust toolchain with rustup's installer"
        local installer
        installer=$(mktemp)
        curl --proto '=https' --tlsv1.2 -sSf https://sh.rustup.rs -o "$installer"
        sh "$installer" -y --no-modify-path --default-toolchain stable --profile minimal -c clippy -c rustfmt
        rm -f "$installer"
    fi
    hash -r
    rust_is_installed || { say "cargo is still older than $(wanted_rust), or lacks clippy or rustfmt" && exit 1; }
}

# Installs the test runner. Debian 12 and Ubuntu 22.04 have no package of it. An unoptimised build is sufficient.
set_up_nextest() {
    is_for_tests || return 0
    cargo nextest show-config version >/dev/null 2>&1 && return
    local version
    version=$(sed -n 's/^nextest-version = "\(.*\)"/\1/p' .config/nextest.toml)
    say "installing cargo-nextest $version, which takes some minutes"
    (cd / && CARGO_PROFILE_DEV_DEBUG=false cargo install --locked --debug --force --no-default-features \
        --features default-no-update --version "$version" cargo-nextest)
}

# Installs the pinned linters for Python, cronsim for a test, and the site's generator. Debian 12 has no package of ruff or cronsim.
# They share one environment, because mypy reads the generator's types.
set_up_python_tools() {
    local venv=target/linters wanted=(scripts/site/requirements.txt)
    is_for_tests || [ "$purpose" = site ] || return 0
    ! is_for_tests || wanted+=(crates/mesostack-node/python/requirements.txt)
    # Nothing is to do if each wanted line is among the installed ones.
    if [ -f "$venv/installed" ] && ! grep -qvxFf "$venv/installed" "${wanted[@]}"; then
        return
    fi
    local version
    version=$(cat .python-version)
    if ! python3 -c "import sys; sys.exit(sys.version_info < (${version/./, }))"; then
        say "no linters for Python and no generator for the site: put Python $version or later into PATH as python3"
        return
    fi
    say "installing the tools of ${wanted[*]}"
    if python3 -m venv --clear "$venv" &&
        "$venv/bin/pip" install --quiet --disable-pip-version-check "${wanted[@]/#/--requirement=}"; then
        cat "${wanted[@]}" >"$venv/installed"
    else
        say "no linters for Python and no generator for the site: PyPI cannot be reached, or python3-venv is missing"
    fi
}

set_up_packages
set_up_python_tools
if [ "$purpose" != site ]; then
    set_up_browser
    set_up_rust
    set_up_nextest
fi
say "ready"
