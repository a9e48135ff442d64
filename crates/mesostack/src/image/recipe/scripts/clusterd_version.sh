# The archive has to have the pinned release. An archive can drop it when the next one is published.
# shellcheck shell=bash
offered=$(apt-cache madison aventer-mesos | awk '{ printf " %s", $3 }')
if [ -n "$offered" ] && [[ $offered != *" $CLUSTERD_VERSION"* ]]; then
    fail "ClusterD's archive has no version $CLUSTERD_VERSION…, only$offered. image.packages = { clusterd = { version = \"…\" } } takes one of these"
fi
