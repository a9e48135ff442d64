# The shop of the guide to a web application, its ACME authority, and requests to the shop.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# write_shop_file AGENTS [LINE…]: writes mesostack.toml for the shop.
write_shop_file() {
    write_file 3 "$1" 'agent_data_disk = "4GB"' '[mesos.agent]' 'resources = { cpus = 4, mem = "2GB" }' '[logs]' 'task_output_mb = 1' \
        '[tasks]' 'limits = false' 'docker = false' 'users = ["shop", "db"]' '[ingress]' "allow = [\"198.18.$number.1\", \"$servers\"]" \
        "acme_directory = \"https://$servers:14000/dir\"" 'acme_mail = "team@example.org"' "${@:2}"
    sed -i "/^\[image\]\$/r /dev/stdin" mesostack.toml < <(grep -E '^(install|scripts) = ' "$here/../../docs/guides/web-application.md")
    guide web-application prepare
}

# changed_definition NAME CHANGE: prints a deployed definition of the shop, with a change in the language of jq.
changed_definition() { mesostack apps show "/shop/$1" --yaml --json | jq "$2"; }
at_servers() { ip netns exec "$namespace" "$@"; }

# Starts the ACME authority pebble, with a name server for which broken.example.org is not the cluster.
start_pebble() {
    # An earlier part's servers have that part's address and lifetime of certificates.
    stop_server pebble
    stop_server pebble-challtestsrv
    ip -n "$namespace" link set lo up
    jq -n --arg servers "$servers" --argjson life "$certificate_life" '{pebble: {listenAddress: "\($servers):14000",
        managementListenAddress: "127.0.0.1:15000", certificate: "certificates/ca.crt", privateKey: "registry.key",
        httpPort: 80, tlsPort: 443, certificateValidityPeriod: $life}}' >pebble.json
    serve pebble-challtestsrv -defaultIPv4 "$public" -defaultIPv6 '' -dns01 127.0.0.1:8053 -management 127.0.0.1:8055 -http01 '' -https01 '' -tlsalpn01 ''
    PEBBLE_VA_NOSLEEP=1 PEBBLE_AUTHZREUSE=0 serve sh -c 'exec pebble -config pebble.json -dnsserver 127.0.0.1:8053 >pebble.log'
    within 30 at_servers curl --noproxy '*' -fsk https://127.0.0.1:15000/roots/0 -o pebble.pem &&
        at_servers curl --noproxy '*' -fsS -d "{\"host\": \"broken.example.org\", \"addresses\": [\"$servers\"]}" http://127.0.0.1:8055/add-a
}

issued() { grep -c 'Issued certificate' pebble.log || true; }
has_issued() { [ "$(issued)" -ge "$1" ]; }
shop_has() { [ "$(secure shop.example.org pebble.pem)" = "$1 products" ]; }

# Sends requests over HTTPS until the file stop exists, and prints the time and the exit code of each. Their long paths fill the shop's log.
send_requests() {
    local status
    while [ ! -e stop ] && kill -0 $$; do
        status=0
        curl --noproxy '*' -fs --max-time 20 --cacert pebble.pem --resolve "shop.example.org:443:$public" -o /dev/null \
            "https://shop.example.org/?$(printf '%08000d' 0)" || status=$?
        echo "$SECONDS $status"
        sleep 0.2
    done
}

# with_requests NAME MOST COMMAND…: runs a command, and notes the requests that have failed meanwhile. At most MOST may fail.
with_requests() {
    local from failures status=0
    from=$(wc -l <requests.txt)
    "${@:3}" || status=1
    read -r failures summary < <(awk -v from="$from" 'NR > from { all++ } NR > from && $2 { failed++; last = $1; if (!first) first = $1 }
        END { printf "%d of %d requests failed, within %d s\n", failed, all, last - first }' requests.txt)
    note "$1: $failures $summary"
    [ "$status" = 0 ] && [ "$failures" -le "$2" ]
}

agent_of() { mesostack apps show "$1" --json | jq -r '[.tasks[] | select(.state == "TASK_RUNNING")][0].host | ltrimstr("mesos-")'; }
