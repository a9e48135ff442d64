#!/usr/bin/env bash
# Lets a released program make the files that later versions have to open: store-release.sh COMMIT PROGRAM
#
# The program starts a zone with machines, builds an image with stand-ins, and creates a cluster. That needs root, sqlite3, jq and curl.
# ZONE_NUMBER chooses the zone's port and addresses. The result is crates/mesostack/tests/releases/COMMIT.tar.gz:
#
#   STATE/records.sqlite   the zone's records in one state of the cluster
#   STATE/NAME.toml        a mesostack.toml
#   STATE/NAME.plan        the saved plan for that file and that state
#   journals/              the journals of all runs
#   key.pub, created       the operator's public key, and the time after the last run
#   secrets.json, backup.tar.gz, ci.login   the master's secrets, a backup and a login file, if the release has them
#   schedule.json          the record of a schedule after one run, if the release has schedules
#   whole.tar.gz.age, key   a wholly encrypted backup that names snapshots, and its private key, if the release has them.
#                          The states `stopped` and `lost` are from after that backup
set -euo pipefail
[ $# = 2 ] || { echo "usage: $0 COMMIT PROGRAM" >&2 && exit 64; }
# Leases record the computer's name.
# shellcheck disable=SC2016 # the inner shell expands the arguments
[ "$(hostname)" = release ] || exec unshare --uts sh -c 'hostname release && exec "$@"' - "$0" "$@"

archive=$(realpath -m "$(dirname "$0")/../crates/mesostack/tests/releases/$1.tar.gz")
program=$(realpath "$2")
number=${ZONE_NUMBER:-61}
zone=release$number
[ ! -e "/var/lib/mesostack/zones/$zone" ] || { echo "the zone $zone exists: set another ZONE_NUMBER" >&2 && exit 1; }

work=$(mktemp -d)
trap '"$program" zone down --name "$zone"; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
cd "$work"
mkdir stored
export XDG_STATE_HOME=$work/state PATH=${program%/*}:$PATH

# help_has TEXT COMMAND…: succeeds if the release has the command, and its help has the text.
help_has() { [[ $("$program" "${@:2}" --help 2>/dev/null) == *"$1"* ]]; }

# save_records STATE: stores the zone's records, once for each state.
save_records() {
    mkdir -p "stored/$1"
    [ -e "stored/$1/records.sqlite" ] || sqlite3 "/var/lib/mesostack/zones/$zone/records.sqlite" "vacuum into 'stored/$1/records.sqlite'"
}

# save_plan STATE NAME EDIT: stores the zone's records, and a plan for the file after an edit by sed.
save_plan() {
    mkdir -p "stored/$1"
    sed "$3" mesostack.toml | tee edited.toml >"stored/$1/$2.toml"
    "$program" plan --file edited.toml --out "stored/$1/$2.plan" || [ $? = 2 ]
    save_records "$1"
}

ssh-keygen -q -t ed25519 -N '' -C '' -f key
cp key.pub stored/
cat >mesostack.toml <<END
[cloud]
api_url = "http://127.0.0.1:$((8800 + number))/client/api"
command = ["${program##*/}", "zone", "credentials", "--name", "$zone", "--json"]
zone = "$zone"

[access]
allow = ["198.18.$number.1"]
private_key = "key"

[image]
packages = "standin"

[cluster]
masters = 1
agents = 1

[deadlines]
set_up = "20m"
health = "20m"
END
# Operators and login files have come with the same release.
if help_has --login-file credentials; then
    sed -i "/^private_key/a operators = { ada = \"$(cut -d' ' -f1,2 key.pub)\" }" mesostack.toml
fi
# Snapshots, encrypted backups, version 6 of the secrets and `stop` have come with the same release.
if help_has --snapshots backup; then
    sed -i '/^agents = /a agent_data_disk = "1GB"\n\n[snapshots]\ndaily = 2' mesostack.toml
fi

"$program" zone up --name "$zone" --port $((8800 + number)) --public-range "198.18.$number.0/24"
"$program" image build
save_plan empty create ''
"$program" apply --yes --only infrastructure
save_plan infrastructure more-agents 's/^agents = 1/agents = 2/'
"$program" apply --yes

if help_has --login-file credentials; then
    unconfined=()
    ! help_has --may-become-root credentials add || unconfined=(--may-become-root)
    "$program" credentials add ci --kind deploy --group /shop "${unconfined[@]}" --login-file stored/ci.login --yes >/dev/null
fi
if help_has --snapshots backup; then
    # No login can have this name, so the secrets get version 6.
    echo sesame | "$program" secrets set DB_PASSWORD --user nobody --yes
fi
if help_has --check backup; then
    "$program" credentials --certificate cluster.pem --curl cluster.curl >/dev/null
    curl --noproxy '*' --config cluster.curl -fsS --retry 10 --max-time 60 -H 'Content-Type: application/json' \
        -d '{"id": "/shop/web", "cmd": "sleep 1d", "instances": 0}' "$("$program" output --json | jq -r '.marathon_url | rtrimstr("/")')/v2/apps"
    "$program" backup stored/backup.tar.gz
    "$program" ssh master-1 -- sudo cat /etc/mesostack/secrets.json >stored/secrets.json </dev/null
fi
save_plan running unchanged ''
save_plan running more-agents 's/^agents = 1/agents = 2/'
save_plan running fewer-agents 's/^agents = 1/agents = 0/'
# 10b1a07 cannot add masters to a single master.
[ "$1" = 10b1a07 ] || save_plan running more-masters 's/^masters = 1/masters = 3/'
save_plan running other-allow 's|^allow = .*|allow = ["198.18.0.0/16"]|'

# Schedules, ranges and `prevent_destroy` have come with the same release.
if help_has schedule apps start; then
    echo '{"id": "/nightly", "cmd": "true", "labels": {"MESOSTACK_SCHEDULE": "@yearly"}}' | "$program" apps deploy -
    "$program" apps start /nightly
    "$program" ssh master-1 -- sudo python3 -B - >stored/schedule.json <<'END'
import glob, socket, sys
sys.path.insert(0, glob.glob("/etc/mesostack/*/mesostack_node/znodes.py")[0].removesuffix("/mesostack_node/znodes.py"))
from mesostack_node import znodes, zookeeper
login = zookeeper.read_login("/etc/mesostack/mesos-zookeeper")
with zookeeper.connect((socket.gethostname(), 2181), login, 10) as session:
    print(znodes.read(session, "/marathon/mesostack-schedules/_nightly")[0].decode())
END
    "$program" apps remove /nightly --yes
    # shellcheck disable=SC2016 # sed's name for the last line
    with_range='s/^agents = 1/&\nprevent_destroy = true/
        $a [[cluster.group]]\nname = "web"\nagents = 1\nmax_agents = 2\ndata_disk = "none"'
    sed "$with_range" mesostack.toml >edited.toml
    "$program" apply --file edited.toml --yes
    save_plan running-with-range unchanged "$with_range"
    "$program" apply --yes
fi

if help_has --snapshots backup; then
    "$program" backup --encrypt --snapshots stored/whole.tar.gz.age
    cp key stored/
    "$program" stop --yes
    save_records stopped
    "$program" destroy --yes --delete-data-disks --destroy-volumes
    save_records lost
fi

mkdir stored/journals
cp state/mesostack/*/*.jsonl stored/journals/
date -u +%FT%TZ >stored/created
mkdir -p "${archive%/*}"
tar -c -C stored --sort=name --numeric-owner . | gzip -9n >"$archive"
echo "stored $archive"
