# shellcheck shell=bash
# Lets the running agent start Mesos' own programs again, and removes the rules that `confinement` has loaded.
for program in "${WRAPPED[@]}"; do
    # The scripts of `authentication` lack the beginning of the name.
    next=$LAUNCHER/${program#mesos-}
    [ -e "$next" ] || next=$LAUNCHER/packaged/$program
    ln -sfT "$next" "$LAUNCHER/$program"
done
rm -f "$LAUNCHER/secure-bash" "$DROP_IN"
nft "table $TRAFFIC_TABLE; delete table $TRAFFIC_TABLE"
