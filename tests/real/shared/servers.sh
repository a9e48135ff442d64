# A host beside the zone, with two registries and a web server. The zone's machines reach this host itself only at the store's port.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

servers=198.18.$number.250
open_registry=$servers:5443
private_registry=$servers:5444
namespace=servers-of-$zone

is_clusterd() { compgen -G "$packages/aventer-mesos*.deb" >/dev/null; }

start_servers() {
    local bridge
    stop_servers
    # mesostack checks the archive and the registry from this host.
    if [ -n "${HTTP_PROXY:-}${http_proxy:-}${HTTPS_PROXY:-}${https_proxy:-}${ALL_PROXY:-}${all_proxy:-}" ]; then
        export NO_PROXY=$servers,${NO_PROXY:-${no_proxy:-}}
    fi
    bridge=$(ip -o address show to "198.18.$number.1" | awk '{ print $2 }')
    ip netns add "$namespace"
    ip link add "servers$number" master "$bridge" up type veth peer name eth0 netns "$namespace"
    ip -n "$namespace" address add "$servers/24" dev eth0
    ip -n "$namespace" link set eth0 up
    # This host is the gateway of a shared network.
    ip -n "$namespace" route add "198.19.$number.0/24" via "198.18.$number.1"
    [ -e served/ready ] || make_files
    serve ./busybox httpd -f -p "$servers:80" -h served
    serve_registry "$open_registry" ''
    serve_registry "$private_registry" 'auth: { htpasswd: { realm: test, path: htpasswd } }'
    within 30 curl --noproxy '*' -fs -o /dev/null --cacert certificates/ca.crt "https://$open_registry/v2/"
    push oci:image:web web:oci --preserve-digests
    push oci:image:web web:v2s2 --format v2s2
    if is_clusterd; then push "oci-archive:$packages/marathon.tar" marathon:v1.11.24; fi
}

stop_servers() {
    [ -e "/run/netns/$namespace" ] || return 0
    ip netns pids "$namespace" | xargs -r kill -KILL
    ip link delete "servers$number" 2>/dev/null || true
    nft delete table ip "$namespace" 2>/dev/null || true
    ip netns delete "$namespace"
}

# stop_server NAME: ends the processes with this name that `serve` has started.
stop_server() {
    local process
    for process in $(ip netns pids "$namespace"); do
        # Linux keeps 15 characters of a name.
        [ "$(ps -o comm= -p "$process")" != "${1:0:15}" ] || kill -KILL "$process" || true
    done
}

serve() { ip netns exec "$namespace" setsid --fork "$@" </dev/null >>servers.log 2>&1; }

# serve_registry ADDRESS SETTING: both registries have the same images.
serve_registry() {
    cat >"registry-$1.yml" <<END
version: 0.1
storage: { filesystem: { rootdirectory: "$work/registry" } }
http: { addr: "$1", tls: { certificate: certificates/ca.crt, key: registry.key } }
$2
END
    serve docker-registry serve "registry-$1.yml"
}

push() { no_proxy=$servers skopeo --insecure-policy copy -q --dest-cert-dir certificates "${@:3}" "$1" "docker://$open_registry/$2"; }

# Makes a certificate, a login, an OCI image with a web server, archives that tasks fetch, and ClusterD's archive.
make_files() {
    local password
    mkdir -p certificates served root/bin root/etc root/www
    install -d -m 1777 root/tmp
    openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=registry -addext "subjectAltName=IP:$servers" \
        -keyout registry.key -out certificates/ca.crt 2>/dev/null
    password=$(openssl rand -hex 12)
    perl -e 'print "tester:", crypt($ARGV[0], q($2a$05$) . "a" x 21 . "e"), "\n"' "$password" >htpasswd
    jq -n --arg registry "$private_registry" --arg login "tester:$password" '{auths: {($registry): {auth: ($login | @base64)}}}' >docker.json

    apt-get -q download busybox-static 2>/dev/null
    dpkg-deb -x busybox-static_*.deb static
    cp "$(find static -type f -name busybox -path '*bin/*')" busybox
    cp busybox root/bin/
    ./busybox --list | grep -vx busybox | xargs -I{} ln -s busybox root/bin/{}
    printf 'root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n' >root/etc/passwd
    echo hello >root/www/index.html
    umoci init --layout image
    umoci new --image image:web
    tar -C root -cf layer.tar .
    umoci raw add-layer --image image:web layer.tar
    umoci config --image image:web --config.env PATH=/bin --config.cmd sh

    echo hello >index.html
    tar -czf served/site.tar.gz index.html
    tar -cJf served/more.tar.xz --transform s/index/xz/ index.html
    python3 -m zipfile -c served/more.zip root/www
    if is_clusterd; then make_archive; fi
    touch served/ready
}

make_archive() (
    export GNUPGHOME=$work/gnupg
    local index=dists/bookworm/main/binary-amd64
    mkdir -p "$GNUPGHOME" served/Debian/pool "served/Debian/$index"
    chmod 700 "$GNUPGHOME"
    gpg --batch --quiet --passphrase '' --quick-generate-key archive@example.org ed25519 sign 2d
    gpg --armor --export >served/key.asc
    gpg --with-colons --list-keys | awk -F: '$1 == "fpr" { print $10; exit }' >fingerprint
    cd served/Debian || return
    cp "$packages"/aventer-mesos*.deb pool/
    apt-ftparchive packages pool >"$index/Packages"
    apt-ftparchive -o APT::FTPArchive::Release::Codename=bookworm release dists/bookworm | gpg --clearsign >../InRelease
    mv ../InRelease dists/bookworm/
    gpgconf --kill all
)
