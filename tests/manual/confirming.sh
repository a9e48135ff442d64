# The program, with a reader who answers yes to its question.
# shellcheck shell=bash

mesostack() {
    local options=()
    while [ $# != 0 ] && [ "$1" != -- ]; do
        options+=("$1")
        shift
    done
    case " ${options[*]} " in
    *' --yes '* | *' --dry-run '* | *' --plan '* | ' ssh '*) ;;
    *) [[ $(command mesostack "${options[@]}" --help </dev/null) != *'-y, --yes'* ]] || options+=(--yes) ;;
    esac
    command mesostack "${options[@]}" "$@"
}
