//! The public items of b7d20c18. scripts/released_items.py has generated this file, which only has to compile.
#![allow(warnings, clippy::all, reason = "the items are named and not used")]

fn any<T>() -> T { loop {} }

mod mesostack_paths { use mesostack::{counted, parent_folder, shortened}; }
mod mesostack_adopt_paths { use mesostack::adopt::{Difference, GivenHostKey, Instance, InvalidGivenHostKey, KnownHosts, Proposal,
    ProposedNode, StateError, TerraformState, fits_into_tag, propose}; }
mod mesostack_apps_paths { use mesostack::apps::{Action, Change, Client, Definition, DeploymentState, Difference, FollowedReaders,
    GatewayLogin, Job, JobState, Line, LogReader, Observations, Planned, PlannedCalls, Progress, Stream, Task, TaskUsage, Verdict, Version,
    exec_command, read_definitions}; }
mod mesostack_backup_paths { use mesostack::backup::{Backup, BackupSource, Change, Comparison, Contents, Definitions, Error, Manifest,
    MarathonPart, Masters, Merge, Readiness, Restore, RestoreTarget, Restored, Summary, Taken, Taking, ZooKeeperPart, check_masters,
    compare, default_name, merge, send}; }
mod mesostack_cluster_paths { use mesostack::cluster::{Action, AdoptedNode, AffinityGroup, Allowance, Applied, Catalogue, ChangedFact,
    ChangesOfOthers, Context, DataDisk, DataDisks, Desired, DetachedJob, Difference, DiskOfferingChoice, Drift, EgressRule, Endpoint, Error,
    Failure, FirewallRule, FoundVolumes, GivenAddress, HasName, InstanceLoss, LARGEST_SAVED_PLAN, LimitedResource, Limits, LoadBalancerRule,
    LossCause, MachineState, MissingNode, MoveOptions, NameIndex, Network, NetworkChoice, NetworkState, Observed, Obstacle, OfferedSizes,
    OpenPortRange, OperatorKey, Output, PLAN_VERSION, PersistentVolume, Phase, Plan, PortForwardingRule, PublicAddress, Quota, RecordCopy,
    Removed, RequestedChanges, ResourceRef, Resources, RuleKind, RulesBeingRemoved, SavedPlan, SavedPlanError, ServiceEffects, Sign, Size,
    Stage, Step, StepError, Surroundings, Tier, Totals, Unfinished, UserResources, Validation, VirtualMachine, VolumeLoss, VolumeSearch,
    VolumesAtRisk, WantedLoadBalancerRule, WantedMachine, after_adoption, after_masters_removal, apply, find_key, find_or_make_key,
    find_zone, has_lost_masters, host_key_tag, in_project, inspect, interface_url, is_network_of, obstacles_error, output, plan,
    plan_adoption, plan_agent_replacements, plan_destruction, plan_keeping_marathon, plan_marathon, plan_masters_removal,
    plan_record_repair, plan_recovery_end, typical_duration, validate}; }
mod mesostack_cluster_lease_paths { use mesostack::cluster::lease::{DEFAULT_DURATION, HeldLease, Holder, Lease, LeaseError, LeaseEvent,
    LeaseRequest, MIN_DURATION, ReleaseOutcome, acquire, current, format_time}; }
mod mesostack_config_paths { use mesostack::config::{Access, Acme, AddedFile, AddedPackage, Additions, AgentAccess, AgentGroup,
    AntiAffinity, Archive, Bootstrap, BuildAccess, CLUSTERD_KEY_FINGERPRINT, CertificateCopies, Cloud, Cluster, ContainerImage, Credentials,
    CustomSize, Daemons, Deadlines, DiskSize, Document, Error, FlagValues, GivenCertificate, Image, Ingress, Invalid, InvalidDiskSize,
    InvalidNodeName, LocalFiles, Logs, MARATHON_PORT, MESOS_PORT, Measures, Mistake, Network, Node, NodeName, Operator, PackageSource,
    Packages, Parallel, Problem, ProgramFlags, RegistryLogins, Role, Security, Setting, Source, Spec, SyslogServer, TaskFeatures, Tasks,
    Variables, Warning, decode_text, expand_path, login_of, read_text, without_passwords}; }
mod mesostack_events_paths { use mesostack::events::{Event, GraphStep, Listener, NullListener, Outcome, RunInfo, SCHEMA, Steps, StopReason,
    TeeListener, Work}; }
mod mesostack_export_paths { use mesostack::export::{Export, Format, alerts, dashboard, shell_quote}; }
mod mesostack_heal_paths { use mesostack::heal::{Ailment, Case, HealOverview, Healed, Healer, History, LOST_MASTERS, Next, NodeFault,
    Overview, Repair, ailments, given_up_text, keep_running_image, next, node_faults, steps}; }
mod mesostack_image_paths { use mesostack::image::{Builder, Built, Error, Release, Result}; }
mod mesostack_image_build_paths { use mesostack::image::build::{AskOperator, BuildId, Builder, Built, Failure, InvalidBuildId,
    MachineAccess, OnError, OnLine, Options, Purpose, ScriptOutcome, Shell, Ssh}; }
mod mesostack_image_catalogue_paths { use mesostack::image::catalogue::{Image, delete, find_image, labels, list, outdated}; }
mod mesostack_image_leftover_paths { use mesostack::image::leftover::{Kind, LeftoverResource, Leftovers, RemovalOutcome, find, remove}; }
mod mesostack_image_manifest_paths { use mesostack::image::manifest::{Head, Label, Manifest, PATH}; }
mod mesostack_image_package_source_paths { use mesostack::image::package_source::{Findings, check}; }
mod mesostack_image_recipe_paths { use mesostack::image::recipe::{Additions, BuildContext, CLUSTERD_KEY_FINGERPRINT, File, MANIFEST, Recipe,
    ResolvedPackages, STANDIN_VARIABLE, Step, quote}; }
mod mesostack_image_validate_paths { use mesostack::image::validate::{against_cloud, against_zone, recipe, with_package_source}; }
mod mesostack_import_paths { use mesostack::import::{ApiKeys, Choice, Environment, Error, Place, Proposal, ProposedValue, Question, Remark,
    Sources, UnusableKeys, balancing_tier, base_templates, default_login, existing_networks, import, import_cmk, is_network_of,
    network_offerings, service_offerings, tier_offerings, tier_range, to_toml, vpcs, zones}; }
mod mesostack_inventory_paths { use mesostack::inventory::{ClusterSummary, KeptDisk, LeftNetwork, cluster_of, clusters, kept_disks,
    left_networks}; }
mod mesostack_key_pair_paths { use mesostack::key_pair::{Error, KeyOrigin, KeyPair, create, delete, find, list, register, users}; }
mod mesostack_node_paths { use mesostack::node::{Absence, AccessError, AgentState, AgentStatus, AgentUse, ApplicationCause,
    ApplicationProblem, ApplicationRoutes, AuditFacts, AuditProblem, Cause, ChangeOutcome, Condition, Configuration, DisconnectedFramework,
    DrainOutcome, DrainedAgent, EndingCandidates, Ensemble, Error, Facts, FailingService, File, FrameworkVolumes, GATEWAY_USER,
    GatewayStatus, Health, IngressReport, LoggedChange, LoginResults, LostAgent, MarathonStatus, MasterStatus, Members, NodeEndpoint, Nodes,
    PeerList, Problem, RefusedLogin, ReportWait, ResourceUse, RoleChange, RoleConflict, SecretPart, Service, SetUp, SimulatedNodes,
    SshNodes, Status, StoredRoles, TASK_SECRETS_FOLDER, Tunnel, Unit, Usage, WorkloadChange, Workloads, ZooKeeperData, ZooKeeperRole,
    ZooKeeperStatus, access_script, application_problems, audit_script, certificate_problems, condition_problems, conditions, host_name,
    host_name_of, image_problem, ingress_remarks, judge, marathon_role, move_applications, protect_election_script, quote, read_failures,
    registry, render, render_with_ensemble, replaced_flags, restart_script, set_up, status, stopped_services, units, usage, user_data}; }
mod mesostack_operations_paths { use mesostack::operations::{CONFIRMATION_TIMEOUT, Command, DeadlinePassed, ErrorContext, HEALTH_INTERVAL,
    HEALTH_TIMEOUT, Interrupted, Inventory, Journal, KnownCloud, OBSERVE_TIMEOUT, Operation, Planned, Refusal, Services, SimulatedMachines,
    TimeBudget, UserError, allowed_networks_hint, cancellable, check_machines_are_real, check_obstacles, observe_existing, release_lease}; }
mod mesostack_operations_apply_paths { use mesostack::operations::apply::{ApplyOutcome, ApplyRequest, Outcome, Request, apply, apply_plan,
    preview, saved_plan}; }
mod mesostack_operations_heal_paths { use mesostack::operations::heal::{Ailment, Case, HealOverview, Healed, Healer, History, LOST_MASTERS,
    Next, NodeFault, Overview, Repair, ailments, given_up_text, keep_running_image, next, node_faults, steps}; }
mod mesostack_operations_logins_paths { use mesostack::operations::logins::{LoginChange, change_logins}; }
mod mesostack_operations_protect_paths { use mesostack::operations::protect::{Change, Protected, protect}; }
mod mesostack_operations_recover_paths { use mesostack::operations::recover::{RecoverRequest, Recovered, Request, recover, recover_tags}; }
mod mesostack_operations_renew_paths { use mesostack::operations::renew::{Renewal, renew}; }
mod mesostack_operations_restore_paths { use mesostack::operations::restore::{LONGEST, Request, RestoreRequest, Restored, Sent, read_backup,
    restore, restore_applications}; }
mod mesostack_operations_task_secrets_paths { use mesostack::operations::task_secrets::{put_secret}; }
mod mesostack_operations_upgrade_paths { use mesostack::operations::upgrade::{Batch, Command, Error, MarathonChange, MaxUnavailable,
    NoCapacity, Options, Overview, Request, Rounds, Upgrade, UpgradeOverview, UpgradeRequest, Upgraded, preview, previous_image, upgrade}; }
mod mesostack_permissions_paths { use mesostack::permissions::{CLUSTER, DATA_DISKS, GIVEN_ADDRESS, IMAGE, VPC}; }
mod mesostack_protection_paths { use mesostack::protection::{DataAccess, Goal, InvalidLoginGroup, InvalidLoginName, InvalidProtection,
    Login, LoginChanges, LoginGroup, LoginKind, LoginName, Logins, Passwords, Protection, SecretName, Secrets, TaskSecret, TaskSecrets,
    Transition, UnreadableSecrets}; }
mod mesostack_timeline_paths { use mesostack::timeline::{Ended, Estimate, Job, JournalWriter, Journals, Kind, PathReason, PathStep,
    RUNS_KEPT, Record, RecordedRun, Recorder, RoughDuration, Step, StepDurations, StepEnd, StepRemaining, Summary, Wait, critical_path,
    html, path_duration, remaining_time, svg}; }
mod mesostack_transfer_paths { use mesostack::transfer::{Count, Download, Error, NodeSelection, Place, Upload, download, upload}; }
mod mesostack_upgrade_paths { use mesostack::upgrade::{Batch, Command, Error, MarathonChange, MaxUnavailable, NoCapacity, Options, Overview,
    Request, Rounds, Upgrade, UpgradeOverview, UpgradeRequest, Upgraded, preview, previous_image, upgrade}; }
mod mesostack_verify_paths { use mesostack::verify::{Check, CheckName, CheckOutcome, DEFAULT_IMAGE, Error, Outcome, Report, Request,
    VerifyRequest, verify}; }
fn mesostack_adopt_Difference() { use mesostack::adopt::Difference as X; _ = matches!(any::<X>(), X { path: _, message: _ }); }
fn mesostack_adopt_GivenHostKey() { use mesostack::adopt::GivenHostKey as X; _ = matches!(any::<X>(), X { node: _, .. }); _ = X::key; _ =
    X::matches; }
