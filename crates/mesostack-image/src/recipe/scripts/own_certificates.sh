update-ca-certificates || fail "the certificates could not be added"
