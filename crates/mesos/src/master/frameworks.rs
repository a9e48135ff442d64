//! The settings with which frameworks have registered.

use serde::Deserialize;

use crate::http::from_json;

/// The settings of a framework in the leading master's list.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct FrameworkInfo {
    /// Id from the master.
    pub id: String,
    /// Name, such as `marathon`.
    pub name: String,
    /// User of the tasks that name none. The master refuses to change it.
    pub user: String,
    /// A framework has either `role` or `roles`.
    role: Option<String>,
    roles: Vec<String>,
}

impl FrameworkInfo {
    /// Returns true if the framework has another role than `*`. Only then can it create persistent volumes.
    pub fn has_role(&self) -> bool {
        self.role.iter().chain(&self.roles).any(|role| role != "*")
    }
}

#[derive(Deserialize)]
struct Reply {
    frameworks: Vec<FrameworkInfo>,
}

/// Decodes the body of `/frameworks`.
pub(super) fn parse(body: &[u8]) -> Result<Vec<FrameworkInfo>, String> {
    Ok(from_json::<Reply>(body)?.frameworks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_role_counts_as_none() {
        let body =
            br#"{"frameworks":[{"roles":["*"]},{"roles":["*","apps"]},{"role":"*"},{"role":"kafka"}]}"#;
        let has_roles = parse(body).unwrap().iter().map(FrameworkInfo::has_role).collect::<Vec<_>>();
        assert_eq!(has_roles, [false, true, false, true]);
    }
}
