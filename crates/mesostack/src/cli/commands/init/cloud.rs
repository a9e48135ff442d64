//! Asks the cloud what it has, and completes the values with that.

use std::{net::Ipv4Addr, path::Path, time::Duration};

use cloudstack::{
    Client, Id, is_same_name,
    resource::{
        ListNetworkOfferings, ListNetworks, ListServiceOfferings, ListSshKeyPairs, ListTemplates, ListVpcs,
        ListZones, Template, TemplateFilter, Zone,
    },
};
use mesostack_cluster::{Site, basic_zone_problem, inventory, resource_ref, zone_problem};
use mesostack_config::{CustomSize, login_of};
use mesostack_import::{Question, base_templates, default_login, service_offerings, zones};
use toml::Value;

use super::{
    access::{allow, choose_key_pair},
    cloud_document, cluster_name, data_disks, hazards,
    interview::Interview,
    network::{self, Account},
    own_address::own_address,
    printable, risks,
};
use crate::cli::{
    cloud::{connect, connection_errors::explain, key_errors::cause},
    run::{Connected, Run},
    terminal::report::{ErrorContext, Interrupted, UserError},
    usage::environment,
};

/// Time limit for a few calls to the cloud.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Chooses zone, offerings, base template and key pair, and who can reach the cluster.
///
/// Without an answer of the cloud, the values of files have to be enough. Returns the address of this machine, as the cloud sees
/// it.
pub(super) async fn complete(interview: &mut Interview<'_>, path: &Path) -> miette::Result<Option<Ipv4Addr>> {
    let client = match open(interview, path).await {
        Ok(client) => Some(client),
        Err(error) if error.is::<Interrupted>() => return Err(error),
        Err(error) if interview.proposal.get("cloud.zone").is_some() => {
            let CloudFailure { cause, help } = describe(interview.run, &error);
            let help = help.map(|help| format!("; {help}")).unwrap_or_default();
            interview.chosen.push(format!("nothing was taken from the cloud: {cause}{help}"));
            interview.chosen.push(
                "the file was not checked against the cloud: when the cloud answers, run the same command with --force"
                    .to_owned(),
            );
            None
        }
        Err(error) => {
            let CloudFailure { cause, help } = describe(interview.run, &error);
            let usual = "keys come from CLOUDSTACK_API_URL, CLOUDSTACK_API_KEY and CLOUDSTACK_SECRET_KEY, or from a profile \
                        of cloudmonkey (--from-cmk NAME); --write-profile NAME asks for them and saves them. Without the \
                        cloud, --set cloud.zone=NAME is needed";
            let help = help.unwrap_or_else(|| usual.to_owned());
            return Err(UserError::new(format!("cannot ask the cloud: {cause}"), help).into());
        }
    };
    let mut own = None;
    if let Some((client, found)) = &client {
        // Keys from the environment have no address beside them in the file.
        let has_source = ["profile", "ini", "command", "api_url"]
            .iter()
            .any(|key| interview.proposal.get(&format!("cloud.{key}")).is_some());
        if !has_source && environment::has_api_key() {
            interview.proposal.set("cloud.api_url", client.endpoint().as_str());
        }
        if let Some(Connected { address, source_of_keys, .. }) = interview.run.connected.get() {
            let cloud = format!("the cloud at {address}, with the keys from {source_of_keys}");
            // The answers to the questions depend on the cloud.
            if interview.is_interactive {
                interview.run.print_note(&format!("Using {}.", printable(&cloud)))
            } else {
                interview.chosen.push(cloud)
            }
        }
        interview.proposal.forget_missing("cloud.api_url");
        let zone = choose_zone(interview, found).await?;
        choose_rest(interview, client, found).await?;
        own = own_address(client.endpoint(), &zone).await;
    }
    risks::of_this_computer(interview, client.as_ref().map(|(client, _)| client.endpoint())).await?;
    interview.ask_number("cluster.masters", "Number of masters", 3).await?;
    interview.ask_number("cluster.agents", "Number of agents", 3).await?;
    allow(interview, own).await?;
    data_disks::choose(interview, client.as_ref().map(|(client, _)| client), path).await?;
    super::repository::ask(interview).await?;
    Ok(own)
}

/// The reason why the cloud could not be asked.
struct CloudFailure {
    cause: String,
    /// Advice, if no CloudStack answers at the address, or if it refuses the call.
    help: Option<String>,
}

