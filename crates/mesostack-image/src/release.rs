//! Releases of Debian and Ubuntu, found in the names of templates.

/// A release of a distribution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Release {
    /// The version.
    Debian(Option<u32>),
    /// Year and month: 2204 is 22.04.
    Ubuntu(Option<u32>),
}

impl Release {
    /// Finds a release in a name such as `Debian GNU/Linux 12 (64-bit)`, `ubuntu-22.04-server` or `Ubuntu1404`.
    pub fn of(text: &str) -> Option<Self> {
        let text = text.to_lowercase();
        for (name, release) in [
            ("bookworm", Self::Debian(Some(12))),
            ("trixie", Self::Debian(Some(13))),
            ("jammy", Self::Ubuntu(Some(2204))),
            ("noble", Self::Ubuntu(Some(2404))),
        ] {
            if text.contains(name) {
                return Some(release);
            }
        }
        let number = |after: &str| {
            let after = after.trim_start_matches(|c: char| !c.is_ascii_digit());
            let digits = after.split(|c: char| !c.is_ascii_digit() && c != '.').next().unwrap_or_default();
            let mut parts = digits.split('.').map(|part| part.parse::<u32>().ok());
            (parts.next().flatten(), parts.next().flatten())
        };
        if let Some((_, after)) = text.split_once("ubuntu") {
            let release = match number(after) {
                (Some(year), Some(month)) if year < 100 => Some(year * 100 + month),
                (Some(year), _) if year < 100 => Some(year * 100 + 4),
                (joined, _) => joined,
            };
            return Some(Self::Ubuntu(release));
        }
        text.split_once("debian").map(|(_, after)| Self::Debian(number(after).0))
    }

    /// Returns false for a number that is no release, such as a date in a template's name.
    pub(crate) fn exists(self) -> bool {
        self.lacks_clusterd() || matches!(self, Self::Debian(Some(12)) | Self::Ubuntu(Some(2204 | 2404)))
    }

    /// Returns true for a release that exists and for which ClusterD publishes no packages. A name can mislead: other numbers
    /// than those of releases say nothing.
    pub fn lacks_clusterd(self) -> bool {
        match self {
            Self::Debian(version) => matches!(version, Some(7..=11 | 13 | 14)),
            Self::Ubuntu(version) => {
                matches!(
                    version,
                    Some(1204 | 1404 | 1604 | 1804 | 2004 | 2304 | 2310 | 2410 | 2504 | 2510 | 2604)
                )
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_are_found_in_names() {
        for (text, release) in [
            ("Debian GNU/Linux 12 (64-bit)", Some(Release::Debian(Some(12)))),
            ("debian-12-genericcloud-amd64", Some(Release::Debian(Some(12)))),
            ("Ubuntu1404_mesos", Some(Release::Ubuntu(Some(1404)))),
            ("ubuntu-22.04-server", Some(Release::Ubuntu(Some(2204)))),
            ("Ubuntu 24 LTS", Some(Release::Ubuntu(Some(2404)))),
            ("noble-server-cloudimg", Some(Release::Ubuntu(Some(2404)))),
            ("my debian", Some(Release::Debian(None))),
            ("CentOS 7", None),
        ] {
            assert_eq!(Release::of(text), release, "{text}");
        }
    }

    #[test]
    fn clusterd_has_packages_for_three_releases() {
        for (name, lacks) in [
            ("Debian 12", false),
            ("jammy", false),
            ("Ubuntu 24.04", false),
            ("Debian 13", true),
            ("Ubuntu 20.04", true),
            ("debian-20260101", false),
            ("my ubuntu", false),
        ] {
            assert_eq!(Release::of(name).unwrap().lacks_clusterd(), lacks, "{name}");
        }
    }
}
