# The times of the commands that users run each day. The parts need an idle host.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# note_times NAME ROUNDS BETWEEN COMMAND…: notes the median time of a command. BETWEEN runs after each round, and is not timed.
note_times() {
    rm -f times
    for _ in $(seq "$2"); do
        timed times "${@:4}" >round.log 2>&1 || { cat round.log && return 1; }
        "$3" >/dev/null || return
    done
    note "$1: $(median_and_range times)"
}
measure() { check "$1" note_times "$@"; }

write_hundred() { jq -n '[range(100) | {id: "/shop/many/app-\(.)", cmd: "exec sleep infinity", cpus: 0.01, mem: 16, instances: 0}]' >hundred.json; }
remove_hundred() { marathon '/v2/groups/shop/many?force=true' -X DELETE && within 120 has_no_deployment; }
put_hundred() { marathon '/v2/apps?partialUpdate=false' -X PUT -d @hundred.json && poll_seconds=0.05 within 300 has_no_deployment; }
add_timed_login() { mesostack credentials add timed --kind read-only --yes; }
remove_timed_login() { mesostack credentials remove timed --yes; }
run_trivial_job() { mesostack apps run small.json -- true; }
set_new_secret() { openssl rand -hex 16 | mesostack secrets set timed --user nobody --yes; }

times_of_deployments() {
    write_hundred
    need "a round that warms Marathon up" mesostack apps deploy hundred.json
    need "its removal" remove_hundred
    measure "100 applications with one PUT" 3 remove_hundred put_hundred
    measure "100 applications" 3 remove_hundred mesostack apps deploy hundred.json
    measure "100 applications of a team's login" 3 remove_hundred as_team shop deploy hundred.json
}

times_of_other_commands() {
    measure "apps" 5 true mesostack apps
    measure "status" 5 true mesostack status
    measure "plan" 5 true mesostack plan
    measure "heal without work" 3 true mesostack heal --yes
    measure "secrets set" 3 true set_new_secret
    measure "audit" 3 true mesostack audit
    measure "verify" 3 true mesostack verify
    measure "credentials add" 3 remove_timed_login add_timed_login
    need "a login to remove" add_timed_login
    measure "credentials remove" 3 add_timed_login remove_timed_login
    need "its removal" remove_timed_login
}

times_of_jobs() {
    in_machine master-1 systemctl stop writer
    jq -n '{id: "/small", cmd: "true", cpus: 0.1, mem: 32}' >small.json
    measure "a job" 20 true run_trivial_job
    cp mesostack.toml own.toml
    printf '%s\n' '[marathon]' 'min_revive_offers_interval = 5000' >>mesostack.toml
    need "Marathon's stock flag" mesostack apply --yes
    need "a first job" run_trivial_job
    measure "a job with the stock flags" 7 true run_trivial_job
    mv own.toml mesostack.toml
    check "our own flag again" mesostack apply --yes
}

# Continues the part `volume_changes`.
part_daily_times() {
    return_to_cluster
    times_of_deployments
    times_of_jobs
}

# times_of_program PROGRAM: the commands of a program on a cluster that this program has set up.
times_of_program() {
    local program=$1
    note "$("$program" --version)"
    need "a round that warms Marathon up" mesostack verify
    times_of_other_commands
}

# The program RELEASED makes a cluster and runs the commands. This program then updates that cluster, and runs them too.
part_released_times() {
    : "${RELEASED:?set it to the path of an earlier mesostack program}"
    write_file 3 3 'agent_data_disk = "2GB"' '[mesos.agent]' 'resources = { cpus = 2, mem = "2GB" }' '[tasks]' 'limits = false' \
        'docker = false'
    need "image build by the released program" build_image "$RELEASED"
    need "apply by the released program" "$RELEASED" apply --yes
    times_of_program "$RELEASED"
    need "this program's apply" mesostack apply --yes
    need "its protection" mesostack apply --secure --yes
    times_of_program "$program"
}
