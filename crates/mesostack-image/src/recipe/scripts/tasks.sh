# Limits and Docker: checks that base, Mesos and Docker work together, and chooses the version of cgroups.
# shellcheck shell=bash
agent=$(readlink -f /usr/bin/mesos-agent)
mapfile -t code < <(echo "$agent" && { ldd "$agent" 2>/dev/null || true; } | awk '$1 ~ /^libmesos/ { print $3 }')
# Apache Mesos 1.11 has no code for cgroup v2, and reads fields that Docker 26 removed. ClusterD has neither limit.
if grep -qaF cgroups2-isolator "${code[@]}"; then cgroups=2; else cgroups=1; fi
major() { dpkg-query --show --showformat '${Version}' "$1" | sed 's/^[0-9]*://; s/[^0-9].*//'; }
works='Build from Debian 12, or from ClusterD (image.packages = "clusterd")'

if [ "$cgroups" = 1 ]; then
    [ "$(major systemd)" -lt 256 ] ||
        fail "this Mesos needs cgroup v1 for limits and Docker, and the base's systemd $(major systemd) has only v2. $works, or write limits = false and docker = false in [tasks]"
    install -d /etc/default/grub.d
    # shellcheck disable=SC2016 # GRUB expands the variable
    echo 'GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX systemd.unified_cgroup_hierarchy=0"' >/etc/default/grub.d/90-mesostack.cfg
    if command -v update-grub >/dev/null && ! systemd-detect-virt --quiet --container; then
        update-grub || fail "the boot options could not be changed"
    fi
fi
install -d /usr/lib/mesostack
echo "CGROUP_VERSION=$cgroups" >/usr/lib/mesostack/cgroups.env
echo "cgroup v$cgroups"
[ -n "$DOCKER" ] || exit 0

# Docker needs AppArmor's parser on every kernel with AppArmor.
apt-get -q install -- docker.io apparmor iptables containernetworking-plugins || fail "Docker could not be installed"
command -v docker >/dev/null || apt-get -q install -- docker-cli || fail "Docker's client could not be installed"
[ "$cgroups" = 2 ] || [ "$(major docker.io)" -lt 26 ] ||
    fail "this Mesos cannot read the replies of the base's Docker $(major docker.io). $works, or write docker = false in [tasks]"
if [ "$(major docker.io)" -ge 29 ]; then
    # From version 1.52 of its API, Docker omits empty fields, but ClusterD needs an image's Config.Env.
    install -D -m 0644 /dev/stdin "/etc/systemd/system/$UNIT_OF_AGENT.d/mesostack-docker.conf" <<<$'[Service]\nEnvironment=DOCKER_API_VERSION=1.51'
fi
# The agent's unit starts Docker. Masters don't run it.
install -d /etc/systemd/system-preset
for unit in docker.service docker.socket containerd.service; do
    systemctl disable "$unit" >/dev/null 2>&1 || true
    echo "disable $unit"
done >/etc/systemd/system-preset/10-mesostack-docker.preset

install -d /usr/lib/mesostack/cni
for plugin in bridge host-local mesos-cni-port-mapper; do
    path=$(dpkg-query --search "*/$plugin" 2>/dev/null | sed 's/^[^/]*//' | grep -E '/cni/|/mesos-cni-' | head -n 1) || true
    [ -x "$path" ] || fail "the packages have no CNI plugin $plugin, which bridge networks need. Use packages with it, or write docker = false in [tasks]"
    ln -sf "$path" "/usr/lib/mesostack/cni/$plugin"
done
