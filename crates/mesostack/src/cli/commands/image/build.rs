//! `mesostack image build`: builds an image.

use std::{fmt::Write, path::Path, sync::Arc};

use async_trait::async_trait;
use cloudstack::Client;
use mesostack_cluster::{
    Desired, Obstacle, OpenChoice,
    networks::image_build,
    planner::{LocalConditions, new_cluster_obstacles},
};
use mesostack_config::{BuildAccess, Document, Risk, Source, Spec, lengthened};
use mesostack_image::{
    Builder, Built, Error,
    build::{AskOperator, OnError, Options, Ssh},
    manifest,
    recipe::Recipe,
};
use mesostack_operations::{OBSERVE_TIMEOUT, check_obstacles, lacks_tls, operation::observe_existing};
use serde_json::{Value, json};

use super::{differences, key_directory};
use crate::cli::{
    arguments,
    cloud::connect,
    cluster::{allowed_networks_hint, holder::holder},
    run::{Run, journal::start_journal},
    terminal::{
        confirmation::ask_yes_or_no,
        progress::{Progress, readable},
        report::{ErrorContext, Interrupted, UserError},
    },
};

/// The condition under which a build makes a template.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum Rebuild {
    Always,
    IfChanged,
}

/// The place from which a build takes Mesos and Marathon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum PackagesFrom {
    /// The sources supply only what no image keeps.
    EarlierImage,
    Sources,
}

/// Asks on the terminal whether to keep the resources of a failed build.
#[async_trait]
impl AskOperator for Progress {
    async fn keep(&self, failure: &Error) -> bool {
        self.finish();
        // Without an answer, everything is removed.
        ask_yes_or_no(&format!("{failure}\nKeep the build machine and its resources for inspection?"))
            .await
            .unwrap_or(false)
    }
}

/// cloud-init recognizes CloudStack only under KVM, and turns itself off elsewhere.
const DATASOURCE_HINT: &str = "On XenServer, XCP-ng and VMware, the base template gets its keys only if a file in \
    /etc/cloud/cloud.cfg.d says `datasource_list: [ConfigDrive, CloudStack]`";

pub(in crate::cli) async fn build(
    run: &Run,
    on_error: arguments::OnError,
    rebuild: Rebuild,
    origin: PackagesFrom,
) -> miette::Result<()> {
    let (result, text) = Box::pin(build_of_file(run, run.read_file()?, on_error, rebuild, origin)).await?;
    run.print_result(&result, || text)
}

/// Builds the file's image for a restore. The packages are those of the `folder`, if there is one.
pub(in crate::cli) async fn build_from_folder(run: &Run, folder: Option<&Path>) -> miette::Result<()> {
    let mut document = run.read_file()?;
    if let Some(folder) = folder {
        document.spec.image.packages = document.spec.image.packages.from_folder(folder);
    }
    let building =
        build_of_file(run, document, arguments::OnError::Cleanup, Rebuild::Always, PackagesFrom::Sources);
    let (_, text) = Box::pin(building).await?;
    run.print_note(text.trim_end());
    Ok(())
}

/// Returns the result for programs, and its text.
async fn build_of_file(
    run: &Run,
    document: Document,
    on_error: arguments::OnError,
    rebuild: Rebuild,
    origin: PackagesFrom,
) -> miette::Result<(Value, String)> {
    let spec = &document.spec;
    let recipe = Recipe::of_spec(spec, None).await.context("the build recipe cannot be created")?;
    let recipe = if origin == PackagesFrom::Sources { recipe.downloading() } else { recipe };
    let client = connect(run, &document).await?;
    Box::pin(check_first_machine(run, &document, &client)).await?;
    let journal = start_journal(run, "image build", spec, &client);
    let builder =
        Builder { client, access: Arc::new(Ssh), listener: journal.listener(), stop: run.stop.clone() };
    let mut options = Options::new(holder());
    options.lifetime = run.options.deadline.unwrap_or(lengthened(options.lifetime));
    options.key_directory = key_directory(&run.options);
    options.on_error = match on_error {
        arguments::OnError::Cleanup => OnError::Cleanup,
        arguments::OnError::Keep => OnError::Keep,
        arguments::OnError::Ask => OnError::Ask(Arc::new(run.progress.clone())),
    };
    let built = match rebuild {
        Rebuild::Always => Box::pin(builder.build(spec, &recipe, &options)).await,
        Rebuild::IfChanged => Box::pin(builder.build_if_changed(spec, &recipe, &options)).await,
    };
    if let Err(unchanged @ Error::Unchanged { template }) = &built {
        journal.finish(&Ok::<_, ()>(()), &run.stop);
        return Ok((
            json!({ "template": template, "changed": false }),
            format!("{unchanged}, so no template was made"),
        ));
    }
    journal.finish(&built, &run.stop);
    let cleans_up = matches!(on_error, arguments::OnError::Cleanup | arguments::OnError::Ask);
    if cleans_up && matches!(built, Err(Error::Cancelled { .. })) {
        return Err(Interrupted::with_advice(
            "what the build had made was removed; the next build starts anew",
        )
        .into());
    }
    let built = explained(built, &document, "the image could not be built")?;
    let differences = differences::read(run, &document, &builder.client, built.manifest.as_ref()).await;
    let result = json!({
        "changed": true,
        "differences": differences.as_ref().ok(),
        "template": built.template,
        "label": built.label,
        "manifest": built.manifest,
        "seconds": built.took.as_secs_f64(),
        "left": built.leftovers,
    });
    Ok((result, text(&built) + &differences::text(&differences)))
}

