# Prints the name and the last five bytes of each snapshot and log.
cd -- "$live"
for file in snapshot.* log.*; do
    printf '%s %s\n' "$file" "$(tail -c 5 -- "$file" | od -An -tx1 | tr -d ' \n')"
done
