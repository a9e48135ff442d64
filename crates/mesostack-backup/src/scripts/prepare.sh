# Prints the data folder, all epochs, and whether a restore has left daemons stopped. Changes nothing: a dry run has no lease.
printf '%s\n' "$data"
for folder in "$live" "$old"; do
    for file in "$folder/acceptedEpoch" "$folder/currentEpoch"; do
        if [ -r "$file" ]; then printf '%s ' "$(head -c 20 -- "$file")"; fi
    done
done
printf '\n'
if [ -e "$mark" ] || { [ -e "$id" ] && ! systemctl is-active --quiet "$MASTER"; }; then echo yes; else echo no; fi
