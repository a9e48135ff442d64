# Marathon's own packages are gone with their archive; what is left of it is its container image, which brings its own
# Java 8 and a libmesos with JNI. It is loaded now, so that a node needs no registry; the unit runs it by podman.
if systemd-detect-virt --quiet --container; then
    # A container, such as a machine of devcloud, has no keyring and no cgroup controllers, and cannot create devices. Its
    # root can be an overlay, which carries no other.
    install -d /etc/containers/containers.conf.d
    printf '%s\n' '[containers]' 'keyring = false' 'cgroups = "disabled"' 'volumes = ["/dev:/dev"]' \
        >/etc/containers/containers.conf.d/mesostack.conf
    printf '%s\n' '[storage]' 'driver = "vfs"' 'runroot = "/run/containers/storage"' 'graphroot = "/var/lib/containers/storage"' \
        >/etc/containers/storage.conf
    # The package's installation can have chosen another driver.
    rm -rf /var/lib/containers/storage /run/containers/storage
fi
rm -f "$LOGINS"
said=$(podman load --quiet --input "$KEPT/marathon.tar") || fail "marathon.tar is no container image that podman can load"
podman tag "${said##*[ ,]}" "$MARATHON_IMAGE"
