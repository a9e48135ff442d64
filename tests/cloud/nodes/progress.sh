# The folder of a run, and the record of its checks, with which an interrupted run continues.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and jq expands its own

# remember FILE COMMAND…: writes a command's output to a file, unless an earlier attempt has written the file.
remember() { [ -e "$1" ] || { "${@:2}" >"$1.new" && mv "$1.new" "$1"; }; }

# stays FILE VALUE: refuses to continue a run with another value than the run began with.
stays() {
    remember "$1" echo "$2"
    [ "$(<"$1")" = "$2" ] || refuse "the run in $PWD has the $1 $(<"$1"). Use the same $1, or another STATE"
}

# enter_run FOLDER: the folder's name is the cluster's name, and is in the name or description of all that the run creates.
enter_run() {
    local account
    cd -P "$1" || exit
    cluster=${PWD##*/}
    account=$(cloud listUsers | jq -er '.[0].accountid') || exit
    stays account "$account"
    touch checks.tsv
}

record() { printf '%s\t%s\t%s\t%s\n' "$stage" "$1" "$2" "$3" >>checks.tsv; }
has_result() { cut -f 1,2,4 checks.tsv | grep -xF "$stage"$'\t'"$1"$'\t'"$2" >/dev/null; }

# step NAME COMMAND…: runs a check, unless the check has passed before. A failure ends the run. Names are unique in a stage.
step() {
    ! has_result ok "$1" || return 0
    open_step=$1
    step_began=$SECONDS
    need "$@"
    record ok $((SECONDS - step_began)) "$1"
    open_step=
}

# remark TEXT: a note that the summaries of later attempts show too.
remark() { note "$1" && { has_result remark "$1" || record remark 0 "$1"; }; }

print_stage() {
    awk -F '\t' -v stage="$1" -v title="$2" '
        BEGIN { result = "not run" }
        $1 != stage { next }
        { seconds += $3; result = $2 == "ok" || $2 == "remark" ? "unfinished" : $2 }
        $2 == "remark" { lines = lines "    " $4 "\n" }
        $2 == "FAILED" || $2 == "interrupted" { lines = lines "    " $2 " after " $3 " s: " $4 "\n" }
        END { printf "%-22s %6d s  %s\n%s", title, seconds, result, lines }' checks.tsv
}

title_of() { echo "$1 ${stages[$1 - 1]//_/ }"; }

finish() {
    local status=$? result=FAILED number
    [ "$status" != 130 ] || result=interrupted
    [ -z "${open_step:-}" ] || record "$result" $((SECONDS - step_began)) "$open_step"
    printf '\n== summary of %s with %s, in %s\n' "$part" "$(<programs)" "$PWD"
    for number in $(seq "${#stages[@]}"); do print_stage "$number" "$(title_of "$number")"; done
    print_stage removal removal
    [ ! -e "$runs/current" ] || echo "The run's resources stay in the cloud. The same command continues the run, and CLEAN=1 removes them."
}

run_stage() {
    stage=$1
    ! has_result passed '' || return 0
    "$2"
    record passed 0 ''
}

run_part() {
    local number
    if [ ! -e "$runs/current" ]; then
        cluster=mstest-$(openssl rand -hex 4)
        mkdir "$runs/$cluster"
        ln -sfn "$cluster" "$runs/current"
    fi
    enter_run "$runs/current"
    if has_real_programs; then stays programs "Mesos and Marathon"; else stays programs stand-ins; fi
    remember before.json account_resources
    write_configuration
    trap finish EXIT
    for number in $(seq "${#stages[@]}"); do
        [[ ${STAGES:-$number} == *$number* ]] || continue
        run_stage "$number" "stage_${stages[number - 1]}"
        printf '\n== stage %s\n' "$(print_stage "$number" "$(title_of "$number")")"
    done
    [ "$stage" = "${#stages[@]}" ] || return 0
    run_stage removal stage_removal
    rm "$runs/current"
}
