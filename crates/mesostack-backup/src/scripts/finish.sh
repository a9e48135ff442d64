rm -f -- "$id" "$drop_in"
rmdir --ignore-fail-on-non-empty -- "${drop_in%/*}"
systemctl daemon-reload
