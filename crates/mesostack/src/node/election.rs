//! Planned stops of a Mesos master, after which another one leads at once.
//!
//! Each master has a node `/mesos/json.info_N` in ZooKeeper, and the one with the lowest number leads. A master that stops
//! leaves its node behind until its session expires, which takes 10 s. The scripts here delete the node instead.

use std::collections::BTreeSet;

use super::{
    Unit,
    ports::{CONFIG_DIRECTORY, ZOOKEEPER_PORT},
    zookeeper,
};

/// Defines the function `end_master` for bash. Its argument is `stop` or `restart`. Needs root.
///
/// The nodes are listed before the process ends, and deleted afterwards. So the node of a running master is never deleted.
/// Failures of ZooKeeper are ignored, since the session expires anyway.
pub(super) fn end_master_function() -> String {
    format!(
        r#"end_master() (
  set +eu
  address=$(sed -n 's/^MESOS_IP=//p' {CONFIG_DIRECTORY}/mesos-master.env 2>/dev/null)
  [ -n "$address" ] && systemctl is-active --quiet {master} || exec systemctl "$1" {master}
  {login}
  coproc timeout 30 {client} -server "$address:{ZOOKEEPER_PORT}" 2>&1
  trap '' PIPE
  send() {{ echo "$1" >&"${{COPROC[1]}}"; }} 2>/dev/null
  ask() {{
    send "$1"
    while read -r -t 10 -u "${{COPROC[0]}}" reply; do
      case $reply in $2 | 'Node does not exist'*) return 0;; *KeeperErrorCode*) break;; esac
    done
    return 1
  }} 2>/dev/null
  send "$login"
  own=
  ask 'ls /mesos' '\[*\]' && for name in $(grep -o 'json.info_[0-9]*' <<<"$reply"); do
    ask "get /mesos/$name" '{{*' || break
    case $reply in *"\"master@$address:"*) own+=" $name";; esac
  done
  systemctl "$1" {master}
  status=$?
  [ $status != 0 ] || for name in $own; do send "delete /mesos/$name"; done
  send quit
  wait
  exit $status
)
"#,
        master = Unit::MesosMaster.name(),
        login = zookeeper::login_script(),
        client = zookeeper::client_command(),
    )
}

/// Script that restarts services. Needs root and bash.
pub fn restart_script(services: &BTreeSet<Unit>) -> String {
    let restart = |unit: &Unit| match unit {
        Unit::MesosMaster => "end_master restart || failed=1\n".to_owned(),
        other => format!("systemctl restart {} || failed=1\n", other.name()),
    };
    let restarts = services.iter().map(restart).collect::<String>();
    format!("{}failed=0\n{restarts}exit $failed\n", end_master_function())
}
