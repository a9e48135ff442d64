# shellcheck shell=bash
# Gives each path in ROOTS its entry of RIGHTS. ACCESS is `owner` or `everyone`, and says what the rights have to name afterwards.
set -u
login=$(zookeeper_login)
client() { zookeeper_client "$SERVER"; }

# Prints a path and all paths below it, one a line. ZooKeeper 3.4 has no recursive requests.
tree() {
    local paths=("$1") next line child from to
    coproc client
    exec {from}<&"${COPROC[0]}" {to}>&"${COPROC[1]}"
    echo "$login" >&"$to"
    for ((next = 0; next < ${#paths[@]}; next++)); do
        case ${paths[next]} in *\"*) echo "the name ${paths[next]} cannot be given to ZooKeeper's client" >&2; return 1 ;; esac
        echo "ls \"${paths[next]}\"" >&"$to"
        while true; do
            IFS= read -r -t 20 line <&"$from" || return 1
            case $line in
                "["*"]") break ;;
                "Node does not exist"*) continue 2 ;;
                *KeeperErrorCode* | *"is not valid"* | *"Insufficient permission"*) echo "$line" >&2; return 1 ;;
            esac
        done
        echo "${paths[next]}"
        line=${line:1:-1}
        while IFS= read -r child; do
            if [ -n "$child" ]; then paths+=("${paths[next]}/$child"); fi
        done <<<"${line//, /$'\n'}"
    done
    echo quit >&"$to"
}

# Sets rights, and succeeds if those of the first path then contain a text.
# Arguments: the command that lists the paths (`tree` or `echo`), the first path, the rights, the text.
set_access() {
    local paths said=
    for _ in 1 2 3 4; do
        if paths=$("$1" "$2"); then
            # shellcheck disable=SC2001 # each line changes
            said=$({ echo "$login"; sed "s/.*/setAcl \"&\" $3/" <<<"$paths"; printf '%s\n' "getAcl $2" quit; } | client | grep -v addauth)
            if grep -qF "$4" <<<"$said" && ! grep -q KeeperErrorCode <<<"$said"; then return 0; fi
        fi
        # The server may have just restarted.
        sleep 3
    done
    grep -E 'KeeperErrorCode|Exception|not' <<<"$said" | tail -n 1 >&2
    return 1
}

case $ACCESS in
    owner) expected="'digest,'$(sed -n 's/^DigestAuthenticationProvider.superDigest=//p' "$SERVER_SETTINGS")" ;;
    *) expected="'world,'anyone" ;;
esac
for at in "${!ROOTS[@]}"; do
    set_access "$LIST" "${ROOTS[at]}" "${RIGHTS[at]}" "$expected" || exit 1
done
