//! The refusal of a definition, in plain words.

use std::sync::LazyLock;

use mesos::DefinitionKind;
use mesostack_node::one_line;
use miette::Diagnostic;
use regex_lite::{Captures, Regex};

/// The path of a field at the beginning of one of Marathon's reasons, such as `/healthChecks(0)/path`.
static FIELD: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"[:;] (/[^ :]+): ").expect("a valid pattern"));
/// A code of Marathon's JSON library.
static CODE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"([:,]) error\.([\w.]+)").expect("a valid pattern"));

/// A definition that Marathon or the gateway would refuse, found before any change.
#[derive(Debug, thiserror::Error, Diagnostic)]
#[error("{judge} refuses {id}: {reason}")]
pub struct Refusal {
    judge: &'static str,
    pub(super) id: String,
    /// The path of the first refused field, such as `/healthChecks/0/path`.
    pub(super) field: String,
    reason: String,
    #[help]
    pub(super) help: String,
}

impl Refusal {
    pub(super) fn new(id: &str, reason: &str) -> Self {
        let field = FIELD.captures(reason).map(|found| found[1].replace('(', "/").replace(')', ""));
        let plain = CODE.replace_all(reason, |found: &Captures<'_>| match meaning(&found[2]) {
            Some(words) if &found[1] == "," => format!(", and {words}"),
            Some(words) => format!(" {words}"),
            None => found[0].to_owned(),
        });
        let plain = plain.trim_start_matches("Invalid JSON: ").trim_start_matches("Object is not valid: ");
        Self {
            judge: "Marathon",
            id: id.to_owned(),
            field: field.unwrap_or_default(),
            reason: plain.trim_start_matches("/: ").to_owned(),
            help: format!("nothing has been changed. {}", advice(reason)),
        }
    }

    /// Describes a field that exceeds the limits of a team.
    pub(super) fn of_gateway(id: String, field: String, problem: &str, advice: &str) -> Self {
        let help = format!("nothing has been changed. {}", one_line(advice));
        Self { judge: "the gateway", id, field, reason: one_line(problem), help }
    }

    pub(super) fn of_volume_on_root_disk(id: String, kind: DefinitionKind) -> Self {
        let field = if kind == DefinitionKind::Pod { "/volumes" } else { "/container/volumes" };
        Self {
            judge: "the cluster",
            id,
            field: field.to_owned(),
            reason: "no agent has a data disk, and a persistent volume on a root disk is lost with its machine".to_owned(),
            help: "nothing has been changed. Write agent_data_disk = \"20GB\" into [cluster] of mesostack.toml, and follow \
                   `mesostack apply`. Or give the definition the label MESOSTACK_VOLUMES: cache, if it can do without its data"
                .to_owned(),
        }
    }
}

fn meaning(code: &str) -> Option<&'static str> {
    Some(match code {
        "expected.jsnumber" | "expected.numberformatexception" => {
            "has to be a number, without quotes and without a unit"
        }
        "expected.int" | "expected.long" => "has to be a whole number",
        "expected.jsstring" => "has to be a text in quotes",
        "expected.jsboolean" => "has to be true or false, without quotes",
        "expected.jsarray" => "has to be a list",
        "expected.jsobject" => "has to be an object with fields",
        "path.missing" => "is missing",
        "min" => "is too small",
        "max" => "is too large",
        "minLength" => "is empty or too short",
        "maxLength" => "is too long",
        "pattern" => "has characters that this field does not allow",
        "unknown.enum.literal" => "has none of the values that this field allows",
        _ => return None,
    })
}

fn advice(reason: &str) -> &'static str {
    match reason {
        _ if reason.contains("Feature secrets is not enabled") => {
            "Remove `secrets`, and what refers to that field. `mesostack secrets set NAME --user USER` gives tasks with this `user` \
             the file /etc/task-secrets/USER/NAME; a container with an image needs a volume with the `hostPath` /etc/task-secrets/USER"
        }
        _ if reason.contains("enforceRole cannot be modified") => {
            "Marathon 1.11 also says this for every definition of an inner group that exists already. Deploy the applications as \
             a list, without their groups"
        }
        _ if reason.contains("acceptedResourceRoles can only contain") || reason.contains("slave_public") => {
            "Remove that field. The role slave_public of DC/OS is not needed, since the ingress routes to every agent. \
             To choose agents, write \"constraints\": [[\"group\", \"IS\", \"NAME\"]]"
        }
        _ => "Correct the definition",
    }
}
