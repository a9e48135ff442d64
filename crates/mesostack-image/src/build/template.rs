//! Makes a template from a stopped machine.
//!
//! The template gets the build's name first. It gets its final name only after its test and its tags, so that
//! a search for the newest image never finds an unfinished one.

use std::time::Duration;

use cloudstack::{
    Id, JobLength, is_same_name,
    resource::{CreateTemplate, ListTemplates, ListVolumes, Template, TemplateFilter, UpdateTemplate},
};
use mesostack_cluster::templates::{BY_MESOSTACK, label_fields, label_tags, tag_command};
use mesostack_messages::wait::{Check, until};

use super::{
    run::{BuildWait, Run},
    temporary::{BuildId, Purpose},
};
use crate::{
    error::{Error, Result},
    lookup::BuildInputs,
    manifest::Label,
};

/// Interval for polling a template that is not ready when its job has finished.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Name of the tag with `Manifest::contents_digest`.
const CONTENTS: &str = "contents";

/// Returns the id of the zone's newest image with this name, if that image has the same contents.
pub(super) async fn with_same_contents(
    run: &Run<'_>,
    zone: &Id,
    image: &str,
    contents: &str,
) -> Result<Option<Id>> {
    let templates =
        run.list("find the newest image", &ListTemplates::new(TemplateFilter::OwnOnly)).await?.into_iter();
    let named =
        templates.filter(|one| one.is_ready && one.zone_id == *zone && is_same_name(&one.name, image));
    let is_same = |one: &Template| label_fields(one).get(CONTENTS) == Some(&contents);
    Ok(named.max_by_key(|one| one.created).filter(is_same).map(|one| one.id))
}

/// Finds the machine's root disk.
pub(super) async fn root_volume(run: &Run<'_>, machine: &Id) -> Result<Id> {
    let doing = "find the machine's root disk";
    let volumes = run.list(doing, &ListVolumes::new().virtual_machine_id(machine).type_("ROOT")).await?;
    match &volumes[..] {
        [volume] => Ok(volume.id.clone()),
        other => Err(Error::invalid(format!("the build machine has {} root disks", other.len()))),
    }
}

/// Makes the template and waits until machines can be made from it.
pub(super) async fn make(
    run: &Run<'_>,
    place: &BuildInputs,
    volume: &Id,
    build: &BuildId,
    purpose: &Purpose,
) -> Result<Template> {
    let doing = "make the template";
    let command = CreateTemplate::new(build.name(), &place.base.os_type_id)
        .display_text(purpose.to_string())
        .volume_id(volume)
        .is_public(false)
        .password_enabled(place.base.password_enabled);
    let made: Template = run.run_job(doing, &command, JobLength::Long).await?;
    let listing = ListTemplates::new(TemplateFilter::OwnOnly).id(&made.id);
    let mut result_of_job = Some(made);
    // The job can finish before the template is completely stored.
    let check = async || {
        let template = match result_of_job.take() {
            Some(made) => Some(made),
            None => run.list(doing, &listing).await?.into_iter().next(),
        };
        let template =
            template.ok_or_else(|| Error::invalid("the template disappeared before it was ready"))?;
        if template.is_ready {
            return Ok(Check::Done(template));
        }
        run.report_waiting("make template", "the template to be ready");
        Ok(Check::again(POLL_INTERVAL))
    };
    until(&BuildWait { run, doing }, check).await
}

pub(super) fn contents_tag(digest: &str) -> Vec<(String, String)> {
    label_tags([(CONTENTS.to_owned(), digest)].into_iter())
}

/// Writes the label and further tags of the template.
pub(super) async fn label(
    run: &Run<'_>,
    template: &Id,
    label: &Label,
    further: Vec<(String, String)>,
) -> Result<()> {
    let command = tag_command(template, [label.tags(), further].concat());
    run.run_job("write the template's tags", &command, JobLength::Short).await?;
    Ok(())
}

/// Gives the template its final name, which makes it the newest image of that name.
pub(super) async fn publish(run: &Run<'_>, template: &Id, label: &Label) -> Result<()> {
    let head = &label.head;
    let text = format!(
        "{} from {}, packages {}{BY_MESOSTACK}{}",
        head.image, head.base, head.source, head.mesostack
    );
    let command = UpdateTemplate::new(template).name(&head.image).display_text(text);
    let doing = "give the template its name";
    let Err(error) = run.call(doing, &command).await else { return Ok(()) };
    // This is the last step. A lost reply must not discard a finished image.
    let lost = matches!(&error, Error::Cloud { source, .. } if source.is_outcome_unknown());
    let named = lost
        && run
            .list(doing, &ListTemplates::new(TemplateFilter::OwnOnly).id(template))
            .await?
            .iter()
            .any(|found| found.name == head.image);
    if named { Ok(()) } else { Err(error) }
}
