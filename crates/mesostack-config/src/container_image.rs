//! Full names of container images, with a tag or a digest.

use std::fmt;

/// The name of a container image for podman, such as `docker.io/mesosphere/marathon:v1.11.24`.
///
/// The owner of an image can move a tag to other contents at any time. A digest always names the same contents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ContainerImage {
    name: String,
    /// A digest replaces a tag: older versions of podman reject a name with both.
    version: Version,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Version {
    Tag(String),
    Digest(String),
}

impl ContainerImage {
    /// Returns the image of the last Marathon release. Mesosphere publishes Marathon in no other form any more.
    pub fn last_marathon_release() -> Self {
        Self {
            name: "docker.io/mesosphere/marathon".to_owned(),
            version: Version::Tag("v1.11.24".to_owned()),
        }
    }

    /// Parses `registry/path:tag`, `registry/path@sha256:…` or both.
    ///
    /// # Errors
    /// The rule that the text breaks.
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        let (rest, digest) = match text.split_once('@') {
            Some((rest, digest)) => (rest, Some(digest)),
            None => (text, None),
        };
        // A colon before the last slash belongs to the registry's port.
        let (name, tag) = match rest.rsplit_once(':') {
            Some((name, tag)) if !tag.contains('/') => (name, Some(tag)),
            _ => (rest, None),
        };
        if !is_full_name(name) {
            return Err("a container image needs its registry, such as docker.io/mesosphere/marathon");
        }
        if tag.is_some_and(|tag| !is_tag(tag)) {
            return Err("a tag has only letters, digits and `._-`");
        }
        let version = match (digest, tag) {
            (Some(digest), _) => {
                let sum = digest.strip_prefix("sha256:").unwrap_or_default().to_ascii_lowercase();
                if sum.len() != 64 || !sum.bytes().all(|byte| byte.is_ascii_hexdigit()) {
                    return Err("a digest is `sha256:` and 64 hexadecimal digits");
                }
                Version::Digest(sum)
            }
            (None, Some(tag)) => Version::Tag(tag.to_owned()),
            (None, None) => return Err("a container image needs a digest or a tag"),
        };
        Ok(Self { name: name.to_owned(), version })
    }

    /// Returns the name that the image has on nodes. A copy from a file has another digest, so a digest becomes a tag.
    pub fn local_name(&self) -> String {
        self.to_string().replace("@sha256:", ":sha256-")
    }

    /// Returns whether the image has a digest, so that its contents cannot change.
    pub fn is_pinned(&self) -> bool {
        matches!(self.version, Version::Digest(_))
    }
}

impl fmt::Display for ContainerImage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.version {
            Version::Tag(tag) => write!(f, "{}:{tag}", self.name),
            Version::Digest(sum) => write!(f, "{}@sha256:{sum}", self.name),
        }
    }
}

/// Returns whether a name has a registry and a path. Without a registry, podman asks or searches.
fn is_full_name(name: &str) -> bool {
    let part = |part: &str| {
        part.starts_with(|c: char| c.is_ascii_lowercase() || c.is_ascii_digit())
            && part.ends_with(|c: char| c.is_ascii_lowercase() || c.is_ascii_digit())
            && part.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "._-".contains(c))
    };
    let Some((registry, path)) = name.split_once('/') else { return false };
    let (host, port) = registry.split_once(':').unwrap_or((registry, "0"));
    let is_registry = host.contains('.') || host == "localhost" || registry.contains(':');
    is_registry && part(host) && port.parse::<u16>().is_ok() && path.split('/').all(part)
}

fn is_tag(tag: &str) -> bool {
    (1..=128).contains(&tag.len())
        && tag.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
        && tag.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const SUM: &str = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

    #[test]
    fn a_digest_replaces_a_tag() {
        let pinned =
            ContainerImage::parse(&format!("docker.io/mesosphere/marathon:v1.11.24@sha256:{SUM}")).unwrap();
        assert!(pinned.is_pinned());
        assert_eq!(pinned.to_string(), format!("docker.io/mesosphere/marathon@sha256:{SUM}"));
        let tagged = ContainerImage::parse("registry.example.org:5000/marathon:v1").unwrap();
        assert!(!tagged.is_pinned());
        assert_eq!(tagged.to_string(), "registry.example.org:5000/marathon:v1");
    }

    #[test]
    fn incomplete_names_are_rejected() {
        for text in [
            "marathon:v1",
            "mesosphere/marathon:v1",
            "docker.io/mesosphere/marathon",
            "docker.io/Mesosphere/marathon:v1",
            "docker.io/mesosphere/marathon@sha256:abc",
            "docker.io/mesosphere/marathon@md5:abc",
            "docker.io/mesosphere/marathon:v 1",
            "docker.io//marathon:v1",
            "docker.io/x:$(reboot)",
            "docker.io/x:%n",
        ] {
            assert!(ContainerImage::parse(text).is_err(), "{text}");
        }
        assert_eq!(
            ContainerImage::parse(&ContainerImage::last_marathon_release().to_string()),
            Ok(ContainerImage::last_marathon_release())
        );
    }

    proptest! {
        /// Names are written into a systemd unit and into scripts, so no special characters are accepted.
        #[test]
        fn accepted_names_have_no_special_characters_and_are_parsed_back(text in "(docker\\.io|localhost|h:5000)/\\PC{0,12}(:\\PC{0,5})?(@sha256:[0-9a-f]{64})?") {
            if let Ok(image) = ContainerImage::parse(&text) {
                let written = image.to_string();
                prop_assert!(written.chars().all(|c| c.is_ascii_alphanumeric() || "./:@_-".contains(c)), "{}", written);
                prop_assert_eq!(ContainerImage::parse(&written), Ok(image));
            }
        }
    }
}
