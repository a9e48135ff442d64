# shellcheck shell=bash
# Waits for one run of UPKEEP if its program or its settings have changed since the master's last set-up. So a Marathon that exits
# for its old versions works when the set-up ends. The run fails without ZooKeeper's quorum, and the timer then repeats the run.
# A run that would outlast the ten minutes of a set-up goes on by itself.
if [ -e "$DIGEST_FILE" ] && [ "$APPLIED/$NAME" -nt "$DIGEST_FILE" ]; then timeout 8m systemctl start "$UPKEEP" 2>/dev/null || true; fi
