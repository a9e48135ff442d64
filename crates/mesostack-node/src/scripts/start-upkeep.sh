# shellcheck shell=bash
# Waits for one run of UPKEEP on a master that has had a set-up before. So a Marathon that exits for its old versions works when
# the set-up ends. The run fails without ZooKeeper's quorum, and the timer then repeats the run.
if [ -e "$DIGEST_FILE" ]; then systemctl start "$UPKEEP" 2>/dev/null || true; fi
