//! Definition of a command: its parameters, its response, its callers, and the function that runs it.

use serde_json::Value;

use super::response_fields::{ResponseFields, SUCCESS};
use super::{AcceptedJob, Call, Caller, CommonParameters, EventType, JobKind, Listing, Parameter};
use crate::error::ApiError;

/// An API command.
pub(crate) struct Command {
    pub(crate) name: &'static str,
    pub(crate) description: &'static str,
    pub(crate) parameters: &'static [Parameter],
    /// CloudStack parameters that this zone does not support. Ignoring them would change the result of the call, so it
    /// is refused.
    pub(crate) refused_parameters: &'static [&'static str],
    /// Parameters that all lists of this kind have, besides the command's own.
    pub(crate) common_parameters: CommonParameters,
    /// Fields of the response, or of the job's result.
    pub(crate) response: &'static ResponseFields,
    pub(crate) allowed_callers: AllowedCallers,
    /// Parameter with the public address that the server locks for this call.
    pub(crate) locked_address: Option<&'static str>,
    /// Events of the command. `None` if it only reads.
    pub(crate) event_type: Option<&'static EventType>,
    pub(crate) handler: Handler,
}

/// Callers that may use a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AllowedCallers {
    Everyone,
    /// Root admins and domain admins.
    Admins,
    RootAdmin,
}

/// Function that runs a command.
pub(crate) enum Handler {
    /// Returns a paged list.
    List(fn(&Call<'_>) -> Result<Listing, ApiError>),
    /// Returns a response and changes nothing.
    Read(fn(&Call<'_>) -> Result<Value, ApiError>),
    /// Changes the zone before the response is sent.
    Change(fn(&mut Call<'_>) -> Result<Value, ApiError>),
    /// Changes the zone and needs a new RSA key. Generating the key would hold the zone's lock for too long.
    ChangeWithKey(fn(&mut Call<'_>) -> Result<Value, ApiError>),
    /// Starts a job that changes the zone after the response is sent.
    Job(JobKind, fn(&mut Call<'_>) -> Result<AcceptedJob, ApiError>),
}

impl Command {
    const fn new(
        name: &'static str,
        description: &'static str,
        parameters: &'static [Parameter],
        run: Handler,
    ) -> Self {
        let event_type = match run {
            Handler::List(_) | Handler::Read(_) => None,
            Handler::Change(_) | Handler::ChangeWithKey(_) | Handler::Job(..) => Some(EventType::of(name)),
        };
        Self {
            name,
            description,
            parameters,
            refused_parameters: &[],
            common_parameters: CommonParameters::Nothing,
            response: &SUCCESS,
            allowed_callers: AllowedCallers::Everyone,
            locked_address: None,
            event_type,
            handler: run,
        }
    }

    pub(crate) const fn list(
        name: &'static str,
        description: &'static str,
        parameters: &'static [Parameter],
        run: fn(&Call<'_>) -> Result<Listing, ApiError>,
    ) -> Self {
        Self {
            common_parameters: CommonParameters::Tagged,
            ..Self::new(name, description, parameters, Handler::List(run))
        }
    }

    pub(crate) const fn read(
        name: &'static str,
        description: &'static str,
        parameters: &'static [Parameter],
        run: fn(&Call<'_>) -> Result<Value, ApiError>,
    ) -> Self {
        Self::new(name, description, parameters, Handler::Read(run))
    }

    pub(crate) const fn change(
        name: &'static str,
        description: &'static str,
        parameters: &'static [Parameter],
        run: fn(&mut Call<'_>) -> Result<Value, ApiError>,
    ) -> Self {
        Self::new(name, description, parameters, Handler::Change(run))
    }

    pub(crate) const fn job(
        name: &'static str,
        description: &'static str,
        kind: JobKind,
        parameters: &'static [Parameter],
        run: fn(&mut Call<'_>) -> Result<AcceptedJob, ApiError>,
    ) -> Self {
        Self::new(name, description, parameters, Handler::Job(kind, run))
    }

    /// Creates a command that needs a new RSA key.
    pub(crate) const fn change_with_key(
        name: &'static str,
        description: &'static str,
        parameters: &'static [Parameter],
        run: fn(&mut Call<'_>) -> Result<Value, ApiError>,
    ) -> Self {
        Self::new(name, description, parameters, Handler::ChangeWithKey(run))
    }

    /// Sets the response fields. By default a command only reports success.
    pub(super) const fn with_response(mut self, answer: &'static ResponseFields) -> Self {
        self.response = answer;
        self
    }

    /// Sets the CloudStack parameters that the command refuses.
    pub(super) const fn refusing_parameters(mut self, unserved: &'static [&'static str]) -> Self {
        self.refused_parameters = unserved;
        self
    }

    /// Sets the parameter with the public address that the server locks.
    pub(super) const fn locking_address(mut self, parameter: &'static str) -> Self {
        self.locked_address = Some(parameter);
        self
    }

    /// Sets the common parameters of a list.
    pub(crate) const fn with_common_parameters(mut self, reach: CommonParameters) -> Self {
        self.common_parameters = reach;
        self
    }

    /// Returns all parameters, including the common ones of lists.
    pub(crate) fn all_parameters(&self) -> impl Iterator<Item = &'static Parameter> {
        self.parameters.iter().chain(self.common_parameters.parameters())
    }

    pub(crate) const fn for_admins(mut self) -> Self {
        self.allowed_callers = AllowedCallers::Admins;
        self
    }

    /// Returns whether this caller may use the command.
    pub(crate) fn allows(&self, caller: &Caller) -> bool {
        match self.allowed_callers {
            AllowedCallers::Everyone => true,
            AllowedCallers::Admins => caller.root_admin || caller.domain_admin.is_some(),
            AllowedCallers::RootAdmin => caller.root_admin,
        }
    }

    pub(crate) const fn for_root_admin(mut self) -> Self {
        self.allowed_callers = AllowedCallers::RootAdmin;
        self
    }

    /// Key of the response object. Usually it is derived from the command's name.
    pub(crate) fn response_key(&self) -> String {
        match self.name {
            "updateVMAffinityGroup" => "updatevirtualmachineresponse".to_owned(),
            "restoreVirtualMachine" => "restorevmresponse".to_owned(),
            "resetSSHKeyForVirtualMachine" => "resetSSHKeyforvirtualmachineresponse".to_owned(),
            "createLBStickinessPolicy" => "createLBStickinessPolicy".to_owned(),
            "deleteLBStickinessPolicy" => "deleteLBstickinessrruleresponse".to_owned(),
            "updateNetworkACLItem" => "createnetworkaclresponse".to_owned(),
            "addIpToNic" => "addiptovmnicresponse".to_owned(),
            "listIsoPermissions" => "listtemplatepermissionsresponse".to_owned(),
            name => format!("{}response", name.to_lowercase()),
        }
    }

    /// Name of the command in error texts.
    pub(crate) fn error_name(&self) -> String {
        self.response_key().trim_end_matches("response").to_owned()
    }

    pub(crate) fn is_job(&self) -> bool {
        matches!(self.handler, Handler::Job(..))
    }

    pub(crate) fn is_list(&self) -> bool {
        matches!(self.handler, Handler::List(_))
    }

    /// Returns whether the command changes nothing.
    pub(crate) fn only_reads(&self) -> bool {
        matches!(self.handler, Handler::List(_) | Handler::Read(_))
    }
}
