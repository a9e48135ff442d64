//! Makes the API client for the section `[cloud]` of a file.

pub(super) mod connection;
pub(super) mod connection_errors;
pub(super) mod key_errors;
pub(super) mod profile;

use cloudstack::{BuildError, Client, SharedWriteDeadline, WriteDeadline};
use mesostack_cluster::{Obstacle, find_zone, in_project};
use mesostack_config::{Cloud, Credentials, Document};
use tokio::time::Instant;

use self::connection::ConnectionSettings;
use super::run::{Connected, Run};
use crate::cli::{
    terminal::report::{ErrorContext, UserError},
    usage::environment,
};

/// Makes the client for a file's cloud and project. A project costs one API call.
pub(crate) async fn connect(run: &Run, document: &Document) -> miette::Result<Client> {
    let settings = ConnectionSettings::find(document).await?;
    if run.has_target {
        check_one_cloud(&document.spec.cloud, &settings)?;
    }
    let mut client = client(&settings, &document.spec.cloud)?;
    if run.is_dry_run {
        // After this deadline, the client refuses to send a writing call.
        let now = WriteDeadline { local: Instant::now(), server: client.now() };
        client = client.with_write_deadline(SharedWriteDeadline::new(now));
    }
    let address = settings.endpoint.to_string();
    let source_of_keys = settings.credentials.source.clone();
    let connected = Connected { client: client.clone(), address, source_of_keys };
    if run.connected.set(connected).is_ok() {
        let of_address =
            settings.address_warning.clone().or_else(|| settings.warning_of_other_cloud(run.has_target));
        for message in of_address.into_iter().chain(settings.warning()) {
            run.warn(message);
        }
        if let Some(location) = run.location() {
            let cluster = &document.spec.cluster.name;
            run.note_target(&if run.is_of_cloud {
                location
            } else {
                format!("cluster {cluster} in {location}")
            });
        }
    }
    in_own_project(client, document).await
}

/// Refuses a later source of keys in place of variables that name another cloud, or that are empty, as CI systems set them for
/// missing secrets.
pub(super) fn check_one_cloud(cloud: &Cloud, settings: &ConnectionSettings) -> Result<(), UserError> {
    connection::check_addresses_without_keys(cloud, &settings.endpoint, &environment::value)?;
    let passed_over = environment::sets_without_key(&environment::value).flat_map(|set| set.names());
    match environment::empty_variables(&Vec::from_iter(passed_over)) {
        Some(empty) if cloud.credentials == Credentials::DefaultChain => Err(UserError::new(
            format!(
                "it is not known which cloud and which account are meant: {empty}, and there are other keys ({})",
                settings.credentials.source
            ),
            "nothing has been changed; give the job its secrets. To use the other keys, unset the empty variables",
        )),
        _ => Ok(()),
    }
}

/// Makes the same client without messages, for completions.
pub(crate) async fn connect_quietly(document: &Document) -> miette::Result<Client> {
    let settings = ConnectionSettings::find(document).await?;
    in_own_project(client(&settings, &document.spec.cloud)?, document).await
}

/// Returns the client for the file's project, if the file names one.
pub(super) async fn in_own_project(client: Client, document: &Document) -> miette::Result<Client> {
    match &document.spec.cloud.project {
        Some(project) => {
            in_project(&client, project).await?.map_err(|problem| obstacle_report(problem, document))
        }
        None => Ok(client),
    }
}

/// Makes an error with the line of the file.
fn obstacle_report(problem: Obstacle, document: &Document) -> miette::Report {
    document.source.report(vec![problem.to_problem(&document.source)]).into()
}

/// Makes the client for a connection. It sends nothing.
pub(super) fn client(settings: &ConnectionSettings, cloud: &Cloud) -> miette::Result<Client> {
    let mut builder = Client::builder(settings.endpoint.value.clone(), settings.credentials.value.clone())
        .danger_accept_invalid_certificates(!settings.verify_tls.value);
    if let Some(most) = cloud.calls_per_second {
        builder = builder.calls_per_second(most.into());
    }
    if let Some(file) = &settings.ca_file {
        let authorities = user_files::read_bytes(&file.value, user_files::MAX_TEXT_SIZE);
        let failure = || format!("could not read {} (from {})", file.value.display(), file.source);
        builder = builder.ca_file(authorities.context(failure())?);
    }
    match (builder.build(), &settings.ca_file) {
        (Err(error @ BuildError::CaFile { .. }), Some(file)) => {
            let message = format!("could not use {} (from {})", file.value.display(), file.source);
            let help =
                "name a file with the certificate of the cloud's authority, or with the cloud's own one";
            Err(UserError::new(message, help).caused_by(error).into())
        }
        (Err(error @ BuildError::Endpoint { .. }), _) => {
            let message = format!("could not use the API's address (from {})", settings.endpoint.source);
            let origin = settings.endpoint.value.origin().ascii_serialization();
            let help = format!(
                "write {origin}{}, or the address that the cloud's administrator names",
                connection_errors::API_PATH
            );
            Err(UserError::new(message, help).caused_by(error).into())
        }
        (built, _) => built.context("could not set up the API client"),
    }
}

/// Checks with one API call that the file's zone exists.
pub(crate) async fn check_zone(client: &Client, document: &Document) -> miette::Result<()> {
    let found = find_zone(client, &document.spec.cloud.zone).await?;
    found.map(drop).map_err(|problem| obstacle_report(problem, document))
}
