systemctl start "$MASTER" "$MARATHON"
