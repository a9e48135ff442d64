# shellcheck shell=bash
# Prints whether a team's user reaches a port of another user. It tries the agent's own sshd, and sends no request.
# It follows audit-services.sh. The caller has to wait for the job in the background.
if is_open "$MESOS_ADDRESS" "$SSH_PORT" setpriv "--reuid=$TEAM_USER_ID" "--regid=$TEAM_USER_ID" --clear-groups; then
    echo "port-of-other-user open"
fi &
