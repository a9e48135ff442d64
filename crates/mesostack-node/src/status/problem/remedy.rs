//! The next step for each problem, and its text.

use crate::{
    audit::updates::NEW_IMAGE,
    data::volume_placement::{CACHE, VOLUMES_LABEL},
};

/// Next step after the loss of most masters with their data.
pub const LOST_MASTERS_HELP: &str = "restore the masters' machines in the cloud if the cloud still has them. \
    Otherwise `mesostack recover` creates new masters, and says first what is lost";

/// The next step for a problem. `Display` makes the text for the user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Remedy<'a> {
    #[error("`mesostack heal` starts it")]
    StartMachine,

    #[error("{NEW_IMAGE}")]
    BuildNewImage,

    #[error(
        "set `image.base` to a template of a newer release that has packages of Mesos; then run `mesostack image build` and `mesostack upgrade`"
    )]
    BuildOnNewRelease,

    #[error(
        "remove each machine's lease in CloudStack before it ends (`updateVirtualMachine` with `leaseduration=-1`), and name offerings \
         without a lease in the file. If the image has settings that begin with `lease`, remove those too"
    )]
    RemoveLeases,

    #[error(
        "check cron and its mail on the computer that takes the backups; `mesostack backup` takes one now"
    )]
    CheckCron,

    #[error("check the service that runs `mesostack heal --watch`, and its computer")]
    CheckWatcher,

    #[error(
        "remove the cause. The masters try again by themselves, and `mesostack backup` makes them try now"
    )]
    CheckRepository,

    #[error(
        "if the store has lost or changed files, run `mesostack rotate --all`, after which the masters save everything in a new folder"
    )]
    BeginNewFolder,

    #[error("if it was interrupted, run `mesostack rotate --revoke` again")]
    RepeatRevocation,

    #[error("`mesostack start` starts the cluster")]
    StartCluster,

    #[error("`mesostack start` starts the cluster, and `mesostack stop` stops all machines")]
    FinishStartOrStop,

    /// The text of an obstacle that prevents the problem's own remedy.
    #[error("{text}")]
    Refused { text: &'a str },

    #[error("`mesostack heal` creates it again once the cloud has expunged its earlier machine")]
    CreateMaster,

    #[error("`mesostack heal` creates it again")]
    CreateAgent,

    #[error(
        "if `mesostack logs {node}` gets no answer either, check the machine and its network in \
         CloudStack; `mesostack heal` replaces a master that stays away"
    )]
    CheckSilentMaster { node: &'a str },

    #[error(
        "bring these masters back, and they elect a leader by themselves. Unless a line below has the \
         cause, check their machines and their network in CloudStack. Use `mesostack recover` only if the \
         machines are lost for good"
    )]
    BringMastersBack,

    #[error(
        "unless a line below has the cause, run `mesostack doctor`: the address of this computer has to \
         be in `access.allow`, and slow masters need MESOSTACK_DEADLINE_FACTOR. \
         Otherwise check the masters' machines in CloudStack, and their router or security group"
    )]
    CheckAccess,

    #[error("`mesostack apply` continues the set-up")]
    ContinueSetUp,

    #[error(
        "most masters are lost: start this machine in the cloud first, so that `mesostack recover` saves \
         its data"
    )]
    StartMasterBeforeRecovery,

    #[error("most masters and their data are lost: {LOST_MASTERS_HELP}")]
    RecoverMasters,

    #[error(
        "`mesostack heal` restarts the service, or else replaces the node; `mesostack logs {node}` shows \
         why"
    )]
    RestartService { node: &'a str },

    #[error(
        "if it was interrupted, run the same `mesostack restore` again: ZooKeeper starts only when all \
         masters have the same data"
    )]
    RepeatRestore,

    #[error(
        "if the restore was interrupted, run the same `mesostack restore` again, or give the restore up \
         with `mesostack restore --app {application} --cancel`"
    )]
    RepeatOrCancelAppRestore { application: &'a str },

    #[error("if the restore was interrupted, `mesostack restore --app {application}` finishes the restore")]
    FinishAppRestore { application: &'a str },

    #[error(
        "deploy the definition with a constraint for an agent that has a data disk, which moves the volume there. \
         If the data needs no copy, add the label \"{VOLUMES_LABEL}\": \"{CACHE}\""
    )]
    MoveVolume,

    #[error(
        "let that framework create its volumes on agents with data disks, or give that agent's group a `data_disk`"
    )]
    MoveVolumeOfFramework,

    #[error(
        "`mesostack apply` adds the plugin. If that changes nothing, Marathon's log on that master has the compiler's error, and each start of Marathon compiles again"
    )]
    AddVolumePlacement,

    #[error(
        "`DELETE {wipe_path}` at Marathon's API gives the volume up for good, and starts the instance on an empty volume"
    )]
    WipeInstance { wipe_path: &'a str },

    #[error(
        "`DELETE {wipe_path}` at Marathon's API gives the volume up for good, and starts the instance on an empty volume. Then \
         `mesostack restore --app {application} --snapshot {snapshot}` fills that volume"
    )]
    WipeInstanceAndRestore { wipe_path: &'a str, application: &'a str, snapshot: &'a str },

    #[error(
        "`mesostack restore --app {application} --delete-replaced` lists all replaced data of that application, and deletes it"
    )]
    DeleteReplacedData { application: &'a str },

    #[error(
        "the agent returns with its tasks when its machine and the network work; \
         `mesostack replace {node}` gives the node a new machine"
    )]
    WaitForUnreachableAgent { node: &'a str },

    #[error("Mesos never accepts this agent again: `mesostack replace {node}` gives the node a new machine")]
    ReplaceGoneAgent { node: &'a str },

    #[error(
        "an agent has ten minutes to register again; `mesostack logs {node}` shows what the agent is \
         doing"
    )]
    WaitForRegistration { node: &'a str },

    #[error(
        "the agent's tasks move to other agents, and the move cannot be cancelled; `mesostack apply` \
         completes a removal that was interrupted"
    )]
    WaitForDrain,

    #[error(
        "Mesos' operator call REACTIVATE_AGENT for {id} returns it to service, and `mesostack start` \
         returns all agents; `mesostack replace {node}` gives the node a new machine"
    )]
    ReactivateAgent { node: &'a str, id: &'a str },

    #[error(
        "`mesostack plan` shows whether the file no longer has this node; otherwise stop the Mesos agent \
         on that machine"
    )]
    CheckUnexpectedAgent,

    #[error("wait up to a minute while the data is copied from the other masters")]
    WaitForCopy,

    #[error(
        "electing a leader needs a majority of the masters, and takes up to a minute: \
         `mesostack status --wait-healthy 2m` waits for the election"
    )]
    WaitForElection,

    #[error("this lasts some seconds after a change of leader: run `mesostack status` again")]
    AskAgain,

    #[error("`mesostack heal` starts a stopped ingress; `mesostack logs {node} --service ingress` shows why")]
    StartIngress { node: &'a str },

    #[error(
        "check the agents' machines and the network; Marathon replaces the tasks of an agent that stays \
         away"
    )]
    CheckAgents,

    #[error(
        "requests to the tasks of this agent can fail: check the network of its host, or move the agent \
         with `mesostack replace {node}`"
    )]
    CheckNetworkOfAgent { node: &'a str },

    #[error(
        "requests through this master can fail: check the network of its host, or move the master with \
         `mesostack replace {node}`"
    )]
    CheckNetworkOfMaster { node: &'a str },

    #[error(
        "the other masters serve meanwhile, and this master returns by itself: check its network, and \
         read `mesostack logs {node}`"
    )]
    CheckRefusingMaster { node: &'a str },

    #[error("`mesostack heal` or `mesostack apply` sets it up again")]
    SetUpAgain,

    #[error(
        "if your file is outdated, get the team's present mesostack.toml. Otherwise run `mesostack apply`"
    )]
    UpdateFileOrApply,

    #[error("run `mesostack apply` when the node answers")]
    ApplyWhenNodeAnswers,

    #[error(
        "run the interrupted command again. Any other change with `mesostack {command}` finishes the \
         interrupted change too"
    )]
    RepeatChange { command: &'a str },

    #[error(
        "`mesostack apply` gives the node the keys of `access.operators`. If the node admits no present \
         operator, `mesostack replace {node}` gives it a new machine"
    )]
    AdmitOperators { node: &'a str },

    #[error(
        "if the node has booted while its router was away, run \
         `mesostack ssh {node} --restore-host-key SHA256:…` with the fingerprint on its console. \
         Otherwise check the machine in CloudStack, and any port forwarding rule to it; \
         `mesostack replace {node}` gives the node a new machine"
    )]
    RestoreHostKey { node: &'a str },

    #[error("`mesostack ssh {node} -- sudo systemctl restart {unit}` starts it")]
    RestartUnit { node: &'a str, unit: &'a str },

    #[error(
        "`mesostack restore --disk {node}` brings the disk back from that snapshot. With --empty, the agent \
         gets an empty disk instead"
    )]
    RestoreDisk { node: &'a str },

    #[error(
        "CloudStack can recover a destroyed volume until it expunges the volume; otherwise \
         `mesostack restore --disk {node} --empty` gives the agent an empty disk"
    )]
    RecoverVolumeOrUseEmptyDisk { node: &'a str },

    #[error("`mesostack heal` attaches the disk again")]
    AttachDisk,

    #[error(
        "the events SNAPSHOT.CREATE in CloudStack have the reason. The next finished snapshot ends this \
         finding"
    )]
    ReadSnapshotEvents,

    #[error(
        "ask the cloud's administrator to remove that snapshot. It counts against the limits, and users cannot delete it"
    )]
    RemoveStuckSnapshot,

    #[error("`mesostack apply` with the team's present mesostack.toml sets the policy again")]
    SetSnapshotPolicy,

    #[error(
        "`mesostack plan` shows a missing policy. Otherwise read the events SNAPSHOT.CREATE in \
         CloudStack, and check the account's limits: the cloud takes no snapshot while the snapshots or \
         the secondary storage are used up"
    )]
    CheckSnapshotPolicy,

    #[error("`mesostack ssh {node} -- sudo du -xhd3 /var` shows what takes the space")]
    ShowDiskUse { node: &'a str },

    #[error(
        "`mesostack ssh {node} -- sudo du -xhd3 /var/lib/mesos/agent` shows what takes the space. A larger \
         `agent_data_disk` and `mesostack apply` enlarge the disk"
    )]
    ShowDataDiskUse { node: &'a str },

    #[error("`mesostack ssh {node} -- sudo du --inodes -d4 -t10000 /var` shows the folders with many files")]
    ShowInodeUse { node: &'a str },

    #[error("`mesostack apply` lets the masters delete Marathon's old versions; new masters would not help")]
    DeleteOldVersions,

    #[error(
        "`mesostack logs master-1 --service upkeep` shows the errors of the service that measures ZooKeeper and deletes old versions"
    )]
    CheckUpkeep,

    #[error(
        "set a larger `heap.{daemon}` in mesostack.toml, and run `mesostack apply`; new masters of the same size would not help"
    )]
    EnlargeHeap { daemon: &'a str },

    #[error("`mesostack logs {node}` shows more. The problem ends when the service has run for a while")]
    ReadLogOfExits { node: &'a str },

    #[error(
        "`mesostack ssh {node} -- timedatectl` shows whether its clock is synchronized, and \
         `mesostack ssh {node} -- sudo timedatectl set-ntp true` turns that on"
    )]
    SynchronizeClock { node: &'a str },

    #[error(
        "`mesostack rotate` issues new certificates; if `security.certificate` names your own \
         certificate, renew that file and run `mesostack apply`"
    )]
    RenewGatewayCertificate,

    #[error("`mesostack rotate` issues a new one")]
    IssueIngressCertificate,

    #[error("renew the file of entry {number} in `ingress.certificates`, and run `mesostack apply`")]
    RenewIngressCertificate { number: u32 },

    #[error(
        "the masters order again after a pause. The name has to lead to the cluster's address, and \
         `ingress.allow` has to admit the authority; `mesostack logs master-1 --service acme` shows the \
         orders of that master"
    )]
    WaitForNextOrder,

    #[error(
        "`mesostack heal` starts the tunnel, and gives a node that was away the present keys; \
         `mesostack logs {node} --service encryption` shows other causes"
    )]
    StartTunnel { node: &'a str },

    #[error("`mesostack plan` shows which nodes lack the newest image, and how to upgrade them")]
    ShowOutdatedImages,
}
