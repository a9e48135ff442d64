//! Properties of any configuration: the import ends, and does not panic.

use proptest::{prelude::*, sample::select};

use super::*;
use crate::to_toml;

/// Values at the edges of their types, and references to the other parts of the file.
const OPERANDS: &str = r#"0 1 -1 0.5 300 1000 1e308 9223372036854775807 18446744073709551615 -9223372036854775808 "" "0" "ä%s"
    "master" "10.0.0.0/29" "255.255.255.255" "1-65535" null true [] {} range(1000) x count.index each.key var.a local.a local.b
    cloudstack_instance.agent data.cloudstack_zone.z.id"#;
const FUNCTIONS: &str = "abs ceil cidrhost cidrsubnet concat distinct element flatten format formatlist join jsondecode length lookup max \
    merge range replace slice split substr sum tonumber toset trim try zipmap";
/// Forms of expressions, with `A` and `B` for other ones.
const FORMS: [&str; 14] = [
    "(A + B)",
    "(A - B)",
    "(A * B)",
    "(A / B)",
    "(A % B)",
    "(A < B ? -(A) : B)",
    "[A, B]",
    "{ (A) = B }",
    "(A)[B]",
    "[(A)[*].id, B]",
    "[for x in A : B]",
    "{ for x in A : B => x... }",
    "\"${A}-${B}\"",
    "\"%{ for x in A }${B}%{ endfor }\"",
];
/// A configuration with `@` for each expression.
const FILE: &str = r#"variable "a" { default = @ }
locals {
  a = @
  b = @
}
data "cloudstack_zone" "z" { name = @ }
resource "cloudstack_network" "n" { cidr = @ }
resource "cloudstack_instance" "agent" {
  count = @
  name = @
  ip_address = @
  service_offering = @
  root_disk_size = @
}
resource "cloudstack_port_forward" "ssh" {
  dynamic "forward" {
    for_each = @
    content {
      private_port = 22
      public_port = @
      virtual_machine_id = cloudstack_instance.agent[0].id
    }
  }
}
"#;

fn expression() -> impl Strategy<Value = String> {
    let words = |text: &'static str| select(text.split_whitespace().collect::<Vec<_>>());
    words(OPERANDS).prop_map(str::to_owned).prop_recursive(3, 8, 3, move |inner| {
        let call = (words(FUNCTIONS), prop::collection::vec(inner.clone(), 0..4));
        let form = (select(FORMS.to_vec()), inner.clone(), inner);
        prop_oneof![
            call.prop_map(|(name, arguments)| format!("{name}({})", arguments.join(", "))),
            form.prop_map(|(form, a, b)| form.replace('A', &a).replace('B', &b)),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ProptestConfig::default().cases / 2))]

    #[test]
    fn any_expressions_give_a_file(expressions in prop::collection::vec(expression(), FILE.matches('@').count())) {
        let text = expressions.iter().fold(FILE.to_owned(), |text, expression| text.replacen('@', expression, 1));
        prop_assert!(to_toml(&read(&text, &[])).parse::<toml::Table>().is_ok());
    }
}

#[test]
fn a_setting_that_needs_a_failed_local_value_names_the_cause() {
    let text = "locals {\n  a = local.b\n  b = local.c\n  c = 3 / 0\n}\n\
                resource \"cloudstack_instance\" \"agent\" {\n  count = local.a\n  name = \"agent\"\n}\n";
    assert_remark(&read(text, &[]), "divides by zero");
}

#[test]
fn a_value_that_takes_too_many_steps_is_named_and_the_others_are_read() {
    let endless =
        "locals {\n  all = [for a in range(1000) : [for b in range(1000) : [for c in range(1000) : c]]]\n}\n";
    let proposal = read(endless, &[]);
    assert_remark(&proposal, "main.tf:6: all: its evaluation takes too many steps");
    assert_eq!(number(&proposal, "cluster.masters"), Some(3));
}

#[test]
fn nested_dynamic_blocks_end() {
    let nested = (0..4).fold(String::new(), |inner, _| {
        format!("dynamic \"rule\" {{\nfor_each = range(1000)\ncontent {{\n{inner}}}\n}}\n")
    });
    let proposal = read(&format!("resource \"cloudstack_firewall\" \"a\" {{\n{nested}}}\n"), &[]);
    assert_eq!(number(&proposal, "cluster.masters"), Some(3));
}
