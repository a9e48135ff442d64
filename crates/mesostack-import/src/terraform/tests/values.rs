//! Values of variables as Terraform converts them.

use super::{number, read, read_files};

/// Returns the number of agents that an expression gives.
fn agents(declarations: &str, count: &str, environment: &[(&str, &str)]) -> Option<i64> {
    let text = format!(
        "{declarations}\nresource \"cloudstack_instance\" \"agent\" {{\n  {count}\n  name = \"agent\"\n}}\n"
    );
    number(&read(&text, environment), "cluster.agents")
}

#[test]
fn variables_have_the_type_that_they_declare() {
    for (declared, expected) in [
        ("variable \"n\" { type = string }", 5),
        ("variable \"n\" {\n  type = string\n  default = 5\n}", 5),
        ("variable \"n\" { type = number }", 7),
        ("variable \"n\" {\n  type = number\n  default = \"5\"\n}", 7),
        ("variable \"n\" {}", 5),
    ] {
        let given: &[_] = if declared.contains("default") { &[] } else { &[("TF_VAR_n", "5")] };
        assert_eq!(agents(declared, "count = var.n == \"5\" ? 5 : 7", given), Some(expected), "{declared}");
        assert_eq!(agents(declared, "count = var.n", given), Some(5), "{declared}");
        assert_eq!(agents(declared, "count = var.n + 1", given), Some(6), "{declared}");
    }
}

#[test]
fn sets_have_no_duplicates_and_maps_are_sorted() {
    let set = "variable \"racks\" {\n  type = set(string)\n  default = [\"a\", \"b\", \"b\"]\n}";
    assert_eq!(agents(set, "for_each = var.racks", &[]), Some(2));
    let map = "locals {\n  roles = { b = 3, a = 6 }\n}";
    for count in [
        "values(local.roles)[0]",
        "local.roles[keys(local.roles)[0]]",
        "[for name, number in local.roles : number][0]",
    ] {
        assert_eq!(agents(map, &format!("count = {count}"), &[]), Some(6), "{count}");
    }
}

#[test]
fn a_file_that_nobody_chose_changes_no_given_value() {
    let main = "variable \"num_masters\" { default = 1 }\n";
    let masters = |files: &[(&str, &str)], environment: &[(&str, &str)]| {
        let mut all = vec![("main.tf", main), ("staging.tfvars", "num_masters = 3\n")];
        all.extend(files);
        number(&read_files(&all, environment), "cluster.masters")
    };
    assert_eq!(masters(&[], &[]), Some(3));
    assert_eq!(masters(&[("terraform.tfvars", "num_masters = 5\n")], &[]), Some(5));
    assert_eq!(masters(&[], &[("TF_VAR_num_masters", "7")]), Some(7));
}
