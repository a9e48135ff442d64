# A master of 0.1.6 lacks the program. A run fails after ten minutes of waiting for another run, or when it loses its session.
[ -e "$UPKEEP_FOLDER/settings.json" ] || exit 0
cd "$UPKEEP_FOLDER"
for _ in 1 2 3; do
    python3 -B -m upkeep settings.json restored >&2 && exit 0
    sleep 5
done
exit 1
