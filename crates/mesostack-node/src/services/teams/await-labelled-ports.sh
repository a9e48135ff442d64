# shellcheck shell=bash
# Waits until an ingress that is in service listens at the ports to which the rules lead. Its follower has just got these ports.
listens() { [ -n "$(ss -Hltn "sport = :$1")" ]; }
for _ in {1..300}; do
  if listens "$LABELLED_PORT" || ! listens "$HTTP_PORT"; then break; fi
  sleep 0.2
done
