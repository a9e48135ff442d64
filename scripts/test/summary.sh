# The results of a run of tests, and their summary.
# shellcheck shell=bash disable=SC2154 # test.sh sets the variables
# A line of $work/results has `passed` or `FAILED`, the seconds, and the test's name.

# record_report FILE: records the tests of nextest's JUnit report.
record_report() {
    awk '
        function value(key) { match($0, " " key "=\"[^\"]*"); return substr($0, RSTART + length(key) + 3, RLENGTH - length(key) - 3) }
        function write() { if (test) print result, test }
        /^ *<testcase / { write(); result = "passed"; test = value("time") " " value("classname") " " value("name") }
        /^ *<(failure|error)[ >\/]/ { result = "FAILED" }
        END { write() }' "$1" >>"$work/results"
}

# record_output FILE: records the lines `test NAME ... RESULT`.
record_output() {
    sed -n 's/^test \(.*\) \.\.\. ok$/passed 0 \1/p; s/^test \(.*\) \.\.\. FAILED$/FAILED 0 \1/p' "$1" >>"$work/results"
    sed -n 's/^test \(.*\) \.\.\. ignored.*/\1/p' "$1" | record_skips ignored "the test is marked as ignored"
}

# record_skips REQUIREMENT REASON: records the tests of the standard input as skipped.
record_skips() { awk -v requirement="$1" -v reason="$2" '{ print requirement "\t" reason "\t" $0 }' >>"$work/skips"; }

left_out() { echo "left out: $1" >>"$work/left-out"; }

# Prints the missing requirements that fail the run. In CI these are all but those of MESOSTACK_TEST_MAY_LACK.
unexpected_skips() {
    [ -z "${CI:-}" ] || cut -f 1 "$work/skips" | sort -u | grep -vxF -f <(tr ' ' '\n' <<<"recordings ${MESOSTACK_TEST_MAY_LACK:-}")
}

# Prints the summary. Fails if a part or a test has failed.
print_summary() {
    local unexpected
    printf '\n== summary\n'
    cat "$work/parts"
    printf '%-32s %4d s\n\nslowest tests:\n' "in all" "$SECONDS"
    sort -k 2,2nr "$work/results" | awk 'NR <= 10 { printf "%6.1f s  %s %s\n", $2, $3, $4 }'
    echo
    awk '{ count = $1; $1 = ""; sums[$0] += count } END { for (what in sums) print "repeated: " sums[what] what }' "$work/counts" | sort -k 3
    cat "$work/left-out"
    awk -F '\t' '$2 != reason { reason = $2; shown = 0; print "skipped (" $1 "): " reason }
        ++shown <= 5 { print "    " $3 } shown == 6 { print "    and others" }' "$work/skips"
    unexpected=$(unexpected_skips | paste -sd ' ')
    [ -z "$unexpected" ] || echo "FAILED: in CI, tests were skipped for: $unexpected. Provide that, or name it in MESOSTACK_TEST_MAY_LACK."
    # A part can fail without a failed test, and a log may show only its last lines.
    sed -nE 's/^(.*[^ ]) +[0-9]+ s  FAILED$/FAILED: the part "\1"/p' "$work/parts"
    awk '$1 == "FAILED" { $1 = $2 = ""; print "FAILED:" $0 }' "$work/results"
    echo "$(grep -c ^passed "$work/results") passed, $(grep -c ^FAILED "$work/results") failed, $(grep -c . "$work/skips") skipped"
    [ -z "$unexpected" ] && ! grep -q FAILED "$work/parts" && ! grep -q ^FAILED "$work/results"
}
