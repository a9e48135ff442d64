#!/usr/bin/env bash
# Tests third-party clients with a zone: clients.sh [simulator | machines | install]
#
# Each client creates and deletes all resources of a cluster (key pair, network, egress rule, virtual machines, address,
# port forwarding, firewall and load balancer rules, template, tags) in a simulated zone. With `machines`, as root, the
# zone has real machines, and the clients log in over SSH. Pinned clients from PyPI are installed in target/clients.
set -uo pipefail
cd "$(dirname "$0")/.." || exit

kind=${1:-simulator}
zone=clients
port=8971
venv=target/clients
mesostack=target/debug/mesostack
# PyPI has the collection ngine_io.cloudstack only in this package, with about ninety other collections.
collections=ansible==12.3.0

say() { printf 'clients: %s\n' "$*"; }

pip() { "$venv/bin/pip" --quiet --disable-pip-version-check --timeout 15 --retries 1 "$@"; }

# Unpacks CloudStack's collection for Ansible. The others have many thousands of files.
install_collection() {
    pip download --no-deps --only-binary :all: --dest "$venv" "$collections" &&
        "$venv/bin/python" scripts/unpack_collection.py "$venv"/ansible-*.whl && rm "$venv"/ansible-*.whl
}

# Installs the pinned clients, unless they are installed.
install_clients() {
    local wanted
    wanted="$collections $(sha256sum <tests/clients/requirements.txt)"
    [ "$(cat "$venv/installed" 2>/dev/null)" = "$wanted" ] && return
    say "installing the clients of tests/clients/requirements.txt"
    rm -rf "$venv"
    python3 -m venv "$venv" && pip install --no-compile -r tests/clients/requirements.txt && install_collection &&
        printf '%s\n' "$wanted" >"$venv/installed"
}

if ! install_clients; then
    say "the clients could not be installed: PyPI cannot be reached, or python3-venv is missing"
    exit 1
fi
[ "$kind" != install ] || exit 0
[ -x "$mesostack" ] || { say "no $mesostack: make build"; exit 1; }

options=(--name "$zone" --port "$port" --public-range 198.19.78.0/24 --quiet)
[ "$kind" = machines ] || options+=(--simulator)
cleanup() { "$mesostack" zone down --name "$zone" --quiet; }
trap cleanup EXIT
# Removes what a killed run has left.
cleanup >/dev/null
"$mesostack" zone up "${options[@]}" || { say "the zone did not start"; exit 1; }
eval "$("$mesostack" zone credentials --name "$zone")"
# Ansible's collection uses other names for these variables.
export CLOUDSTACK_ENDPOINT=$CLOUDSTACK_API_URL CLOUDSTACK_KEY=$CLOUDSTACK_API_KEY CLOUDSTACK_SECRET=$CLOUDSTACK_SECRET_KEY
export CLIENTS_TEMPLATE="Debian 12" CLIENTS_OS_TYPE="Debian GNU/Linux 12 (64-bit)"
[ "$kind" != machines ] || export CLIENTS_MACHINES=real
# Ansible starts Python for each task, which would compile the same modules each time.
export PYTHONPATH=tests/clients PYTHONPYCACHEPREFIX=$PWD/$venv/cache
unset PYTHONDONTWRITEBYTECODE
export ANSIBLE_PIPELINING=True ANSIBLE_LOCALHOST_WARNING=False ANSIBLE_DEPRECATION_WARNINGS=False ANSIBLE_STDOUT_CALLBACK=default

failed=0
# client NAME COMMAND…: runs the test of one client. test.sh counts the lines of the results.
client() {
    local started=$SECONDS result=ok
    timeout --kill-after 10 900 "${@:2}" || { result=FAILED && failed=1; }
    say "$1 took $((SECONDS - started)) s"
    echo "test clients::$kind::$1 ... $result"
}

client cs "$venv/bin/python" tests/clients/with_cs.py
client libcloud "$venv/bin/python" tests/clients/with_libcloud.py
client ansible "$venv/bin/ansible-playbook" -i localhost, -c local \
    -e "ansible_python_interpreter=$PWD/$venv/bin/python" tests/clients/with_ansible.yml

[ "$failed" = 0 ]
