//! Asks the cloud what the user may do in the file's project. A member's role in a project can deny further commands.

use cloudstack::{Client, Effect, resource::ListProjects};
use mesostack_cluster::in_project;
use mesostack_config::lengthened;
use tokio::time::timeout;

use super::{LIST_TIMEOUT, command_names, role::InProject};

/// Reads the rights in the project with this name or id.
pub(super) async fn rights(client: &Client, name: &str) -> InProject {
    let read = timeout(lengthened(LIST_TIMEOUT), Box::pin(read_rights(client, name))).await;
    read.unwrap_or_else(|_| InProject::Unknown("the list of commands takes too long".to_owned()))
}

async fn read_rights(client: &Client, name: &str) -> InProject {
    let id = match in_project(client, name).await {
        Ok(Ok(client)) => client.project().cloned().unwrap_or_default(),
        Ok(Err(problem)) => return InProject::Unknown(problem.message),
        Err(error) => return InProject::Unknown(error.to_string()),
    };
    let project = ListProjects::new().id(&id).details("min").list_all(true);
    // `listApis` does not declare this parameter. The server takes the project of any call from it.
    let parameters = [("projectid", id.as_str())];
    match tokio::join!(client.list(&project), client.raw("listApis", Effect::Read, &parameters)) {
        (Ok(found), _) if found.iter().any(|project| project.state == "Suspended") => InProject::Suspended,
        (Ok(_), Ok(reply)) => InProject::Allowed(command_names(&reply)),
        (Err(error), _) | (_, Err(error)) => InProject::Unknown(error.to_string()),
    }
}
