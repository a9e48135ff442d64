//! Data sources that look something up by its name or id. `mesostack.toml` takes that text in place of the result.

use hcl::{Map, Value};

use super::instances::{Instances, instances, seen};
use crate::{evaluation::Record, expression::Context, syntax::Block};

const KINDS: [&str; 8] = [
    "cloudstack_disk_offering",
    "cloudstack_network_offering",
    "cloudstack_project",
    "cloudstack_service_offering",
    "cloudstack_ssh_keypair",
    "cloudstack_template",
    "cloudstack_vpc",
    "cloudstack_zone",
];

/// Returns what other blocks see of a data source; none for other kinds.
pub(super) fn data_value(block: &Block, context: &mut Context) -> Option<Value> {
    KINDS.contains(&block.label(0)).then(|| {
        let Instances { made, .. } = instances(block, context, |context, key| {
            let wanted = wanted(&Record::of("data", &block.labels, &block.place, &block.body, context));
            let names = ["id", "name", "template_id"].into_iter();
            let values = names.filter_map(|name| Some((name.to_owned(), Value::from(wanted.clone()?))));
            (key, Value::Object(values.collect::<Map<_, _>>()))
        });
        seen(block, made)
    })
}

/// Returns the name or id that a data source asks for. A filter's value is a regular expression, and counts if it is plain text.
fn wanted(source: &Record) -> Option<String> {
    let is_by_name = |filter: &&Record| matches!(filter.text(&["name"]).as_deref(), Some("name" | "id"));
    let Some(filter) = source.all_blocks("filter").into_iter().find(is_by_name) else {
        return source.text(&["name"]);
    };
    let pattern = filter.text(&["value"])?;
    let mut letters = pattern.trim_start_matches('^').trim_end_matches('$').chars();
    let mut name = String::new();
    while let Some(letter) = letters.next() {
        name.push(match letter {
            '\\' => letters.next().filter(|escaped| !escaped.is_alphanumeric())?,
            '*' | '+' | '?' | '|' | '(' | '[' | '{' => return None,
            plain => plain,
        });
    }
    Some(name)
}
