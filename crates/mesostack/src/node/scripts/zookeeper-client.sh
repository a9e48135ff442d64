# shellcheck shell=bash
# Arguments: the server's address, and optionally a command that runs the client.
zookeeper_client() {
  "${@:2}" /usr/bin/java -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=error \
    -cp "$ZOOKEEPER_CLASSES:/usr/share/java/commons-cli.jar" org.apache.zookeeper.ZooKeeperMain -server "$1:$ZOOKEEPER_PORT" 2>&1
}
zookeeper_login() {
  local password
  password=$(sed -n "s,^zk://$ZOOKEEPER_USER:\([A-Za-z0-9]*\)@.*,\1,p" "$ZOOKEEPER_URL_FILE" 2>/dev/null)
  echo "addauth digest $ZOOKEEPER_USER:${password:-none}"
}
