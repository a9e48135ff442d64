# A zone that reaches the outside only through a proxy with a password, and an archive whose key has expired.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# start_proxy PASSWORD: runs tinyproxy beside the zone's other servers. Its log is proxy.log.
start_proxy() {
    stop_server tinyproxy
    printf '%s\n' 'Port 3128' "Listen $servers" "Allow 198."{18,19}".$number.0/24" "BasicAuth tester $1" 'MaxClients 200' >proxy.conf
    (umask 077 && echo "tester:$1" >proxy.login)
    echo "nameserver 198.18.$number.1" >proxy-resolv.conf
    serve unshare --mount sh -c 'mount --bind proxy-resolv.conf /etc/resolv.conf && exec tinyproxy -d -c proxy.conf >>proxy.log'
    within 20 curl --noproxy '' -fsS -o /dev/null --proxy "http://tester:$1@$servers:3128" "http://$servers/ready"
}

# Drops the zone's connections to the outside and to the servers, except those to the proxy and to the address `excepted`.
drop_direct_connections() {
    local ranges="{ 198.18.$number.0/24, 198.19.$number.0/24 }"
    ip -n "$namespace" link set lo up
    ip -n "$namespace" link set eth0 mtu "$(<"/sys/class/net/servers$number/master/mtu")"
    ip -n "$namespace" route add default via "198.18.$number.1"
    ip -n "$namespace" address add "$excepted/24" dev eth0
    serve ./busybox httpd -f -p "$excepted:80" -h served
    nft "add table ip $namespace; add chain ip $namespace forward { type filter hook forward priority -10; };
        add rule ip $namespace forward ip saddr $ranges ip saddr != $servers ip daddr != $ranges meta l4proto tcp drop"
    at_servers nft "add table ip proxy; add chain ip proxy input { type filter hook input priority 0; };
        add rule ip proxy input iif eth0 ip saddr != 198.18.$number.1 ip daddr $servers ct state new tcp dport != 3128 drop"
}

write_proxy_file() {
    write_file 1 0 "${with_kernel[@]}" '[ingress]' "allow = [\"198.18.$number.1\", \"$servers\"]" \
        "acme_directory = \"https://$servers:14000/dir\"" 'acme_mail = "team@example.org"' "$@"
}

# Lets the archive's key expire, and copies the line that the build prints into mesostack.toml.
copies_the_printed_line() (
    export GNUPGHOME=$work/gnupg
    gpg --batch --quiet --quick-set-expire "$(cat fingerprint)" seconds=1 && gpg --armor --export >served/expired.asc && sleep 2
    gpgconf --kill all
    sed -i s/key.asc/expired.asc/ mesostack.toml
    ends_with 1 "you trust" mesostack image build | tee expired.log &&
        grep '^packages = ' expired.log | sed -i -e '/^packages = /{r /dev/stdin' -e 'd}' mesostack.toml &&
        grep -F "$(sha256sum "$packages"/aventer-mesos*.deb | cut -c 1-64)" mesostack.toml
)

# fetches ID URL…: deploys an application that fetches these files and prints its variables.
fetches() {
    write_small "$1" 'env; exec sleep 3600' "{fetch: $(jq -cn '$ARGS.positional | map({uri: .})' --args "${@:2}")}"
    mesostack apps deploy "$1.json" --deadline 10m
}

has_ordered_certificate() { secure docker.example.org pebble.pem 2>/dev/null; }
docker_task() { mesostack apps show /docker --json | jq -r '.tasks[].id'; }

