# shellcheck shell=bash
# The routers of a node in a shared network. The gateway belongs to the site there, and can have servers that tasks need.

# Prints the addresses of the DHCP servers. Without a lease it prints the gateway's, which is cloud-init's last choice.
routers() {
    grep -rhs '' "${LEASES[@]}" | sed -nE 's/^(SERVER_ADDRESS=| *option dhcp-server-identifier )([0-9.]+).*/\2/p' | sort -u | grep . ||
        ip -4 route show default | sed -nE 's/^default via ([0-9.]+).*/\1/p' | sort -u
}
