//! Errors of the API: codes, texts, and which texts are hidden from normal users.

use uuid::Uuid;

/// Text that normal users see instead of the text of an internal error.
pub(crate) const MASKED: &str = "Internal error executing command, please contact your system administrator";

/// Text of every authentication failure.
pub(crate) const UNVERIFIED: &str = "unable to verify user credentials and/or request signature";

/// Error with the API's two codes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{code}: {text}")]
pub(crate) struct ApiError {
    /// Error code, which is also the HTTP status.
    pub(crate) code: u16,
    /// CloudStack's detailed code, if there is one.
    pub(crate) cs_code: Option<u32>,
    pub(crate) text: String,
    /// Ids of the resources that the text names.
    pub(crate) ids: Vec<(Uuid, &'static str)>,
    /// True if the text is hidden from normal users in synchronous calls.
    masked: bool,
}

impl ApiError {
    fn new(code: u16, cs_code: Option<u32>, text: impl Into<String>) -> Self {
        Self { code, cs_code, text: text.into(), ids: Vec::new(), masked: false }
    }

    /// Creates the error of a job that a fault rule makes fail.
    pub(crate) fn injected(code: u16, text: impl Into<String>) -> Self {
        Self::new(code, None, text)
    }

    /// 429: the account has made too many calls.
    pub(crate) fn throttled(retry_after_ms: u128) -> Self {
        let text = format!(
            "The given user has reached his/her account api limit, please retry after [{retry_after_ms}] ms."
        );
        Self::new(429, Some(9999), text)
    }

    /// 401: the caller is not authenticated.
    pub(crate) fn unverified(text: &str) -> Self {
        Self::new(401, None, text)
    }

    /// 430: the name of a parameter can't be decoded.
    pub(crate) fn malformed(text: impl Into<String>) -> Self {
        Self::new(430, Some(9999), text)
    }

    /// 431, from the general parameter checks.
    pub(crate) fn parameter(text: impl Into<String>) -> Self {
        Self::new(431, Some(9999), text)
    }

    /// 431: a rule's public address isn't found, or stays locked for too long.
    pub(crate) fn unknown_address() -> Self {
        Self::invalid("Unable to create firewall rule; couldn't locate IP address by id in the system")
    }

    /// 431, from a command's own checks.
    pub(crate) fn invalid(text: impl Into<String>) -> Self {
        Self::new(431, Some(4350), text)
    }

    /// 432: the caller's role has no such command.
    pub(crate) fn unavailable(command: &str, account: &str) -> Self {
        let text =
            format!("The API [{command}] does not exist or is not available for the account {account}.");
        Self::new(432, Some(9999), text)
    }

    /// 432: CloudStack has the command, and this zone does not.
    pub(crate) fn missing(command: &str) -> Self {
        let text = format!(
            "The API [{command}] is not available: devcloud does not have it. `mesostack zone apis` lists those it has."
        );
        Self::new(432, Some(9999), text)
    }

    /// 530: an internal error. Hidden from normal users, except in jobs.
    pub(crate) fn internal(text: impl Into<String>) -> Self {
        Self { masked: true, ..Self::new(530, Some(4250), text) }
    }

    /// 530: a command of this zone panicked.
    pub(crate) fn panicked() -> Self {
        Self::internal(
            "This command failed because of a defect in the zone; see the zone's log. Check the resource, then try \
             again",
        )
    }

    /// 530: no guest address is available.
    pub(crate) fn no_guest_address(text: impl Into<String>) -> Self {
        Self { masked: true, ..Self::new(530, Some(0), text) }
    }

    /// 531: the resource exists, but belongs to somebody else.
    pub(crate) fn permission(text: impl Into<String>) -> Self {
        Self::new(531, Some(4365), text)
    }

    /// 432: the server is not configured for this call.
    pub(crate) fn unsupported(text: impl Into<String>) -> Self {
        Self::new(432, Some(9999), text)
    }

    /// Returns true if the caller lacks a permission.
    pub(crate) fn is_permission_error(&self) -> bool {
        self.code == 531
    }

    /// 531: a login failed.
    pub(crate) fn login(user: &str) -> Self {
        let text =
            format!("Failed to authenticate user {user} in domain 1; please provide valid credentials");
        Self::new(531, None, text)
    }

    /// 533: no capacity. Hidden from normal users, except in jobs.
    pub(crate) fn capacity(cs_code: u32, text: impl Into<String>) -> Self {
        Self { masked: true, ..Self::new(533, Some(cs_code), text) }
    }

    /// 535: a limit of the account.
    pub(crate) fn limit(text: impl Into<String>) -> Self {
        Self::new(535, Some(4370), text)
    }

    /// 532: a limit of public addresses. CloudStack names the account, also if the limit is a domain's.
    pub(crate) fn address_limit(account: &str) -> Self {
        let text = format!("Maximum number of public IP addresses for account: {account} has been exceeded.");
        Self::new(532, Some(4280), text)
    }

    /// 536: the resource is in use.
    pub(crate) fn in_use(text: impl Into<String>) -> Self {
        Self::new(536, Some(9999), text)
    }

    /// 537: two rules conflict.
    pub(crate) fn conflict(text: impl Into<String>) -> Self {
        Self::new(537, Some(4360), text)
    }

    /// 503: the zone is being shut down.
    pub(crate) fn closing() -> Self {
        Self::new(503, Some(9999), "the zone is being shut down")
    }

    /// 531: the resource belongs to another account.
    pub(crate) fn not_owner() -> Self {
        Self::permission("Caller does not have permission to operate with provided resource.")
    }

    /// 431: no such resource. Many clients search for this text.
    pub(crate) fn unknown_entity(command: &str, parameter: &str, value: &str) -> Self {
        Self::parameter(format!(
            "Unable to execute API command {command} due to invalid value. Invalid parameter {parameter} value={value} due to \
             incorrect long value format, or entity does not exist or due to incorrect parameter annotation for the field in \
             api cmd class."
        ))
    }

    pub(crate) fn with_resource(mut self, id: Uuid, what: &'static str) -> Self {
        self.ids.push((id, what));
        self
    }

    pub(crate) fn with_cs_code(mut self, cs_code: u32) -> Self {
        self.cs_code = Some(cs_code);
        self
    }

    /// Returns the text for a synchronous answer to this caller.
    pub(crate) fn text_for(&self, root_admin: bool) -> &str {
        if self.masked && !root_admin { MASKED } else { &self.text }
    }
}
