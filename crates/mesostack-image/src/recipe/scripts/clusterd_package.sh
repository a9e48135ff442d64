# The archive has to have the pinned release. An archive can drop it when the next one is published.
# shellcheck shell=bash
offered=$(apt-cache madison aventer-mesos | awk '{ printf " %s", $3 }')
if [ -n "$offered" ] && [[ $offered != *" $CLUSTERD_VERSION"* ]]; then
    fail "ClusterD's archive has no version $CLUSTERD_VERSION…, only$offered. image.packages = { clusterd = { version = \"…\" } } takes one of these"
fi
# The archive supplies this one file, and is then removed: it has other packages too, such as a ZooKeeper that would replace
# the distribution's. apt's preferences cannot do that, since a mirror can share its host with the distribution's.
install -d -o _apt "$workshop/download"
(cd "$workshop/download" && apt-get -q download "aventer-mesos=$CLUSTERD_VERSION*") || fail "ClusterD's package could not be downloaded"
mv "$workshop"/download/*.deb "$CLUSTERD_PACKAGE"
rm /etc/apt/sources.list.d/clusterd.list /etc/apt/keyrings/clusterd.gpg
