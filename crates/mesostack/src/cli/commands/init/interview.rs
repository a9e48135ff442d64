//! Chooses values: asks on the terminal, or takes the only or the best one.

use std::io::IsTerminal;

use mesostack_import::{Choice, Proposal, Question};
use mesostack_messages::first_few;
use remote::ask_passphrase;
use secrecy::{ExposeSecret, SecretString};

use super::printable;
use crate::cli::{
    arguments::Init,
    run::Run,
    terminal::{
        confirmation::ask_line,
        report::{ErrorContext, Interrupted, UserError},
    },
};

/// The largest number of choices in a message.
const MAX_LISTED: usize = 20;

/// The values so far, and how to get more.
pub(super) struct Interview<'a> {
    pub(super) run: &'a Run,
    pub(super) proposal: Proposal,
    /// Chosen values with the reasons, for the output.
    pub(super) chosen: Vec<String>,
    /// Warnings about what the account has already.
    pub(super) warnings: Vec<String>,
    pub(super) is_interactive: bool,
    /// True if the zone only simulates machines.
    pub(super) is_simulated: bool,
    /// True if the values come from files of Packer or Terraform.
    pub(super) is_import: bool,
    /// Keys that the command line sets.
    fixed: Vec<String>,
}

impl<'a> Interview<'a> {
    pub(super) fn new(run: &'a Run, arguments: &Init, proposal: Proposal) -> Self {
        let has_terminal = std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
        Self {
            run,
            proposal,
            chosen: Vec::new(),
            warnings: Vec::new(),
            is_interactive: has_terminal && !arguments.yes && !run.options.json,
            is_simulated: false,
            is_import: arguments.from_packer.is_some() || arguments.from_terraform.is_some(),
            fixed: arguments.set.iter().map(|(key, _)| key.clone()).collect(),
        }
    }

    pub(super) fn is_fixed(&self, key: &str) -> bool {
        self.fixed.iter().any(|fixed| fixed == key)
    }

    /// Chooses a value for a key. A value that is there already is kept if the cloud has it.
    ///
    /// Returns the choice, and whether it was kept. Returns `None` if the cloud has nothing to choose from.
    pub(super) async fn choose(&mut self, question: &Question) -> miette::Result<Option<(Choice, bool)>> {
        let Question { key, kind, choices, .. } = question;
        if let Some(wanted) = self.proposal.text(key).map(str::to_owned) {
            if let Some(choice) = question.find(&wanted) {
                self.proposal.set_others(key, question.others(&choice.name));
                return Ok(Some((choice.clone(), true)));
            }
            if self.is_fixed(key) {
                return Err(
                    UserError::new(format!("there is no usable {kind} {wanted}"), list(question)).into()
                );
            }
            self.chosen.push(format!("{key}: the cloud has no usable {kind} {wanted}"));
        }
        let choice = match choices.as_slice() {
            [] => {
                self.chosen.push(format!("{key}: the cloud has no usable {kind}"));
                self.proposal.remove(key);
                return Ok(None);
            }
            [only] => only,
            several if self.is_interactive => {
                let answer = &several[self.ask_choice(question).await?];
                self.proposal.forget_missing(key);
                answer
            }
            [best, ..] if question.has_best => best,
            _ => {
                let message = format!("there are several {kind}s to choose from");
                return Err(UserError::new(
                    message,
                    format!("--set {key}=NAME chooses one; {}", list(question)),
                )
                .into());
            }
        };
        let value = question.value_of(choice);
        if !self.is_interactive || choices.len() == 1 {
            let why = if choices.len() == 1 { "the only one" } else { "the best of those in the cloud" };
            self.chosen.push(format!("{key} = {}: {why}", toml::Value::from(value.as_str())));
        }
        self.proposal.set_with_others(key, value, question.others(&choice.name));
        Ok(Some((choice.clone(), false)))
    }

