//! Asks a registry whether it has a container image.

use mesostack_config::ContainerImage;
use serde_json::Value;
use url::Url;

use super::web::{Cause, Failure, Web};

/// The kinds of manifests that podman reads. A registry denies having one of a kind that is not named.
const ACCEPT: (&str, &str) = (
    "accept",
    "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, \
     application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json, \
     application/vnd.docker.distribution.manifest.v1+prettyjws",
);

/// Returns the address of an image's manifest.
pub(super) fn manifest_url(image: &ContainerImage) -> String {
    let name = image.to_string();
    let (name, reference) = name.split_once('@').or_else(|| name.rsplit_once(':')).unwrap_or_default();
    let (registry, path) = name.split_once('/').unwrap_or_default();
    let is_docker_hub = registry == "docker.io";
    let registry = if is_docker_hub { "registry-1.docker.io" } else { registry };
    let folder = if is_docker_hub && !path.contains('/') { "library/" } else { "" };
    format!("https://{registry}/v2/{folder}{path}/manifests/{reference}")
}

/// Asks for a manifest, with an anonymous token if the registry wants one. Docker Hub does not count that as a pull.
pub(super) async fn find_manifest(web: Web, url: &str) -> Result<(), Failure> {
    let Err(failure) = web.head(url, &[ACCEPT]).await else { return Ok(()) };
    let Cause::Login(challenge) = &failure.cause else { return Err(failure) };
    let Some(token) = anonymous_token(web, challenge).await else { return Err(failure) };
    web.head(url, &[ACCEPT, ("authorization", &format!("Bearer {token}"))]).await
}

/// Gets a token for a challenge such as `Bearer realm="https://…",service="…",scope="…"`.
async fn anonymous_token(web: Web, challenge: &str) -> Option<String> {
    let value = |name: &str| challenge.split_once(&format!("{name}=\""))?.1.split('"').next();
    let parameters = ["service", "scope"].into_iter().filter_map(|name| Some((name, value(name)?)));
    let url = Url::parse_with_params(value("realm")?, parameters).ok()?;
    let reply: Value = serde_json::from_slice(&web.get(url.as_str()).await.ok()?).ok()?;
    reply["token"].as_str().or(reply["access_token"].as_str()).map(str::to_owned)
}
