# lacks_only_unneeded_lists OUTPUT: succeeds if `apt-get update` has failed only for sources that an image can do without, such as
# backports or a provider's archive. Needed are the distribution's packages, its security updates, and its other updates while they exist.
lacks_only_unneeded_lists() {
    # After an error about one source, apt names the failed downloads of other sources only in its lines with `Err:`.
    awk '/^(Get|Hit):[0-9]+ .*Release/ { has_answer = 1 }
        /^Err:.*-security[ \/]/ { is_needed = 1 }
        /^Err:.*-updates[ \/]/ { getline cause; if (cause !~ / 404 /) is_needed = 1 }
        !/^E: / || /^E: Some index files/ { next }
        !/^E: (The repository|Repository|Failed to fetch|Release file for) / || /-security[ \/]/ { is_needed = 1 }
        /-updates[ \/]/ && !/ a Release file| 404 / { is_needed = 1 }
        { has_error = 1 }
        END { exit is_needed || !has_answer || !has_error }' <<<"$1" || return
    # The package lists of the failed sources can be left from an earlier day.
    apt-cache madison base-files | awk '{ sub(/\/[^\/]*$/, "", $6); print $5, $6 }' | {
        while read -r address suite; do has_failed "$1" "$address" "$suite" || [[ $suite == *-security || $suite == *-updates ]] || exit 0; done
        exit 1
    }
}

# has_failed OUTPUT ADDRESS SUITE: succeeds if an error of apt names this source or one of its mirrors. apt omits logins, and changes the slashes.
has_failed() {
    local mirror plain='s|//[^/ ]*@|/|g; s|/dists/|/|g; s|[/ ]\+| |g'
    if [[ $2 == mirror+file:* ]]; then
        while read -r mirror _; do
            if [[ $mirror == http* ]] && has_failed "$1" "$mirror" "$3"; then return; fi
        done < <(awk 1 "${2#mirror+file:}")
    fi
    [[ $(sed -n "/^E\(rr\)\?:/{ $plain; p }" <<<"$1") == *"$(sed "$plain" <<<"$2 $3 ")"* ]]
}
