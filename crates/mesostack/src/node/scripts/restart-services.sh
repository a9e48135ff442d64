# shellcheck shell=bash
# Restarts all SERVICES, and fails afterwards if one of them has failed.
failed=0
for unit in "${SERVICES[@]}"; do
  case $unit in
    "$MASTER") end_master restart ;;
    *) systemctl restart "$unit" ;;
  esac || failed=1
done
exit $failed
