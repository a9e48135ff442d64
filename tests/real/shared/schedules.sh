# Schedules, their runs, and a server that notes a row for each run.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# write_schedule NAME TIMES COMMAND [FILTER]: writes NAME.json, which defines /shop/NAME. A filter of jq changes the definition.
write_schedule() {
    jq -n --arg id "/shop/$1" --arg times "$2" --arg cmd "$3" \
        "{\$id, \$cmd, cpus: 0.1, mem: 64, labels: {MESOSTACK_SCHEDULE: \$times}} | ${4:-.}" >"$1.json"
}

# schedule_is NAME CONDITION [OPTION…]: succeeds if the report of a schedule meets a condition of jq.
schedule_is() { mesostack "${@:3}" apps --json | jq -e ".[] | select(.id == \"/shop/$1\") | .schedule | $2" >/dev/null; }

# Deploys /shop/rows, which is due each minute. Each run sends its due time and its start to the server, and lasts 20 s.
deploy_rows() {
    mkdir -p empty && : >rows.log
    serve sh -c 'exec python3 -u -m http.server --directory empty 8000 2>>rows.log'
    write_schedule rows '* * * * *' "wget -q -t 1 -O /dev/null http://$servers:8000/?row-\$(date -d \$MESOSTACK_DUE_AT +%s)-\$(date +%s.%3N) && sleep 20"
    mesostack apps deploy rows.json
}

# Prints the due time and the start of each run that has written a row.
written_rows() { sed -n 's/.*row-\([0-9]*\)-\([0-9.]*\).*/\1 \2/p' rows.log; }
has_written_rows() { [ "$(written_rows | wc -l)" -ge "$1" ]; }
writes_another_row() { within 400 has_written_rows $(($(written_rows | wc -l) + 1)); }
has_no_row_twice() { has_written_rows 1 && ! written_rows | cut -d ' ' -f 1 | sort | uniq -d | grep .; }

# write_small_shop_file MASTERS AGENTS: writes mesostack.toml with the shop's image, and without an ACME authority.
write_small_shop_file() {
    write_shop_file "$2"
    sed -i "/^acme_/d; s/^masters = .*/masters = $1/" mesostack.toml
}
