//! The kinds of steps that a plan consists of.
//!
//! The folders sort the steps by what they act on. Each file describes one kind of step, or a few that belong together: its
//! data, how plans and events show it, its phase and concurrency group, and how it is carried out.
//!
//! A new kind of step needs a file with a type that implements [`StepKind`], its two lines below (`mod` and the list), and the
//! place in the planner that adds it to a plan.

mod context;
mod destroy_protection;
mod effect;
mod expected_routines;
mod network_tags;
mod record_range;
mod repair_record;
#[cfg(test)]
mod tests;
mod wait;

/// Steps that take agents out of service, and move their tasks.
mod agents {
    pub(super) mod all_tasks;
    pub(super) mod departure;
    pub(super) mod drain;
    mod jobs;
    pub(super) mod lost_agent;
    pub(super) mod move_tasks;
    pub(super) mod move_volumes;
    mod new_id;
    pub(super) mod replace_agent;
    pub(super) mod spread;
    mod unmovable_tasks;
    mod volumes;

    use super::{Action, Check, Deadline, Effect, Line, Phase, RunContext, StepKind, StepResult, wait::Wait};
}

/// Steps for the network, its public addresses, the key pair, the affinity group and the security groups.
mod cloud {
    pub(super) mod acl_list;
    pub(super) mod adopt_network;
    pub(super) mod affinity_group;
    pub(super) mod existing_network;
    pub(super) mod given_address;
    pub(super) mod key_pair;
    pub(super) mod network;
    pub(super) mod own_address;
    pub(super) mod public_address;
    pub(super) mod records_written;
    pub(super) mod security_groups;

    use super::{Check, Deadline, Effect, Line, Phase, RunContext, StepKind, StepResult};
}

/// Steps for virtual machines and their disks.
mod machines {
    pub(super) mod create_machine;
    pub(super) mod data_disk;
    mod deployment;
    mod disk_copies;
    mod first_start;
    mod host_choice;
    mod reinstall;
    pub(super) mod remove_machine;
    pub(super) mod restore_disk;
    mod retire;
    mod shared_network;
    pub(super) mod snapshot;
    pub(super) mod start_machine;
    pub(super) mod stop_machine;
    pub(super) mod take_snapshot;
    pub(super) mod temporary_disk;
    pub(super) mod trial_deployment;
    mod user_data;

    use super::{
        Action, Check, Deadline, Deploy, Effect, Line, Phase, RunContext, StepKind, StepResult, context,
    };
}

/// Steps for the masters: their quorum, their leaders, and Marathon.
mod masters {
    pub(super) mod check_quorum;
    pub(super) mod configure_masters;
    mod ingress_drain;
    mod leader_change;
    pub(super) mod marathon;
    pub(super) mod node_firewalls;
    pub(super) mod outdated_logins;
    pub(super) mod registry;
    pub(super) mod remove_master;

    use super::{Check, Deadline, Effect, Line, Phase, RunContext, StepKind, StepResult};
}

/// Steps for all nodes: their configuration and their health.
mod nodes {
    pub(super) mod admission;
    pub(super) mod health;
    pub(super) mod host_keys;
    pub(super) mod hosts;
    pub(super) mod operators;
    pub(super) mod peers;
    mod secrets;
    pub(super) mod set_up;

    use super::{Check, Deadline, Effect, Line, Phase, RunContext, StepKind, StepResult, context};
}

/// Steps for the rules of the firewall, of port forwarding and of the load balancer.
mod rules {
    pub(super) mod admitted_sources;
    pub(super) mod firewall;
    pub(super) mod load_balancer;
    pub(super) mod own_rules;
    pub(super) mod port_forwarding;
    pub(super) mod unmanaged_rule;

    use super::{Effect, Line, RunContext, StepKind, StepResult};
}

use std::time::Duration;

use mesostack_messages::{events::Work, wait::Deadline};
use serde::{Serialize, Serializer};

use self::wait::Check;
use crate::engine::{ConcurrencyGroup, StepError};

