# own_script NAME FILE: runs a script of the user. Its last lines are part of the error.
own_script() {
    local state=0 log=$workshop/script.log
    echo "running $1"
    (cd "$workshop" && exec env "${environment[@]}" "$2" </dev/null 2>&1) | tee "$log" || state=$?
    [ "$state" = 0 ] || fail "$1 ended with exit status $state. Its last lines: $(tail -n 10 "$log" | sed 's/[[:space:]]*$//' | paste -s -d '|' | sed 's/|/ | /g')"
}
