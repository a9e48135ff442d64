//! Script that applies a node's configuration after its files have been copied. It is the same over SSH and
//! in user-data. If it runs again, it only does what is left to do.

use super::{Configuration, Unit, containers, election, firewall, journal, logs, ports};

/// File with the digest of the applied configuration. It is written last.
fn node_digest_file() -> String {
    format!("{}/node.digest", ports::CONFIG_DIRECTORY)
}

/// File that records that the master's replica of the registry was initialized on this machine. This must
/// happen only once: a replica that was emptied later has forgotten its promises, and has to catch up from
/// the others.
fn registry_initialized_file() -> String {
    format!("{}/registry.begun", ports::CONFIG_DIRECTORY)
}

fn unit_names(units: &[Unit]) -> String {
    units.iter().map(|unit| unit.name()).collect::<Vec<_>>().join(" ")
}

/// Script that prints `unchanged` if this configuration is applied and its services run. It changes nothing
/// and does not need root.
pub(super) fn check_script(configuration: &Configuration) -> String {
    let initialized = match configuration.initializes_registry {
        true => format!("[ -e {} ] &&\n   ", registry_initialized_file()),
        false => String::new(),
    };
    format!(
        "units='{units}'\n\
         if {initialized}[ \"$(cat {record} 2>/dev/null)\" = {digest} ] &&\n\
         \x20  ! systemctl is-active $units | grep -qxE 'inactive|failed|deactivating|unknown' &&\n\
         \x20  ! systemctl is-enabled $units 2>&1 | grep -qvx enabled; then echo unchanged; else echo changed; fi\n",
        units = unit_names(&configuration.enable),
        record = node_digest_file(),
        digest = configuration.digest,
    )
}

/// Script that initializes the master's empty replica of the registry, which gives it a vote. The program
/// `mesos-log` is part of every Mesos, in the path or beside mesos-master. It refuses a replica that is not
/// empty, which already has its vote. Stand-ins of earlier images have no registry to initialize.
fn initialize_registry_script() -> String {
    format!(
        r#"if [ ! -e {initialized} ]; then
  program=$(command -v mesos-log || true)
  master=$(readlink -f "$(command -v mesos-master || echo /usr/sbin/mesos-master)")
  for directory in "${{master%/*}}" "${{master%/*}}/../bin" /usr/local/bin; do
    if [ -z "$program" ] && [ -x "$directory/mesos-log" ]; then program=$directory/mesos-log; fi
  done
  case $program$master in */mesostack-standin) program=${{program:-true}};; esac
  if [ -z "$program" ]; then
    echo "the program mesos-log is not in this image, and an even number of masters cannot start without it:" \
      "use an odd number of masters, or build an image from Mesos packages that contain mesos-log" >&2
    exit 1
  fi
  work=$(sed -n 's/^MESOS_WORK_DIR=//p' {directory}/mesos-master.env)
  systemctl stop {master}
  mkdir -p "$work"
  if ! said=$("$program" initialize --path="$work/replicated_log" 2>&1); then
    case $said in *"not empty"*) ;; *) echo "mesos-log initialize: $said" >&2; exit 1;; esac
  fi
  touch {initialized}
fi
"#,
        initialized = registry_initialized_file(),
        directory = ports::CONFIG_DIRECTORY,
        master = Unit::MesosMaster.name(),
    )
}

/// First lines of a script that changes services.
fn prelude() -> String {
    format!(
        r#"set -eu
applied={directory}/applied
mkdir -p "$applied"
failed() {{ systemctl status --no-pager --lines 10 "$@" >&2 || true; exit 1; }}
"#,
        directory = ports::CONFIG_DIRECTORY,
    )
}

/// Script that applies the firewall's rules, and restarts no other service.
pub(super) fn only_firewall_script() -> String {
    prelude() + &firewall_script()
}

