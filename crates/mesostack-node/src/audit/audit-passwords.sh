# shellcheck shell=bash
# Functions that tell where a node's passwords are visible, and what they open. No password becomes a process's argument.

# Succeeds if one of the given files contains a line of `secrets`.
has_secret() { [ -n "${secrets:-}" ] && grep -qaFf <(printf '%s\n' "$secrets") "$@" 2>/dev/null; }

# Prints the reply of Mesos to a request. Arguments: address, port, path. The standard input has NAME:PASSWORD.
page() {
    # shellcheck disable=SC2016 # the inner shell expands them
    printf 'GET %s HTTP/1.0\r\nHost: audit\r\nConnection: close\r\nAuthorization: Basic %s\r\n\r\n' "$3" "$(tr -d '\n' | base64 -w 0)" |
        timeout $((5 * ${DEADLINE_FACTOR:-1})) bash -c 'exec 3<>"/dev/tcp/$0/$1" && cat >&3 && cat <&3' "$1" "$2"
} 2>/dev/null

# Searches the journal. The argument is the time limit in seconds.
# A list of a field's values takes a small part of the time of a list of entries, but needs an intact file. journald adds a tilde
# to the name of a file that can be damaged.
search_journal() {
    timeout "$1" find -L /run/log/journal /var/log/journal \
        -name '*.journal' -exec journalctl --all --field MESSAGE --file {} ';' -o \
        -name '*.journal~' -exec journalctl --all --output cat --file {} ';' 2>/dev/null | has_secret -
    case ${PIPESTATUS[*]} in
        *" 0") echo "journal exposed" ;;
        "124 "*) echo "journal unfinished" ;;
        *) echo "journal clean" ;;
    esac
}

# Prints the status of a master's reply to a request with the agent's password. Arguments: the agent's file, address, port.
log_in_as_agent() {
    [ -e "$1" ] || return 0
    echo "agent-login $(sed 's/.*"principal":"\([^"]*\)","secret":"\([^"]*\)".*/\1:\2/' "$1" | page "$2" "$3" /flags | head -n 1 | cut -d ' ' -f 2)"
}
