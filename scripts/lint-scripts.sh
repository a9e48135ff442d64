#!/usr/bin/env bash
# Checks every script of the repository: shell with shellcheck, Lua with luacheck, and awk by parsing it.
# The Python that pyproject.toml names is checked with ruff and mypy.
#
# An exception has its reason beside it: in the script, in a .shellcheckrc in the script's folder, or in .luacheckrc.
set -euo pipefail
cd "$(dirname "$0")/.."

PATH=$PWD/target/linters/bin:$PATH
for program in shellcheck luacheck awk ruff mypy; do
    if ! command -v "$program" >/dev/null; then
        echo "scripts cannot be checked, since $program is not installed: run \`make setup-test\`" >&2
        exit 1
    fi
done

shell=() lua=() awk=()
while IFS= read -r -d '' file; do
    case $file in
        *.sh) shell+=("$file") ;;
        *.lua) lua+=("$file") ;;
        *.awk) awk+=("$file") ;;
        *) if head -n 1 "$file" | grep -qaE '^#!.*[/ ](ba|da)?sh( |$)'; then shell+=("$file"); fi ;;
    esac
done < <(
    # Git, builds and runs write the omitted folders. A program without an extension is recognized by its first line.
    find . \( -path ./.git -o -path ./target -o -path ./dist -o -name .mesostack \) -prune -o \
        -type f \( -name '*.sh' -o -name '*.lua' -o -name '*.awk' -o ! -name '*.*' \) -print0 | sort -z
)

failed=0
printf '%s\0' "${shell[@]}" | xargs -0 -n 20 -P "$(nproc)" shellcheck --external-sources --format=gcc || failed=1
# tests/real/run.sh reads all these files, so a second function with the same name would replace the first.
! grep -hoE '^\w+\(\)' tests/real/{shared,parts}/*.sh | sort | uniq -d | sed 's|$| is defined twice in tests/real|' | grep . || failed=1
luacheck --quiet --no-color --formatter plain "${lua[@]}" || failed=1
for file in "${awk[@]}"; do
    # The first program ends awk before a rule of the file runs.
    awk -f <(echo 'BEGIN { exit } END { exit }') -f "$file" </dev/null || failed=1
done
ruff format --quiet --diff || failed=1
ruff check --quiet --output-format concise || failed=1
mypy --no-error-summary || failed=1
mypy --no-error-summary --python-version 3.10 crates/mesostack-node/python/mesostack_node || failed=1

if [ "$failed" = 1 ]; then
    echo "scripts have problems: correct the lines above, or add an exception with its reason" >&2
    exit 1
fi
echo "checked ${#shell[@]} shell, ${#lua[@]} Lua and ${#awk[@]} awk files, and the Python of pyproject.toml"
