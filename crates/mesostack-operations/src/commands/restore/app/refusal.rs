//! The reasons why the restore of an application ends before it has stopped the application or changed a volume.

use mesostack_cluster::{AppRestore, PersistentVolume};
use mesostack_messages::counted;
use miette::Diagnostic;

use crate::commands::restore::named_snapshot::AmbiguousName;

/// A reason why no volume gets other data.
#[derive(Debug, PartialEq, Eq, thiserror::Error, Diagnostic)]
pub(super) enum Refused {
    #[error(
        "the chosen snapshots have only the empty volumes that an unfinished restore has given {application}"
    )]
    #[diagnostic(help(
        "name the backup as in that restore, or the time of the application's removal with --before"
    ))]
    StillEmpty { application: String },

    #[error(
        "{id:?} is not the id of an application, or has more than {} characters",
        AppRestore::LONGEST_APPLICATION
    )]
    #[diagnostic(help("write an id such as /shop/db, in lower case; `mesostack apps` lists the ids"))]
    InvalidId { id: String },

    #[error(
        "the restore of {application} was interrupted after it had copied the data, and the application can be stopped"
    )]
    #[diagnostic(help(
        "`mesostack restore --app {application}` finishes that restore, and prints how to undo it. If an agent is away, first run `mesostack heal`, or wipe only the task on that agent"
    ))]
    Unfinished { application: String },

    #[error("Marathon has no application or pod {application}")]
    #[diagnostic(help(
        "deploy the definition first with `mesostack apps deploy`, or name a backup that has the definition: `mesostack restore FILE --app {application}`"
    ))]
    NotDeployed { application: String },

    #[error("{application} has no persistent volumes")]
    #[diagnostic(help(
        "Marathon creates the volumes of a definition with its first task. `mesostack apps show {application}` shows the tasks"
    ))]
    NoVolumes { application: String },

    #[error(
        "{application} asks for {} and has volumes for {with_volumes}, so Marathon could start it again on other volumes",
        counted(wanted, "instance")
    )]
    #[diagnostic(help(
        "first run `mesostack apps scale {application} {with_volumes}`, or scale the application to 0"
    ))]
    SpareVolumes { application: String, wanted: u32, with_volumes: usize },

    #[error(
        "some instances of {application} have no volumes yet, so the application would not be ready after the restore"
    )]
    #[diagnostic(help(
        "`mesostack status` says why they wait. Or run `mesostack apps scale {application} {with_volumes}`"
    ))]
    WaitingInstances { application: String, with_volumes: usize },

    #[error("a deployment changes {application} together with {other}")]
    #[diagnostic(help("run the command again after that deployment; `mesostack status` shows why it waits"))]
    SharedDeployment { application: String, other: String },

    #[error("{agent} does not serve, so its volumes cannot be read or changed")]
    #[diagnostic(help(
        "`mesostack heal` repairs the agent. If its data disk is lost, use `mesostack restore --disk`"
    ))]
    AgentAway { agent: String },

    #[error("the {volume} is lost, so it cannot get any data")]
    #[diagnostic(help(
        "`mesostack status` says how its instance gets a new volume, and which snapshot has the data"
    ))]
    VolumeLost { volume: PersistentVolume },

    #[error("the machine of {agent} has a VM snapshot, so CloudStack attaches no temporary disk to it")]
    #[diagnostic(help(
        "delete that machine's VM snapshots in CloudStack, or use --into with an application on another agent"
    ))]
    MachineHasSnapshot { agent: String },

    #[error(
        "the machine of {agent} has a backup offering, so CloudStack attaches no temporary disk to it, unless the cloud has the setting backup.enable.attach.detach.of.volumes"
    )]
    #[diagnostic(help(
        "if the cloud has that setting, run the command without --yes. Otherwise remove the machine from its backup offering, or use --into with an application on another agent"
    ))]
    MachineHasBackups { agent: String },

    #[error("the account's role may not list snapshots")]
    #[diagnostic(help("ask the cloud's administrator to allow listSnapshots"))]
    SnapshotsForbidden,

    #[error("the cluster's data disks have no finished snapshot that is old enough, or no snapshot at all")]
    #[diagnostic(help(
        "`mesostack list` shows the snapshots. `[snapshots]` in mesostack.toml and `mesostack backup --snapshots` take them"
    ))]
    NoSnapshot,

    #[error("the cloud does not have the snapshots with the data of the backup of {time}")]
    #[diagnostic(help(
        "`mesostack list --snapshots` shows the other snapshots. Add --before TIME or --snapshot ID to choose among them"
    ))]
    NoSnapshotOfBackup { time: String },

    #[error("no data disk has a finished snapshot {name:?}")]
    #[diagnostic(help("`mesostack list` shows the snapshots"))]
    UnknownSnapshot { name: String },

    #[error(transparent)]
    #[diagnostic(transparent)]
    AmbiguousSnapshot(#[from] AmbiguousName),

    #[error("the chosen snapshots have no volume of {application}")]
    #[diagnostic(help(
        "choose a time at which the application had its data, with --before TIME or --snapshot ID. `mesostack list` shows the snapshots"
    ))]
    NotInSnapshots { application: String },

    #[error("the chosen snapshots have no volume {id:?} of that application")]
    #[diagnostic(help("leave out --volume to see the candidates"))]
    UnknownVolume { id: String },

    #[error("the chosen snapshots have no data for the {volume}")]
    #[diagnostic(help(
        "choose another time, or name the snapshots with --snapshot to restore only the other instances. A new definition must not have more instances than the snapshots"
    ))]
    TooFewInstances { volume: PersistentVolume },

    #[error(
        "the backup's definition asks for {}, and the chosen snapshots have the volumes of {found}",
        counted(wanted, "instance")
    )]
    #[diagnostic(help(
        "choose another time, or deploy the definition with that number of instances and run the command again"
    ))]
    OtherNumberOfInstances { wanted: u64, found: u64 },

    #[error("the snapshots have more candidates than the application has instances for them:\n{}", candidates.join("\n"))]
    #[diagnostic(help(
        "add the options of the candidate that you mean, or deploy the application with an instance for each candidate"
    ))]
    SeveralCandidates { candidates: Vec<String> },

    #[error("the {volume} has no saved volume of the same name; the saved volumes are {saved:?}")]
    #[diagnostic(help("deploy a definition whose volumes have these names"))]
    OtherNames { volume: PersistentVolume, saved: Vec<String> },

    #[error("the {volume} has {size_mib} MiB, and the saved data takes {needed_mib} MiB")]
    #[diagnostic(help(
        "Mesos ends a task whose volume is over its size. Deploy a definition with a larger volume"
    ))]
    VolumeTooSmall { volume: PersistentVolume, size_mib: u64, needed_mib: u64 },

    #[error(
        "{agent} has {free_mib} MiB free, and needs {needed_mib} MiB for the copy and as a reserve for other applications"
    )]
    #[diagnostic(help(
        "`mesostack restore --app APPLICATION --delete-replaced` deletes what earlier restores have kept. Or enlarge the data disk, or use --into with an application on another agent"
    ))]
    DiskTooFull { agent: String, free_mib: u64, needed_mib: u64 },

    #[error("the volumes of {application} have changed during the restore")]
    #[diagnostic(help("no volume has got other data. Run the command again"))]
    VolumesChanged { application: String },

    #[error("the present volumes of {application} have no data that a restore {run:?} has replaced")]
    #[diagnostic(help("a restore can be undone once. These restores can be undone: {others:?}"))]
    UnknownRun { application: String, run: String, others: Vec<String> },
}
