# shellcheck shell=bash
# Copies the folder KEPT of the machine at ADDRESS to ARRIVED. That machine may still be booting.
keys=$(mktemp -d -p /run)
trap 'rm -rf "$keys"' EXIT
install -m 0600 /dev/stdin "$keys/key" <<<"$PRIVATE_KEY"
echo "$ADDRESS $HOST_KEY" >"$keys/known"
mkdir -p "$ARRIVED"
copy() {
    ssh -n -F /dev/null -i "$keys/key" -o "UserKnownHostsFile=$keys/known" -o StrictHostKeyChecking=yes -o BatchMode=yes \
        -o ConnectTimeout=20 -o ServerAliveInterval=60 -l "$LOGIN" "$ADDRESS" sudo -n tar -C "$KEPT" -c . | tar -C "$ARRIVED" -x
}
until said=$(copy 2>&1); do
    [[ $SECONDS -lt $(lengthened 600) && $said != *'No space left'* ]] || fail "the packages of the image $IMAGE could not be copied: $(head -n 3 <<<"$said")"
    sleep 2
done
[ -z "$CHECKSUMS" ] || [ "$(sha256sum <"$ARRIVED/SHA256SUMS")" = "$CHECKSUMS  -" ] || fail "the packages in the image $IMAGE are not those that its build has recorded"
