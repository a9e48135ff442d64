//! The project that a file names.

use cloudstack::{Client, resource::ListProjects};

use super::{find_only, list_all, resource_ref};
use crate::{discovery::Error, state::Obstacle};

/// Returns a client for the project with that name or id, or explains why there is none. One call.
///
/// # Errors
/// The API keys are rejected, or the projects cannot be listed.
pub async fn in_project(client: &Client, wanted: &str) -> Result<Result<Client, Obstacle>, Error> {
    let projects = list_all(client, ListProjects::new().details("min").list_all(true)).await?;
    let projects =
        projects.iter().map(|project| resource_ref(&project.id, &project.name)).collect::<Vec<_>>();
    // Administrators see the projects of several domains, which can have the same name.
    Ok(match find_only("cloud.project", "project", wanted, &projects) {
        Ok(project) => Ok(client.in_project(&project.id)),
        Err(mut problem) => {
            if !projects.iter().any(|project| project.matches(wanted)) {
                problem.message.push_str(", or this account is not in it");
            }
            Err(problem)
        }
    })
}