pub(super) use self::{
    context::RunContext, machines::restore_disk::smaller_disk_remark, masters::outdated_logins::RuleMember,
};
pub use self::{effect::Effect, masters::configure_masters::Stage, rules::unmanaged_rule::RuleKind};
#[cfg(test)]
use crate::test_model::TestCloud;

/// The detail that events show for a finished step, if there is one.
type StepResult = Result<Option<String>, StepError>;

/// Describes and carries out one kind of step.
pub(super) trait StepKind: Serialize {
    /// The name of the kind in plans, events and journals. It is stored there: it never changes.
    const KIND: &'static str;

    /// The most serious effect of steps of this kind. The driver refuses a step whose effect the command does not allow.
    const EFFECT: Effect;
    /// The duration, or that of one of its parts, in estimates for a cloud without journals. The default is an API call
    /// and a short job.
    const TYPICAL_DURATION: Duration = Duration::from_millis(300);
    /// The phase that steps of this kind belong to.
    const PHASE: Phase = Phase::Infrastructure;
    /// The steps that this one shares a limit with.
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Unlimited;
    /// True if the step needs the operator's private key.
    const NEEDS_KEY: bool = false;

    /// The step's name in events, unique within a plan.
    fn name(&self) -> String;

    /// The line that a plan shows for the step. None for steps that a reader takes for granted: starting and setting up
    /// a new machine, waiting, writing tags.
    fn line(&self) -> Option<Line> {
        None
    }

    /// The reason for the step, where its line contains one.
    fn reason(&self) -> Option<&str> {
        None
    }

    /// The effect of the step. Only a kind whose steps differ in their effects implements this.
    fn effect(&self) -> Effect {
        Self::EFFECT
    }

    /// The phase that the step belongs to. Only a kind whose steps differ in their phase implements this.
    fn phase(&self) -> Phase {
        Self::PHASE
    }

    /// The machine that the step is about, if it is exactly one.
    fn host_name(&self) -> Option<&str> {
        None
    }

    /// The number of equal parts that the step does one after another, for estimates.
    fn parts(&self) -> Option<u32> {
        None
    }

    /// Carries the step out.
    ///
    /// # Errors
    /// The reason why the step failed.
    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult;

    /// Changes the planner's test model as the step would change the cloud.
    #[cfg(test)]
    fn simulate(&self, _cloud: &mut TestCloud<'_>) {}
}

/// Declares [`Action`] from the list of all kinds of steps, each after its module.
macro_rules! steps {
    ($($($module:ident)::+ => $step:ident,)*) => {
        $(pub(super) use self::$($module::)+$step;)*

        /// A step's kind and data. Ids are those that were known when the plan was made; what an earlier step creates
        /// is found by its name.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Action {
            $(#[doc = concat!("See [`", stringify!($step), "`].")] $step($step),)*
        }

        $(impl From<$step> for Action {
            fn from(step: $step) -> Self {
                Self::$step(step)
            }
        })*

        /// Evaluates an expression with the step, whatever its kind.
        macro_rules! with_step {
            ($action:expr, $binding:ident => $value:expr) => {
                match $action { $(Action::$step($binding) => $value,)* }
            };
        }

        /// Returns the typical duration of a kind of step, or of one of its parts.
        pub fn typical_duration(kind: &str) -> Option<Duration> {
            match kind {
                $($step::KIND => Some($step::TYPICAL_DURATION),)*
                _ => None,
            }
        }

        impl Action {
            /// The name of the kind in plans, events and journals.
            pub fn kind(&self) -> &'static str {
                match self { $(Self::$step(_) => $step::KIND,)* }
            }

            /// The steps that this one shares a limit with.
            pub(super) fn concurrency_group(&self) -> ConcurrencyGroup {
                match self { $(Self::$step(_) => $step::CONCURRENCY_GROUP,)* }
            }

            /// Returns whether the step needs the operator's private key.
            pub(super) fn needs_key(&self) -> bool {
                match self { $(Self::$step(_) => $step::NEEDS_KEY,)* }
            }

            /// Returns whether the step creates a machine.
            pub fn creates_machine(&self) -> bool {
                self.effect() == Effect::CreatesMachine
            }
        }

        impl Serialize for Action {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                match self {
                    $(Self::$step(step) => Tagged { kind: $step::KIND, step }.serialize(serializer),)*
                }
            }
        }
    };
}

