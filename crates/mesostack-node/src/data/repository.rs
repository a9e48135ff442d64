//! The names in the repository and in ZooKeeper that the masters and mesostack share.

/// The node in ZooKeeper whose children are the masters' report, the requests for a run, and [`RESTORING_NODE`].
pub(crate) const REPOSITORY_NODE: &str = "/marathon/mesostack-repository";
/// The node that exists while a new cluster lacks some data of the repository. The masters save nothing meanwhile.
pub const RESTORING_NODE: &str = "/marathon/mesostack-repository/restoring";
/// The folder of a store with each cluster's key, encrypted to that cluster's operators.
pub const KEYS_FOLDER: &str = "keys";
/// The password of [`KEYS_FOLDER`], which is no secret. That folder is a repository only so that restic can reach it.
pub const KEYS_PASSWORD: &str = "mesostack";
/// The folder with the packages that an image keeps.
pub const PACKAGES_FOLDER: &str = "/usr/share/mesostack/packages";
/// The file on masters with the address and the login of the store.
pub(crate) const STORE_FILE: &str = "/etc/mesostack/repository-store.json";
/// The files of a run with the masters' secrets, the secrets of teams, and the user's certificates.
pub const SAVED_SECRETS: &str = "secrets.json";
pub const SAVED_TEAM_SECRETS: &str = "team-secrets.json";
pub const SAVED_CERTIFICATES: &str = "certificates";
