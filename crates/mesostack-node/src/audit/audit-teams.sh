# shellcheck shell=bash
# Prints whether a team's user reaches a port of another user. It tries the agent's own sshd, and sends no request.
# The caller has to wait for the job in the background.
# shellcheck disable=SC2016 # the inner shell expands them
if timeout $((2 * ${DEADLINE_FACTOR:-1})) setpriv "--reuid=$TEAM_USER_ID" "--regid=$TEAM_USER_ID" --clear-groups \
    bash -c ': <"/dev/tcp/$0/$1"' "$MESOS_ADDRESS" "$SSH_PORT" 2>/dev/null; then
    echo "port-of-other-user open"
fi &
