# Processes that a part has started in the background.
# shellcheck shell=bash

has_ended() { ! kill -0 "$1" 2>/dev/null; }

# end_children_of PROCESS: fails if the process has none.
end_children_of() { ps -o pid= --ppid "$1" | xargs kill; }
