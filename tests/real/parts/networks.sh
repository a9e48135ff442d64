# Clusters in a VPC and in an existing network. Each part needs a zone without a cluster, and leaves none.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# accepts ADDRESS PORT [COMMAND…]: succeeds if the port answers a line that the command's host sends.
accepts() {
    # A load balancer rule accepts a connection before it closes that connection, so only an answer counts.
    # shellcheck disable=SC2016 # the inner shell expands its arguments
    "${@:3}" timeout 5 bash -c 'exec 3<>"/dev/tcp/$1/$2" && printf "GET / HTTP/1.0\r\n\r\n" >&3 && read -rn 1 <&3' - "$1" "$2" 2>/dev/null
}

# The host of the test's servers is not in `access.allow` and not in `ingress.allow`.
only_allowed_hosts_connect() {
    local address port
    address=$(mesostack output --json | jq -r .public_ip)
    for port in 1222 2222 5050 8080 80; do
        accepts "$address" "$port" || { echo "port $port does not answer this host" && return 1; }
        ! accepts "$address" "$port" ip netns exec "$namespace" || { echo "port $port answers $servers" && return 1; }
    done
}

users_resources() {
    local command
    for command in listNetworks listPublicIpAddresses listFirewallRules listEgressFirewallRules listPortForwardingRules \
        listLoadBalancerRules listNetworkACLLists listTags; do
        # The images stay, with their tags.
        cloud "$command" |
            jq -r --arg command "$command" '.[] | .[] | arrays[] | select(.resourcetype != "Template") | "\($command) \(.id // .key)"'
    done | sort
}
has_only() { diff <(echo "$1") <(users_resources); }

# lives_in LINE…: takes a cluster with these keys of [network] through its life.
lives_in() {
    local before
    before=$(users_resources)
    write_file 3 2 "${in_containers[@]}" '[tasks]' 'limits = false' 'docker = false' '[ingress]' "allow = [\"198.18.$number.1\"]" \
        '[network]' 'name = "office"' 'range = "10.9.1.0/24"' "$@"
    need "image build" mesostack image build
    need "apply" mesostack apply --yes
    check "verify" mesostack verify
    check "a request from outside of the lists is refused" only_allowed_hosts_connect
    log_in
    check "a web server" runs web
    need "image build beside the cluster" mesostack image build
    check "upgrade" mesostack upgrade --yes
    check "the web server answers after the upgrade" starts_working web
    need "destroy" mesostack destroy --yes
    check "the account has what it had before" has_only "$before"
}

part_vpc() {
    cloud_job createVPC name=shop displaytext=shop cidr=10.9.0.0/16 "zoneid=$(first_id true listZones)" \
        "vpcofferingid=$(first_id '.name == "Default VPC offering"' listVPCOfferings)" >/dev/null
    lives_in 'vpc = "shop"'
}

part_existing_network() {
    create_existing_network >/dev/null
    lives_in 'existing = true'
}
