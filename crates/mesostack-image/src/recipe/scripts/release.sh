# Debian 13 and Ubuntu 24.04 have old names of time zones, such as US/Eastern, only in this package.
[ -z "$(apt-cache madison tzdata-legacy 2>/dev/null)" ] || apt-get -q install tzdata-legacy || fail "tzdata-legacy could not be installed"
if read -r day release < <(ending_support); then
    if [[ $day < $(date -u +%F) ]]; then verb=ended; else verb=ends; fi
    warn "the support of $release $verb on $day, and its security updates with it. Set image.base to a template of a newer release, and check its packages with \`mesostack image validate\`"
fi