steps! {
    cloud::network => AwaitNetwork,
    cloud::network => CreateNetwork,
    cloud::network => DeleteNetwork,
    cloud::existing_network => JoinNetwork,
    cloud::existing_network => LeaveNetwork,
    cloud::security_groups => JoinSharedNetwork,
    cloud::security_groups => ProvideSecurityGroup,
    cloud::security_groups => DeleteSecurityGroups,
    rules::admitted_sources => AdmitSources,
    rules::admitted_sources => RefuseSources,
    nodes::admission => ReachNodes,
    cloud::acl_list => ProvideAclList,
    cloud::acl_list => DeleteAclList,
    cloud::adopt_network => AdoptNetwork,
    rules::own_rules => OwnRules,
    network_tags => WriteTags,
    network_tags => RemoveNodeTags,
    network_tags => RemoveMasterTags,
    network_tags => MarkRestore,
    destroy_protection => PreventDestruction,
    destroy_protection => AllowDestruction,
    expected_routines => ExpectRoutine,
    record_range => RecordRange,
    repair_record => RepairRecord,
    cloud::key_pair => RegisterKeyPair,
    cloud::key_pair => DeleteKeyPair,
    cloud::affinity_group => CreateAffinityGroup,
    cloud::affinity_group => DeleteAffinityGroup,
    cloud::public_address => AcquireAddress,
    cloud::public_address => ReleaseAddress,
    cloud::own_address => AcquireOwnAddress,
    cloud::own_address => ReleaseOwnAddress,
    cloud::given_address => AcquireGivenAddress,
    cloud::given_address => ReserveAddress,
    rules::firewall => OpenPorts,
    rules::firewall => ClosePorts,
    rules::firewall => OpenEgress,
    rules::load_balancer => CreateLoadBalancerRule,
    rules::load_balancer => AssignLoadBalancerRule,
    rules::load_balancer => RemoveMember,
    rules::port_forwarding => CreatePortForwardingRule,
    rules::port_forwarding => DeletePortForwardingRule,
    rules::unmanaged_rule => RemoveRule,
    agents::drain => MarkPendingRemoval,
    agents::drain => Drain,
    masters::check_quorum => CheckQuorum,
    masters::remove_master => RemoveMaster,
    masters::node_firewalls => CloseFirewalls,
    machines::remove_machine => Discard,
    machines::remove_machine => Destroy,
    machines::create_machine => Deploy,
    machines::create_machine => Launch,
    machines::data_disk => CreateDataDisk,
    machines::data_disk => AttachDataDisk,
    machines::data_disk => DeleteDataDisk,
    machines::restore_disk => CopySnapshot,
    machines::restore_disk => SwitchDataDisk,
    machines::temporary_disk => CreateTemporaryDisk,
    machines::temporary_disk => AttachTemporaryDisk,
    machines::temporary_disk => DetachTemporaryDisk,
    machines::temporary_disk => DeleteTemporaryDisk,
    machines::snapshot => SetSnapshotPolicy,
    machines::snapshot => DeleteSnapshotPolicy,
    machines::take_snapshot => TakeSnapshot,
    machines::snapshot => MarkBackupFinished,
    machines::snapshot => DeleteSnapshot,
    agents::lost_agent => RemoveLostAgent,
    cloud::records_written => RecordsWritten,
    machines::start_machine => Start,
    masters::registry => InitializeRegistry,
    nodes::set_up => SetUp,
    masters::configure_masters => RollOut,
    nodes::health => AwaitHealth,
    nodes::health => MarkSetUp,
    nodes::host_keys => ReplaceHostKeys,
    nodes::hosts => WriteHosts,
    nodes::operators => AdmitOperators,
    nodes::peers => PublishPeers,
    agents::replace_agent => Leave,
    agents::replace_agent => RenewHostKey,
    agents::replace_agent => Return,
    agents::move_tasks => RestoreInstances,
    agents::spread => SpreadInstances,
    masters::marathon => SwitchMarathon,
    masters::outdated_logins => ExcludeMaster,
    agents::all_tasks => EndTasks,
    machines::stop_machine => Stop,
    agents::all_tasks => ResumeTasks,
    agents::all_tasks => AwaitService,
}