/// Adds the file's lines or the next step to the error of a build.
pub(super) fn explained<T>(
    outcome: Result<T, Error>,
    document: &Document,
    message: &'static str,
) -> miette::Result<T> {
    let outcome = locate_obstacles(outcome, &document.source)?;
    match (outcome.as_ref().err().and_then(|error| hint(error, &document.spec)), outcome) {
        (Some(hint), Err(error)) => Err(UserError::new(message, hint).caused_by(error).into()),
        (_, outcome) => outcome.context(message),
    }
}

/// Returns the next step after a failed build, if the error suggests one.
fn hint(error: &Error, spec: &Spec) -> Option<String> {
    if error.may_be_blocked() && spec.image.access == BuildAccess::PortForwarding {
        let otherwise = "`--on-error keep` keeps the machine; its console in the cloud shows what it does";
        let hint = allowed_networks_hint(&spec.access).unwrap_or_else(|| otherwise.to_owned());
        Some(format!("{hint}. {DATASOURCE_HINT}"))
    } else if error.may_lack_user_data() {
        Some(DATASOURCE_HINT.to_owned())
    } else if error.is_disk_full() {
        Some("the build machine's disk is full: set a larger `image.root_disk`, such as \"20GB\"".to_owned())
    } else if matches!(error, Error::Deadline { .. }) && spec.image.access == BuildAccess::None {
        Some("with `--on-error keep`, the machine's console shows the failed step. A cloud behind a proxy needs `network.proxy`".to_owned())
    } else {
        error.refusal_advice()
    }
}

/// Adds the lines of the file to errors about obstacles in the cloud.
pub(super) fn locate_obstacles<T>(
    outcome: Result<T, Error>,
    source: &Source,
) -> miette::Result<Result<T, Error>> {
    if let Err(Error::Obstacles { obstacles }) = &outcome {
        check_obstacles(obstacles, source)?;
    }
    Ok(outcome)
}

fn text(built: &Built) -> String {
    let head = &built.label.head;
    let mut text = format!(
        "image {}: template {}, built in {}\n  base      {}\n  packages  {}\n  recipe    {}\n",
        head.image,
        built.template,
        readable(built.took),
        head.base,
        head.source,
        head.recipe,
    );
    for (program, version) in &built.label.programs {
        let _ = writeln!(text, "  {program:9} {version}");
    }
    if built.manifest.is_none() {
        let _ = writeln!(
            text,
            "  manifest  only in the image, at {}: the machine could not be reached (image.access = \"none\")",
            manifest::PATH
        );
    }
    if let Some(left) = &built.leftovers {
        let _ = writeln!(text, "! a temporary resource could not be removed: {left}");
    }
    text
}

/// Refuses a build whose machine others could pose as, unless the file accepts that. An existing cluster keeps getting its updates.
pub(super) async fn check_first_machine(
    run: &Run,
    document: &Document,
    client: &Client,
) -> miette::Result<()> {
    let desired = Desired::of(&document.spec, None);
    let local = LocalConditions { api_lacks_tls: lacks_tls(client.endpoint()), lacks_key_for_backups: false };
    let of_build = run.within(OBSERVE_TIMEOUT, choice_of_own_network(client, &document.spec)).await?;
    if !local.api_lacks_tls && !document.spec.network.existing && of_build.is_none() {
        return Ok(());
    }
    let observed = run.within(OBSERVE_TIMEOUT, observe_existing(client, &desired, &document.source)).await?;
    let mut obstacles = new_cluster_obstacles(&desired, &observed, local);
    if obstacles.is_empty() && observed.is_new_cluster() {
        obstacles.extend(
            of_build.map(|choice| Obstacle::new("image.network", choice.message()).with_help(choice.help())),
        );
    }
    check_obstacles(&obstacles, &document.source)
}

/// Returns the choice that `image.network` leaves open, if it names a network in which neighbours can serve the user-data.
async fn choice_of_own_network(client: &Client, spec: &Spec) -> miette::Result<Option<OpenChoice>> {
    if spec.image.network.is_none() || spec.accepts(Risk::NeighboursCanPoseAsNodes) {
        return Ok(None);
    }
    // The build reports a network that it cannot use.
    let chosen = image_build::choose(client, spec).await.context("could not read the build's network")?;
    Ok(chosen
        .ok()
        .and_then(|chosen| chosen.forgeable)
        .map(|network| OpenChoice::ForgingNeighbours { network }))
}
