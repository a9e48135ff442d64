# The archive has to have the pinned release. An archive can drop it when the next one is published.
# shellcheck shell=bash
if [[ $(apt-cache madison aventer-mesos) != *" $CLUSTERD_VERSION"* ]]; then
    # package_source/archive.rs says why some versions cannot be installed.
    others=$(apt-cache show aventer-mesos 2>/dev/null | awk -v RS= '!/\nDepends:[^\n]*protobuf-compiler/' | awk '$1 == "Version:" { printf " %s", $2 }') || true
    [ -n "$others" ] || fail "ClusterD's archive has no version $CLUSTERD_VERSION… for $(this_system). \`mesostack image validate\` names the bases that have one"
    fail "ClusterD's archive has no version $CLUSTERD_VERSION…, only$others. image.packages = { clusterd = { version = \"…\" } } takes one of these"
fi
# The archive supplies this one file, and is then removed: it has other packages too, such as a ZooKeeper that would replace
# the distribution's. apt's preferences cannot do that, since a mirror can share its host with the distribution's.
keep_download "$CLUSTERD_SOURCE" "aventer-mesos=$CLUSTERD_VERSION*"
rm /etc/apt/sources.list.d/clusterd.list /etc/apt/keyrings/clusterd.gpg
