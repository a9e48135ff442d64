# The package lists of the sources that were just added, each by itself, so that a failure names its source.
for list in $NEW_SOURCES; do
    file=/etc/apt/sources.list.d/$list.list
    refresh_lists 2 -o Dir::Etc::sourcelist="$file" -o Dir::Etc::sourceparts=- -o APT::Get::List-Cleanup=0 ||
        fail "the package source \"$(sed 's/ \[[^]]*\]//' "$file")\" gives no packages: $reason"
done
