# Installs the distribution's updates. Ubuntu would give some updates to only a random share of the builds.
kernels() { find /boot -maxdepth 1 -name 'vmlinuz-*' | sed 's|.*/vmlinuz-||' | sort; }
before=$(kernels)
apt-get -q -o APT::Get::Always-Include-Phased-Updates=true dist-upgrade ||
    fail "the updates could not be installed. With updates = false in [image], the image keeps the versions of its base"
apt-get clean
# The test machine must not boot a kernel that has been replaced.
[ "$(kernels)" = "$before" ] || install -D -m 0644 /dev/stdin /usr/lib/mesostack/replaced-kernels <<<"$before"

kept=$(apt list --upgradable 2>/dev/null | sed -n 's|/.*||p' | paste -s -d ' ')
[ -z "$kept" ] || warn "the base holds back the updates of these packages: $kept. Remove the holds from the base, or upgrade these packages in image.scripts"
if [ -n "$before" ] && ! dpkg-query --list 'linux-image-[a-z]*' 2>/dev/null | grep '^.i' >/dev/null; then
    warn "the base gets no new kernels, since it has no package such as linux-image-cloud-amd64. Add that package to image.install"
fi
