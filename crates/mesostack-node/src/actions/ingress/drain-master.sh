# shellcheck shell=bash
# Stops this master's ingress after its requests have ended. The router, or a client in a shared network, then takes another master.
# If the machine is still there after five minutes, it serves again.
systemctl is-active --quiet "$HAPROXY" || exit 0
systemd-run --quiet --on-active=5min systemctl start "$HAPROXY" || exit

# A connection that is opened during the stop can lose its request. The kernel resets it if HAProxy has not accepted it yet, and the
# relay closes it if the ingress has stopped first. So a rule refuses clients before the stop. The relay itself uses loopback.
# The watch has such a rule too, but a master of an earlier release cannot be told to use it.
# If this script is killed, the refusal ends after one minute.
table="table inet mesostack-drain"
ports=$(sed -nE 's/^ +bind [0-9.]+:([0-9]+).*/\1/p' /var/lib/mesostack-ingress/haproxy.cfg | paste -sd,)
nft -f - <<END
$table
delete $table
$table {
    set ports { type inet_service; timeout 1m; elements = { $ports }; }
    chain input {
        type filter hook input priority filter
        iif != lo tcp dport @ports tcp flags & (syn | ack) == syn reject with tcp reset
    }
}
END
# Gives the relay and HAProxy time to accept the connections that were opened before the rule.
sleep 1

# The router takes a member out after three failed checks, 2 s apart. Until then, a connection to a machine that is gone
# would wait for 5 s, while a refused connection goes to another master at once. So the script lasts at least until then.
sleep 7 &
# systemctl waits only for the units that it is given. The relay, which is a part of the ingress' unit, can still be sending
# a reply to a slow client when the ingress has ended.
read -ra parts < <(systemctl show --property=ConsistsOf --value "$HAPROXY")
systemctl stop "$HAPROXY" "${parts[@]}"
nft "delete $table"
wait
