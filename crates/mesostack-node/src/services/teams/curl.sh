# shellcheck shell=bash
# Runs in place of `curl` for the health checks of pods and Docker containers, whose executors reach each port of their agent.
# With -L, a task could send its check to a team's port. Mesos takes the status of a redirect for a success.
PATH=${PATH#*:}
arguments=()
for one; do [ "$IS_SEPARATED $one" = "true -L" ] || arguments+=("$one"); done
exec curl "${arguments[@]}"
