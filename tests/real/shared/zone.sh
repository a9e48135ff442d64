# The zone, and calls to its API.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

mesostack() { "$program" "$@"; }

start_zone() {
    local shared=()
    [ -z "${SHARED_NETWORK:-}" ] || shared=(--shared-network --shared-range "198.19.$number.0/24")
    mesostack zone up --name "$zone" --port $((8800 + number)) --public-range "198.18.$number.0/24" --host-port "$store_port" "${shared[@]}" "$@"
}

# cloud COMMAND [NAME=VALUE…]: calls the zone's API. Of the characters that need escapes, the values may have only slashes.
cloud() {
    local keys query signature
    keys=$(mesostack zone credentials --name "$zone" --json | jq ". + ${other_keys:-null}")
    query=$(printf '%s\n' "apikey=$(jq -r .api_key <<<"$keys")" response=json "command=$1" "${@:2}" | LC_ALL=C sort | paste -sd'&' | sed 's|/|%2F|g')
    signature=$(printf %s "${query,,}" | openssl dgst -sha1 -hmac "$(jq -r .secret_key <<<"$keys")" -binary | base64)
    curl --noproxy '*' -fsS --max-time 30 --get --data "$query" --data-urlencode "signature=$signature" "$(jq -r .api_url <<<"$keys")"
}

# as_admin COMMAND…: runs a command whose calls have the keys of the zone's root admin.
as_admin() {
    other_keys=$(jq -c '.keys.admin | {api_key: .[0], secret_key: .[1]}' "/var/lib/mesostack/zones/$zone/keys.json") "$@"
}

machine_id() { cloud listVirtualMachines | jq -r --arg name "mesos-$1" '.[].virtualmachine[] | select(.name == $name or .displayname == $name) | .id'; }
has_succeeded() { cloud queryAsyncJobResult "jobid=$1" | jq -e '.[].jobstatus == 1' >/dev/null; }

# cloud_job COMMAND [NAME=VALUE…]: calls the zone's API, waits for the job, and prints the id of the resource.
cloud_job() {
    local reply
    reply=$(cloud "$@") && within 300 has_succeeded "$(jq -r '.[].jobid' <<<"$reply")" && jq -r '.[].id' <<<"$reply"
}

# The machine leaves the lists at once, but has its rules until the job has ended.
destroy_machine() { cloud_job destroyVirtualMachine "id=$(machine_id "$1")" expunge=true >/dev/null; }

restart_machine() { cloud rebootVirtualMachine "id=$(machine_id "$1")" >/dev/null; }

# Creates the network `office`, and prints its id.
create_existing_network() {
    local network
    network=$(cloud createNetwork name=office displaytext=office gateway=10.9.1.1 netmask=255.255.255.0 "zoneid=$(first_id true listZones)" \
        "networkofferingid=$(first_id '.name == "DefaultIsolatedNetworkOfferingWithSourceNatService"' listNetworkOfferings)" |
        jq -er '.[].network.id')
    cloud_job associateIpAddress "networkid=$network" >/dev/null
    cloud_job createEgressFirewallRule "networkid=$network" protocol=all >/dev/null
    echo "$network"
}
