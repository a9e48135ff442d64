//! Virtual machines.

mod appended_user_data;
mod change;
pub(crate) mod deploy;
mod details;
mod disks;
pub(super) mod host_name;
mod lifecycle;
mod list;
pub(in crate::command) mod moving;
pub(in crate::command) mod nic;
mod password;
mod size;
mod user_data;

use serde_json::Value;
use uuid::Uuid;

pub(in crate::command) use self::list::MACHINE;
use self::list::NIC;
pub(crate) use self::list::view;
pub(crate) use self::user_data::GET_LIMIT as USER_DATA_GET_LIMIT;
use self::user_data::USER_DATA;
pub(super) use self::user_data::parse as parse_user_data;
use super::{Command, CommonParameters, Entity, JobContext, JobKind, Parameter, lease};
use crate::error::ApiError;

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listVirtualMachines",
        "Lists machines",
        &[
            Parameter::id("id", Entity::VirtualMachine),
            Parameter::ids("ids", Entity::VirtualMachine),
            Parameter::text("name"),
            Parameter::text("state"),
            Parameter::id("networkid", Entity::Network),
            Parameter::id("templateid", Entity::Template),
            Parameter::id("serviceofferingid", Entity::ServiceOffering),
            Parameter::id("groupid", Entity::InstanceGroup),
            Parameter::id("isoid", Entity::Template),
            Parameter::id("userdataid", Entity::UserData),
            Parameter::id("affinitygroupid", Entity::AffinityGroup),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::id("vpcid", Entity::Vpc),
            Parameter::text("keypair"),
            Parameter::text("hypervisor"),
            Parameter::texts("details"),
            Parameter::boolean("userdata"),
            Parameter::boolean("displayvm"),
            Parameter::boolean("haenable"),
            Parameter::id("userid", Entity::User),
            Parameter::id("securitygroupid", Entity::SecurityGroup),
            Parameter::id("hostid", Entity::Infrastructure)
                .with_description("root admins only, like the next three"),
            Parameter::id("podid", Entity::Infrastructure),
            Parameter::id("clusterid", Entity::Infrastructure),
            Parameter::id("storageid", Entity::Infrastructure),
            Parameter::boolean("accumulate"),
            Parameter::text("arch").with_description("x86_64"),
            Parameter::boolean("forvirtualnetwork"),
            Parameter::boolean("gpuenabled").with_description("matches nothing: no graphics cards"),
            Parameter::boolean("isvnf").with_description("matches nothing: no network appliances"),
            Parameter::boolean("leased"),
            Parameter::boolean("retrieveonlyresourcecount"),
        ],
        list::list,
    )
    .with_response(&MACHINE),
    Command::job(
        "startVirtualMachine",
        "Starts a stopped machine",
        JobKind::new("user.vm.StartVMCmd").with_admin_class("admin.vm.StartVMCmdByAdmin"),
        &[
            Parameter::id("id", Entity::VirtualMachine).required(),
            Parameter::id("hostid", Entity::Infrastructure),
            Parameter::id("podid", Entity::Infrastructure),
            Parameter::id("clusterid", Entity::Infrastructure),
        ],
        lifecycle::start,
    )
    .with_response(&MACHINE),
    Command::job(
        "stopVirtualMachine",
        "Stops a running machine",
        JobKind::new("user.vm.StopVMCmd").with_admin_class("admin.vm.StopVMCmdByAdmin"),
        &[Parameter::id("id", Entity::VirtualMachine).required(), Parameter::boolean("forced")],
        lifecycle::stop,
    )
    .with_response(&MACHINE),
    Command::job(
        "rebootVirtualMachine",
        "Stops and starts a running machine",
        JobKind::new("user.vm.RebootVMCmd").with_admin_class("admin.vm.RebootVMCmdByAdmin"),
        &[Parameter::id("id", Entity::VirtualMachine).required(), Parameter::boolean("forced")],
        lifecycle::reboot,
    )
    .with_response(&MACHINE),
    Command::job(
        "destroyVirtualMachine",
        "Stops and destroys a machine; with expunge it is deleted immediately",
        JobKind::new("user.vm.DestroyVMCmd").with_admin_class("admin.vm.DestroyVMCmdByAdmin"),
        &[
            Parameter::id("id", Entity::VirtualMachine).required(),
            Parameter::boolean("expunge"),
            Parameter::ids("volumeids", Entity::Volume),
        ],
        lifecycle::destroy,
    )
    .with_response(&MACHINE),
    Command::job(
        "expungeVirtualMachine",
        "Deletes a destroyed machine for good",
        JobKind::new("admin.vm.ExpungeVMCmd"),
        &[Parameter::id("id", Entity::VirtualMachine).required()],
        lifecycle::expunge,
    ),
    Command::change(
        "recoverVirtualMachine",
        "Recovers a destroyed machine",
        &[Parameter::id("id", Entity::VirtualMachine).required()],
        change::recover,
    )
    .with_response(&MACHINE),
    Command::job(
        "restoreVirtualMachine",
        "Replaces a machine's root disk with a new one from its template or another one",
        JobKind::new("user.vm.RestoreVMCmd").with_admin_class("admin.vm.RestoreVMCmdByAdmin"),
        &[
            Parameter::id("virtualmachineid", Entity::VirtualMachine).required(),
            Parameter::id("templateid", Entity::Template).without_owner_check(),
            Parameter::long("rootdisksize").with_description("GiB"),
            Parameter::boolean("expunge"),
        ],
        lifecycle::restore,
    )
    .with_response(&MACHINE),
    Command::change(
        "updateVirtualMachine",
        "Changes a machine's names, properties and user-data",
        &[
            Parameter::id("id", Entity::VirtualMachine).required(),
            Parameter::text("name"),
            Parameter::text("displayname"),
            Parameter::text("group"),
            Parameter::text("userdata").length(1_048_576),
            Parameter::map("details"),
            Parameter::boolean("cleanupdetails"),
            Parameter::boolean("deleteprotection"),
            lease::DURATION,
            lease::ACTION,
            Parameter::boolean("isdynamicallyscalable"),
            Parameter::boolean("haenable"),
            Parameter::boolean("displayvm")
                .with_description("false: hides the machine from users (root admins only)"),
            Parameter::id("ostypeid", Entity::OsType),
            Parameter::ids("securitygroupids", Entity::SecurityGroup)
                .with_description("replaces the groups of a stopped machine"),
            Parameter::texts("securitygroupnames"),
            Parameter::id("userdataid", Entity::UserData),
            Parameter::map("userdatadetails"),
        ],
        change::update,
    )
    .with_response(&MACHINE),
    Command::change(
        "changeServiceForVirtualMachine",
        "Changes the service offering of a stopped machine",
        &[
            Parameter::id("id", Entity::VirtualMachine).required(),
            Parameter::id("serviceofferingid", Entity::ServiceOffering).required(),
            Parameter::map("details"),
        ],
        change::change_service_offering,
    )
    .with_response(&MACHINE),
    Command::job(
        "scaleVirtualMachine",
        "Changes a machine's service offering; a running one can only grow, if its offering allows it",
        JobKind::new("user.vm.ScaleVMCmd").with_admin_class("admin.vm.ScaleVMCmdByAdmin"),
        &[
            Parameter::id("id", Entity::VirtualMachine).required(),
            Parameter::id("serviceofferingid", Entity::ServiceOffering).required(),
            Parameter::map("details"),
        ],
        change::scale,
    ),
    Command::change(
        "resetUserDataForVirtualMachine",
        "Replaces the user-data of a stopped machine",
        &[
            Parameter::id("id", Entity::VirtualMachine).required(),
            Parameter::text("userdata").length(1_048_576),
            Parameter::id("userdataid", Entity::UserData),
            Parameter::map("userdatadetails"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        change::reset_user_data,
    )
    .with_response(&MACHINE)
    .for_admins(),
    Command::job(
        "resetSSHKeyForVirtualMachine",
        "Replaces the SSH keys of a stopped machine",
        JobKind::new("user.vm.ResetVMSSHKeyCmd"),
        &[
            Parameter::id("id", Entity::VirtualMachine).required(),
            Parameter::text("keypair"),
            Parameter::texts("keypairs"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        change::reset_keys,
    )
    .with_response(&MACHINE),
    Command::job(
        "resetPasswordForVirtualMachine",
        "Sets a new password for a stopped machine, which takes effect at its next boot",
        JobKind::new("user.vm.ResetVMPasswordCmd").with_admin_class("admin.vm.ResetVMPasswordCmdByAdmin"),
        &[
            Parameter::id("id", Entity::VirtualMachine).required(),
            Parameter::text("password").with_description("generated by default"),
        ],
        password::reset,
    )
    .with_response(&MACHINE),
    Command::read(
        "getVirtualMachineUserData",
        "Returns a machine's user-data",
        &[Parameter::id("virtualmachineid", Entity::VirtualMachine).required()],
        user_data::get,
    )
    .with_response(&USER_DATA),
    Command::list(
        "listNics",
        "Lists a machine's NICs",
        &[
            Parameter::id("virtualmachineid", Entity::VirtualMachine).required(),
            Parameter::id("nicid", Entity::Nic),
            Parameter::id("networkid", Entity::Network),
        ],
        list::list_nics,
    )
    .with_response(&NIC)
    .with_common_parameters(CommonParameters::Paged),
];

impl JobContext {
    /// Renders a machine as the result of a job.
    pub(in crate::command) fn machine_answer(&self, id: Uuid) -> Result<Value, ApiError> {
        self.render("virtualmachine", |model| model.virtual_machines.get(id), view)
            .ok_or_else(|| ApiError::internal(format!("unable to find a virtual machine with id {id}")))
    }
}
