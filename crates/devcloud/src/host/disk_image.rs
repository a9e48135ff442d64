//! Adds a disk image on this host to a zone as a template.
//!
//! CloudStack takes templates from URLs. So the file is offered on loopback until the zone has downloaded it.

use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;

use axum::body::{Body, Bytes};
use cloudstack::{Client, Effect};
use serde_json::Value;
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;

use super::{Error, Result, ZoneDirectories, ZoneName, can_run_qemu, credentials};
use crate::model::Format;

/// Time between two questions for the state of the template.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// Number of bytes that are read of the file at once.
const CHUNK_BYTES: usize = 1 << 20;

type Failure = Box<dyn std::error::Error + Send + Sync>;

/// Checks that this host can run machines from a QCOW2 or raw disk image. Reads only the start of the file.
///
/// # Errors
/// Returns an error with the missing package, or with the reason why the file is no usable image.
pub fn check_disk_image(file: &Path) -> Result<()> {
    format_of(file).map(drop)
}

/// Adds a QCOW2 or raw disk image to a served zone as a featured template, unless the zone has it. The template is
/// named as the file without its extension. Its machines need [`super::enable_qemu`].
///
/// # Errors
/// Returns the errors of [`check_disk_image`]. Also returns an error if the zone is not served, refuses the image, or has
/// another template of that name.
pub async fn add_disk_image(places: &ZoneDirectories, name: &ZoneName, file: &Path) -> Result<()> {
    let format = format_of(file)?;
    let admin = credentials(places, name, "admin")?;
    let added = async { add(&admin.into_client()?, file, format).await };
    added.await.map_err(|error: Failure| Error::Option(error.to_string()))
}

#[cfg(target_os = "linux")]
fn format_of(file: &Path) -> Result<Format> {
    use crate::machines::image_file::{self, CONVERTER, ImageFormat};

    can_run_qemu()?;
    match image_file::inspect(file).map_err(|error| Error::Option(error.to_string()))? {
        ImageFormat::Raw => Ok(Format::Raw),
        ImageFormat::Qcow2 if super::requirements::is_installed(CONVERTER.0) => Ok(Format::Qcow2),
        ImageFormat::Qcow2 => Err(Error::Missing(vec![CONVERTER.1])),
    }
}

#[cfg(not(target_os = "linux"))]
fn format_of(_: &Path) -> Result<Format> {
    can_run_qemu().map(|()| Format::Raw)
}

async fn add(client: &Client, file: &Path, format: Format) -> Result<(), Failure> {
    let name = file.file_stem().unwrap_or_default().to_string_lossy();
    let found = file.metadata()?;
    let modified = jiff::Timestamp::try_from(found.modified()?)?;
    let text = format!("Disk image of {} bytes, modified at {modified:.0}", found.len());
    let known = featured(client, ("name", &name)).await?;
    if known["isready"] == true {
        if known["displaytext"] == text {
            return Ok(());
        }
        return Err(format!("the zone has another template named {name}: rename the file").into());
    }
    if !known.is_null() {
        // An interrupted run left it. Its download ends by itself, since the file is no longer offered.
        let _ = wait_until_ready(client, &known).await;
    }

    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    // Other users of this host do not know the path.
    let path = format!("/{:032x}.{}", rand::random::<u128>(), format.name().to_lowercase());
    let url = format!("http://{}{path}", listener.local_addr()?);
    let file = file.to_owned();
    let offer = axum::Router::new().route(&path, axum::routing::get(async move || contents(&file).await));
    let registered = async {
        let listed = client.raw("listHypervisors", Effect::Read, &[]).await?;
        let parameters = [
            ("name", &*name),
            ("displaytext", &text),
            ("url", &url),
            ("format", format.name()),
            ("hypervisor", listed["hypervisor"][0]["name"].as_str().unwrap_or_default()),
            ("zoneids", "-1"),
            ("ispublic", "true"),
            ("isfeatured", "true"),
        ];
        let registered = client.raw("registerTemplate", Effect::Write, &parameters).await?;
        wait_until_ready(client, &registered["template"][0]).await
    };
    tokio::select! {
        outcome = registered => outcome,
        ended = axum::serve(listener, offer).into_future() => Ok(ended?),
    }
}

/// Returns the first featured template that passes the filter, or null.
async fn featured(client: &Client, filter: (&str, &str)) -> Result<Value, Failure> {
    let listed = client.raw("listTemplates", Effect::Read, &[("templatefilter", "featured"), filter]).await?;
    Ok(listed["template"][0].clone())
}

/// Waits until the zone has downloaded the template. Deletes the template if that has failed.
async fn wait_until_ready(client: &Client, template: &Value) -> Result<(), Failure> {
    let id = ("id", template["id"].as_str().unwrap_or_default());
    loop {
        let template = featured(client, id).await?;
        if template["isready"] == true {
            return Ok(());
        }
        let status = template["status"].as_str().unwrap_or_default();
        if let Some(why) = status.strip_prefix(crate::model::Template::DOWNLOAD_FAILED) {
            client.raw("deleteTemplate", Effect::Write, &[id]).await?;
            return Err(why.into());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns the file as the body of a reply. If the file cannot be read, the reply breaks off.
async fn contents(file: &Path) -> Body {
    let opened = tokio::fs::File::open(file).await;
    Body::from_stream(futures::stream::try_unfold(opened, async |opened| {
        let mut file = opened?;
        let mut chunk = Vec::with_capacity(CHUNK_BYTES);
        let read = file.read_buf(&mut chunk).await?;
        Ok::<_, std::io::Error>((read > 0).then(|| (Bytes::from(chunk), Ok(file))))
    }))
}