fn describe(run: &Run, error: &miette::Report) -> CloudFailure {
    if let Some(connected) = run.connected.get()
        && let Some(of_client) = cause::<cloudstack::Error>(error)
        && let Some(why) = explain(of_client, connected.client.endpoint())
    {
        let cause = format!("no CloudStack answers at {}: {}", connected.address, why.message);
        return CloudFailure { cause, help: Some(why.help) };
    }
    let causes = error.chain().map(ToString::to_string).collect::<Vec<_>>();
    let help = cause::<cloudstack::Error>(error).and_then(mesostack_cluster::refusal_advice);
    CloudFailure { cause: causes.join(": "), help }
}

/// Connects to the cloud and lists its zones.
async fn open(interview: &Interview<'_>, path: &Path) -> miette::Result<(Client, Vec<Zone>)> {
    let document = cloud_document(&interview.proposal, path)?;
    let run = interview.run;
    run.within(TIMEOUT, async {
        let client = connect(run, &document).await?;
        let found = client.list(&ListZones::new()).await.context("could not list the zones")?;
        Ok((client, found))
    })
    .await
}

/// Chooses the zone, and returns its name.
async fn choose_zone(interview: &mut Interview<'_>, found: &[Zone]) -> miette::Result<String> {
    let refusal =
        |zone: &Zone| Some(printable(&format!("the zone {} {}", zone.name, basic_zone_problem(zone)?)));
    let wanted = interview.proposal.text("cloud.zone").filter(|_| interview.is_fixed("cloud.zone"));
    let named = found
        .iter()
        .find(|zone| wanted.is_some_and(|wanted| resource_ref(&zone.id, &zone.name).matches(wanted)));
    if named.and_then(refusal).is_none()
        && let Some((zone, _)) = interview.choose(&zones(found)).await?
    {
        return Ok(zone.name);
    }
    let reason = named.or(found.first()).and_then(refusal);
    let help =
        reason.unwrap_or_else(|| "ask the cloud's administrator for access to an Advanced zone".to_owned());
    Err(UserError::new("there is no usable zone", help).into())
}

async fn choose_rest(interview: &mut Interview<'_>, client: &Client, zones: &[Zone]) -> miette::Result<()> {
    let zone = interview.proposal.text("cloud.zone").unwrap_or_default().to_owned();
    let run = interview.run;
    let lists = run.within(TIMEOUT, async {
        let templates = ListTemplates::new(TemplateFilter::Executable);
        let offerings = ListServiceOfferings::new();
        let networks = ListNetworkOfferings::new();
        let pairs = ListSshKeyPairs::new();
        let existing = ListNetworks::new();
        let vpcs = async {
            match client.list(&ListVpcs::new()).await {
                // A role without the command has no VPCs.
                Err(error) if error.is_forbidden() || error.is_unauthorized() => Ok(Vec::new()),
                listed => listed,
            }
        };
        let disks = async {
            match inventory::left_disks(client).await {
                // A role without the command has no data disks.
                Err(error) if error.is_forbidden() => Ok(Vec::new()),
                listed => listed.map(|disks| disks.kept),
            }
        };
        let found = tokio::try_join!(
            client.list(&templates),
            client.list(&offerings),
            client.list(&networks),
            client.list(&pairs),
            client.list(&existing),
            vpcs,
            inventory::clusters(client),
            disks,
        );
        found.context("could not list what the zone has")
    });
    let (templates, offerings, mut networks, pairs, existing, vpcs, clusters, disks) = lists.await?;
    cluster_name::choose(interview, &clusters, &disks);
    let chosen = zones.iter().map(|one| resource_ref(&one.id, &one.name)).find(|one| one.matches(&zone));
    let site = Site::in_zone(chosen.as_ref());
    let is_here = |zone_id: &Id| zone_id.is_empty() || site.zone.is_none_or(|own| own == zone_id);
    let own_offerings = site.own_offerings(&offerings);
    networks.retain(|offering| site.is_among(&offering.zone_ids));
    let mut bases = base_templates(&templates, &zone);
    if interview.proposal.get("image.packages").is_none_or(|packages| is_clusterd(&packages.value)) {
        let removed = bases.remove_without_clusterd();
        let wanted = interview.proposal.text("image.base").unwrap_or_default();
        if interview.is_fixed("image.base") && removed.iter().any(|name| is_same_name(name, wanted)) {
            let help = "ClusterD has packages for Debian 12, Ubuntu 22.04 and 24.04; --set image.packages=… names your own";
            return Err(UserError::new(format!("ClusterD has no packages for {wanted}"), help).into());
        }
        if bases.choices.is_empty() && !removed.is_empty() {
            let text = format!(
                "image.base: ClusterD has no packages for {}; `image.packages` can name your own",
                removed.join(", ")
            );
            interview.chosen.push(text);
        }
    }
    hazards::check_base(interview, &templates)?;
    name_unusable_base(interview, &templates, &bases);
    name_image(interview, &templates);
    choose_base(interview, &bases).await?;
    // The chosen base can be the template of the old machines.
    name_image(interview, &templates);
    let here = templates.iter().filter(|template| is_here(&template.zone_id)).cloned().collect::<Vec<_>>();
    interview.is_simulated = interview.proposal.use_base_if_simulated(&here);
    for key in ["cluster.master_offering", "cluster.agent_offering", "image.offering"] {
        // The build needs what a master needs.
        let masters = interview.proposal.text("cluster.master_offering").map(str::to_owned);
        if let Some(masters) = masters
            && key == "image.offering"
            && interview.proposal.get(key).is_none()
        {
            interview.proposal.set(key, masters);
            for name in CustomSize::KEYS {
                if let Some(given) = interview.proposal.get(&format!("cluster.master_{name}")).cloned() {
                    interview.proposal.set(&format!("image.{name}"), given.value);
                }
            }
        }
        let usable = hazards::usable_offerings(interview, key, &offerings, zones, &templates)?;
        // The choices have no custom offerings.
        let has_size = interview.proposal.get(&key.replace("offering", "processors")).is_some();
        if has_size && interview.proposal.get(key).is_some() {
            continue;
        }
        if let Some((choice, _)) = interview.choose(&service_offerings(key, &usable)).await?
            && own_offerings.iter().filter(|other| is_same_name(&other.name, &choice.name)).count() > 1
        {
            // Other commands would find an unusable offering of that name too.
            interview.proposal.set(key, choice.id().as_str());
        }
    }
    hazards::adapt_to_containers(interview, &offerings, &templates);
    let can_create_network = zones.iter().any(|zone| is_here(&zone.id) && zone_problem(zone).is_none());
    let account = Account { networks: &existing, vpcs: &vpcs, offerings: &networks, can_create_network };
    network::choose(interview, account).await?;
    let has_network = |name: &str| {
        existing
            .iter()
            .any(|network| is_here(&network.zone_id) && (network.name == name || network.id == *name))
    };
    if let Some(name) =
        interview.proposal.text("image.network").filter(|name| !has_network(name)).map(str::to_owned)
    {
        interview.proposal.remove("image.network");
        interview.proposal.remove("image.access");
        let text = format!(
            "image.network: the zone has no network {name}, so this key and image.access are left out"
        );
        interview.chosen.push(text);
    }
    let pairs = pairs.into_iter().map(|pair| pair.name).collect::<Vec<_>>();
    choose_key_pair(interview, &pairs).await
}

