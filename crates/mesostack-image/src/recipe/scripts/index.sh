# turn_off_failed_sources OUTPUT: changes the base's sources, so that the user's scripts and the nodes can run `apt-get update` too.
turn_off_failed_sources() {
    local file line address suite suites listed uris=$'\rURIs: *([^[:space:]]+)' all_suites=$'\rSuites:([^\r]*)'
    for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.{list,sources}; do
        [ -f "$file" ] || continue
        # Each paragraph of a .sources file becomes one line.
        if [[ $file == *.sources ]]; then awk -v RS= '{ gsub(/\n/, "\r"); print "\r" $0 "\r" }' "$file"; else awk 1 "$file"; fi | while IFS= read -r line; do
            if [[ $line =~ ^[[:blank:]]*deb(-src)?[[:blank:]]+(\[[^]]*\][[:blank:]]*)?([^[:blank:]]+)[[:blank:]]+([^[:blank:]]+) ]]; then
                ! has_failed "$1" "${BASH_REMATCH[@]:3}" || line="# $line"
            elif [[ $line =~ $uris ]] && address=${BASH_REMATCH[1]} && [[ $line =~ $all_suites ]]; then
                suites='' listed=${BASH_REMATCH[0]}
                for suite in ${BASH_REMATCH[1]}; do has_failed "$1" "$address" "$suite" || suites+=" $suite"; done
                if [ -n "$suites" ]; then line=${line/"$listed"/$'\r'Suites:$suites}; else line=${line//$'\r'/$'\r'# }$'\r'; fi
            fi
            printf '%s\n' "${line#$'\r'}"
        done | tr '\r' '\n' >"$workshop/sources"
        cat "$workshop/sources" >"$file"
    done
}

# A network that has just been made may drop the first packets.
refresh_lists 5 && exit
# apt can name further sources only after the first sources are turned off.
for _ in 1 2 3; do
    said=$(<"$workshop/last-attempt.log")
    lacks_only_unneeded_lists "$said" || break
    warn "a package source of the base has failed. The image does not need that source, so the build turns it off: $(grep -m 1 '^E:' <<<"$said")"
    turn_off_failed_sources "$said"
    refresh_lists 2 && exit
done
if grep -qE '^E: .*( a Release file| is expired)' "$workshop/last-attempt.log"; then
    INSTEAD='A distribution removes a release after the end of its support: then set image.base to a newer release'
fi
fail "the build machine gets no package lists: $reason"
