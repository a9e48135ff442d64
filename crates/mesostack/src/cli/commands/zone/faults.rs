//! `mesostack zone faults`: sets, clears and shows the injected faults of a zone.

use std::{path::Path, time::Duration};

use devcloud::{
    faults::{FaultsFile, FileProblem},
    host,
};
use miette::{Diagnostic, NamedSource, SourceSpan};
use serde_json::json;

use super::host_folders;
use crate::cli::{arguments::ZoneFaults, run::Run, terminal::report::ErrorContext, usage::exit::Exit};

/// Time limit for an answer of the zone.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Runs `mesostack zone faults`.
pub(super) async fn faults(run: &Run, faults: &ZoneFaults) -> miette::Result<Exit> {
    let places = host_folders()?;
    let name = &faults.zone.name;
    if faults.what.show {
        let reading = async { host::faults(&places, name).await.context("could not read the faults") };
        let text = run.within(TIMEOUT, reading).await?;
        let answer = json!({ "zone": name.as_str(), "faults": text });
        run.print_answer(&answer, || {
            if text.is_empty() { format!("zone {name} has no injected faults") } else { text.clone() }
        })?;
        return Ok(Exit::Done);
    }
    let file = faults.what.set.as_deref().map(read).transpose()?;
    let set = run.run_to_completion(host::set_faults(&places, name, file.as_ref())).await?;
    set.context(format!("the faults of zone {name} were not changed"))?;
    run.print_answer(&json!({ "zone": name.as_str(), "faults": file.is_some() }), || {
        match &faults.what.set {
            Some(path) => format!("zone {name} now uses {}, until its process ends", path.display()),
            None => format!("zone {name} has no injected faults any more"),
        }
    })?;
    Ok(Exit::Done)
}

/// A file of faults with all its problems.
#[derive(Debug, thiserror::Error, Diagnostic)]
#[error("{name} is not a valid file of faults")]
#[diagnostic(help("docs/devcloud/devcloud-faults.md describes it"))]
struct InvalidFaultsFile {
    name: String,
    #[source_code]
    text: NamedSource<String>,
    #[related]
    problems: Vec<FaultsFileProblem>,
}

#[derive(Debug, thiserror::Error, Diagnostic)]
#[error("{message}")]
struct FaultsFileProblem {
    message: String,
    #[label("here")]
    span: SourceSpan,
    #[help]
    help: Option<String>,
}

impl From<FileProblem> for FaultsFileProblem {
    fn from(FileProblem { message, span, help }: FileProblem) -> Self {
        Self { message, span: span.into(), help }
    }
}

/// Reads a file of faults.
pub(super) fn read(path: &Path) -> miette::Result<FaultsFile> {
    let text = mesostack_config::read_text(path).context(format!("could not read {}", path.display()))?;
    FaultsFile::parse(&text).map_err(|problems| {
        let name = path.display().to_string();
        let text =
            NamedSource::new(&name, mesostack_config::hide_secrets(&text, &mut [])).with_language("toml");
        InvalidFaultsFile { name, text, problems: problems.into_iter().map(Into::into).collect() }.into()
    })
}
