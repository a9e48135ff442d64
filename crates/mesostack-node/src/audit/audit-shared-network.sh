# shellcheck shell=bash
# Prints the digest of the file RULES, and whether TABLE is still as the node's program has LOADED it.
echo "shared-network-rules $(sha256sum <"$RULES" | cut -d ' ' -f 1)"
if listed=$(nft "list table $TABLE") && [ "$listed" = "$(cat "$LOADED")" ]; then echo "shared-network-table loaded"; fi
