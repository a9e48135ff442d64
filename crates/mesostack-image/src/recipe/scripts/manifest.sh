# What is in here, as JSON. Names and versions of packages are of a few plain characters, so they need no escapes.
# shellcheck source=/dev/null
. /etc/os-release
# The package that brings a path: as it is named, or where it leads when it is a link of the alternatives system.
owner() {
    local package
    package=$(dpkg-query --search "$1" 2>/dev/null || dpkg-query --search "$(readlink -f "$1")" 2>/dev/null) || true
    package=$(printf '%s\n' "$package" | head -n 1 | cut -d: -f1)
    [ -n "$package" ] && dpkg-query --show --showformat '${Package} ${Version}' "$package"
}
program() { printf '"%s":"%s"' "$1" "$2"; }
if [ -z "$MARATHON_IMAGE" ]; then
    marathon=$(owner /usr/bin/marathon)
else
    marathon=$(awk '$2 == "marathon.tar" { print $3 }' "$KEPT/sources.txt")
    [ "$marathon" != - ] || marathon=$(awk '$2 == "marathon.tar" { print $2 "@sha256:" $1 }' "$KEPT/SHA256SUMS")
fi
{
    printf '%s,"system":"%s-%s",' "$MANIFEST_HEAD" "$ID" "${VERSION_ID:-rolling}"
    if [ -e "$KEPT" ]; then
        printf '"kept_checksums":"%.64s","kept":[' "$(sha256sum <"$KEPT/SHA256SUMS")"
        awk 'NR == FNR { sum[$2] = $1; next }
            { printf "%s{\"name\":\"%s\",\"sha256\":\"%s\",\"source\":\"%s\"}", (FNR > 1 ? "," : ""), $2, sum[$2], $1 }' "$KEPT"/{SHA256SUMS,sources.txt}
        printf '],'
    fi
    printf '"programs":{'
    program haproxy "$(owner /usr/sbin/haproxy)"
    printf ','
    program java "$(owner /usr/bin/java)"
    printf ','
    program marathon "$marathon"
    printf ','
    program mesos "$(owner /usr/bin/mesos-master)"
    printf ','
    program wireguard "$(owner /usr/bin/wg)"
    printf ','
    program zookeeper "$(owner /usr/share/java/zookeeper.jar)"
    printf '},"packages":{'
    dpkg-query --show --showformat '${db:Status-Status} "${binary:Package}":"${Version}"\n' |
        sed -n 's/^installed //p' | sort | paste -s -d, | tr -d '\n'
    printf '}}\n'
} >/etc/mesostack/manifest.json
chmod 0644 /etc/mesostack/manifest.json
cat /etc/mesostack/manifest.json
