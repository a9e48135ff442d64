# The blocks of commands in the guides. docs/contributing/manual.md describes their marks.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# guide PAGE NAME [--replace EXAMPLE VALUE]…: runs the page's blocks with this name, and compares their output with the page.
# The variable `public` has the cluster's address, if the commands need it.
guide() {
    PATH=$(dirname "$program"):$PATH python3 -B "$here/../manual/run_page.py" "$here/../../docs/guides/$1.md" real "${@:2}" \
        --replace zone-1 "$zone" --replace https://cloud.example.org "http://127.0.0.1:$((8800 + number))" \
        --replace 203.0.113.0/24 "198.18.$number.1/32" --replace 198.51.100.10 "${public:-198.18.$number.10}" \
        --replace https://files.example.org "http://$servers" --replace backup.example.org "$servers"
}
