//! Packer's own templates in texts: ``{{user `zone`}}``, `{{timestamp}}`.

use std::collections::BTreeMap;

use crate::{functions::MOMENT, variables::Environment};

/// Names that templates can refer to.
pub(super) struct Names<'a> {
    /// User variables.
    pub(super) variables: BTreeMap<String, String>,
    /// Folder of the file.
    pub(super) folder: String,
    pub(super) environment: Environment<'a>,
}

impl Names<'_> {
    /// Replaces all templates of a text, or says why one has no value.
    pub(super) fn expand(&self, text: &str) -> Result<String, String> {
        replace_templates(text, |template| self.value(template))
    }

    fn value(&self, template: &str) -> Result<String, String> {
        let call = template.split('|').next().unwrap_or_default().trim_matches(['-', ' ', '\t', '\n']);
        let (function, argument) = call.split_once([' ', '`', '"']).unwrap_or((call, ""));
        let argument = argument.trim_matches([' ', '`', '"']);
        match function {
            "user" => {
                let value = self.variables.get(argument).cloned();
                value.ok_or_else(|| format!("the variable `{argument}` has no value"))
            }
            "env" => Ok((self.environment)(argument).unwrap_or_default()),
            "timestamp" | "isotime" | "strftime" | "uuid" => Ok(MOMENT.to_string()),
            "template_dir" => Ok(self.folder.clone()),
            "pwd" => Ok(".".to_owned()),
            _ => Err(format!("`{function}` is known to Packer only")),
        }
    }
}

/// Replaces each `{{…}}` of a text by the value of what stands between the braces.
fn replace_templates(text: &str, value: impl Fn(&str) -> Result<String, String>) -> Result<String, String> {
    let mut result = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("{{") {
        let Some((template, after)) = after.split_once("}}") else { break };
        result.push_str(before);
        result.push_str(&value(template)?);
        rest = after;
    }
    result.push_str(rest);
    Ok(result)
}

/// Removes times and random parts from a name: an image keeps its name, and the newest build counts.
pub(super) fn without_moments(name: &str) -> String {
    let constant = replace_templates(name, |_| Ok(MOMENT.to_string())).unwrap_or_default();
    if !constant.contains(MOMENT) {
        return name.to_owned();
    }
    let parts = constant.split(MOMENT).map(|part| part.trim_matches(['-', '_', '.', ' ']));
    parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join("-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn templates_are_replaced() {
        let environment = |name: &str| (name == "ZONE").then(|| "zone-1".to_owned());
        let variables = BTreeMap::from([("os".to_owned(), "ubuntu".to_owned())]);
        let names = Names { variables, folder: "/srv".into(), environment: &environment };
        for (text, value) in [
            ("{{user `os`}}-{{ user \"os\" }}", "ubuntu-ubuntu"),
            ("{{env `ZONE`}}", "zone-1"),
            ("{{user `os` | clean_resource_name}}", "ubuntu"),
            ("{{template_dir}}/key", "/srv/key"),
            ("plain {", "plain {"),
            ("open {{", "open {{"),
        ] {
            assert_eq!(names.expand(text).as_deref(), Ok(value), "{text}");
        }
        assert!(names.expand("{{user `none`}}").unwrap_err().contains("none"));
        assert!(names.expand("{{build `ID`}}").is_err());
        assert_eq!(without_moments(&names.expand("mesos-{{timestamp}}").unwrap()), "mesos");
    }

    #[test]
    fn a_name_loses_only_its_moments() {
        for (name, constant) in [
            ("mesos", "mesos"),
            ("mesos_{{isotime \"2006\"}}", "mesos"),
            ("a-{{uuid}}-b", "a-b"),
            ("-x-", "-x-"),
            ("{{timestamp}}", ""),
        ] {
            assert_eq!(without_moments(name), constant);
        }
    }
}
