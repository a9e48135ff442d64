# The database on agent-1, and requests to it at the public address. The file `rows` has the rows that the database should have.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and jq expands its own
data_mount=/var/lib/mesos/agent

set_secret() {
    remember password openssl rand -hex 16 && echo "Authorization: Bearer $(<password)" >password.header &&
        change secrets set password --user db --from password
}

deploy_database() {
    local storage='.env.FOLDER = "data"'
    if ! has_real_programs; then
        remark "the stand-ins have no persistent volumes, so the rows are in a plain folder of the data disk"
        as_root_on agent-1 install -d -o db "$data_mount/database" || return
        storage="del(.container, .unreachableStrategy) | .env.FOLDER = \"$data_mount/database\""
        storage+=" | .constraints = [[\"hostname\", \"CLUSTER\", \"$cluster-agent-1\"]]"
    fi
    jq --rawfile server "$here/database.py" '. + {user: "db", cmd: "exec python3 -c \"$SERVER\"", env: {SERVER: $server},
        labels: {HAPROXY_GROUP: "external", HAPROXY_0_VHOST: "database.example"}} | '"$storage" \
        "$here/../../real/shared/applications/database.json" >database.json &&
        mesostack apps deploy database.json --yes --force
}

# Takes the address from the cloud's list, and not from mesostack.
find_public_address() {
    local network
    network=$(network_id) && public=$(cloud listPublicIpAddresses "associatednetworkid=$network" | jq -er '.[0].ipaddress')
}

# query PATH [OPTION…]: writes the rows to the file `answer`.
query() { routed database.example "$1" -H @password.header -o answer "${@:2}"; }

# The first answer counts: wrong rows are a failure at once.
has_rows() { find_public_address && within "$patience" query '' && diff rows answer && echo "$public answers: $(paste -s answer)"; }
has_rows_of() { cp "$1" rows && has_rows; }

write_row() {
    grep -qsxF "$1" rows || echo "$1" >>rows
    find_public_address && within "$patience" query "$1" -X PUT -d '' && diff rows answer && list_outdated_snapshots
}

refuses_other_passwords() {
    find_public_address && ends_with 22 403 routed database.example refused -X PUT -d '' -H 'Authorization: Bearer wrong' && has_rows
}

# `find -xdev` stays on the file system that is mounted there.
has_file_on_data_disk() { ends_with 0 db:rows.db as_root_on agent-1 "mountpoint $data_mount && sudo find $data_mount -xdev -name rows.db -printf %u:%f"; }
is_silent() { find_public_address && ! query ''; }
database_task() { mesostack apps show /database --json | jq -er '.tasks | map(select(.state == "TASK_RUNNING"))[0].id'; }

# Runs a change that replaces agent-1. Without a volume, mesostack would refuse to end a task that cannot move.
replace_with() { if has_real_programs; then change "$@"; else change "$@" --allow-outage; fi; }
