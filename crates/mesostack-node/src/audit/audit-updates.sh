# shellcheck shell=bash
# Prints the facts that updates.rs judges. A fact is missing if its collector has failed.
# The trials of ports run at the same time, and have short time limits.
renice -n 10 $$ >/dev/null
if docker_has_other_proxy; then echo "docker-proxy outdated"; fi
[ -x "$UPDATE_METRICS" ] || echo "update-metrics missing"
# The program of an older image can miss waiting updates.
[ ! -x "$UPDATE_METRICS" ] || {
    timeout $((30 * ${DEADLINE_FACTOR:-1})) "$UPDATE_METRICS" 2>/dev/null | grep -v ^apt_upgrades_pending
    waiting_updates
} | awk -v now="$(date +%s)" '
    /^apt_upgrades_pending/ { has_updates = 1; if (/[Ss]ecurity/) updates += $NF }
    /^mesostack_package_lists_timestamp_seconds/ { print "lists-days", int((now - $2) / 86400) }
    /^mesostack_kernel_replaced/ { print "kernel-replaced", $2 }
    /node_processes_linking_deleted_libraries/ { has_libraries = 1 }
    sub(/.*library_name="/, "") && sub(/".*/, "") { libraries = libraries " " $0 }
    END {
        if (has_updates) print "security-updates", updates + 0
        if (has_libraries) print "replaced-libraries" (libraries ? libraries : " none")
    }'
