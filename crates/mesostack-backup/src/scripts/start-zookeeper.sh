rm -f -- "$mark"
systemctl start "$ZOOKEEPER"
