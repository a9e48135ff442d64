//! The formats and the placeholders of other tools, which are named and never read.

use std::{ops::Range, sync::LazyLock};

use regex_lite::Regex;

use super::{Mistake, Node};

/// A placeholder as in envsubst, Mustache, Go, GitHub Actions or ERB, with its name.
static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\$?\{\{[ .-]*(?:\w+\.)*([\w-]+)[ -]*\}\}|\$\{(\w+)[:}]|<%= *@?(\w+) *%>")
        .expect("a valid pattern")
});

const SCHEDULE_HELP: &str =
    "write an application with `id`, `cmd` and the label MESOSTACK_SCHEDULE: see docs/guides/schedules.md";
const APPLICATION_HELP: &str = "write an application with Marathon's fields: see docs/guides/deploying.md";

/// Refuses a definition for another scheduler.
pub(super) fn check_format(node: &Node) -> Result<(), Mistake> {
    let has = |name: &str| node.field(name).is_some();
    let is_of_marathon =
        ["cmd", "args", "container", "containers", "apps", "groups", "pods"].into_iter().any(has);
    if has("id") && is_of_marathon {
        return Ok(());
    }
    let formats: [(&[&str], _, _); 6] = [
        (&["run"], "a job of Metronome", SCHEDULE_HELP),
        (&["name", "command"], "a job of Chronos", SCHEDULE_HELP),
        (&["name", "schedule"], "a job of Chronos", SCHEDULE_HELP),
        (&["apiVersion", "kind"], "an object of Kubernetes", APPLICATION_HELP),
        (&["services"], "a file of Docker Compose", APPLICATION_HELP),
        (&["Job"], "a job of Nomad", APPLICATION_HELP),
    ];
    let Some((keys, format, help)) = formats.into_iter().find(|(keys, ..)| keys.iter().copied().all(has))
    else {
        return Ok(());
    };
    Err(Mistake::new(
        node.span_of(&format!("/{}", keys[0])),
        format!("this is {format}, and no definition of Marathon"),
        help,
    ))
}

/// Returns the advice for a placeholder of another tool at these bytes of a text.
pub(super) fn placeholder_advice(text: &str, at: &Range<usize>) -> Option<String> {
    PLACEHOLDER.captures_iter(text).find_map(|found| {
        let whole = found.get(0).filter(|whole| whole.start() <= at.end && at.start <= whole.end())?;
        let name = found.iter().flatten().nth(1)?.as_str();
        let advice = format!("mesostack does not fill in {}: if it should, write \"${{var.{name}}}\", and add --var {name}=VALUE", whole.as_str());
        (!name.starts_with("PORT")).then_some(advice)
    })
}
