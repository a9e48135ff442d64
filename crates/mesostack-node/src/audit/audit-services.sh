# shellcheck shell=bash
# Functions that tell what services answer to a client without a password. Each prints facts: a name and a value.

# Prints the status of the reply to a request. Arguments: the fact's name, address, port, path.
ask() {
    # shellcheck disable=SC2016 # the inner shell expands them
    echo "$1 $(timeout $((5 * ${DEADLINE_FACTOR:-1})) bash -c 'exec 3<>"/dev/tcp/$0/$1" && printf "GET %s HTTP/1.0\r\nHost: audit\r\n\r\n" "$2" >&3 && head -n 1 <&3' \
        "$2" "$3" "$4" 2>/dev/null | cut -d ' ' -f 2)"
}

# is_open ADDRESS PORT [COMMAND…]: succeeds if a program that the command starts can connect to the port.
is_open() {
    # shellcheck disable=SC2016 # the inner shell expands them
    timeout $((3 * ${DEADLINE_FACTOR:-1})) "${@:3}" bash -c ': <"/dev/tcp/$0/$1"' "$1" "$2" 2>/dev/null
}

# Prints in the background whether a port is open. Arguments: the fact's name, address, port.
reach() {
    if is_open "$2" "$3"; then echo "$1 open"; else echo "$1 closed"; fi &
}