fn mesostack_adopt_Instance() { use mesostack::adopt::Instance as X; _ = matches!(any::<X>(), X { id: _, resource: _ }); }
fn mesostack_adopt_InvalidGivenHostKey() { use mesostack::adopt::InvalidGivenHostKey as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_adopt_KnownHosts() { use mesostack::adopt::KnownHosts as X; _ = matches!(any::<X>(), X { files: _ }); _ = X::of_user; _ =
    X::find; }
fn mesostack_adopt_Proposal() { use mesostack::adopt::Proposal as X; _ = matches!(any::<X>(), X { cluster: _, network: _, public_address: _,
    nodes: _, differences: _, left_alone: _, obstacles: _, next_plan: _ }); _ = X::adopted_nodes; }
fn mesostack_adopt_ProposedNode() { use mesostack::adopt::ProposedNode as X; _ = matches!(any::<X>(), X { name: _, machine: _, address: _,
    ssh_port: _ }); }
fn mesostack_adopt_StateError() { use mesostack::adopt::StateError as X; _ = matches!(any::<X>(), X::Unreadable { path: _, source: _ } |
    X::Invalid { path: _, line: _ } | X::UnknownVersion { path: _, version: _ } | X::Encrypted { path: _ } | X::Remote { path: _ } |
    X::NoMachines { path: _ }); }
fn mesostack_adopt_TerraformState() { use mesostack::adopt::TerraformState as X; _ = matches!(any::<X>(), X { networks: _, instances: _ });
    _ = X::read; }
fn mesostack_apps_Action() { use mesostack::apps::Action as X; _ = matches!(any::<X>(), X::Create { .. } | X::Change { .. } | X::Restart {
    .. } | X::Remove { .. } | X::None { .. }); }
fn mesostack_apps_Change() { use mesostack::apps::Change as X; _ = matches!(any::<X>(), X { id: _, kind: _, action: _, differences: _,
    remarks: _, destroys_volumes: _ }); _ = X::is_removal; _ = X::is_of_group; _ = X::has_effect; _ = X::restarts_tasks; }
fn mesostack_apps_Client() { use mesostack::apps::Client as X; _ = matches!(any::<X>(), X { .. }); _ = X::plan_deployment; _ =
    X::plan_scaling; _ = X::plan_scale; _ = X::plan_restart; _ = X::plan_rollback; _ = X::plan_removal; _ = X::definition; _ =
    X::versions(any(), any(), |_, _| any()); _ = X::connect; _ = X::with_connection; _ = X::log_in; _ = X::routes; _ = X::nodes; _ =
    X::masters; _ = X::reconnect; _ = X::list; _ = X::find; _ = X::problem; _ = X::disconnected_framework; _ = X::end_framework; _ =
    X::check; _ = X::send; _ = X::tasks; _ = X::working_definitions; _ = X::plan_return; _ = X::usage; }
fn mesostack_apps_Definition() { use mesostack::apps::Definition as X; _ = matches!(any::<X>(), X { kind: _, id: _, json: _ }); _ =
    X::members; }
fn mesostack_apps_DeploymentState() { use mesostack::apps::DeploymentState as X; _ = matches!(any::<X>(), X::Waiting { 0: _ } | X::Done { ..
    } | X::Failed { 0: _ } | X::Replaced { 0: _ }); }
fn mesostack_apps_Difference() { use mesostack::apps::Difference as X; _ = matches!(any::<X>(), X { field: _, from: _, to: _ }); }
fn mesostack_apps_FollowedReaders() { use mesostack::apps::FollowedReaders as X; _ = matches!(any::<X>(), X { .. }); _ = X::note_tasks; _ =
    X::take_due; _ = X::put; }
fn mesostack_apps_GatewayLogin() { use mesostack::apps::GatewayLogin as X; _ = matches!(any::<X>(), X { .. }); _ = X::new; _ = X::read; _ =
    X::to_text; _ = X::host; }
fn mesostack_apps_Job() { use mesostack::apps::Job as X; _ = matches!(any::<X>(), X { definition: _, .. }); _ = X::new; _ = X::observe; _ =
    X::remove; }
fn mesostack_apps_JobState() { use mesostack::apps::JobState as X; _ = matches!(any::<X>(), X::Waiting { 0: _ } | X::Running { .. } |
    X::Exited { 0: _ } | X::Lost { 0: _ }); }
fn mesostack_apps_Line() { use mesostack::apps::Line as X; _ = matches!(any::<X>(), X { task: _, host: _, stream: _, text: _ }); _ =
    X::is_warning_of_mesos; }
fn mesostack_apps_LogReader() { use mesostack::apps::LogReader as X; _ = matches!(any::<X>(), X { task: _, .. }); _ = X::new; _ = X::read; _
    = X::take_gap; }
fn mesostack_apps_Observations() { use mesostack::apps::Observations as X; _ = matches!(any::<X>(), X { last_problem: _, .. }); _ =
    X::observe; }
fn mesostack_apps_Planned() { use mesostack::apps::Planned as X; _ = matches!(any::<X>(), X { changes: _, .. }); _ = X::check_removals; }
fn mesostack_apps_Stream() { use mesostack::apps::Stream as X; _ = matches!(any::<X>(), X::Stdout { .. } | X::Stderr { .. }); _ = X::name; }
fn mesostack_apps_Task() { use mesostack::apps::Task as X; _ = matches!(any::<X>(), X { name: _, host: _, on_agent: _, .. }); _ =
    X::is_called; }
fn mesostack_apps_TaskUsage() { use mesostack::apps::TaskUsage as X; _ = matches!(any::<X>(), X { id: _, task: _, host: _, cpus_used: _,
    cpus_reserved: _, cpu_seconds: _, mem_used_bytes: _, mem_reserved_bytes: _, .. }); }
fn mesostack_apps_Version() { use mesostack::apps::Version as X; _ = matches!(any::<X>(), X { version: _, differences: _, json: _ }); }
fn mesostack_backup_Backup() { use mesostack::backup::Backup as X; _ = matches!(any::<X>(), X { manifest: _, definitions: _, contents: _ });
    _ = X::read; }
fn mesostack_backup_BackupSource() { use mesostack::backup::BackupSource as X; _ = matches!(any::<X>(), X { cluster: _, nodes: _, masters:
    _, listener: _ }); _ = X::take; _ = X::take_without_quorum; }
fn mesostack_backup_Change() { use mesostack::backup::Change as X; _ = matches!(any::<X>(), X { id: _, replaces: _, .. }); }
fn mesostack_backup_Comparison() { use mesostack::backup::Comparison as X; _ = matches!(any::<X>(), X { missing: _, different: _, newer: _
    }); }
fn mesostack_backup_Contents() { use mesostack::backup::Contents as X; _ = matches!(any::<X>(), X { last_transaction: _, nodes: _,
    ephemeral_nodes: _, paths: _, .. }); }
fn mesostack_backup_Definitions() { use mesostack::backup::Definitions as X; _ = matches!(any::<X>(), X { groups: _, apps: _, pods: _ }); _
    = X::read; _ = X::accepted_by; }
fn mesostack_backup_Error() { use mesostack::backup::Error as X; _ = matches!(any::<X>(), X::Local { path: _, source: _ } | X::NotABackup {
    path: _, reason: _ } | X::WouldOverwrite { path: _ } | X::Newer { path: _, found: _ } | X::Damaged { path: _, reason: _ } | X::TooLarge
    { path: _ } | X::NoLeader { .. } | X::Incomplete { 0: _ } | X::Transfer { 0: _ } | X::Node { 0: _ } | X::Daemon { 0: _ } | X::Late {
    what: _, waited: _ }); }
fn mesostack_backup_Manifest() { use mesostack::backup::Manifest as X; _ = matches!(any::<X>(), X { version: _, mesostack: _, cluster: _,
    created: _, zookeeper: _, marathon: _, files: _, .. }); }
fn mesostack_backup_MarathonPart() { use mesostack::backup::MarathonPart as X; _ = matches!(any::<X>(), X { version: _, framework_id: _,
    applications: _, pods: _, groups: _ }); }
fn mesostack_backup_Masters<X: mesostack::backup::Masters>() { _ = X::status_of; _ = X::zookeeper_state; _ = X::node_counts; _ =
    X::marathon; _ = X::run_script; _ = X::stream_script; _ = X::upload; }
fn mesostack_backup_Merge() { use mesostack::backup::Merge as X; _ = matches!(any::<X>(), X { changes: _, kept: _ }); }
fn mesostack_backup_Readiness() { use mesostack::backup::Readiness as X; _ = matches!(any::<X>(), X { is_interrupted: _, .. }); }
fn mesostack_backup_Restore() { use mesostack::backup::Restore as X; _ = matches!(any::<X>(), X { nodes: _, masters: _, listener: _ }); _ =
    X::prepare; _ = X::send; _ = X::replace; }
fn mesostack_backup_RestoreTarget() { use mesostack::backup::RestoreTarget as X; _ = matches!(any::<X>(), X { nodes: _, masters: _,
    listener: _ }); _ = X::prepare; _ = X::send; _ = X::replace; }
fn mesostack_backup_Restored() { use mesostack::backup::Restored as X; _ = matches!(any::<X>(), X { differences: _ }); }
fn mesostack_backup_Summary() { use mesostack::backup::Summary as X; _ = matches!(any::<X>(), X { .. }); _ = X::of; _ = X::text; }
fn mesostack_backup_Taken() { use mesostack::backup::Taken as X; _ = matches!(any::<X>(), X { file: _, bytes: _, manifest: _ }); }
fn mesostack_backup_Taking() { use mesostack::backup::Taking as X; _ = matches!(any::<X>(), X { cluster: _, nodes: _, masters: _, listener:
    _ }); _ = X::take; _ = X::take_without_quorum; }
fn mesostack_backup_ZooKeeperPart() { use mesostack::backup::ZooKeeperPart as X; _ = matches!(any::<X>(), X { version: _, last_transaction:
    _, nodes: _, ephemeral_nodes: _ }); }
fn mesostack_cluster_Action() { use mesostack::cluster::Action as X; _ = matches!(any::<X>(), X::AwaitNetwork { 0: _ } | X::CreateNetwork {
    0: _ } | X::DeleteNetwork { 0: _ } | X::JoinNetwork { 0: _ } | X::LeaveNetwork { 0: _ } | X::ProvideAclList { 0: _ } | X::DeleteAclList
    { 0: _ } | X::AdoptNetwork { 0: _ } | X::OwnRules { 0: _ } | X::WriteTags { 0: _ } | X::RemoveNodeTags { 0: _ } | X::RemoveMasterTags {
    0: _ } | X::RepairRecord { 0: _ } | X::RegisterKeyPair { 0: _ } | X::DeleteKeyPair { 0: _ } | X::CreateAffinityGroup { 0: _ } |
    X::DeleteAffinityGroup { 0: _ } | X::AcquireAddress { 0: _ } | X::ReleaseAddress { 0: _ } | X::AcquireOwnAddress { 0: _ } |
    X::ReleaseOwnAddress { 0: _ } | X::AcquireGivenAddress { 0: _ } | X::ReserveAddress { 0: _ } | X::OpenPorts { 0: _ } | X::ClosePorts {
    0: _ } | X::OpenEgress { 0: _ } | X::CreateLoadBalancerRule { 0: _ } | X::AssignLoadBalancerRule { 0: _ } | X::RemoveMember { 0: _ } |
    X::CreatePortForwardingRule { 0: _ } | X::DeletePortForwardingRule { 0: _ } | X::RemoveRule { 0: _ } | X::MarkPendingRemoval { 0: _ } |
    X::Drain { 0: _ } | X::CheckQuorum { 0: _ } | X::RemoveMaster { 0: _ } | X::Discard { 0: _ } | X::Destroy { 0: _ } | X::Deploy { 0: _ }
    | X::Launch { 0: _ } | X::CreateDataDisk { 0: _ } | X::AttachDataDisk { 0: _ } | X::DeleteDataDisk { 0: _ } | X::RemoveLostAgent { 0: _
    } | X::RecordsWritten { 0: _ } | X::Start { 0: _ } | X::InitializeRegistry { 0: _ } | X::SetUp { 0: _ } | X::RollOut { 0: _ } |
    X::AwaitHealth { 0: _ } | X::MarkSetUp { 0: _ } | X::WriteHosts { 0: _ } | X::AdmitOperators { 0: _ } | X::PublishPeers { 0: _ } |
    X::Leave { 0: _ } | X::RenewHostKey { 0: _ } | X::Return { 0: _ } | X::RestoreInstances { 0: _ } | X::SpreadInstances { 0: _ } |
    X::SwitchMarathon { 0: _ } | X::ExcludeMaster { 0: _ }); _ = X::kind; _ = X::name; _ = X::line; _ = X::phase; _ = X::host_name; }
fn mesostack_cluster_AdoptedNode() { use mesostack::cluster::AdoptedNode as X; _ = matches!(any::<X>(), X { name: _, machine: _ }); }
fn mesostack_cluster_AffinityGroup() { use mesostack::cluster::AffinityGroup as X; _ = matches!(any::<X>(), X { id: _, name: _, managed: _
    }); }
fn mesostack_cluster_Allowance() { use mesostack::cluster::Allowance as X; _ = matches!(any::<X>(), X { account: _, is_project: _, quotas:
    _, free_address: _, remarks: _ }); }
fn mesostack_cluster_Applied() { use mesostack::cluster::Applied as X; _ = matches!(any::<X>(), X { public_address: _, steps: _, seconds: _,
    calls: _, polls: _, jobs: _, calls_by_command: _ }); }
fn mesostack_cluster_Catalogue() { use mesostack::cluster::Catalogue as X; _ = matches!(any::<X>(), X { zone: _, network_offering: _,
    egress_allowed: _, offerings: _, sizes: _, offered_sizes: _, template: _, passed_over: _, template_sizes: _, fixed_sizes: _,
    task_features: _, marathon_versions: _, without_wireguard: _, problems: _ }); }
fn mesostack_cluster_ChangedFact() { use mesostack::cluster::ChangedFact as X; _ = matches!(any::<X>(), X { what: _, then: _, now: _ }); }
fn mesostack_cluster_ChangesOfOthers() { use mesostack::cluster::ChangesOfOthers as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_cluster_Context() { use mesostack::cluster::Context as X; _ = matches!(any::<X>(), X { client: _, desired: _, observed: _,
    nodes: _, listener: _, stop: _, deadline: _, limits: _ }); }
fn mesostack_cluster_DataDisk() { use mesostack::cluster::DataDisk as X; _ = matches!(any::<X>(), X { reference: _, size_gib: _, machine: _,
    is_machine_destroyed: _, is_tagged: _, is_new: _ }); }
fn mesostack_cluster_DataDisks() { use mesostack::cluster::DataDisks as X; _ = matches!(any::<X>(), X { by_agent: _, duplicates: _,
    of_others: _, conflicts: _, unreadable_tags: _, protected: _, offerings: _ }); }
fn mesostack_cluster_Desired() { use mesostack::cluster::Desired as X; _ = matches!(any::<X>(), X { spec: _, key: _, changes: _, moves: _,
    affinity_group: _, open_ports: _, load_balancer_rules: _, machines: _ }); _ = X::existing; _ = X::with_moves; _ = X::of; _ =
    X::with_changes; _ = X::with_existing_agents; _ = X::agents; _ = X::protection; _ = X::node; _ = X::cluster; }
fn mesostack_cluster_DetachedJob() { use mesostack::cluster::DetachedJob as X; _ = matches!(any::<X>(), X { step: _, command: _, job: _ });
    }
fn mesostack_cluster_Difference() { use mesostack::cluster::Difference as X; _ = matches!(any::<X>(), X { file: _, cloud: _, new_steps: _,
    dropped_steps: _, changed_steps: _, versions: _ }); _ = X::is_empty; }
fn mesostack_cluster_DiskOfferingChoice() { use mesostack::cluster::DiskOfferingChoice as X; _ = matches!(any::<X>(), X { reference: _,
    is_custom: _ }); }
fn mesostack_cluster_Drift() { use mesostack::cluster::Drift as X; _ = matches!(any::<X>(), X { sign: _, what: _, note: _, holds_up: _ }); }
fn mesostack_cluster_EgressRule() { use mesostack::cluster::EgressRule as X; _ = matches!(any::<X>(), X { id: _, allows_all: _,
    open_protocol: _, text: _ }); }
fn mesostack_cluster_Endpoint() { use mesostack::cluster::Endpoint as X; _ = matches!(any::<X>(), X { name: _, host_name: _, user: _,
    ssh_port: _, address: _, group: _ }); }
fn mesostack_cluster_Error() { use mesostack::cluster::Error as X; _ = matches!(any::<X>(), X::KeysRejected { 0: _ } | X::ListFailed { 0: _
    } | X::DuplicateNetworks { cluster: _, first: _, second: _ }); }
fn mesostack_cluster_Failure() { use mesostack::cluster::Failure as X; _ = matches!(any::<X>(), X { step: _, error: _ }); _ =
    X::may_be_blocked; }
fn mesostack_cluster_FirewallRule() { use mesostack::cluster::FirewallRule as X; _ = matches!(any::<X>(), X { id: _, open_ports: _,
    listed_sources: _, text: _ }); }
fn mesostack_cluster_FoundVolumes() { use mesostack::cluster::FoundVolumes as X; _ = matches!(any::<X>(), X { loss: _, remark: _ }); }
fn mesostack_cluster_GivenAddress() { use mesostack::cluster::GivenAddress as X; _ = matches!(any::<X>(), X::Free { 0: _ } | X::Reserved {
    0: _ } | X::InLeftNetwork { id: _, has_router: _ } | X::InOtherNetwork { 0: _ } | X::Unavailable { .. }); }
fn mesostack_cluster_HasName<X: mesostack::cluster::HasName>() { _ = X::name; }
fn mesostack_cluster_InstanceLoss() { use mesostack::cluster::InstanceLoss as X; _ = matches!(any::<X>(), X { application: _, cause: _,
    instances: _, agents: _ }); }
fn mesostack_cluster_LimitedResource() { use mesostack::cluster::LimitedResource as X; _ = matches!(any::<X>(), X::Machines { .. } |
    X::Volumes { .. } | X::Processors { .. } | X::Memory { .. } | X::PrimaryStorage { .. } | X::Networks { .. } | X::Addresses { .. } |
    X::Templates { .. }); }
fn mesostack_cluster_Limits() { use mesostack::cluster::Limits as X; _ = matches!(any::<X>(), X { short_job: _, long_job: _, network: _,
    set_up: _, health: _, drain: _, grace: _, machines: _, nodes: _ }); _ = X::group_limits; _ = X::with_max_grace; }
fn mesostack_cluster_LoadBalancerRule() { use mesostack::cluster::LoadBalancerRule as X; _ = matches!(any::<X>(), X { id: _, address: _,
    public_port: _, private_port: _, is_tcp: _, sources: _, members: _ }); }
fn mesostack_cluster_LossCause() { use mesostack::cluster::LossCause as X; _ = matches!(any::<X>(), X::NoRoom { .. } | X::PersistentVolume {
    .. } | X::NoExtraInstance { .. } | X::Incomplete { .. }); }
fn mesostack_cluster_MachineState() { use mesostack::cluster::MachineState as X; _ = matches!(any::<X>(), X::Running { .. } | X::Stopped {
    .. } | X::Changing { .. } | X::Failed { .. } | X::BeingDestroyed { .. }); }
fn mesostack_cluster_MissingNode() { use mesostack::cluster::MissingNode as X; _ = matches!(any::<X>(), X { node: _, why: _ }); }
fn mesostack_cluster_MoveOptions() { use mesostack::cluster::MoveOptions as X; _ = matches!(any::<X>(), X { surge: _, allows_outage: _, ..
    }); _ = X::new; }
fn mesostack_cluster_NameIndex() { use mesostack::cluster::NameIndex as X; _ = matches!(any::<X::<mesostack::cluster::VirtualMachine>>(), X
    { .. }); _ = X::<mesostack::cluster::VirtualMachine>::find_by_name; _ = X::<mesostack::cluster::VirtualMachine>::push; _ =
    X::<mesostack::cluster::VirtualMachine>::retain(any(), |_| any()); }
fn mesostack_cluster_Network() { use mesostack::cluster::Network as X; _ = matches!(any::<X>(), X { reference: _, state: _, range: _, zone:
    _, offering: _, egress_allowed: _, tier: _, tags: _ }); }
fn mesostack_cluster_NetworkChoice() { use mesostack::cluster::NetworkChoice as X; _ = matches!(any::<X>(), X::OfFile { .. } | X::Given { 0:
    _ } | X::OfState { 0: _ }); }
fn mesostack_cluster_NetworkState() { use mesostack::cluster::NetworkState as X; _ = matches!(any::<X>(), X::Allocated { .. } |
    X::Implemented { .. } | X::Changing { .. }); }
fn mesostack_cluster_Observed() { use mesostack::cluster::Observed as X; _ = matches!(any::<X>(), X { network: _, surroundings: _,
    record_copy: _, changes_of_others: _, acl_lists: _, replaces_adopted_rules: _, duplicate_networks: _, networks_of_same_name: _,
    owner_of_same_name: _, zone_with_same_cluster_name: _, public_addresses: _, given_address: _, firewall_rules: _, egress_rules: _,
    port_forwarding_rules: _, rules_being_removed: _, load_balancer_rules: _, machines: _, protected_machines: _, removed: _, is_simulated:
    _, key_pair: _, key_registered_as: _, affinity_group: _, data_disks: _, catalogue: _, allowance: _, .. }); _ = X::read_for_adoption; _ =
    X::read; _ = X::read_existing; _ = X::deleted_tags; _ = X::tag; _ = X::protection; _ = X::interrupted_recovery; _ =
    X::has_outdated_logins; _ = X::is_marathon_stopped; _ = X::public_address; _ = X::peer_list; _ = X::lacks_set_up; _ = X::is_adopted; _ =
    X::mounted_data_disk; _ = X::record_obstacles; _ = X::machine; _ = X::masters_on_one_host; }
fn mesostack_cluster_Obstacle() { use mesostack::cluster::Obstacle as X; _ = matches!(any::<X>(), X { path: _, message: _, help: _,
    is_limit: _ }); _ = X::to_problem; }
fn mesostack_cluster_OfferedSizes() { use mesostack::cluster::OfferedSizes as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_cluster_OpenPortRange() { use mesostack::cluster::OpenPortRange as X; _ = matches!(any::<X>(), X { first: _, last: _, sources:
    _ }); }
fn mesostack_cluster_OperatorKey() { use mesostack::cluster::OperatorKey as X; _ = matches!(any::<X>(), X { public: _, fingerprint: _ }); _
    = X::of; _ = X::from_public; }
fn mesostack_cluster_Output() { use mesostack::cluster::Output as X; _ = matches!(any::<X>(), X { cluster: _, public_ip: _, masters: _,
    agents: _, mesos_url: _, marathon_url: _ }); _ = X::frameworks_url; }
fn mesostack_cluster_PersistentVolume() { use mesostack::cluster::PersistentVolume as X; _ = matches!(any::<X>(), X { agent: _, application:
    _, id: _ }); _ = X::created; }
fn mesostack_cluster_Phase() { use mesostack::cluster::Phase as X; _ = matches!(any::<X>(), X::Infrastructure { .. } | X::Nodes { .. } |
    X::Destruction { .. }); _ = X::name; }
fn mesostack_cluster_Plan() { use mesostack::cluster::Plan as X; _ = matches!(any::<X>(), X { cluster: _, public_address: _, steps: _,
    drift: _, obstacles: _, remarks: _, resources: _, replacements: _, volume_loss: _, role_change: _, service: _, names_in_cloud: _ }); _ =
    X::graph; _ = X::needs_key; _ = X::dot; _ = X::svg; _ = X::is_empty; _ = X::lines; _ = X::totals; _ = X::closes_ports; _ =
    X::has_steps_on_nodes; _ = X::infrastructure_only; _ = X::unresolved_drift; }
fn mesostack_cluster_PortForwardingRule() { use mesostack::cluster::PortForwardingRule as X; _ = matches!(any::<X>(), X { id: _, address: _,
    protocol: _, public_ports: _, private_port: _, machine: _, sources: _ }); }
fn mesostack_cluster_PublicAddress() { use mesostack::cluster::PublicAddress as X; _ = matches!(any::<X>(), X { id: _, address: _,
    source_nat: _ }); }
fn mesostack_cluster_Quota() { use mesostack::cluster::Quota as X; _ = matches!(any::<X>(), X { resource: _, limit: _, used: _ }); }
fn mesostack_cluster_RecordCopy() { use mesostack::cluster::RecordCopy as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_cluster_Removed() { use mesostack::cluster::Removed as X; _ = matches!(any::<X>(), X { retired: _, kept_addresses: _, networks:
    _ }); }
fn mesostack_cluster_RequestedChanges() { use mesostack::cluster::RequestedChanges as X; _ = matches!(any::<X>(), X { remove: _, replace: _,
    prune: _, delete_data_disks: _, protection: _, replace_rules: _, recovers: _, only: _, absent_masters: _, image: _ }); }
fn mesostack_cluster_ResourceRef() { use mesostack::cluster::ResourceRef as X; _ = matches!(any::<X>(), X { id: _, name: _ }); }
fn mesostack_cluster_Resources() { use mesostack::cluster::Resources as X; _ = matches!(any::<X>(), X { machines: _, processors: _,
    memory_mib: _, disk_gib: _ }); }
fn mesostack_cluster_RuleKind() { use mesostack::cluster::RuleKind as X; _ = matches!(any::<X>(), X::Firewall { .. } | X::Egress { .. } |
    X::PortForwarding { .. } | X::LoadBalancer { .. }); }
fn mesostack_cluster_RulesBeingRemoved() { use mesostack::cluster::RulesBeingRemoved as X; _ = matches!(any::<X>(), X { firewall_rules: _,
    port_forwarding_rules: _ }); }
fn mesostack_cluster_SavedPlan() { use mesostack::cluster::SavedPlan as X; _ = matches!(any::<X>(), X { .. }); _ = X::of; _ = X::to_text; _
    = X::parse; _ = X::is_saved_plan; _ = X::check_current; }
fn mesostack_cluster_SavedPlanError() { use mesostack::cluster::SavedPlanError as X; _ = matches!(any::<X>(), X::NotASavedPlan { 0: _ } |
    X::Version { found: _ } | X::Changed { .. } | X::OtherTarget { what: _, then: _, now: _ } | X::OutOfDate { 0: _ }); }
fn mesostack_cluster_ServiceEffects() { use mesostack::cluster::ServiceEffects as X; _ = matches!(any::<X>(), X { instance_losses: _,
    extra_agents: _ }); }
fn mesostack_cluster_Sign() { use mesostack::cluster::Sign as X; _ = matches!(any::<X>(), X::Add { .. } | X::Change { .. } | X::Remove { ..
    } | X::Unmanaged { .. }); _ = X::as_char; }
fn mesostack_cluster_Size() { use mesostack::cluster::Size as X; _ = matches!(any::<X>(), X { processors: _, processor_mhz: _, memory_mib:
    _, root_disk_gib: _ }); }
fn mesostack_cluster_Stage() { use mesostack::cluster::Stage as X; _ = matches!(any::<X>(), X { ensemble: _, nodes: _ }); }
fn mesostack_cluster_Step() { use mesostack::cluster::Step as X; _ = matches!(any::<X>(), X { action: _, after: _, once_over: _, reason: _
    }); _ = X::line; }
fn mesostack_cluster_StepError() { use mesostack::cluster::StepError as X; _ = matches!(any::<X>(), X::Cloud { 0: _ } | X::Node { 0: _ } |
    X::Conflict { what: _, problem: _ } | X::Timeout { what: _, seconds: _ } | X::Unhealthy { lacking: _, of: _ } | X::TooFewMasters {
    there: _, masters: _, needed: _ } | X::NothingToDo { why: _ } | X::QuorumAtRisk { node: _, why: _ } | X::InMaintenanceSchedule { node:
    _, why: _, address: _ } | X::TasksNotMoved { node: _, why: _ } | X::NoRoomForTasks { node: _ } | X::NoRoomForApplication { node: _,
    application: _ } | X::MoveFailed { node: _, why: _ } | X::NotRecovered { why: _ } | X::InstancesNotRestored { waits_for: _ } |
    X::ClusterUnhealthy { node: _, why: _ } | X::TooFewMastersForRegistry { there: _, masters: _, needed: _ } | X::MasterNotAdded { node: _,
    masters: _, source: _ } | X::CannotExpunge { host_name: _ } | X::AddressRefused { host_name: _, address: _ } | X::NotReinstalled { why:
    _, source: _ } | X::NoHostForMaster { host_name: _, source: _ } | X::LastIngress { node: _ } | X::Volumes { 0: _ } | X::Secrets { 0: _ }
    | X::Unknown { what: _ }); }
fn mesostack_cluster_Surroundings() { use mesostack::cluster::Surroundings as X; _ = matches!(any::<X>(), X { network: _, vpc: _,
    lacks_source_nat: _, lacks_tcp_proxy: _, has_redundant_routers: _, taken_addresses: _, machine_names: _, taken_ports: _, problems: _,
    remarks: _ }); }
fn mesostack_cluster_Tier() { use mesostack::cluster::Tier as X; _ = matches!(any::<X>(), X { vpc: _, acl_list: _ }); }
fn mesostack_cluster_Totals() { use mesostack::cluster::Totals as X; _ = matches!(any::<X>(), X { add: _, change: _, remove: _ }); }
fn mesostack_cluster_Unfinished() { use mesostack::cluster::Unfinished as X; _ = matches!(any::<X>(), X { failures: _, missing: _, detached:
    _, done: _, left: _, interrupted: _, deadline_passed: _ }); }
fn mesostack_cluster_Validation() { use mesostack::cluster::Validation as X; _ = matches!(any::<X>(), X { problems: _, remarks: _, observed:
    _ }); }
fn mesostack_cluster_VirtualMachine() { use mesostack::cluster::VirtualMachine as X; _ = matches!(any::<X>(), X { reference: _,
    name_in_cloud: _, state: _, address: _, in_other_networks: _, offering: _, template: _, affinity_groups: _, key_pairs: _, host: _, size:
    _ }); }
fn mesostack_cluster_VolumeLoss() { use mesostack::cluster::VolumeLoss as X; _ = matches!(any::<X>(), X { volumes: _, unchecked_agents: _,
    is_allowed: _ }); _ = X::is_empty; _ = X::check; _ = X::check_covers; }
fn mesostack_cluster_VolumeSearch() { use mesostack::cluster::VolumeSearch as X; _ = matches!(any::<X>(), X { .. }); _ = X::new; _ =
    X::on_all_agents; }
fn mesostack_cluster_VolumesAtRisk() { use mesostack::cluster::VolumesAtRisk as X; _ = matches!(any::<X>(), X { 0: _ }); }
fn mesostack_cluster_WantedLoadBalancerRule() { use mesostack::cluster::WantedLoadBalancerRule as X; _ = matches!(any::<X>(), X { name: _,
    public_port: _, private_port: _ }); }
fn mesostack_cluster_WantedMachine() { use mesostack::cluster::WantedMachine as X; _ = matches!(any::<X>(), X { node: _, host_name: _,
    offering: _, size: _, root_disk: _, .. }); }
fn mesostack_cluster_lease_HeldLease() { use mesostack::cluster::lease::HeldLease as X; _ = matches!(any::<X>(), X { holder: _, since: _,
    until: _ }); }
fn mesostack_cluster_lease_Holder() { use mesostack::cluster::lease::Holder as X; _ = matches!(any::<X>(), X { name: _, process: _ }); _ =
    X::new; }
fn mesostack_cluster_lease_Lease() { use mesostack::cluster::lease::Lease as X; _ = matches!(any::<X>(), X { .. }); _ = X::client; _ =
    X::stop; _ = X::stop_timeout; _ = X::run_with_renewal::<u8>(any(), async { any() }); _ = X::check; _ = X::expect_leftover_groups; _ =
    X::release; }
fn mesostack_cluster_lease_LeaseError() { use mesostack::cluster::lease::LeaseError as X; _ = matches!(any::<X>(), X::Held { cluster: _,
    held: _ } | X::Abandoned { cluster: _, held: _ } | X::Busy { cluster: _ } | X::NotALease { name: _ } | X::Cloud { 0: _ } |
    X::NoServerTime { 0: _ } | X::Stopped { .. } | X::Lost { cluster: _, why: _ }); _ = X::is_held; }
fn mesostack_cluster_lease_LeaseEvent() { use mesostack::cluster::lease::LeaseEvent as X; _ = matches!(any::<X>(), X::Waiting { 0: _ } |
    X::Expired { 0: _ }); }
fn mesostack_cluster_lease_LeaseRequest() { use mesostack::cluster::lease::LeaseRequest as X; _ = matches!(any::<X>(), X { cluster: _,
    holder: _, duration: _, wait_timeout: _, seed: _ }); }
fn mesostack_cluster_lease_ReleaseOutcome() { use mesostack::cluster::lease::ReleaseOutcome as X; _ = matches!(any::<X>(), X::Released { ..
    } | X::LeftToExpire { 0: _ } | X::Lost { .. }); }
fn mesostack_config_Access() { use mesostack::config::Access as X; _ = matches!(any::<X>(), X { key_pair: _, private_key: _, operators: _,
    user: _, allow: _, bootstrap: _, agents: _, first_master_port: _, first_agent_port: _ }); _ = X::operator_with; _ = X::lets_in; _ =
    X::only_networks; }
fn mesostack_config_Acme() { use mesostack::config::Acme as X; _ = matches!(any::<X>(), X { directory: _, mail: _, .. }); }
fn mesostack_config_AddedFile() { use mesostack::config::AddedFile as X; _ = matches!(any::<X>(), X { source: _, path: _, mode: _ }); }
fn mesostack_config_AddedPackage() { use mesostack::config::AddedPackage as X; _ = matches!(any::<X>(), X::Name { 0: _ } | X::File { 0: _
    }); }
fn mesostack_config_Additions() { use mesostack::config::Additions as X; _ = matches!(any::<X>(), X { install: _, files: _, scripts: _,
    environment: _ }); }
fn mesostack_config_AgentAccess() { use mesostack::config::AgentAccess as X; _ = matches!(any::<X>(), X::PortForwarding { .. } | X::Bastion
    { .. }); }
fn mesostack_config_AgentGroup() { use mesostack::config::AgentGroup as X; _ = matches!(any::<X>(), X { name: _, agents: _, offering: _,
    size: _, root_disk: _, data_disk: _, has_no_data_disk: _, flags: _ }); }
fn mesostack_config_AntiAffinity() { use mesostack::config::AntiAffinity as X; _ = matches!(any::<X>(), X::Strict { .. } | X::NonStrict { ..
    } | X::None { .. }); }
fn mesostack_config_Archive() { use mesostack::config::Archive as X; _ = matches!(any::<X>(), X { base_url: _, key: _, fingerprint: _,
    version: _, package: _ }); }
fn mesostack_config_Bootstrap() { use mesostack::config::Bootstrap as X; _ = matches!(any::<X>(), X::Ssh { .. } | X::UserData { .. }); }
fn mesostack_config_BuildAccess() { use mesostack::config::BuildAccess as X; _ = matches!(any::<X>(), X::PortForwarding { .. } |
    X::GuestAddress { .. } | X::None { .. }); }
fn mesostack_config_CertificateCopies() { use mesostack::config::CertificateCopies as X; _ = matches!(any::<X>(), X { gateway: _, ingress:
    _, .. }); }
fn mesostack_config_Cloud() { use mesostack::config::Cloud as X; _ = matches!(any::<X>(), X { api_url: _, credentials: _, ca_file: _,
    verify_tls: _, calls_per_second: _, project: _, zone: _ }); }
fn mesostack_config_Cluster() { use mesostack::config::Cluster as X; _ = matches!(any::<X>(), X { name: _, masters: _, agents: _, groups: _,
    master_offering: _, agent_offering: _, master_size: _, agent_size: _, anti_affinity: _, master_root_disk: _, agent_root_disk: _,
    agent_data_disk: _, data_disk_offering: _, first_master: _, first_agent: _, master_addresses: _ }); _ = X::all_agents; _ =
    X::agent_root_disk_of; _ = X::agent_data_disk_of; }
fn mesostack_config_ContainerImage() { use mesostack::config::ContainerImage as X; _ = matches!(any::<X>(), X { .. }); _ =
    X::last_marathon_release; _ = X::is_pinned; }
fn mesostack_config_Credentials() { use mesostack::config::Credentials as X; _ = matches!(any::<X>(), X::DefaultChain { .. } | X::Profile {
    0: _ } | X::Ini { file: _, section: _ } | X::Command { 0: _ }); }
fn mesostack_config_CustomSize() { use mesostack::config::CustomSize as X; _ = matches!(any::<X>(), X { processors: _, memory_mib: _,
    processor_mhz: _ }); _ = X::KEYS; _ = X::is_empty; }
fn mesostack_config_Daemons() { use mesostack::config::Daemons as X; _ = matches!(any::<X>(), X { zookeeper_heap: _, marathon_heap: _,
    zookeeper: _, master: _, agent: _, marathon: _ }); }
fn mesostack_config_Deadlines() { use mesostack::config::Deadlines as X; _ = matches!(any::<X>(), X { record: _, machine: _, network: _,
    set_up: _, health: _, drain: _ }); }
fn mesostack_config_DiskSize() { use mesostack::config::DiskSize as X; _ = matches!(any::<X>(), X { .. }); _ = X::from_gib; _ = X::gib; }
fn mesostack_config_Document() { use mesostack::config::Document as X; _ = matches!(any::<X>(), X { spec: _, warnings: _, source: _ }); _ =
    X::read; _ = X::read_with; _ = X::parse; }
fn mesostack_config_Error() { use mesostack::config::Error as X; _ = matches!(any::<X>(), X::Unreadable { path: _, source: _ } | X::Invalid
    { 0: _ }); _ = X::problems; }
fn mesostack_config_FlagValues() { use mesostack::config::FlagValues as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_config_GivenCertificate() { use mesostack::config::GivenCertificate as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_config_Image() { use mesostack::config::Image as X; _ = matches!(any::<X>(), X { name: _, base: _, offering: _, size: _,
    root_disk: _, access: _, network: _, user: _, packages: _, additions: _ }); }
fn mesostack_config_Ingress() { use mesostack::config::Ingress as X; _ = matches!(any::<X>(), X { allow: _, ports: _, groups: _,
    internal_groups: _, client_addresses: _, names: _, certificates: _, acme: _, .. }); _ = X::HTTP_PORT; _ = X::HTTPS_PORT; _ =
    X::public_ports; }
fn mesostack_config_Invalid() { use mesostack::config::Invalid as X; _ = matches!(any::<X>(), X { .. }); _ = X::problems; }
fn mesostack_config_InvalidDiskSize() { use mesostack::config::InvalidDiskSize as X; _ = matches!(any::<X>(), X::Spelling { .. } |
    X::OutOfRange { .. }); }
fn mesostack_config_InvalidNodeName() { use mesostack::config::InvalidNodeName as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_config_LocalFiles() { use mesostack::config::LocalFiles as X; _ = matches!(any::<X>(), X::None { .. } | X::ExistingCertificates
    { .. } | X::OfImage { .. } | X::OfNodes { .. } | X::All { .. }); }
fn mesostack_config_Logs() { use mesostack::config::Logs as X; _ = matches!(any::<X>(), X { syslog: _, task_output_mb: _ }); }
fn mesostack_config_Measures() { use mesostack::config::Measures as X; _ = matches!(any::<X>(), X { tls: _, password: _, authentication: _,
    firewall: _, encryption: _ }); _ = X::ALL; _ = X::is_empty; _ = X::or; _ = X::and; _ = X::without; _ = X::names; }
fn mesostack_config_Mistake() { use mesostack::config::Mistake as X; _ = matches!(any::<X>(), X { message: _, span: _, label: _, help: _ });
    _ = X::new(any(), ""); _ = X::label(any(), ""); _ = X::help(any(), ""); }
fn mesostack_config_Network() { use mesostack::config::Network as X; _ = matches!(any::<X>(), X { name: _, existing: _, vpc: _, range: _,
    offering: _, public_address: _ }); _ = X::default_offering; }
fn mesostack_config_Node() { use mesostack::config::Node as X; _ = matches!(any::<X>(), X { role: _, number: _, address: _, ssh_port: _,
    group: _ }); _ = X::name; }
fn mesostack_config_NodeName() { use mesostack::config::NodeName as X; _ = matches!(any::<X>(), X { role: _, number: _ }); }
fn mesostack_config_Operator() { use mesostack::config::Operator as X; _ = matches!(any::<X>(), X { name: _, .. }); _ = X::key; }
fn mesostack_config_PackageSource() { use mesostack::config::PackageSource as X; _ = matches!(any::<X>(), X::File { 0: _ } | X::Url { url:
    _, sha256: _ } | X::Apt { source: _, key: _, fingerprint: _, install: _ }); }
fn mesostack_config_Packages() { use mesostack::config::Packages as X; _ = matches!(any::<X>(), X::ClusterD { marathon: _, archive: _ } |
    X::StandIn { .. } | X::Debs { 0: _ }); _ = X::clusterd; }
fn mesostack_config_Parallel() { use mesostack::config::Parallel as X; _ = matches!(any::<X>(), X { machines: _, nodes: _ }); }
fn mesostack_config_ProgramFlags() { use mesostack::config::ProgramFlags as X; _ = matches!(any::<X>(), X { master: _, agent: _, marathon: _
    }); }
fn mesostack_config_RegistryLogins() { use mesostack::config::RegistryLogins as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_config_Role() { use mesostack::config::Role as X; _ = matches!(any::<X>(), X::Master { .. } | X::Agent { .. }); }
fn mesostack_config_Security() { use mesostack::config::Security as X; _ = matches!(any::<X>(), X { measures: _, certificate: _ }); }
fn mesostack_config_Setting() { use mesostack::config::Setting as X; _ = matches!(any::<X>(), X { name: _, value: _, line: _, is_secret: _
    }); }
fn mesostack_config_Source() { use mesostack::config::Source as X; _ = matches!(any::<X>(), X { .. }); _ = X::settings; _ = X::place; _ =
    X::name; _ = X::span_of; _ = X::problem(any(), any(), ""); _ = X::report; }
fn mesostack_config_Spec() { use mesostack::config::Spec as X; _ = matches!(any::<X>(), X { cloud: _, access: _, network: _, image: _,
    cluster: _, deadlines: _, parallel: _, logs: _, program_flags: _, security: _, tasks: _, daemons: _, ingress: _, .. }); _ = X::read; _ =
    X::parse; _ = X::masters; _ = X::agents; _ = X::node; _ = X::task_features; _ = X::quorum; }
fn mesostack_config_SyslogServer() { use mesostack::config::SyslogServer as X; _ = matches!(any::<X>(), X { protocol: _, host: _, port: _
    }); }
fn mesostack_config_TaskFeatures() { use mesostack::config::TaskFeatures as X; _ = matches!(any::<X>(), X { limits: _, docker: _ }); _ =
    X::names; _ = X::is_empty; }
fn mesostack_config_Tasks() { use mesostack::config::Tasks as X; _ = matches!(any::<X>(), X { limits: _, docker: _, user: _, users: _, role:
    _, registry_logins: _ }); _ = X::effective; _ = X::features; }
fn mesostack_config_Variables() { use mesostack::config::Variables as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_config_Warning() { use mesostack::config::Warning as X; _ = matches!(any::<X>(), X { message: _, location: _ }); }
fn mesostack_events_Event() { use mesostack::events::Event as X; _ = matches!(any::<X>(), X::RunStarted { run: _ } | X::Graph {
    concurrency_groups: _, steps: _ } | X::Estimated { takes: _, runs: _ } | X::PhaseStarted { phase: _, steps: _ } | X::PhaseDone { phase:
    _, took: _ } | X::Started { phase: _, work: _ } | X::Waiting { work: _, node: _, waits_for: _ } | X::NodeReady { work: _, node: _ } |
    X::JobStarted { work: _, command: _, job: _ } | X::JobDone { work: _, job: _, error: _ } | X::Copied { work: _, bytes: _, total: _ } |
    X::Done { work: _, detail: _, took: _ } | X::Failed { work: _, error: _ } | X::Output { work: _, line: _ } | X::Warning { message: _ } |
    X::Stopping { why: _, running: _, grace: _ } | X::RunEnded { outcome: _, took: _, calls: _ }); }
fn mesostack_events_GraphStep() { use mesostack::events::GraphStep as X; _ = matches!(any::<X>(), X { work: _, kind: _, phase: _,
    concurrency_group: _, node: _, after: _, parts: _ }); }
fn mesostack_events_Listener<X: mesostack::events::Listener>() { _ = X::on_event; }
fn mesostack_events_NullListener() { use mesostack::events::NullListener as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_events_Outcome() { use mesostack::events::Outcome as X; _ = matches!(any::<X>(), X::Done { .. } | X::Failed { .. } |
    X::Interrupted { .. } | X::DeadlinePassed { .. }); }
fn mesostack_events_RunInfo() { use mesostack::events::RunInfo as X; _ = matches!(any::<X>(), X { command: _, cluster: _, zone: _, cloud: _,
    mesostack: _ }); }
fn mesostack_events_Steps() { use mesostack::events::Steps as X; _ = matches!(any::<X>(), X { phase: _, listener: _ }); _ = X::run::<u8,
    std::io::Error>(any(), any(), any(), |_| any()); }
fn mesostack_events_StopReason() { use mesostack::events::StopReason as X; _ = matches!(any::<X>(), X::Interrupted { .. } |
    X::DeadlinePassed { .. } | X::Failed { .. }); }
fn mesostack_events_TeeListener() { use mesostack::events::TeeListener as X; _ = matches!(any::<X>(), X { 0: _, 1: _ }); }
fn mesostack_events_Work() { use mesostack::events::Work as X; _ = matches!(any::<X>(), X { 0: _ }); _ = X::new(""); }
fn mesostack_export_Export() { use mesostack::export::Export as X; _ = matches!(any::<X>(), X { .. }); _ = X::of; _ = X::render; }
fn mesostack_export_Format() { use mesostack::export::Format as X; _ = matches!(any::<X>(), X::SshConfig { .. } | X::KnownHosts { .. } |
    X::Ansible { .. } | X::Hosts { .. } | X::Prometheus { .. } | X::PrometheusConfig { .. } | X::Alerts { .. } | X::Dashboard { .. } |
    X::Terraform { .. }); _ = X::names_private_key; }
fn mesostack_heal_Ailment() { use mesostack::heal::Ailment as X; _ = matches!(any::<X>(), X::Stopped { .. } | X::Missing { .. } |
    X::Changing { .. } | X::NotSetUp { .. } | X::Services { 0: _ } | X::Recovering { 0: _ } | X::Gone { .. }); }
fn mesostack_heal_Case() { use mesostack::heal::Case as X; _ = matches!(any::<X>(), X { ailing: _, status: _ }); }
fn mesostack_heal_HealOverview() { use mesostack::heal::HealOverview as X; _ = matches!(any::<X>(), X { repairs: _, given_up: _, problems:
    _, differs_from_file: _, healthy: _ }); }
fn mesostack_heal_Healed() { use mesostack::heal::Healed as X; _ = matches!(any::<X>(), X { cluster: _, healthy: _, repairs: _, given_up: _,
    problems: _ }); }
fn mesostack_heal_Healer() { use mesostack::heal::Healer as X; _ = matches!(any::<X>(), X { .. }); _ = X::watch; _ = X::new; _ =
    X::overview; _ = X::repair_all; }
fn mesostack_heal_History() { use mesostack::heal::History as X; _ = matches!(any::<X>(), X { .. }); _ = X::with_patience; _ = X::observe; _
    = X::note; _ = X::note_end; _ = X::refuse; _ = X::was_tried; }
fn mesostack_heal_Next() { use mesostack::heal::Next as X; _ = matches!(any::<X>(), X::Nothing { .. } | X::Wait { 0: _ } | X::Repair { 0: _
    } | X::GivenUp { 0: _ }); }
fn mesostack_heal_Repair() { use mesostack::heal::Repair as X; _ = matches!(any::<X>(), X::Start { 0: _ } | X::Create { 0: _ } | X::Restart
    { 0: _ } | X::Replace { 0: _ } | X::SetUp { 0: _ }); _ = X::nodes; }
fn mesostack_image_Builder() { use mesostack::image::Builder as X; _ = matches!(any::<X>(), X { client: _, access: _, listener: _, stop: _
    }); _ = X::build; }
fn mesostack_image_Built() { use mesostack::image::Built as X; _ = matches!(any::<X>(), X { template: _, label: _, manifest: _, took: _,
    leftovers: _ }); }
fn mesostack_image_Error() { use mesostack::image::Error as X; _ = matches!(any::<X>(), X::Unreadable { path: _, source: _ } |
    X::NotAPackage { path: _ } | X::NoPackager { looked_at: _ } | X::Packager { program: _, reason: _ } | X::Obstacles { obstacles: _ } |
    X::PackageSource { problems: _ } | X::StoppedFromOutside { machine: _, reason: _ } | X::Invalid { problems: _ } | X::Cloud { doing: _,
    source: _ } | X::Machine { doing: _, source: _ } | X::Step { step: _, status: _, said: _ } | X::Manifest { source: _ } | X::Deadline {
    waiting_for: _, limit: _ } | X::Cancelled { doing: _ } | X::LeftBehind { build: _, things: _, reason: _ } | X::InUse { image: _,
    machines: _ } | X::NoSuchImage { image: _, zone: _ } | X::Ambiguous { image: _, ids: _ }); _ = X::refusal_advice; _ = X::may_be_blocked;
    _ = X::may_lack_user_data; _ = X::is_disk_full; }
fn mesostack_image_Release() { use mesostack::image::Release as X; _ = matches!(any::<X>(), X::Debian { 0: _ } | X::Ubuntu { 0: _ }); _ =
    X::of; }
fn mesostack_image_build_AskOperator<X: mesostack::image::build::AskOperator>() { _ = X::keep; }
fn mesostack_image_build_BuildId() { use mesostack::image::build::BuildId as X; _ = matches!(any::<X>(), X { .. }); _ = X::random; _ =
    X::from_name; _ = X::name; _ = X::test_machine_name; _ = X::forget_key; }
fn mesostack_image_build_InvalidBuildId() { use mesostack::image::build::InvalidBuildId as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_image_build_MachineAccess<X: mesostack::image::build::MachineAccess>() { _ = X::reach; _ = X::needs_real_machines; }
fn mesostack_image_build_OnError() { use mesostack::image::build::OnError as X; _ = matches!(any::<X>(), X::Cleanup { .. } | X::Keep { .. }
    | X::Ask { 0: _ }); }
fn mesostack_image_build_Options() { use mesostack::image::build::Options as X; _ = matches!(any::<X>(), X { lifetime: _, on_error: _,
    key_directory: _, holder: _, build: _, began: _ }); _ = X::new(""); }
fn mesostack_image_build_Purpose() { use mesostack::image::build::Purpose as X; _ = matches!(any::<X>(), X { holder: _, lifetime: _, opened:
    _ }); _ = X::parse; }
fn mesostack_image_build_ScriptOutcome() { use mesostack::image::build::ScriptOutcome as X; _ = matches!(any::<X>(), X { success: _, status:
    _, stdout: _, last_lines: _ }); }
fn mesostack_image_build_Shell<X: mesostack::image::build::Shell>() { _ = X::deliver; _ = X::run; }
fn mesostack_image_build_Ssh() { use mesostack::image::build::Ssh as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_image_catalogue_Image() { use mesostack::image::catalogue::Image as X; _ = matches!(any::<X>(), X { id: _, name: _, created: _,
    ready: _, label: _, machines: _, only_in: _ }); }
fn mesostack_image_leftover_Kind() { use mesostack::image::leftover::Kind as X; _ = matches!(any::<X>(), X::Machine { .. } | X::Template {
    .. } | X::Network { .. }); }
fn mesostack_image_leftover_LeftoverResource() { use mesostack::image::leftover::LeftoverResource as X; _ = matches!(any::<X>(), X { kind:
    _, id: _, name: _, .. }); }
fn mesostack_image_leftover_Leftovers() { use mesostack::image::leftover::Leftovers as X; _ = matches!(any::<X>(), X { build: _, holder: _,
    since: _, lifetime: _, zone: _, things: _ }); _ = X::is_in; _ = X::expires_at; _ = X::has_expired; }
fn mesostack_image_leftover_RemovalOutcome() { use mesostack::image::leftover::RemovalOutcome as X; _ = matches!(any::<X>(), X::Complete {
    .. } | X::Deferred { 0: _ }); _ = X::remark; }
fn mesostack_image_manifest_Head() { use mesostack::image::manifest::Head as X; _ = matches!(any::<X>(), X { mesostack: _, image: _, build:
    _, built: _, recipe: _, source: _, base_id: _, base: _, added: _, tasks: _ }); }
fn mesostack_image_manifest_Label() { use mesostack::image::manifest::Label as X; _ = matches!(any::<X>(), X { head: _, programs: _ }); _ =
    X::tags; _ = X::from_tags(None); }
fn mesostack_image_manifest_Manifest() { use mesostack::image::manifest::Manifest as X; _ = matches!(any::<X>(), X { head: _, system: _,
    programs: _, packages: _ }); _ = X::parse; _ = X::label; }
fn mesostack_image_package_source_Findings() { use mesostack::image::package_source::Findings as X; _ = matches!(any::<X>(), X { problems:
    _, remarks: _, offers: _ }); _ = X::offered; }
fn mesostack_image_recipe_Additions() { use mesostack::image::recipe::Additions as X; _ = matches!(any::<X>(), X { .. }); _ = X::load; }
fn mesostack_image_recipe_BuildContext() { use mesostack::image::recipe::BuildContext as X; _ = matches!(any::<X>(), X { head: _, build_key:
    _ }); }
fn mesostack_image_recipe_File() { use mesostack::image::recipe::File as X; _ = matches!(any::<X>(), X { path: _, mode: _, contents: _ }); }
fn mesostack_image_recipe_Recipe() { use mesostack::image::recipe::Recipe as X; _ = matches!(any::<X>(), X { .. }); _ = X::of_spec; _ =
    X::load; _ = X::new; _ = X::with_additions; _ = X::files; _ = X::added; _ = X::tasks; _ = X::uploads_local_files; _ = X::warning; _ =
    X::step_count; _ = X::step_names_and_kinds; _ = X::source; _ = X::digest; _ = X::steps; _ = X::smoke_check; }
fn mesostack_image_recipe_ResolvedPackages() { use mesostack::image::recipe::ResolvedPackages as X; _ = matches!(any::<X>(), X { .. }); _ =
    X::load; }
fn mesostack_image_recipe_Step() { use mesostack::image::recipe::Step as X; _ = matches!(any::<X>(), X { name: _, kind: _, script: _ }); }
fn mesostack_import_ApiKeys() { use mesostack::import::ApiKeys as X; _ = matches!(any::<X>(), X { api_key: _, secret_key: _ }); }
fn mesostack_import_Choice() { use mesostack::import::Choice as X; _ = matches!(any::<X>(), X { name: _, details: _, .. }); }
fn mesostack_import_Error() { use mesostack::import::Error as X; _ = matches!(any::<X>(), X::Unreadable { path: _, source: _ } | X::TooLarge
    { path: _, most: _ } | X::TooMany { most: _, path: _ } | X::Syntax { place: _, language: _, message: _ } | X::Nothing { path: _,
    missing: _ }); }
fn mesostack_import_Place() { use mesostack::import::Place as X; _ = matches!(any::<X>(), X { file: _, line: _ }); }
fn mesostack_import_Proposal() { use mesostack::import::Proposal as X; _ = matches!(any::<X>(), X { api_keys: _, .. }); _ =
    X::choose_free_places; _ = X::set_given; _ = X::get; _ = X::text; _ = X::values; _ = X::set(any(), any(), ""); _ =
    X::set_with_others(any(), any(), "", any()); _ = X::remove; _ = X::remarks; _ = X::forget_missing; _ = X::set_others; _ =
    X::keep_image_apart_from_base; _ = X::use_base_if_simulated; _ = X::move_paths; }
fn mesostack_import_ProposedValue() { use mesostack::import::ProposedValue as X; _ = matches!(any::<X>(), X { value: _, origin: _, others: _
    }); }
fn mesostack_import_Question() { use mesostack::import::Question as X; _ = matches!(any::<X>(), X { key: _, kind: _, choices: _, has_best: _
    }); _ = X::find; _ = X::value_of; _ = X::remove_without_clusterd; _ = X::others; }
fn mesostack_import_Remark() { use mesostack::import::Remark as X; _ = matches!(any::<X>(), X { place: _, text: _ }); }
fn mesostack_import_Sources() { use mesostack::import::Sources as X; _ = matches!(any::<X>(), X { packer: _, terraform: _, value_files: _
    }); }
fn mesostack_import_UnusableKeys() { use mesostack::import::UnusableKeys as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_inventory_ClusterSummary() { use mesostack::inventory::ClusterSummary as X; _ = matches!(any::<X>(), X { name: _, zone: _,
    network: _, masters: _, agents: _, groups: _, running: _, created: _ }); }
fn mesostack_inventory_KeptDisk() { use mesostack::inventory::KeptDisk as X; _ = matches!(any::<X>(), X { agent: _, zone: _, size_gib: _,
    id: _ }); }
fn mesostack_inventory_LeftNetwork() { use mesostack::inventory::LeftNetwork as X; _ = matches!(any::<X>(), X { cluster: _, zone: _, name:
    _, id: _, addresses: _, .. }); }
fn mesostack_key_pair_Error() { use mesostack::key_pair::Error as X; _ = matches!(any::<X>(), X::Exists { path: _ } | X::Key { 0: _ } |
    X::Unwritable { path: _, source: _ } | X::Unreadable { path: _, source: _ } | X::NotPublic { path: _, reason: _ } | X::NoPrivateHalf {
    name: _ } | X::CreationUnknown { name: _, source: _ } | X::RegistrationUnknown { name: _, path: _, source: _ } | X::NoSuchKeyPair {
    name: _, meant: _ } | X::Cloud { doing: _, source: _ }); }
fn mesostack_key_pair_KeyOrigin() { use mesostack::key_pair::KeyOrigin as X; _ = matches!(any::<X>(), X::Local { .. } | X::Cloud { .. }); }
fn mesostack_key_pair_KeyPair() { use mesostack::key_pair::KeyPair as X; _ = matches!(any::<X>(), X { name: _, fingerprint: _ }); }
fn mesostack_node_Absence() { use mesostack::node::Absence as X; _ = matches!(any::<X>(), X::Stopped { .. } | X::Missing { .. }); }
fn mesostack_node_AccessError() { use mesostack::node::AccessError as X; _ = matches!(any::<X>(), X::Request { 0: _ } | X::NoOwner { .. });
    }
fn mesostack_node_AgentState() { use mesostack::node::AgentState as X; _ = matches!(any::<X>(), X::Active { .. } | X::Draining { .. } |
    X::Drained { .. } | X::Deactivated { .. } | X::Disconnected { .. } | X::Returning { .. } | X::Unreachable { .. } | X::Gone { .. } |
    X::Missing { .. } | X::Unknown { .. }); _ = X::is_broken; }
fn mesostack_node_AgentStatus() { use mesostack::node::AgentStatus as X; _ = matches!(any::<X>(), X { node: _, registered: _, active: _, id:
    _, state: _, group: _ }); }
fn mesostack_node_AgentUse() { use mesostack::node::AgentUse as X; _ = matches!(any::<X>(), X { host: _, cpus: _, mem: _, disk: _ }); }
fn mesostack_node_ApplicationCause() { use mesostack::node::ApplicationCause as X; _ = matches!(any::<X>(), X::StopsMarathon { 0: _ } |
    X::MarathonStopped { 0: _ } | X::Failed { 0: _ } | X::Unhealthy { 0: _ } | X::Ends { .. } | X::NoFittingOffer { 0: _ } | X::NoOffer { ..
    } | X::WaitsForVolume { 0: _ } | X::Unreachable { 0: _ } | X::Starting { .. }); _ = X::has_ended_task; _ = X::has_task; _ =
    X::next_step; }
fn mesostack_node_ApplicationProblem() { use mesostack::node::ApplicationProblem as X; _ = matches!(any::<X>(), X { kind: _, id: _, running:
    _, healthy: _, wanted: _, cause: _ }); _ = X::is_marathon_stopped; _ = X::next_step; }
fn mesostack_node_ApplicationRoutes() { use mesostack::node::ApplicationRoutes as X; _ = matches!(any::<X>(), X { id: _, name: _, remarks:
    _, bypasses: _, .. }); _ = X::urls; }
fn mesostack_node_AuditFacts() { use mesostack::node::AuditFacts as X; _ = matches!(any::<X>(), X { .. }); _ = X::parse; _ = X::judge_peers;
    _ = X::judge_keys; }
fn mesostack_node_AuditProblem() { use mesostack::node::AuditProblem as X; _ = matches!(any::<X>(), X { message: _, cure: _ }); }
fn mesostack_node_Cause() { use mesostack::node::Cause as X; _ = matches!(any::<X>(), X::MachineStopped { .. } | X::MachineMissing { .. } |
    X::SetUpUnfinished { .. } | X::ZooKeeperSilent { 0: _ } | X::ZooKeeperDown { 0: _ } | X::ZooKeeperWithoutQuorum { .. } |
    X::RestoreUnfinished { .. } | X::ZooKeeperAlone { .. } | X::FollowersBehind { synced: _, expected: _ } | X::MasterSilent { 0: _ } |
    X::RegistryBehind { .. } | X::NoLeadingMaster { .. } | X::SeveralLeadingMasters { 0: _ } | X::AgentsUnknown { .. } | X::AgentMissing {
    .. } | X::AgentReturning { .. } | X::AgentUnreachable { .. } | X::AgentGone { .. } | X::AgentDisconnected { .. } | X::AgentDraining { ..
    } | X::AgentDrained { 0: _ } | X::AgentDeactivated { 0: _ } | X::UnexpectedAgent { 0: _ } | X::MarathonSilent { 0: _ } |
    X::MarathonLeaderless { .. } | X::NoLeadingMarathon { .. } | X::SeveralLeadingMarathons { 0: _ } | X::GatewaySilent { 0: _ } |
    X::GatewayWithout { 0: _ } | X::IngressSilent { .. } | X::RoutesUnreachable { 0: _ } | X::LosesPackets { 0: _ } | X::AgentLosesPackets {
    0: _ } | X::Refusing { service: _, reason: _ } | X::ServiceStopped { 0: _ } | X::LoginsOutdated { .. } | X::OperatorsOutdated { .. } |
    X::KeyRefused { .. } | X::HostKeyChanged { .. } | X::DiskNearlyFull { free_mb: _, size_mb: _ } | X::ClockDiffers { ahead_ms: _ } |
    X::CertificateExpires { days_left: _ } | X::IngressCertificateExpires { name: _, number: _, seconds_left: _ } | X::OrderFails { name: _,
    reason: _ } | X::TunnelBroken { 0: _ } | X::DifferentImages { 0: _ } | X::MastersLost { 0: _ }); }
fn mesostack_node_ChangeOutcome() { use mesostack::node::ChangeOutcome as X; _ = matches!(any::<X>(), X::Accepted { .. } | X::Failed { 0: _
    } | X::Refused { 0: _ }); }
fn mesostack_node_Condition() { use mesostack::node::Condition as X; _ = matches!(any::<X>(), X { node: _, free_mb: _, size_mb: _,
    clock_ahead_ms: _, agent_id: _, has_unfinished_restore: _, certificate_days_left: _, unreachable_peers: _ }); }
fn mesostack_node_Configuration() { use mesostack::node::Configuration as X; _ = matches!(any::<X>(), X { files: _, enable: _, disable: _,
    digest: _, initializes_registry: _ }); _ = X::with_secrets; _ = X::restart_digest; }
fn mesostack_node_DisconnectedFramework() { use mesostack::node::DisconnectedFramework as X; _ = matches!(any::<X>(), X { id: _, name: _ });
    }
fn mesostack_node_DrainOutcome() { use mesostack::node::DrainOutcome as X; _ = matches!(any::<X>(), X::Completed { .. } | X::NotConnected {
    .. } | X::TimedOut { .. } | X::NoLeader { .. } | X::Refused { 0: _ } | X::InMaintenance { 0: _ }); }
fn mesostack_node_DrainedAgent() { use mesostack::node::DrainedAgent as X; _ = matches!(any::<X>(), X { node: _, endpoint: _, keeps_volumes:
    _ }); }
fn mesostack_node_EndingCandidates() { use mesostack::node::EndingCandidates as X; _ = matches!(any::<X>(), X { .. }); _ = X::list; _ =
    X::ends_zookeeper_leader; _ = X::remove; }
fn mesostack_node_Ensemble() { use mesostack::node::Ensemble as X; _ = matches!(any::<X>(), X { masters: _, quorum: _ }); _ = X::of; }
fn mesostack_node_Error() { use mesostack::node::Error as X; _ = matches!(any::<X>(), X::Remote { node: _, source: _ } | X::NoMaster { node:
    _ } | X::Simulated { node: _ } | X::Unhealthy { node: _, waited: _, lacks: _ } | X::Marathon { why: _ } | X::NotRemoved { node: _, why:
    _ } | X::ZooKeeper { node: _, why: _ } | X::NoPublicKey { node: _ } | X::Role { 0: _ } | X::NotImplemented { 0: _ }); _ =
    X::may_be_blocked; }
fn mesostack_node_Facts() { use mesostack::node::Facts as X; _ = matches!(any::<X>(), X { public_address: _, template: _, protection: _ });
    }
fn mesostack_node_FailingService() { use mesostack::node::FailingService as X; _ = matches!(any::<X>(), X { node: _, service: _,
    disk_free_mb: _, last_lines: _ }); }
fn mesostack_node_File() { use mesostack::node::File as X; _ = matches!(any::<X>(), X { path: _, mode: _, owner: _, contents: _, read_by: _,
    restart_relevant: _, secret: _ }); }
fn mesostack_node_FrameworkVolumes() { use mesostack::node::FrameworkVolumes as X; _ = matches!(any::<X>(), X { marathon: _, unknown: _ });
    }
fn mesostack_node_GatewayStatus() { use mesostack::node::GatewayStatus as X; _ = matches!(any::<X>(), X { node: _, answers: _, finds_mesos:
    _, finds_marathon: _ }); }
fn mesostack_node_Health() { use mesostack::node::Health as X; _ = matches!(any::<X>(), X::Healthy { .. } | X::WaitingFor { 0: _ }); }
fn mesostack_node_IngressReport() { use mesostack::node::IngressReport as X; _ = matches!(any::<X>(), X { .. }); _ = X::applications; }
fn mesostack_node_LoggedChange() { use mesostack::node::LoggedChange as X; _ = matches!(any::<X>(), X { time: _, login: _, operator: _,
    client: _, service: _, method: _, path: _, created: _, status: _, .. }); }
fn mesostack_node_LoginResults() { use mesostack::node::LoginResults as X; _ = matches!(any::<X>(), X { .. }); _ = X::refusals; _ =
    X::refusal_of_cluster; }
fn mesostack_node_LostAgent() { use mesostack::node::LostAgent as X; _ = matches!(any::<X>(), X { host_name: _, node: _, has_data_disk: _
    }); }
fn mesostack_node_MarathonStatus() { use mesostack::node::MarathonStatus as X; _ = matches!(any::<X>(), X { node: _, answers: _, leading: _
    }); }
fn mesostack_node_MasterStatus() { use mesostack::node::MasterStatus as X; _ = matches!(any::<X>(), X { node: _, answers: _, recovered: _,
    leading: _ }); }
fn mesostack_node_Members() { use mesostack::node::Members as X; _ = matches!(any::<X>(), X { masters: _, agents: _, absent: _, gateways: _
    }); }
fn mesostack_node_NodeEndpoint() { use mesostack::node::NodeEndpoint as X; _ = matches!(any::<X>(), X { node: _, public_address: _,
    host_key: _, masters: _ }); }
fn mesostack_node_Nodes<X: mesostack::node::Nodes>() { _ = X::wait_until_reachable; _ = X::set_up; _ = X::check; _ = X::status; _ =
    X::drain; _ = X::remove_lost_agent; _ = X::agent_info; _ = X::note_new_id; _ = X::end_old_id; _ = X::read_secrets; _ = X::save_secrets;
    _ = X::set_firewall; _ = X::set_substitutes; _ = X::admit_operators; _ = X::refused_login; _ = X::given_certificates; _ =
    X::public_keys; _ = X::give_peers; _ = X::protect_election; _ = X::restart; _ = X::stopped_units; _ = X::start_stopped_units; _ =
    X::serves_routes; _ = X::drain_ingress; _ = X::drain_connections; _ = X::agent_resources; _ = X::workloads; _ = X::accept_connections; _
    = X::change_workloads; _ = X::registered_volumes; _ = X::volumes_on_disk; _ = X::framework_volumes; _ = X::frameworks; _ =
    X::stored_roles; _ = X::update_applications; _ = X::switch_marathon; }
fn mesostack_node_PeerList() { use mesostack::node::PeerList as X; _ = matches!(any::<X>(), X { serial: _, lines: _ }); }
fn mesostack_node_Problem() { use mesostack::node::Problem as X; _ = matches!(any::<X>(), X { node: _, cause: _ }); _ = X::of; _ =
    X::next_step; }
fn mesostack_node_RefusedLogin() { use mesostack::node::RefusedLogin as X; _ = matches!(any::<X>(), X::Key { node: _, user: _, key: _ } |
    X::HostKey { node: _, expected: _, found: _ }); _ = X::problem; }
fn mesostack_node_ResourceUse() { use mesostack::node::ResourceUse as X; _ = matches!(any::<X>(), X { used: _, total: _ }); }
fn mesostack_node_RoleChange() { use mesostack::node::RoleChange as X; _ = matches!(any::<X>(), X { from: _, to: _, restarts: _, .. }); _ =
    X::of; _ = X::check; }
fn mesostack_node_RoleConflict() { use mesostack::node::RoleConflict as X; _ = matches!(any::<X>(), X { .. }); _ = X::HELP; }
fn mesostack_node_SecretPart() { use mesostack::node::SecretPart as X; _ = matches!(any::<X>(), X::Everything { generations: _ } |
    X::Operator { role: _, generation: _ } | X::Principals { generations: _, marathon: _, frameworks: _ } | X::Agent { generation: _ } |
    X::AgentOperators { generations: _ } | X::ZooKeeperUrl { servers: _, passwords: _ } | X::ZooKeeperOwner { 0: _ } | X::Marathon {
    servers: _, authenticates: _, passwords: _ } | X::Gateway { generations: _, generation: _ } | X::LoginGroups { changes: _ } |
    X::TaskSecrets { changes: _ } | X::Certificate { addresses: _, generation: _ } | X::IngressCertificate { address: _, names: _,
    generation: _ }); }
fn mesostack_node_Service() { use mesostack::node::Service as X; _ = matches!(any::<X>(), X { name: _, about: _, units: _, .. }); _ =
    X::all; }
fn mesostack_node_SetUp() { use mesostack::node::SetUp as X; _ = matches!(any::<X>(), X::Changed { restarted: _ } | X::Unchanged { .. }); }
fn mesostack_node_SimulatedNodes() { use mesostack::node::SimulatedNodes as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_node_SshNodes() { use mesostack::node::SshNodes as X; _ = matches!(any::<X>(), X { .. }); _ = X::zookeeper; _ =
    X::leading_marathon; _ = X::gateway; _ = X::logged_changes; _ = X::shown_host_key; _ = X::restore_host_key; _ = X::ingress_report; _ =
    X::new("", any()); _ = X::of_operator; _ = X::reach(any(), any(), any::<tokio::time::Instant>()); _ = X::zookeeper_data; }
fn mesostack_node_Status() { use mesostack::node::Status as X; _ = matches!(any::<X>(), X { healthy: _, problems: _, zookeeper: _, masters:
    _, leading_master: _, agents: _, unexpected_agents: _, marathon: _, leading_marathon: _, gateways: _ }); _ = X::failing_services; _ =
    X::survives_without; _ = X::lacks_quorum; _ = X::with_missing_master; _ = X::missing_for_vote; _ = X::misses_agents; _ =
    X::explain_missing_agents; _ = X::explain_unfinished_restore; _ = X::explain_unfinished_set_ups; _ = X::explain_lost_masters; _ =
    X::has_lost_masters; }
fn mesostack_node_StoredRoles() { use mesostack::node::StoredRoles as X; _ = matches!(any::<X>(), X { role: _, apps: _, pods: _ }); }
fn mesostack_node_Tunnel() { use mesostack::node::Tunnel as X; _ = matches!(any::<X>(), X { .. }); _ = X::to_mesos; _ = X::to_marathon; _ =
    X::to_port; _ = X::connect; _ = X::serve(any(), any(), |_| any()); }
fn mesostack_node_Unit() { use mesostack::node::Unit as X; _ = matches!(any::<X>(), X::ZooKeeper { .. } | X::MesosMaster { .. } |
    X::MesosAgent { .. } | X::Marathon { .. } | X::Gateway { .. }); _ = X::ALL; _ = X::name; }
fn mesostack_node_Usage() { use mesostack::node::Usage as X; _ = matches!(any::<X>(), X { resources: _, disconnected_frameworks: _ }); }
fn mesostack_node_WorkloadChange() { use mesostack::node::WorkloadChange as X; _ = matches!(any::<X>(), X::Deactivate { 0: _ } |
    X::Reactivate { 0: _ } | X::Scale { kind: _, id: _, instances: _, force: _ } | X::KillAndScale { id: _, tasks: _, force: _ } | X::Kill {
    kind: _, id: _, instance: _ } | X::ResetDelay { 0: _ }); }
fn mesostack_node_Workloads() { use mesostack::node::Workloads as X; _ = matches!(any::<X>(), X { capacity: _, run_specs: _ }); }
fn mesostack_node_ZooKeeperData() { use mesostack::node::ZooKeeperData as X; _ = matches!(any::<X>(), X { .. }); _ = X::NO_AUDIT_FACTS; _ =
    X::new; _ = X::change_access; _ = X::protect_election; _ = X::audit_facts; }
fn mesostack_node_ZooKeeperRole() { use mesostack::node::ZooKeeperRole as X; _ = matches!(any::<X>(), X::Leader { .. } | X::Follower { .. }
    | X::Standalone { .. } | X::Observer { .. } | X::NotServing { .. } | X::Down { .. } | X::Unreachable { .. }); }
fn mesostack_node_ZooKeeperStatus() { use mesostack::node::ZooKeeperStatus as X; _ = matches!(any::<X>(), X { node: _, role: _ }); }
fn mesostack_operations_Command<X: mesostack::operations::Command>() { _ = X::nodes; _ = X::acquire_lease; _ = X::start_journal; _ =
    X::show; _ = X::note; _ = X::is_dry_run; _ = X::confirm; _ = X::waits_for_answers; _ = X::estimate; _ = X::caller_address; _ =
    X::create_key; }
fn mesostack_operations_DeadlinePassed() { use mesostack::operations::DeadlinePassed as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_operations_ErrorContext<X: mesostack::operations::ErrorContext<u8>>() { _ = X::context(any(), ""); }
fn mesostack_operations_Interrupted() { use mesostack::operations::Interrupted as X; _ = matches!(any::<X>(), X { .. }); _ = X::with_advice;
    _ = X::with_cause; }
fn mesostack_operations_Inventory() { use mesostack::operations::Inventory as X; _ = matches!(any::<X>(), X { desired: _, observed: _ }); _
    = X::endpoint; _ = X::existing_endpoints; _ = X::masters; _ = X::absent_nodes; _ = X::outdated_logins; _ = X::outdated_operators; _ =
    X::status; _ = X::condition_endpoints; }
fn mesostack_operations_Journal() { use mesostack::operations::Journal as X; _ = matches!(any::<X>(), X { .. }); _ = X::start; _ =
    X::api_host; _ = X::listener; _ = X::finish::<u8, std::io::Error>; }
fn mesostack_operations_KnownCloud() { use mesostack::operations::KnownCloud as X; _ = matches!(any::<X>(), X { .. }); _ = X::observe(any(),
    async { any() }); _ = X::observed; _ = X::error; _ = X::note_problems; }
fn mesostack_operations_Operation() { use mesostack::operations::Operation as X; _ = matches!(any::<X>(), X { name: _, command: _, client:
    _, desired: _, source: _, listener: _, stop: _, time_budget: _, lease: _ }); _ = X::fetch_missing_certificates; _ = X::apply; _ =
    X::apply_with_extra_agents; _ = X::confirm; }
fn mesostack_operations_Planned() { use mesostack::operations::Planned as X; _ = matches!(any::<X>(), X { desired: _, observed: _, plan: _,
    estimate: _, .. }); _ = X::new; }
fn mesostack_operations_Refusal() { use mesostack::operations::Refusal as X; _ = matches!(any::<X>(), X::Obstacles { 0: _ } | X::Volumes {
    0: _ }); }
fn mesostack_operations_Services<X: mesostack::operations::Services>() { _ = X::conditions; _ = X::change_data_access; }
fn mesostack_operations_SimulatedMachines() { use mesostack::operations::SimulatedMachines as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_operations_TimeBudget() { use mesostack::operations::TimeBudget as X; _ = matches!(any::<X>(), X { .. }); _ = X::start; _ =
    X::run_deadline; _ = X::step_deadline; }
fn mesostack_operations_UserError() { use mesostack::operations::UserError as X; _ = matches!(any::<X>(), X { .. }); _ = X::new("", ""); _ =
    X::caused_by(any(), ""); }
fn mesostack_operations_apply_ApplyOutcome() { use mesostack::operations::apply::ApplyOutcome as X; _ = matches!(any::<X>(), X { planned: _,
    applied: _, .. }); }
fn mesostack_operations_apply_ApplyRequest() { use mesostack::operations::apply::ApplyRequest as X; _ = matches!(any::<X>(), X { destroys:
    _, destroy_volumes: _, only_infrastructure: _, saved: _ }); }
fn mesostack_operations_logins_LoginChange() { use mesostack::operations::logins::LoginChange as X; _ = matches!(any::<X>(), X::Add { 0: _,
    1: _ } | X::AddForGroup { 0: _, 1: _ } | X::Remove { 0: _ }); }
fn mesostack_operations_protect_Change() { use mesostack::operations::protect::Change as X; _ = matches!(any::<X>(), X::ToFile { .. } |
    X::NewPasswords { all: _ }); }
fn mesostack_operations_protect_Protected() { use mesostack::operations::protect::Protected as X; _ = matches!(any::<X>(), X::Unchanged { ..
    } | X::Changed { 0: _ }); }
fn mesostack_operations_recover_RecoverRequest() { use mesostack::operations::recover::RecoverRequest as X; _ = matches!(any::<X>(), X {
    folder: _, without_data: _ }); }
fn mesostack_operations_recover_Recovered() { use mesostack::operations::recover::Recovered as X; _ = matches!(any::<X>(), X { restored: _
    }); }
fn mesostack_operations_renew_Renewal() { use mesostack::operations::renew::Renewal as X; _ = matches!(any::<X>(), X { new_files: _,
    not_renewed: _, .. }); _ = X::text; }
fn mesostack_operations_restore_Request() { use mesostack::operations::restore::Request as X; _ = matches!(any::<X>(), X { file: _, backup:
    _, folder: _, destroy_volumes: _ }); }
fn mesostack_operations_restore_Restored() { use mesostack::operations::restore::Restored as X; _ = matches!(any::<X>(), X { cluster: _,
    restored: _, saved: _, nodes: _, applications: _ }); }
fn mesostack_operations_restore_Sent() { use mesostack::operations::restore::Sent as X; _ = matches!(any::<X>(), X { cluster: _, created: _,
    replaced: _, kept: _ }); _ = X::text; }
fn mesostack_operations_upgrade_Batch() { use mesostack::operations::upgrade::Batch as X; _ = matches!(any::<X>(), X { nodes: _, at_a_time:
    _, is_canary: _ }); }
fn mesostack_operations_upgrade_Command<X: mesostack::operations::upgrade::Command>() { any::<X::Error>(); _ = X::deadline; _ =
    X::read::<u8>(any(), any(), async { any() }); _ = X::pause; _ = X::nodes; _ = X::inspect; _ = X::confirm; _ = X::note; _ = X::check; _ =
    X::apply; }
fn mesostack_operations_upgrade_Error() { use mesostack::operations::upgrade::Error as X; _ = matches!(any::<X>(), X::NoNodes { 0: _ } |
    X::NoImage { 0: _ } | X::NoEarlierImage { 0: _ } | X::TooFewMasters { .. } | X::Images { 0: _ } | X::StillDiffers { .. } |
    X::UnknownHostKey { 0: _ } | X::NoCapacity { 0: _ } | X::Volumes { 0: _ } | X::Unhealthy { what: _, problems: _ }); }
fn mesostack_operations_upgrade_MarathonChange() { use mesostack::operations::upgrade::MarathonChange as X; _ = matches!(any::<X>(), X {
    from: _, to: _, .. }); _ = X::of; }
fn mesostack_operations_upgrade_MaxUnavailable() { use mesostack::operations::upgrade::MaxUnavailable as X; _ = matches!(any::<X>(),
    X::Agents { 0: _ } | X::Percent { 0: _ }); }
fn mesostack_operations_upgrade_NoCapacity() { use mesostack::operations::upgrade::NoCapacity as X; _ = matches!(any::<X>(), X::Unknown { ..
    } | X::Full { 0: _ }); }
fn mesostack_operations_upgrade_Options() { use mesostack::operations::upgrade::Options as X; _ = matches!(any::<X>(), X { only: _, canary:
    _, max_unavailable: _, soak: _ }); }
fn mesostack_operations_upgrade_Overview() { use mesostack::operations::upgrade::Overview as X; _ = matches!(any::<X>(), X { upgrade: _,
    plan: _ }); _ = X::text; _ = X::is_empty; }
fn mesostack_operations_upgrade_Request() { use mesostack::operations::upgrade::Request as X; _ = matches!(any::<X>(), X { options: _,
    destroy_volumes: _ }); }
fn mesostack_operations_upgrade_Rounds<C: mesostack::upgrade::Command>() { use mesostack::operations::upgrade::Rounds as X; _ =
    matches!(any::<X::<C>>(), X { command: _, client: _, desired: _, options: _ }); _ = X::<C>::observe; _ = X::<C>::run; }
fn mesostack_operations_upgrade_Upgrade() { use mesostack::operations::upgrade::Upgrade as X; _ = matches!(any::<X>(), X { image: _,
    masters: _, agents: _, upgraded_agents: _, marathon: _, .. }); _ = X::of; _ = X::is_done; _ = X::batch_size; _ = X::canary_size; _ =
    X::next_batch; _ = X::describe; }
fn mesostack_operations_upgrade_Upgraded() { use mesostack::operations::upgrade::Upgraded as X; _ = matches!(any::<X>(), X { cluster: _,
    image: _, replaced: _ }); }
fn mesostack_protection_DataAccess() { use mesostack::protection::DataAccess as X; _ = matches!(any::<X>(), X::Owner { .. } | X::Everyone {
    .. }); }
fn mesostack_protection_Goal() { use mesostack::protection::Goal as X; _ = matches!(any::<X>(), X { measures: _, generation: _,
    masters_generation: _ }); }
fn mesostack_protection_InvalidLoginGroup() { use mesostack::protection::InvalidLoginGroup as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_protection_InvalidLoginName() { use mesostack::protection::InvalidLoginName as X; _ = matches!(any::<X>(), X::Characters { .. }
    | X::Reserved { .. }); }
fn mesostack_protection_InvalidProtection() { use mesostack::protection::InvalidProtection as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_protection_Login() { use mesostack::protection::Login as X; _ = matches!(any::<X>(), X { kind: _, password: _ }); }
fn mesostack_protection_LoginChanges() { use mesostack::protection::LoginChanges as X; _ = matches!(any::<X>(), X { all: _, frameworks: _
    }); }
fn mesostack_protection_LoginGroup() { use mesostack::protection::LoginGroup as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_protection_LoginKind() { use mesostack::protection::LoginKind as X; _ = matches!(any::<X>(), X::Full { .. } | X::ReadOnly { ..
    } | X::Framework { .. } | X::Deploy { .. }); _ = X::ALL; }
fn mesostack_protection_LoginName() { use mesostack::protection::LoginName as X; _ = matches!(any::<X>(), X { .. }); }
fn mesostack_protection_Logins() { use mesostack::protection::Logins as X; _ = matches!(any::<X>(), X { .. }); _ = X::changes; _ = X::get; _
    = X::iter; _ = X::groups; _ = X::add; _ = X::add_for_group; _ = X::remove; }
fn mesostack_protection_Passwords() { use mesostack::protection::Passwords as X; _ = matches!(any::<X>(), X { gateway: _, operator: _,
    agent_operator: _, agent: _, marathon: _, zookeeper: _ }); }
fn mesostack_protection_Protection() { use mesostack::protection::Protection as X; _ = matches!(any::<X>(), X { revision: _, accepted: _,
    used: _, required: _, generation: _, other_generation: _, masters_generation: _, key_generation: _, frameworks: _, logins: _,
    task_secrets: _ }); _ = X::none; _ = X::of_new_cluster; _ = X::next; _ = X::newest_generation; _ = X::changes_owner; _ =
    X::key_generations; _ = X::used_key_generation; _ = X::gives_data_to_owner_before; _ = X::may_have_mixed_clients; _ = X::generations; }
fn mesostack_protection_Secrets() { use mesostack::protection::Secrets as X; _ = matches!(any::<X>(), X { logins: _, of_tasks: _, .. }); _ =
    X::new; _ = X::for_protection; _ = X::passwords; _ = X::newest; _ = X::authority_certificate; _ = X::parse; }
fn mesostack_protection_TaskSecret() { use mesostack::protection::TaskSecret as X; _ = matches!(any::<X>(), X { users: _, .. }); _ =
    X::MAX_SIZE; _ = X::new; _ = X::size; }
fn mesostack_protection_TaskSecrets() { use mesostack::protection::TaskSecrets as X; _ = matches!(any::<X>(), X { .. }); _ = X::iter; }
fn mesostack_protection_Transition() { use mesostack::protection::Transition as X; _ = matches!(any::<X>(), X::Accept { .. } | X::Use { .. }
    | X::Require { .. }); }
fn mesostack_protection_UnreadableSecrets() { use mesostack::protection::UnreadableSecrets as X; _ = matches!(any::<X>(), X::Damaged { line:
    _ } | X::Newer { 0: _ }); }
fn mesostack_timeline_Ended() { use mesostack::timeline::Ended as X; _ = matches!(any::<X>(), X { outcome: _, calls: _ }); }
fn mesostack_timeline_Estimate() { use mesostack::timeline::Estimate as X; _ = matches!(any::<X>(), X { takes: _, runs: _, partly: _ }); }
fn mesostack_timeline_Job() { use mesostack::timeline::Job as X; _ = matches!(any::<X>(), X { command: _, id: _, from: _, to: _, error: _
    }); }
fn mesostack_timeline_JournalWriter() { use mesostack::timeline::JournalWriter as X; _ = matches!(any::<X>(), X { .. }); _ =
    X::new(std::io::sink(), any()); }
fn mesostack_timeline_Journals() { use mesostack::timeline::Journals as X; _ = matches!(any::<X>(), X { .. }); _ = X::of; _ = X::in_folder;
    _ = X::start; _ = X::numbers; _ = X::read; _ = X::is_running; _ = X::recent; _ = X::all; }
fn mesostack_timeline_Kind() { use mesostack::timeline::Kind as X; _ = matches!(any::<X>(), X { kind: _, count: _, middle: _, longest: _,
    longest_work: _ }); }
fn mesostack_timeline_PathReason() { use mesostack::timeline::PathReason as X; _ = matches!(any::<X>(), X::First { .. } | X::Dependency { ..
    } | X::ConcurrencyGroup { .. }); }
fn mesostack_timeline_PathStep() { use mesostack::timeline::PathStep as X; _ = matches!(any::<X>(), X { step: _, reason: _ }); }
fn mesostack_timeline_Record() { use mesostack::timeline::Record as X; _ = matches!(any::<X>(), X { run: _, started_at: _, steps: _,
    concurrency_groups: _, ended: _, duration: _ }); _ = X::read; _ = X::duration_of; _ = X::end_of; _ = X::jobs; }
fn mesostack_timeline_RoughDuration() { use mesostack::timeline::RoughDuration as X; _ = matches!(any::<X>(), X { 0: _ }); }
fn mesostack_timeline_Step() { use mesostack::timeline::Step as X; _ = matches!(any::<X>(), X { name: _, kind: _, phase: _,
    concurrency_group: _, node: _, after: _, parts: _, started: _, ended: _, end: _, waits: _, jobs: _, ready: _ }); }
fn mesostack_timeline_StepDurations() { use mesostack::timeline::StepDurations as X; _ = matches!(any::<X>(), X { .. }); _ = X::of(None,
    any(), any()); _ = X::of_kind; _ = X::estimate; }
fn mesostack_timeline_StepEnd() { use mesostack::timeline::StepEnd as X; _ = matches!(any::<X>(), X::Unknown { .. } | X::Done { 0: _ } |
    X::Failed { 0: _ }); }
fn mesostack_timeline_StepRemaining() { use mesostack::timeline::StepRemaining as X; _ = matches!(any::<X>(), X::Nothing { .. } | X::Running
    { 0: _ } | X::All { 0: _ }); }
fn mesostack_timeline_Summary() { use mesostack::timeline::Summary as X; _ = matches!(any::<X>(), X { run: _, started_at: _, ended: _, took:
    _, steps: _, done: _, jobs: _, critical: _, path: _, kinds: _, failed: _, unknown: _ }); _ = X::of; }
fn mesostack_timeline_Wait() { use mesostack::timeline::Wait as X; _ = matches!(any::<X>(), X { node: _, waits_for: _, from: _, to: _ }); }
fn mesostack_transfer_Count() { use mesostack::transfer::Count as X; _ = matches!(any::<X>(), X { .. }); _ = X::bytes; }
fn mesostack_transfer_Download() { use mesostack::transfer::Download as X; _ = matches!(any::<X>(), X { bytes: _, .. }); _ = X::find; }
fn mesostack_transfer_Error() { use mesostack::transfer::Error as X; _ = matches!(any::<X>(), X::Local { path: _, source: _ } | X::Folder {
    path: _ } | X::NotAllowed { message: _ } | X::Refused { message: _ } | X::Remote { 0: _ }); }
fn mesostack_transfer_NodeSelection() { use mesostack::transfer::NodeSelection as X; _ = matches!(any::<X>(), X::One { 0: _ } | X::Masters {
    .. } | X::Agents { .. }); }
fn mesostack_transfer_Place() { use mesostack::transfer::Place as X; _ = matches!(any::<X>(), X::Local { 0: _ } | X::Nodes { nodes: _, path:
    _ }); _ = X::parse; }
fn mesostack_transfer_Upload() { use mesostack::transfer::Upload as X; _ = matches!(any::<X>(), X { bytes: _, .. }); _ = X::name; _ =
    X::new; }
fn mesostack_verify_Check() { use mesostack::verify::Check as X; _ = matches!(any::<X>(), X { name: _, node: _, group: _, outcome: _,
    message: _, next_step: _ }); }
fn mesostack_verify_CheckName() { use mesostack::verify::CheckName as X; _ = matches!(any::<X>(), X::Task { .. } | X::HealthCheck { .. } |
    X::Log { .. } | X::User { .. } | X::ProcessorLimit { .. } | X::Pod { .. } | X::MemoryLimit { .. } | X::Volume { .. } | X::DockerHost {
    .. } | X::DockerBridge { .. } | X::MesosImage { .. } | X::MesosBridge { .. } | X::Route { .. } | X::Name { .. }); }
fn mesostack_verify_CheckOutcome() { use mesostack::verify::CheckOutcome as X; _ = matches!(any::<X>(), X::Passed { .. } | X::Failed { .. }
    | X::NotChecked { .. }); }
fn mesostack_verify_Error() { use mesostack::verify::Error as X; _ = matches!(any::<X>(), X::Request { 0: _ } | X::NoLeader { .. } |
    X::NoAgents { .. }); }
fn mesostack_verify_Report() { use mesostack::verify::Report as X; _ = matches!(any::<X>(), X { passed: _, checks: _, removed: _, left: _
    }); }
fn mesostack_verify_Request() { use mesostack::verify::Request as X; _ = matches!(any::<X>(), X { spec: _, agents: _, every_agent: _, image:
    _, deadline: _ }); }
mod mesos_paths { use mesos::{Address, Agent, AgentCapacity, AgentList, AgentResources, AgentSummary, AgentTask, AgentVolumes, Amounts,
    BasicCredentials, Capacity, ChangeReply, Conflict, Connect, Constraint, CountedQueue, DefinitionKind, Drain, Error, Executor, ExecutorUsage,
    Framework, FrameworkInfo, FrameworkSummary, Health, IgnoredField, Info, Instance, KnownAgents, LeaderInfo, LocalVolume, Marathon,
    MarathonInfo, Master, MasterState, Metrics, Needs, Peer, Ping, Queue, QueueEntry, RecoveredAgent, RegisteredAgent, Registry, Reply,
    Reservation, RunSpec, Service, State, StoredDefinitions, Stream, Summary, TaskFailure, TcpConnect}; }
mod mesos_flags_paths { use mesos::flags::{Flag, Program, ValueType}; }
mod mesos_zookeeper_paths { use mesos::zookeeper::{Acl, MntrReply, Mode, Monitor, NodeCounts, Server, Session, SessionError, Srvr,
    SrvrReply}; }
fn mesos_Address() { use mesos::Address as X; _ = matches!(any::<X>(), X { host: _, port: _ }); _ = X::new("", any()); _ = X::from_pid; }
fn mesos_Agent() { use mesos::Agent as X; _ = matches!(any::<X>(), X { .. }); _ = X::MAX_READ; _ = X::tasks; _ = X::file_size; _ =
    X::read_part; _ = X::usage; _ = X::throttled_periods; _ = X::new; _ = X::with_base_path; _ = X::with_credentials; _ = X::health; _ =
    X::metrics; _ = X::id; _ = X::flags; _ = X::page::<u8>; _ = X::executors; _ = X::read_file; }
fn mesos_AgentCapacity() { use mesos::AgentCapacity as X; _ = matches!(any::<X>(), X { agent: _, attributes: _, unused: _, used: _, ports:
    _, used_ports: _ }); }
fn mesos_AgentList() { use mesos::AgentList as X; _ = matches!(any::<X>(), X { registered: _, drains: _, recovered: _ }); }
fn mesos_AgentResources() { use mesos::AgentResources as X; _ = matches!(any::<X>(), X { agent: _, attributes: _, total: _, used: _ }); }
fn mesos_AgentSummary() { use mesos::AgentSummary as X; _ = matches!(any::<X>(), X { hostname: _, active: _, resources: _, used_resources: _
    }); }
fn mesos_AgentTask() { use mesos::AgentTask as X; _ = matches!(any::<X>(), X { id: _, state: _, is_active: _, changed_at: _, directory: _,
    docker_container: _ }); }
fn mesos_AgentVolumes() { use mesos::AgentVolumes as X; _ = matches!(any::<X>(), X { agent: _, volumes: _ }); }
fn mesos_Amounts() { use mesos::Amounts as X; _ = matches!(any::<X>(), X { .. }); _ = X::NAMES; _ = X::of; _ = X::get; _ = X::covers; }
fn mesos_BasicCredentials() { use mesos::BasicCredentials as X; _ = matches!(any::<X>(), X { user: _, password: _ }); }
fn mesos_Capacity() { use mesos::Capacity as X; _ = matches!(any::<X>(), X { agents: _, expects_agents: _ }); }
fn mesos_ChangeReply() { use mesos::ChangeReply as X; _ = matches!(any::<X>(), X::Accepted { .. } | X::Exists { .. } | X::Busy { reason: _
    }); }
fn mesos_Conflict() { use mesos::Conflict as X; _ = matches!(any::<X>(), X { id: _, reason: _, yields_to_force: _, .. }); }
fn mesos_Connect<X: mesos::Connect>() { _ = X::connect; _ = X::credentials; _ = X::sender; _ = X::renew_credentials; }
fn mesos_Constraint() { use mesos::Constraint as X; _ = matches!(any::<X>(), X { field: _, operator: _, value: _ }); _ = X::stops_marathon;
    }
fn mesos_CountedQueue() { use mesos::CountedQueue as X; _ = matches!(any::<X>(), X { queue: _, counts: _ }); }
fn mesos_DefinitionKind() { use mesos::DefinitionKind as X; _ = matches!(any::<X>(), X::Group { .. } | X::App { .. } | X::Pod { .. }); _ =
    X::name; }
fn mesos_Drain() { use mesos::Drain as X; _ = matches!(any::<X>(), X::Draining { .. } | X::Drained { .. } | X::Unknown { .. }); }
fn mesos_Error() { use mesos::Error as X; _ = matches!(any::<X>(), X::Connect { peer: _, question: _, source: _ } | X::Deadline { peer: _,
    question: _ } | X::Broken { peer: _, question: _, source: _ } | X::Status { peer: _, question: _, status: _, text: _ } | X::Unreadable {
    peer: _, question: _, reason: _, text: _ }); _ = X::is_unreachable; _ = X::is_unauthorized; }
fn mesos_Executor() { use mesos::Executor as X; _ = matches!(any::<X>(), X { id: _, directory: _, is_running: _ }); }
fn mesos_ExecutorUsage() { use mesos::ExecutorUsage as X; _ = matches!(any::<X>(), X { id: _, framework_id: _, at: _, cpu_seconds: _,
    cpus_reserved: _, mem_used_bytes: _, mem_reserved_bytes: _, throttled_periods: _, .. }); }
fn mesos_Framework() { use mesos::Framework as X; _ = matches!(any::<X>(), X { id: _, name: _, hostname: _, active: _ }); }
fn mesos_FrameworkInfo() { use mesos::FrameworkInfo as X; _ = matches!(any::<X>(), X { id: _, name: _, user: _, .. }); _ = X::has_role; }
fn mesos_FrameworkSummary() { use mesos::FrameworkSummary as X; _ = matches!(any::<X>(), X { id: _, name: _, connected: _ }); }
fn mesos_Health() { use mesos::Health as X; _ = matches!(any::<X>(), X::Passing { .. } | X::FailingInGracePeriod { .. } | X::Failing { ..
    }); }
fn mesos_IgnoredField() { use mesos::IgnoredField as X; _ = matches!(any::<X>(), X { path: _, known: _, .. }); _ = X::all_of; }
fn mesos_Instance() { use mesos::Instance as X; _ = matches!(any::<X>(), X { id: _, agent_id: _, host: _, ports: _, defined_ports: _,
    is_running: _, is_active: _, is_unreachable: _, is_ready: _, health: _, launches: _ }); _ = X::has_ended_repeatedly; }
fn mesos_KnownAgents() { use mesos::KnownAgents as X; _ = matches!(any::<X>(), X { registered: _, recovered: _, drained: _ }); }
fn mesos_LeaderInfo() { use mesos::LeaderInfo as X; _ = matches!(any::<X>(), X { id: _, pid: _, hostname: _, port: _ }); }
fn mesos_LocalVolume() { use mesos::LocalVolume as X; _ = matches!(any::<X>(), X { id: _, host: _ }); }
fn mesos_Marathon() { use mesos::Marathon as X; _ = matches!(any::<X>(), X { .. }); _ = X::apps; _ = X::pods; _ = X::groups; _ = X::create;
    _ = X::replace; _ = X::remove; _ = X::update_apps; _ = X::role; _ = X::put; _ = X::patch; _ = X::restart; _ = X::delete; _ =
    X::definition; _ = X::versions; _ = X::locked; _ = X::locked_by_deployment; _ = X::queue; _ = X::scaling; _ = X::oldest_running_version;
    _ = X::run_specs; _ = X::run_specs_while_deploying; _ = X::run_spec; _ = X::scale; _ = X::kill_and_scale; _ = X::kill; _ =
    X::reset_delay; _ = X::stored_definitions; _ = X::validate; _ = X::local_volumes; _ = X::new; _ = X::with_credentials; _ = X::ping; _ =
    X::page::<u8>; _ = X::info; _ = X::leader; _ = X::post_to_page::<u8>; _ = X::counted_queue; _ = X::run_specs_and_starts; _ =
    X::have_all_tasks_ended; }
fn mesos_MarathonInfo() { use mesos::MarathonInfo as X; _ = matches!(any::<X>(), X { version: _, leader: _, framework_id: _, is_leader: _
    }); }
fn mesos_Master() { use mesos::Master as X; _ = matches!(any::<X>(), X { .. }); _ = X::capacity; _ = X::deactivate; _ = X::reactivate; _ =
    X::empty_agents; _ = X::mark_gone; _ = X::remove_agent_on; _ = X::reservations; _ = X::summary; _ = X::teardown; _ = X::new; _ = X::with_credentials; _ =
    X::address; _ = X::health; _ = X::metrics; _ = X::version; _ = X::leader; _ = X::state; _ = X::agents; _ = X::agent; _ = X::agent_list;
    _ = X::registry; _ = X::known_agents; _ = X::agent_resources; _ = X::agent_volumes; _ = X::frameworks; _ = X::drain; _ =
    X::drain_keeping_volumes; }
fn mesos_MasterState() { use mesos::MasterState as X; _ = matches!(any::<X>(), X { version: _, id: _, pid: _, hostname: _, cluster: _,
    leader: _, agents: _, frameworks: _ }); }
fn mesos_Metrics() { use mesos::Metrics as X; _ = matches!(any::<X>(), X { .. }); _ = X::parse; _ = X::get; _ = X::elected; _ =
    X::log_recovered; _ = X::log_ensemble_size; _ = X::active_agents; _ = X::connected_frameworks; _ = X::registered; }
fn mesos_Needs() { use mesos::Needs as X; _ = matches!(any::<X>(), X { amounts: _, host_ports: _, constraints: _, roles: _, is_resident: _,
    forbids_extra_instances: _ }); }
fn mesos_Peer() { use mesos::Peer as X; _ = matches!(any::<X>(), X { service: _, address: _ }); }
fn mesos_Ping() { use mesos::Ping as X; _ = matches!(any::<X>(), X::Leading { .. } | X::Proxied { via: _ } | X::NoLeader { .. }); }
fn mesos_Queue() { use mesos::Queue as X; _ = matches!(any::<X>(), X { read_at: _, entries: _ }); }
fn mesos_QueueEntry() { use mesos::QueueEntry as X; _ = matches!(any::<X>(), X { id: _, constraints: _, waits_since: _, delay: _, declined:
    _ }); }
fn mesos_RecoveredAgent() { use mesos::RecoveredAgent as X; _ = matches!(any::<X>(), X { id: _, hostname: _ }); }
fn mesos_RegisteredAgent() { use mesos::RegisteredAgent as X; _ = matches!(any::<X>(), X { id: _, hostname: _, address: _, active: _,
    deactivated: _, version: _ }); _ = X::takes_tasks; _ = X::ip_address; }
fn mesos_Registry() { use mesos::Registry as X; _ = matches!(any::<X>(), X { unreachable: _, gone: _ }); }
fn mesos_Reply() { use mesos::Reply as X; _ = matches!(any::<X::<u8>>(), X::Leading { 0: _ } | X::NotLeading { 0: _ }); _ =
    X::<u8>::leading; }
fn mesos_Reservation() { use mesos::Reservation as X; _ = matches!(any::<X>(), X { host: _, instance: _ }); }
fn mesos_RunSpec() { use mesos::RunSpec as X; _ = matches!(any::<X>(), X { kind: _, id: _, labels: _, wanted: _, instances: _, is_deploying:
    _, changed_at: _, last_failure: _, needs: _ }); }
fn mesos_Service() { use mesos::Service as X; _ = matches!(any::<X>(), X::ZooKeeper { .. } | X::Master { .. } | X::Agent { .. } |
    X::Marathon { .. }); }
fn mesos_StoredDefinitions() { use mesos::StoredDefinitions as X; _ = matches!(any::<X>(), X { .. }); _ = X::of; _ = X::get; _ = X::form_of;
    _ = X::has_persistent_volumes; _ = X::groups; _ = X::below; _ = X::put; _ = X::patch; }
fn mesos_Stream<X: mesos::Stream>() {  }
fn mesos_Summary() { use mesos::Summary as X; _ = matches!(any::<X>(), X { agents: _, frameworks: _ }); }
fn mesos_TaskFailure() { use mesos::TaskFailure as X; _ = matches!(any::<X>(), X { at: _, host: _, message: _ }); _ = X::is_recent; }
fn mesos_TcpConnect() { use mesos::TcpConnect as X; _ = matches!(any::<X>(), X { .. }); }
fn mesos_flags_Flag() { use mesos::flags::Flag as X; _ = matches!(any::<X>(), X { name: _, kind: _ }); _ = X::is_secret; }
fn mesos_flags_Program() { use mesos::flags::Program as X; _ = matches!(any::<X>(), X::Master { .. } | X::Agent { .. } | X::Marathon { ..
    }); _ = X::ALL; _ = X::name; _ = X::prefix; _ = X::flags; _ = X::flag; _ = X::variable; }
fn mesos_flags_ValueType() { use mesos::flags::ValueType as X; _ = matches!(any::<X>(), X::Boolean { .. } | X::Switch { .. } | X::Integer {
    .. } | X::Number { .. } | X::Duration { .. } | X::Milliseconds { .. } | X::Seconds { .. } | X::Size { .. } | X::Text { .. } | X::List {
    .. } | X::Weights { .. } | X::Json { .. } | X::Path { .. } | X::Attributes { .. } | X::Resources { .. }); }
fn mesos_zookeeper_Acl() { use mesos::zookeeper::Acl as X; _ = matches!(any::<X>(), X { permissions: _, scheme: _, id: _ }); _ = X::READ; _
    = X::ALL; _ = X::anyone; }
fn mesos_zookeeper_MntrReply() { use mesos::zookeeper::MntrReply as X; _ = matches!(any::<X>(), X { mode: _, version: _, synced_followers:
    _, quorum_size: _, connections: _ }); }
fn mesos_zookeeper_Mode() { use mesos::zookeeper::Mode as X; _ = matches!(any::<X>(), X::Leader { .. } | X::Follower { .. } | X::Observer {
    .. } | X::Standalone { .. } | X::ReadOnly { .. } | X::NotServing { .. }); _ = X::is_serving; }
fn mesos_zookeeper_NodeCounts() { use mesos::zookeeper::NodeCounts as X; _ = matches!(any::<X>(), X { nodes: _, ephemeral: _ }); }
fn mesos_zookeeper_Server() { use mesos::zookeeper::Server as X; _ = matches!(any::<X>(), X { .. }); _ = X::node_counts; _ = X::open; _ =
    X::new; _ = X::srvr; _ = X::mntr; _ = X::state; _ = X::ruok; }
fn mesos_zookeeper_Session() { use mesos::zookeeper::Session as X; _ = matches!(any::<X>(), X { .. }); _ = X::children; _ = X::data; _ =
    X::delete; _ = X::acl; _ = X::set_acl; _ = X::close; }
fn mesos_zookeeper_SessionError() { use mesos::zookeeper::SessionError as X; _ = matches!(any::<X>(), X::Unanswered { 0: _ } | X::Refused {
    peer: _, question: _, code: _ }); }
fn mesos_zookeeper_SrvrReply() { use mesos::zookeeper::SrvrReply as X; _ = matches!(any::<X>(), X { mode: _, version: _, node_count: _ }); }