# Succeeds if one file of each node has the password, and no template, record of the cloud, definition or log.
finds_password_only_in_one_file() {
    local node
    { cut -d: -f2 proxy.login && tr -d '\n' <proxy.login | base64; } >secret.txt
    for node in master-1 agent-1; do
        prints /etc/mesostack/proxy.cfg mesostack ssh "$node" -- "sudo sh -c 'grep -rlsF -f - /etc /var/log /var/lib/cloud /proc/[0-9]*/environ'" <secret.txt || return
        as_root_on "$node" journalctl --all >>build.log
        cloud getVirtualMachineUserData "virtualmachineid=$(machine_id "$node")" | jq -r '.[][].userdata' | base64 -d >>build.log
    done
    { cloud listTags && marathon /v2/apps && mesostack config && mesostack plan --json; } >>build.log || return
    ends_with 1 '' grep -rlF -D skip -f secret.txt build.log "/var/lib/mesostack/zones/$zone/layers"
}

check_downloads_of_nodes() {
    local task
    change='.labels = {HAPROXY_GROUP: "external", HAPROXY_0_VHOST: "docker.example.org"}' need "a Docker application answers" runs docker
    check "Docker has used the proxy" grep -m 1 "CONNECT $private_registry" proxy.log
    # shellcheck disable=SC2016 # awk expands it
    check "the container has its open files" prints 1048576 mesostack apps exec /docker -- awk '/open files/ { print $4 }' /proc/1/limits
    check "ACME" within 180 prints hello has_ordered_certificate
    check "Mesos pulls an image" runs image
    task=$(addresses image)
    check "the fetcher" fetches outside "http://$servers/site.tar.gz" "http://$excepted/more.zip" "http://$task/index.html" \
        "http://$(address_of agent-1):${task#*:}/index.html" "http://image.marathon.mesos:${task#*:}/index.html"
    check "a task has no variables of the proxy" within 60 says_not _proxy mesostack apps logs outside --stdout --lines 200
    remove image outside
    check "apt on a node" as_root_on master-1 apt-get -q -o APT::Update::Error-Mode=any update
    check "no request within the cluster or to an exception has used the proxy" ends_with 1 '' grep -E "172\.16\.|mesos-agent|\.mesos|data-server|$excepted" proxy.log
    check "the password is only in one file of each node" finds_password_only_in_one_file
    task=$(docker_task)
    start_proxy "$(openssl rand -hex 12)"
    check "a new password restarts only the proxy's service" restarts_only mesostack-proxy.service mesostack apply --yes
    check "the fetcher has the new password" fetches again "http://$servers/site.tar.gz"
    sed -i -E '/^(proxy|proxy_login|no_proxy) = /d' mesostack.toml
    check "the proxy is removed" mesostack apply --yes
    check "the Docker task has kept running" prints "$task" docker_task
    check "the nodes have lost the password" as_root_on agent-1 test ! -e /etc/mesostack/proxy.cfg
    check "audit names the Docker that was not restarted" ends_with 0 "agent-1: Docker lacks" mesostack audit
}

build_with_log() { build_image "$program" --verbose 2>&1 | tee build.log | tail -n 20; }

part_proxy() {
    local excepted=198.18.$number.251 patience=600 certificate_life=86400 public
    start_zone --qemu
    need "direct connections are dropped" drop_direct_connections
    need "tinyproxy" start_proxy "$(openssl rand -hex 12)"
    write_proxy_file
    check "a build without the proxy names the key" ends_with 1 "set network.proxy" mesostack image build
    write_proxy_file '[network]' "proxy = \"http://tester:wrong@$servers:3128\""
    check "a build with a wrong password names the key" ends_with 1 "Check network.proxy, its login" mesostack image build
    write_proxy_file '[network]' "proxy = \"http://$servers:3128\"" 'proxy_login = "proxy.login"' "no_proxy = [\"$excepted\"]"
    need "image build" build_with_log
    need "apply" mesostack apply --yes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    need "pebble" start_pebble
    check_downloads_of_nodes
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}

part_expired_key() {
    need "the packages are ClusterD's" is_clusterd
    write_file 1 1 "${with_tasks[@]}"
    need "the build stops, and prints the line with the checksum" copies_the_printed_line
    check "the build passes with that line" mesostack image build
}
