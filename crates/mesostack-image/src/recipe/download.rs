//! The script with which the user's computer gets the files that a build would keep. It calls the functions of the build machine.

use std::sync::Arc;

use mesostack_node::Script;

use super::{
    EXPIRED_KEY, PRELUDE, ResolvedPackages,
    package_steps::{KEPT, PULL},
    packages::Source,
    sources::{TRUST, clusterd_variables, keep_file, keep_url, uploaded_to},
};
use crate::{Error, Result, kept::NewFolder, package_source::Suite};

/// The machines for which packages are downloaded.
#[derive(Clone, Copy, Debug)]
pub struct Platform<'a> {
    /// Name of the base template, which has to tell its release if ClusterD's archive is used.
    pub base: &'a str,
    /// Debian's name of the processor, such as `amd64`.
    pub architecture: &'a str,
}

/// A script, and the files that the script expects, by their paths.
pub(crate) struct Download {
    pub(crate) script: String,
    pub(crate) files: Vec<(String, Arc<[u8]>)>,
}

impl ResolvedPackages {
    /// Returns the script that fills a folder. `logins` is the text with logins for registries, which can be empty.
    pub(crate) fn download(
        &self,
        platform: Platform<'_>,
        folder: &NewFolder,
        logins: &str,
    ) -> Result<Download> {
        let work = &folder.work.display().to_string();
        let mut programs = vec!["need_programs", "sha256sum"];
        let mut commands = Script::default();
        for (at, source) in self.sources.iter().enumerate() {
            let key = &source.key().to_string();
            commands = match source {
                Source::Apt { .. } => {
                    let reason = "only a build can take packages from your own apt archive. Run `mesostack image build`, and \
                        then this command without --download";
                    return Err(Error::Download { reason: reason.to_owned() });
                }
                Source::Local(file) => commands.text(&keep_file(key, file, work)),
                Source::Url { url, sha256 } => {
                    programs.push("curl");
                    commands.text(&keep_url(key, url, sha256, &format!("{work}/fetched-{at}.deb")))
                }
                Source::ClusterD { archive, .. } => {
                    programs.extend(["curl", "gpg"]);
                    let suite = Suite::of_base(platform.base)?;
                    let root = format!("{archive}/{}", suite.folder);
                    let system =
                        format!("{}-{}", suite.base.to_lowercase().replace(' ', "-"), platform.architecture);
                    commands.text(&clusterd_variables(self, work)).command([
                        "download_clusterd",
                        key,
                        &root,
                        suite.name,
                        &system,
                    ])
                }
                Source::MarathonImage(image) => {
                    programs.push("skopeo");
                    let architecture = format!("--override-arch={}", platform.architecture);
                    let temporary = format!("--tmpdir={work}");
                    commands.command([
                        "pull",
                        key,
                        &image.to_string(),
                        "--override-os=linux",
                        &architecture,
                        &temporary,
                    ])
                }
            };
        }
        // The prelude has the paths of the build machine.
        let script = Script::default()
            .deadline_factor()
            .text(&format!("own_path=$PATH\n{PRELUDE}PATH=$own_path\n"))
            .variable("workshop", work)
            .variable("KEPT", folder.files().display())
            .variable("LOGINS_TEXT", logins)
            .text(&[KEPT, TRUST, EXPIRED_KEY, PULL, include_str!("scripts/download.sh")].concat())
            .command(programs)
            .text(&commands.into_text())
            .command(["write_checksums"]);
        let files = self.local_files().map(|file| (uploaded_to(work, file), file.contents.clone()));
        Ok(Download { script: script.into_text(), files: files.collect() })
    }
}
