# A base without this program gets the certificates when the package ca-certificates is installed.
! command -v update-ca-certificates >/dev/null || update-ca-certificates || fail "the certificates could not be added"
