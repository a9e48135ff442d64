# A run that waited during the backup can have run since then. Its ticket is revoked before Marathon can launch the run again.
if [ -e "$SCHEDULER_FOLDER/settings.json" ]; then
    (cd "$SCHEDULER_FOLDER" && python3 -B -m scheduler settings.json restored)
elif [ -e "$EARLIER_SCHEDULER_FOLDER/mesostack_node/job_cleaner/rounds.py" ]; then
    (cd "$EARLIER_SCHEDULER_FOLDER" && python3 -B -m job_cleaner settings.json restored)
fi
systemctl start "$MASTER" "$MARATHON"
