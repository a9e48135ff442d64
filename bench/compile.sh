#!/usr/bin/env bash
# Compares the times of the compiler for HEAD and for another commit, in turns: compile.sh COMMIT [build] [install] [edit]
# build: a first `make build`. install: a first `cargo install --no-default-features`. edit: `make one` after an edit of one line.
# ROUNDS sets the number of measurements of each, 3 by default. The downloads of crates are not measured.
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -ge 2 ] || { echo "usage: $0 COMMIT [build] [install] [edit]" >&2 && exit 64; }
commits=("$(git rev-parse --short=8 "$1")" "$(git rev-parse --short=8 HEAD)")
[ "${commits[0]}" != "${commits[1]}" ] || { echo "$1 is HEAD: name another commit" >&2 && exit 64; }
shift
for kind in "$@"; do
    [[ $kind =~ ^(build|install|edit)$ ]] || { echo "'$kind' is no measurement: name build, install or edit" >&2 && exit 64; }
done

print_table() {
    printf '\n| what | commit | median | range |\n| --- | --- | --- | --- |\n'
    jq -rs 'group_by([.what, .commit])[] | .[0] as {$what, $commit} | map(.seconds * 10 | round / 10) | sort
        | "| \($what) | \($commit) | \(.[length / 2 | floor]) s | \(.[0]) to \(.[-1]) s |"' "$work/times"
}

work=$(mktemp -d)
touch "$work/times"
# A failed or interrupted run also prints what it has measured.
trap 'print_table; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

# The crates of `make one`, each with the first line of a function that has tests, and a part of those tests' names.
edits=(
    'cluster:pub(super) fn policies_value(:record::'
    'node:pub fn marathon_role(:roles::'
    'cli:fn targets(filter:run::log::'
)

# quietly COMMIT COMMAND…: runs a command in the commit's folder, and shows its output only if it fails.
quietly() {
    (cd "$work/$1" && "${@:2}") >"$work/output" 2>&1 || { cat "$work/output" >&2 && exit 1; }
}

# measure WHAT COMMIT COMMAND…: records the time of a command.
measure() {
    local started=$EPOCHREALTIME
    quietly "${@:2}"
    jq -cn --arg what "$1" --arg commit "$2" "{\$what, \$commit, seconds: ($EPOCHREALTIME - $started)}" | tee -a "$work/times" >&2
}

build() {
    rm -rf "${work:?}/$1/target"
    measure 'make build' "$1" make build
}

install() {
    rm -rf "${work:?}/$1/target"
    measure 'cargo install' "$1" cargo install --locked --path crates/mesostack --no-default-features --force --root "$work/installed"
}

edit() {
    local one crate function tests file
    for one in "${edits[@]}"; do
        IFS=: read -r crate function tests <<<"$one"
        quietly "$1" make one IN="$crate" NAME="$tests"
        file=$(grep -rlF "$function" "$work/$1"/crates/*/src)
        sed -i "/^$function/a std::hint::black_box($RANDOM);" "$file"
        measure "make one IN=$crate" "$1" make one IN="$crate" NAME="$tests"
    done
}

for commit in "${commits[@]}"; do
    mkdir "$work/$commit"
    git archive "$commit" | tar -x -C "$work/$commit"
    quietly "$commit" cargo fetch --locked
done
for kind in "$@"; do
    for _ in $(seq "${ROUNDS:-3}"); do
        for commit in "${commits[@]}"; do
            "$kind" "$commit"
        done
    done
done
