apt-get -q update || fail "the package lists could not be refreshed"
