# The guide's shop with PostgreSQL through `stop` and `start`.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

machine_states() { cloud listVirtualMachines | jq -r '[.[].virtualmachine[].state] | unique | join(" ")'; }
identities() { marathon /v2/info | jq -r .frameworkId && marathon /v2/apps | jq -c '[.apps[] | [.id, .version, .instances]] | sort'; }

# Succeeds if PostgreSQL has found its data shut down at this many starts, and has never recovered from a crash.
has_clean_starts() {
    in_machine "$(agent_of /shop/db)" find /var/lib/mesos -path '*shop_db*' -name stderr -exec cat {} + >database.log
    grep 'database system' database.log | sort
    [ "$(grep -c 'database system was shut down at' database.log)" -ge "$1" ] && ! grep -E 'was interrupted|recovery|redo' database.log
}

# killed_in_step TEXT COMMAND: kills a command of mesostack when one of its events has this text, and waits until its lease has expired.
killed_in_step() {
    "$program" "$2" --yes --lease 20s --json >killed.json &
    # shellcheck disable=SC2016 # the inner shell expands it
    timeout 600 sh -c 'until grep -q "$0" killed.json; do sleep 0.1; done' "\"started\".*$1" && sleep 1 && kill -KILL $! && sleep 21
}

is_as_before() { mesostack status && prints "$at_first" identities && within 20 shop_has 1; }

part_stop() {
    local public at_first healer certificate_life=86400
    write_shop_file 2 '[marathon]' 'failover_timeout = "60s"' "${ENCRYPTION:+[security]}" "${ENCRYPTION:+encryption = true}"
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    need "pebble" start_pebble
    need "the database" guide web-application database
    guide web-application code && cp shop-1.tar.gz served/
    need "the shop" guide web-application deploy
    need "the shop answers" within 90 shop_has 1
    at_first=$(identities)
    "$program" heal --watch --yes >heal.log 2>&1 &
    healer=$!
    check "stop" guide stopping stop
    check "status says so" ends_with 3 "stopped on purpose" mesostack status
    check "apply is refused" ends_with 1 "mesostack start" mesostack apply --yes
    check "apps is refused" ends_with 1 "mesostack start" mesostack apps
    sleep 90
    check "all machines are still stopped after the failover timeout" prints Stopped machine_states
    check "heal --watch knows why" grep "stopped on purpose" heal.log
    check "start" guide stopping start
    kill "$healer"
    wait "$healer" || true
    need "the same framework, applications and data" is_as_before
    check "PostgreSQL has not recovered from a crash" has_clean_starts 2

    need "a stop is killed while tasks end" killed_in_step "end all tasks" stop
    check "status says that the stop is unfinished" ends_with 3 "has not finished" mesostack status
    check "start undoes the stop" mesostack start --yes
    check "the same applications and data" is_as_before
    need "a stop is killed while agents shut down" killed_in_step "stop mesos-agent" stop
    check "the stop is run again" mesostack stop --yes
    need "a start is killed while agents boot" killed_in_step "start mesos-agent" start
    check "the start is run again" mesostack start --yes
    check "the same applications and data" is_as_before

    cloud_job stopVirtualMachine "id=$(machine_id master-3)" forced=true >/dev/null
    check "stop without a master" mesostack stop --yes
    destroy_machine master-3
    check "start names a destroyed master" ends_with 1 "no virtual machine for master-3" mesostack start --yes
    check "the shop answers without that master" within 180 shop_has 1
    check "heal" mesostack heal --yes
    check "the same applications and data" is_as_before
    check "PostgreSQL has never recovered from a crash" has_clean_starts 4
    check "a last stop" mesostack stop --yes
    check "destroy of the stopped cluster" mesostack destroy --yes --delete-data-disks --destroy-volumes
}
