# shellcheck shell=bash
# Runs in place of `curl` for the health checks of a team's pod or Docker container, whose executors reach each port of their agent.
# The last argument is the URL. A redirect cannot lead the check to another port.
PATH=${PATH#*:}
[ "$IS_SEPARATED" = true ] || exec curl "$@"
server=${*: -1}
server=${server#*://}
exec curl --connect-to "::${server%%/*}" "$@"
