# A run that waited during the backup can have run since then. Its ticket is revoked before Marathon can launch the run again.
if [ -e "$SCHEDULER_FOLDER/settings.json" ]; then
    (cd "$SCHEDULER_FOLDER" && python3 -B -m scheduler settings.json restored)
elif [ -e "$EARLIER_SCHEDULER_FOLDER/mesostack_node/job_cleaner/rounds.py" ]; then
    (cd "$EARLIER_SCHEDULER_FOLDER" && python3 -B -m job_cleaner settings.json restored)
fi
# A backup of 0.1.6 can have so many old versions that Marathon would exit. The timer continues a deletion that takes longer.
if [ -e "$UPKEEP_FOLDER/settings.json" ]; then
    (cd "$UPKEEP_FOLDER" && timeout 150 python3 -B -m upkeep settings.json restored) || true
fi
systemctl start "$MASTER" "$MARATHON"