/// A step's data with the name of its kind.
#[derive(Serialize)]
struct Tagged<'a, T> {
    kind: &'static str,
    #[serde(flatten)]
    step: &'a T,
}

impl Action {
    /// The step's name in events, unique within a plan.
    pub fn name(&self) -> String {
        with_step!(self, step => step.name())
    }

    /// The line that a plan shows for the step; none for steps that a reader takes for granted.
    pub fn line(&self) -> Option<(Sign, String)> {
        let line = with_step!(self, step => step.line())?;
        Some((line.sign, line.text))
    }

    /// The reason for the step, where its line contains one.
    pub(super) fn reason(&self) -> Option<&str> {
        with_step!(self, step => step.reason())
    }

    /// The most serious change that the step makes.
    pub fn effect(&self) -> Effect {
        with_step!(self, step => step.effect())
    }

    /// The phase that the step belongs to.
    pub fn phase(&self) -> Phase {
        with_step!(self, step => step.phase())
    }

    /// The machine that the step is about, if it is exactly one.
    pub fn host_name(&self) -> Option<&str> {
        with_step!(self, step => step.host_name())
    }

    /// The number of equal parts that the step does one after another.
    pub(super) fn parts(&self) -> Option<u32> {
        with_step!(self, step => step.parts())
    }

    /// Carries the step out, and returns the detail that events show.
    ///
    /// # Errors
    /// The reason why the step failed.
    pub(super) async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        // On the heap: a run's future would otherwise have room for the largest step on the stack, many times.
        // An unoptimised build gives each arm its own room on the stack, so another function makes the future.
        fn start(
            step: &impl StepKind,
            run: &RunContext<'_>,
            work: &Work,
        ) -> impl Future<Output = StepResult> {
            Box::pin(step.run(run, work))
        }
        with_step!(self, step => start(step, run, work).await)
    }

    /// Changes the planner's test model as the step would change the cloud.
    #[cfg(test)]
    pub(super) fn simulate(&self, cloud: &mut TestCloud<'_>) {
        with_step!(self, step => step.simulate(cloud))
    }
}

/// The line that a plan shows for a step.
pub(super) struct Line {
    sign: Sign,
    text: String,
}

impl Line {
    fn add(text: String) -> Self {
        Self { sign: Sign::Add, text }
    }

    fn change(text: String) -> Self {
        Self { sign: Sign::Change, text }
    }

    fn remove(text: String) -> Self {
        Self { sign: Sign::Remove, text }
    }
}

/// A sign that says whether something is added, changed or removed, or exists without being managed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize)]
pub enum Sign {
    /// `+`
    #[serde(rename = "+")]
    Add,
    /// `~`
    #[serde(rename = "~")]
    Change,
    /// `-`
    #[serde(rename = "-")]
    Remove,
    /// `?`
    #[serde(rename = "?")]
    Unmanaged,
}

impl Sign {
    /// The character that a plan shows.
    pub fn as_char(self) -> char {
        match self {
            Self::Add => '+',
            Self::Change => '~',
            Self::Remove => '-',
            Self::Unmanaged => '?',
        }
    }
}

/// A part of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// Work in the cloud.
    Infrastructure,
    /// Work on the nodes.
    Nodes,
    /// Removing the cluster.
    Destruction,
}

impl Phase {
    /// The phase's name in events.
    pub fn name(self) -> &'static str {
        match self {
            Self::Infrastructure => "infrastructure",
            Self::Nodes => "nodes",
            Self::Destruction => "destroy",
        }
    }
}
