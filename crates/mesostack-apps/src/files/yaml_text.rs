//! The printing of a definition as YAML.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Values, Variables, kind_of, values::PLACEHOLDER, yaml};

/// Returns YAML that is read as exactly this definition. The id and the single values come first.
///
/// A definition that would be read differently, such as one with a placeholder in a key, is printed as JSON, which is YAML too.
pub fn yaml_text(definition: &Value) -> String {
    let text = written(definition).filter(|text| read(text).as_ref() == Some(definition));
    text.unwrap_or_else(|| format!("{definition:#}\n"))
}

fn written(definition: &Value) -> Option<String> {
    let mut fields = Vec::from_iter(definition.as_object()?);
    fields.sort_by_key(|(name, value)| (*name != "id", value.is_array() || value.is_object()));
    let options = || serde_saphyr::ser_options! { compact_list_indent: false, no_lang_directive: true };
    let parts = fields
        .into_iter()
        .map(|field| serde_saphyr::to_string_with_options(&BTreeMap::from([field]), options()));
    let text = parts.collect::<Result<String, _>>().ok()?;
    Some(format!("{}\n", PLACEHOLDER.replace_all(text.trim_end(), "$$$0")))
}

fn read(text: &str) -> Option<Value> {
    let document = yaml::parse(text).ok()?.pop()?;
    Values::new(Some(&Variables::default())).of_definition(&document, kind_of(&document)).ok()
}