/// Returns whether Mesos is installed from ClusterD's archive.
fn is_clusterd(packages: &Value) -> bool {
    packages.as_str() == Some("clusterd") || packages.get("clusterd").is_some()
}

/// Replaces the id of a template that is no usable base by its name, which says more in messages.
fn name_unusable_base(interview: &mut Interview<'_>, templates: &[Template], bases: &Question) {
    const KEY: &str = "image.base";
    let wanted = interview.proposal.text(KEY).filter(|wanted| bases.find(wanted).is_none());
    let template = wanted.and_then(|wanted| templates.iter().find(|template| template.id == *wanted));
    if let Some(template) = template.filter(|template| bases.find(&template.name).is_none()) {
        interview.proposal.set(KEY, template.name.as_str());
    }
}

/// Gives the image a name that builds can use: no id of an old template, and not the name of the base.
fn name_image(interview: &mut Interview<'_>, templates: &[Template]) {
    const KEY: &str = "image.name";
    if interview.is_fixed(KEY) {
        return;
    }
    let wanted = interview.proposal.text(KEY);
    if let Some(template) = wanted.and_then(|wanted| templates.iter().find(|template| template.id == *wanted))
    {
        interview.proposal.set(KEY, template.name.as_str());
    }
    interview.proposal.keep_image_apart_from_base();
}

/// Chooses the base template, and the login name that it has.
async fn choose_base(interview: &mut Interview<'_>, question: &Question) -> miette::Result<()> {
    let Some((base, is_kept)) = interview.choose(question).await? else { return Ok(()) };
    let login = default_login(&base);
    if !is_kept && !interview.is_fixed("access.user") {
        let old = interview.proposal.remove("access.user").or(interview.proposal.remove("image.user"));
        if let Some(Value::String(old)) = old.map(|old| old.value).filter(|old| old.as_str() != Some(login)) {
            interview
                .chosen
                .push(format!("access.user = \"{login}\": the login name of {}, not {old}", base.name));
        }
    }
    // Without a value, the name of the template decides.
    let default = login_of(interview.proposal.text("image.base").unwrap_or_default());
    if interview.proposal.get("access.user").is_none() && login != default {
        interview.proposal.set("access.user", login);
    }
    Ok(())
}
