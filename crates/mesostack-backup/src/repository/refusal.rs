//! The reasons why a repository gives no copy.

use miette::Diagnostic;

#[derive(Debug, thiserror::Error, Diagnostic)]
pub enum Refusal {
    #[error("the repository cannot be read, since the program restic does not start: {0}")]
    #[diagnostic(help("install restic on this computer, such as with `apt install restic`"))]
    NoRestic(std::io::Error),

    #[error("restic cannot read {url}: {reason}")]
    #[diagnostic(help("check the keys of [repository], and that this computer reaches the store"))]
    Store { url: String, reason: String },

    #[error("no cluster has saved itself in {url}")]
    #[diagnostic(help("check `repository.url`"))]
    Empty { url: String },

    #[error("the repository has no copy of {name}")]
    #[diagnostic(help("--repository takes the name of one of its clusters or folders: {known}"))]
    UnknownSource { name: String, known: String },

    #[error("no key on this computer decrypts the folder {folder} of the repository")]
    #[diagnostic(help("name the private SSH key of one of that cluster's operators with --identity"))]
    WrongKey { folder: String },

    #[error("several clusters have saved themselves as {cluster}:{folders}")]
    #[diagnostic(help("name the folder of the right one, as in --repository {example}"))]
    SeveralClusters { cluster: String, folders: String, example: String },

    #[error("the repository has no copy of {what}{before}")]
    #[diagnostic(help("{advice}"))]
    NoRun { what: String, before: String, advice: String },
}
