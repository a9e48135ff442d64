# shellcheck shell=bash
# The routers of a node in an isolated network or a tier.

# Prints the addresses of the router. One of two redundant routers answers at its own address too, which DHCP names.
routers() {
    { ip -4 route show default && grep -rhs '' "${LEASES[@]}"; } |
        sed -nE 's/^(default via |SERVER_ADDRESS=| *option dhcp-server-identifier )([0-9.]+).*/\2/p' | sort -u
}
