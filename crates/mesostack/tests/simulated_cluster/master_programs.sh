# shellcheck shell=bash disable=SC2154 # the test sets root, and the prelude of the script sets mark
# Stands in for the programs of a master. A file in $root says that a service is stopped.
systemctl() {
    local unit
    for unit in "${@:2}"; do
        case $1 in
            is-active) [ ! -e "$root/$unit.stopped" ] || return 1 ;;
            stop) : > "$root/$unit.stopped" ;;
            start)
                [ "$unit" != zookeeper.service ] || [ ! -e "$mark" ] || return 1
                rm -f -- "$root/$unit.stopped"
                ;;
        esac
    done
}
chown() { :; }
sync() { :; }
