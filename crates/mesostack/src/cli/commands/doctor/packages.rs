//! The check of the source of an image's packages.

use mesostack_cluster::Validation;
use mesostack_config::Packages;
use mesostack_image::{package_source::Findings, validate};

use super::check::Check;
use crate::cli::cluster::Cluster;

const NAME: &str = "packages";

/// Checks ClusterD's archive and Marathon's container image, if the next build needs them.
pub(super) async fn examine(cluster: &Cluster, validation: &Validation) -> Check {
    let lacks_zone = validation.problems.iter().any(|problem| problem.path.starts_with("cloud."));
    if !matches!(cluster.spec().image.packages, Packages::ClusterD { .. }) {
        Check::not_checked(NAME, "only ClusterD's source is checked")
    } else if lacks_zone || validation.observed.is_simulated {
        Check::not_checked(NAME, "needs a zone that can build images")
    } else {
        match Box::pin(validate::needed_sources(&cluster.client, cluster.spec())).await {
            Ok((Some(image), found)) if found == Findings::default() => {
                Check::ok(NAME, format!("the image {image} keeps them"))
            }
            Ok(_) if cluster.spec().image.packages.folder().is_some() => {
                Check::ok(NAME, "their folder is complete")
            }
            Ok((_, found)) => judge(&found),
            Err(error) => {
                Check::failed(NAME, error.to_string(), "correct that before the next `mesostack image build`")
            }
        }
    }
}

fn judge(found: &Findings) -> Check {
    let problems = found.problems.iter().map(|problem| problem.message.clone());
    let message = problems.chain(found.remarks.clone()).chain(found.offered()).collect::<Vec<_>>().join("; ");
    let cures = found.problems.iter().filter_map(|problem| problem.help.clone()).collect::<Vec<_>>();
    match (&found.problems[..], &found.remarks[..]) {
        ([], []) if message.is_empty() => Check::ok(NAME, "their source answers"),
        ([], []) => Check::ok(NAME, message),
        ([], _) => Check::warning(NAME, message, "nothing, if the cloud's machines reach the source"),
        _ => Check::failed(NAME, message, cures.join("; ")),
    }
}

#[cfg(test)]
mod tests {
    use mesostack_cluster::Obstacle;

    use super::{super::check::Rating, *};

    #[test]
    fn only_a_problem_of_the_source_fails() {
        let mut found = Findings { offers: vec!["0.8 for Debian 12".to_owned()], ..Findings::default() };
        assert_eq!(judge(&found).outcome, Rating::Ok);
        found.remarks.push("no answer".to_owned());
        assert_eq!(judge(&found).outcome, Rating::Warning);
        let path = String::new();
        let message = "no 0.9".to_owned();
        let help = Some("write 0.8".to_owned());
        found.problems.push(Obstacle { path, message, help, is_limit: false });
        let message = "no 0.9; no answer; the archive offers 0.8 for Debian 12";
        assert_eq!(judge(&found), Check::failed(NAME, message, "write 0.8"));
    }
}