    /// Asks for the number of a choice. The first one is the default.
    async fn ask_choice(&self, question: &Question) -> miette::Result<usize> {
        let mut text = format!("\n{} ({}):\n", question.kind, question.key);
        for (number, choice) in (1..).zip(&question.choices) {
            let details =
                if choice.details.is_empty() { String::new() } else { format!("  ({})", choice.details) };
            text.push_str(&format!("  {number:2}  {}{details}\n", printable(&choice.name)));
        }
        loop {
            let answer = self.ask(&format!("{text}Number or name [1]: ")).await?;
            match parse_choice(&answer, question) {
                Some(index) => return Ok(index),
                None => text = format!("\"{}\" is not in the list. ", printable(&answer)),
            }
        }
    }

    /// Asks for a line. Ctrl-C ends the command.
    pub(super) async fn ask(&self, question: &str) -> miette::Result<String> {
        self.run.progress.finish();
        match self.run.until_interrupted(ask_line(question)).await??.as_str() {
            // Ctrl-D. The same question again would never end.
            "" => Err(Interrupted::default().into()),
            line => Ok(line.trim().to_owned()),
        }
    }

    /// Asks for a key, which the terminal does not show. After Ctrl-C, the terminal shows typed text again.
    pub(super) async fn ask_secret(&self, question: &str) -> miette::Result<SecretString> {
        self.run.progress.finish();
        let answer = self.run.until_interrupted(ask_passphrase(question)).await?;
        let key = answer.context("could not ask for the key")?.ok_or_else(|| {
            let help = "run the command again, or set CLOUDSTACK_API_KEY and CLOUDSTACK_SECRET_KEY";
            UserError::new("no key was entered", help)
        })?;
        Ok(SecretString::from(key.expose_secret().trim()))
    }

    /// Asks for a number of nodes.
    pub(super) async fn ask_number(&mut self, key: &str, question: &str, default: u16) -> miette::Result<()> {
        if !self.is_interactive || self.proposal.get(key).is_some() {
            return Ok(());
        }
        loop {
            let answer = self.ask(&format!("{question} [{default}]: ")).await?;
            let number = if answer.is_empty() { Some(default) } else { answer.parse().ok() };
            if let Some(number) = number {
                self.proposal.set(key, i64::from(number));
                self.proposal.forget_missing(key);
                return Ok(());
            }
        }
    }
}

/// Returns the index of an answer: a number from 1, a name or an id. An empty one is the first choice.
fn parse_choice(answer: &str, question: &Question) -> Option<usize> {
    if answer.is_empty() {
        return Some(0);
    }
    let by_name = || {
        let found = question.find(answer)?;
        question.choices.iter().position(|choice| choice == found)
    };
    let number = answer.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
    by_name().or_else(|| number.filter(|index| *index < question.choices.len()))
}

fn list(question: &Question) -> String {
    let names = question.choices.iter().map(|choice| printable(&choice.name)).collect::<Vec<_>>();
    if names.is_empty() {
        format!("the cloud shows no usable {}", question.kind)
    } else {
        format!("the cloud has {}", first_few(&names, MAX_LISTED))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_a_number_a_name_or_nothing() {
        let zones = ["a", "2", "b"].map(|name| {
            let zone =
                serde_json::json!({ "id": format!("id-{name}"), "name": name, "networktype": "Advanced" });
            serde_json::from_value::<cloudstack::resource::Zone>(zone).unwrap()
        });
        let question = mesostack_import::zones(&zones);
        for (answer, index) in [
            ("", Some(0)),
            ("3", Some(2)),
            ("2", Some(1)),
            ("B", Some(2)),
            ("id-a", Some(0)),
            ("0", None),
            ("4", None),
            ("c", None),
        ] {
            assert_eq!(parse_choice(answer, &question), index, "{answer}");
        }
        assert_eq!(list(&question), "the cloud has a, 2, b");
    }
}
