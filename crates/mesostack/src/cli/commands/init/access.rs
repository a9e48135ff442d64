//! Chooses the SSH key pair, and who can reach the cluster.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;

use super::interview::Interview;
use crate::cli::terminal::report::UserError;

/// Name of the key pair without another wish.
const KEY_PAIR: &str = "mesostack";

/// Returns `access.private_key` or its default.
pub(super) fn private_key_file(interview: &Interview<'_>) -> String {
    interview.proposal.text("access.private_key").unwrap_or("~/.ssh/mesostack").to_owned()
}

/// Chooses a key pair. `apply` makes a new one if its name is free.
pub(super) async fn choose_key_pair(interview: &mut Interview<'_>, pairs: &[String]) -> miette::Result<()> {
    let has = |name: &str| pairs.iter().any(|pair| pair == name);
    if let Some(name) = interview.proposal.text("access.key_pair").map(str::to_owned) {
        let file = private_key_file(interview);
        if has(&name) && !mesostack_config::expand_path(&file).exists() {
            let text = format!(
                "access.private_key: copy the private key of {name} to {file}, or set another key pair"
            );
            interview.chosen.push(text);
        }
        return Ok(());
    }
    if interview.is_interactive && !pairs.is_empty() && interview.proposal.get("access.private_key").is_none()
    {
        let names = pairs.join(", ");
        let question = format!("\nSSH key pair (access.key_pair): a new one, or one of {names} [new]: ");
        let mut answer = interview.ask(&question).await?;
        while !answer.is_empty() && answer != "new" && !has(&answer) {
            answer = interview.ask(&format!("The cloud has {names}. Key pair [new]: ")).await?;
        }
        if has(&answer) {
            let default = format!("~/.ssh/{answer}");
            let file = interview.ask(&format!("File with its private key [{default}]: ")).await?;
            interview.proposal.set("access.key_pair", answer);
            interview.proposal.set("access.private_key", if file.is_empty() { default } else { file });
            return Ok(());
        }
    }
    if has(KEY_PAIR) && !mesostack_config::expand_path(private_key_file(interview)).exists() {
        // Its private key is on another machine.
        let free =
            (2..).map(|number| format!("{KEY_PAIR}-{number}")).find(|name| !has(name)).unwrap_or_default();
        let text = format!(
            "access.key_pair = \"{free}\": a new one, since the private key of {KEY_PAIR} is not here"
        );
        interview.chosen.push(text);
        interview.proposal.set("access.key_pair", free);
    }
    Ok(())
}

/// Chooses the networks that can reach the cluster, and on a terminal those of the ingress. Proposes the address of this machine only.
pub(super) async fn allow(interview: &mut Interview<'_>, own: Option<Ipv4Addr>) -> miette::Result<()> {
    const KEY: &str = "access.allow";
    if interview.proposal.get(KEY).is_some() {
        return Ok(());
    }
    let own = own.map(|address| format!("{address}/32"));
    if !interview.is_interactive {
        let Some(own) = own else {
            let message = "which networks can reach SSH, Mesos and Marathon?";
            let help = "name the networks with --set access.allow=203.0.113.0/24, using the addresses of your operators \
                as the cloud sees them";
            return Err(UserError::new(message, help).into());
        };
        interview
            .chosen
            .push(format!("{KEY} = [\"{own}\"]: the address of this machine in the network of the cloud"));
        interview.proposal.set(KEY, vec![own]);
        return Ok(());
    }
    let default = own.as_ref().map(|own| format!(" [{own}, this machine]")).unwrap_or_default();
    let question =
        format!("\nNetworks that can reach SSH, Mesos and Marathon, such as 203.0.113.0/24{default}: ");
    while !ask_networks(interview, KEY, &question, own.as_deref()).await? {}
    // Only a user who was just asked gets this question, so that a script which gives all values still gets none.
    if !interview.proposal.values().any(|(key, _)| key.starts_with("ingress.")) {
        let question = "\nThe ingress publishes applications under host names, and gives them names inside the cluster.\n\
                        Networks that can reach applications, such as 0.0.0.0/0 for all [no ingress]: ";
        ask_networks(interview, "ingress.allow", question, None).await?;
    }
    Ok(())
}

/// Asks for a list of networks until it is valid, and sets the key. Returns false for an empty answer without a default.
async fn ask_networks(
    interview: &mut Interview<'_>,
    key: &str,
    question: &str,
    default: Option<&str>,
) -> miette::Result<bool> {
    let is_range = |range: &&str| {
        range.parse::<Ipv4Addr>().is_ok_and(|address| !address.is_unspecified())
            || range.parse::<Ipv4Net>().is_ok_and(|range| range.trunc() == range)
    };
    let mut answer = interview.ask(question).await?;
    loop {
        let text = if answer.is_empty() { default.unwrap_or_default() } else { &answer };
        let ranges = text.split([',', ' ']).filter(|range| !range.is_empty()).collect::<Vec<_>>();
        if ranges.is_empty() {
            return Ok(false);
        }
        if ranges.iter().all(is_range) {
            interview.proposal.set(key, ranges);
            interview.proposal.forget_missing(key);
            return Ok(true);
        }
        answer = interview.ask("Write networks such as 203.0.113.0/24, or 0.0.0.0/0 for all: ").await?;
    }
}
