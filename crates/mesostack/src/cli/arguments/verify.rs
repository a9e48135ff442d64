//! Options of `mesostack verify`.

use clap::Args;
use mesostack_apps::verify::DEFAULT_IMAGE;

use super::names;

/// `mesostack verify`
#[derive(Args, Debug)]
pub(crate) struct Verify {
    /// Make all checks on this agent, and none on others; can be used several times
    #[arg(long, value_name = "NODE", add = names::nodes())]
    pub(crate) agent: Vec<String>,
    /// The image of BusyBox for the checks of Docker, such as registry.example.com/busybox:1.31.1
    #[arg(long, value_name = "NAME", default_value = DEFAULT_IMAGE, value_parser = image)]
    pub(crate) image: String,
}

fn image(text: &str) -> Result<String, &'static str> {
    let is_legal = |c: char| c.is_ascii_alphanumeric() || "._-/:@".contains(c);
    match text.starts_with(|first: char| first.is_ascii_alphanumeric()) && text.chars().all(is_legal) {
        true if !text.contains("://") => Ok(text.to_owned()),
        _ => Err("not the name of an image; write it as for `docker pull`"),
    }
}
