# shellcheck shell=bash
# Prints the user's certificate for the gateway, which can be empty, and then those in INGRESS_FOLDER. A NUL ends each of them.
set -eu
if [ -e "$GATEWAY_FILE" ] && ! openssl x509 -noout -issuer -in "$GATEWAY_FILE" | grep -q 'mesostack cluster'; then
    cat "$GATEWAY_FILE"
fi
printf '\0'
for file in "$INGRESS_FOLDER"/[0-9]*.pem; do
    # The cluster's own authority has issued the first file.
    [ ! -e "$file" ] || [ "${file##*/}" = 000.pem ] || { cat "$file" && printf '\0'; }
done
