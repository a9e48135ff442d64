//! Asks for the repository in which the cluster saves itself.

use mesostack_config::{Repository, check_keys};

use super::{interview::Interview, printable};

const URL: &str = "repository.url";

/// Asks until the answers make a valid section, or until the user wants no repository.
pub(super) async fn ask(interview: &mut Interview<'_>) -> miette::Result<()> {
    if interview.proposal.get(URL).is_some() {
        return Ok(());
    }
    let mut question =
        "\nThe cluster can save itself outside of its zone, in a store for S3 or SFTP.\n".to_owned();
    while interview.is_interactive {
        question +=
            "Its address, such as s3:https://s3.example.org/BUCKET or sftp:USER@example.org:/FOLDER [none]: ";
        let url = interview.ask(&question).await?;
        if url.is_empty() {
            break;
        }
        let mut keys = toml::Table::new();
        if Repository::needs_host_key(&url) {
            keys.insert(
                "login".to_owned(),
                interview.ask("File with the private SSH key for that server: ").await?.into(),
            );
            keys.insert(
                "host_key".to_owned(),
                interview.ask("The server's host key, as ssh-keyscan prints it: ").await?.into(),
            );
        } else {
            keys.insert(
                "login".to_owned(),
                interview.ask("File with the store's access keys, like ~/.aws/credentials: ").await?.into(),
            );
        }
        keys.insert("url".to_owned(), url.into());
        let problems = check_keys(&toml::Table::from_iter([("repository".to_owned(), keys.clone().into())]));
        let Some(problem) = problems.first() else {
            for (key, value) in keys {
                interview.proposal.set(&format!("repository.{key}"), value);
            }
            return Ok(());
        };
        question = format!("{}.\n", printable(&problem.message));
    }
    interview.chosen.push(format!("{URL}: none, so no volume leaves the zone"));
    Ok(())
}