/// Script that applies the configuration. It restarts a service only if one of its files has changed. It
/// needs root and bash.
pub(super) fn apply_script(configuration: &Configuration) -> String {
    let wanted: Vec<String> = configuration
        .enable
        .iter()
        .map(|unit| format!("wanted[{}]={}", unit.name(), configuration.restart_digest(*unit)))
        .collect();
    let has_firewall = configuration.files.iter().any(|file| file.path == firewall::RULES_PATH);
    format!(
        r#"{prelude}{end_master}{containers}declare -A wanted
{wanted}
enable='{enable}'
disable='{disable}'
if systemctl show --property NeedDaemonReload --value $enable | grep -qx yes; then systemctl daemon-reload; fi
stop=()
for unit in $disable; do
  if systemctl is-enabled --quiet "$unit" 2>/dev/null || systemctl is-active --quiet "$unit"; then stop+=("$unit"); fi
  rm -f "$applied/$unit"
done
case " ${{stop[*]}} " in *" {master} "*) end_master stop;; esac
if [ ${{#stop[@]}} -gt 0 ]; then systemctl disable --now --quiet "${{stop[@]}}"; fi
{begin}off=()
restart=()
start=()
for unit in $enable; do
  systemctl is-enabled --quiet "$unit" 2>/dev/null || off+=("$unit")
  if [ "$(cat "$applied/$unit" 2>/dev/null)" != "${{wanted[$unit]}}" ]; then
    restart+=("$unit")
  elif ! systemctl is-active --quiet "$unit"; then
    start+=("$unit")
  fi
done
# Marathon exits with its ZooKeeper server. If it stops first, another instance leads immediately.
case " ${{restart[*]}} " in
  *" {marathon} "*) ;;
  *" {zookeeper} "*) case " $enable " in *" {marathon} "*) restart+=({marathon});; esac;;
esac
if [ ${{#off[@]}} -gt 0 ]; then systemctl enable --quiet "${{off[@]}}"; fi
if [ ${{#restart[@]}} -gt 0 ]; then
  case " ${{restart[*]}} " in *" {master} "*) end_master stop;; esac
  systemctl reset-failed "${{restart[@]}}" 2>/dev/null || true
  systemctl restart "${{restart[@]}}" || failed "${{restart[@]}}"
  echo "restarted ${{restart[*]}}"
fi
if [ ${{#start[@]}} -gt 0 ]; then systemctl start "${{start[@]}}" || failed "${{start[@]}}"; fi
for unit in $enable; do echo "${{wanted[$unit]}}" > "$applied/$unit"; done
if [ -e {journal} ] && ! cmp -s {journal} "$applied/journal"; then
  systemctl restart systemd-journald.service
  cp {journal} "$applied/journal"
fi
{firewall}{logs}echo {digest} > {record}.new
mv -f {record}.new {record}
"#,
        prelude = prelude(),
        containers = containers::script(&configuration.files),
        end_master = election::end_master_function(),
        master = Unit::MesosMaster.name(),
        wanted = wanted.join("\n"),
        enable = unit_names(&configuration.enable),
        disable = unit_names(&configuration.disable),
        digest = configuration.digest,
        zookeeper = Unit::ZooKeeper.name(),
        marathon = Unit::Marathon.name(),
        begin = if configuration.initializes_registry { initialize_registry_script() } else { String::new() },
        record = node_digest_file(),
        journal = journal::JOURNALD_CONFIG_PATH,
        firewall = if has_firewall { firewall_script() } else { String::new() },
        logs = logs::script(&configuration.files),
    )
}

/// Script that applies the rules of the node's firewall, now and at each boot. Images of earlier releases have no `nft`: their
/// nodes work without it, and `mesostack audit` says so.
fn firewall_script() -> String {
    format!(
        r#"if command -v nft >/dev/null && ! cmp -s {rules} "$applied/firewall"; then
  systemctl daemon-reload
  systemctl enable --quiet {service}
  systemctl restart {service} || failed {service}
  cp {rules} "$applied/firewall"
fi
"#,
        rules = firewall::RULES_PATH,
        service = firewall::SERVICE,
    )
}
