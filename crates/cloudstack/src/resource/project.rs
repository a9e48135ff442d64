//! Projects: accounts that several users share.

use super::user::Account;
use crate::command::command;
use crate::id::Id;
use crate::lenient::reply_struct;

reply_struct! {
    /// A project.
    Project {
        /// Id of the project.
        "id" id: Id,
        /// Name of the project, unique in the domain.
        "name" name: String,
        /// Description of the project.
        "displaytext" display_text: String,
        /// `Active`, `Suspended` or `Disabled`. Only an active project accepts new resources.
        "state" state: String,
        /// Id of the domain.
        "domainid" domain_id: Id,
        /// Name of the account that owns the project's resources. Rules name the project's security groups with it.
        "projectaccountname" account_name: Option<String>,
    }
}

command! {
    /// Lists the projects of which the caller is a member.
    ListProjects("listProjects") lists Project;
    optional {
        /// The project with this id.
        id: Id,
        /// The project with exactly this name.
        name: String,
        /// Includes projects of which the caller is no member; for administrators.
        list_all: bool,
        /// `min` omits the limits and their use.
        details: String,
    }
}

command! {
    /// Lists projects with their limits and the use of them, in the form of accounts.
    ListProjectLimits("listProjects") lists Account;
    optional {
        /// The project with this id.
        id: Id,
    }
}
