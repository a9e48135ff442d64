//! Functions as Terraform has them.

use super::*;
use crate::expression::{Context, evaluate};

#[track_caller]
fn check(expression: &str, expected: impl Into<Value>) {
    let value = evaluate(&expression.parse().unwrap(), &Context::new());
    assert_eq!(value.unwrap(), expected.into(), "{expression}");
}

#[test]
fn functions_give_the_same_as_in_terraform() {
    check(r#"format("172.16.0.%d", 20 + 1)"#, "172.16.0.21");
    check(r#"format("%s-%02d%%", "vm", "7")"#, "vm-07%");
    check(r#"element(["a", "b"], 3)"#, "b");
    check(r#"join(",", ["a", 1])"#, "a,1");
    check(r#"lookup({ a = 1 }, "b", 2)"#, 2);
    check(r#"cidrhost("10.0.0.0/24", 5)"#, "10.0.0.5");
    check(r#"cidrhost("10.0.0.0/24", -2)"#, "10.0.0.254");
    check(r#"cidrsubnet("172.16.0.0/16", 8, 2)"#, "172.16.2.0/24");
    check(r#"cidrsubnet("0.0.0.0/0", 32, 4294967295)"#, "255.255.255.255/32");
    check(r#"length(distinct(["a", "b", "a"]))"#, 2);
    check(r#"join(",", slice(sort(["c", "a", "b"]), 0, 2))"#, "a,b");
    check(r#"contains(["a"], "a")"#, true);
    check(r#"trimsuffix("a.tf", ".tf")"#, "a");
    check("floor(5 / 2)", 2);
    check("length(concat([1], range(3)))", 4);
    check(r#"replace("a.b", ".", "-")"#, "a-b");
    check(r#"coalesce("", "x")"#, "x");
}

#[test]
fn lists_texts_and_maps_are_made_as_in_terraform() {
    check("one([7])", 7);
    check("abs(-7)", 7);
    check(r#"index(["a", "b"], "b")"#, 1);
    check(r#"trim("xaxbx", "x")"#, "axb");
    check("one([])", Value::Null);
    check("sum([1, \"2\", 3])", 6);
    check("sum([1, 0.5])", 1.5);
    check(r#"zipmap(["b", "a"], [1, 2]).a"#, 2);
    check(r#"join(",", formatlist("%s-%d", "n", [1, 2]))"#, "n-1,n-2");
    check(r#"substr("mesos", 1, 2)"#, "es");
    check(r#"substr("mesos", -2, -1)"#, "os");
    check(r#"title("hello big-world")"#, "Hello Big-World");
    check("length(list(1, 2))", 2);
    check(r#"join(",", setunion(["b"], ["a", "b"]))"#, "a,b");
    check(r#"jsondecode("{\"a\": [1]}").a[0]"#, 1);
}

#[test]
fn wrong_arguments_are_errors() {
    for wrong in [
        "element([], 0)",
        "element()",
        "format()",
        r#"format("%d", "x")"#,
        r#"format("%")"#,
        "range(99999999)",
        r#"cidrhost("10.0.0.0/24", 256)"#,
        "join(1)",
        "slice([1], 1, 0)",
        "slice([1], 0, 2)",
        r#"cidrsubnet("10.0.0.0/24", 9, 0)"#,
        r#"cidrsubnet("10.0.0.0/24", 1, 2)"#,
        "one([1, 2])",
        "sum([])",
        r#"formatlist("%d%d", [1], [1, 2])"#,
        r#"zipmap(["a"], [])"#,
        r#"jsondecode("{")"#,
        r#"substr("a", 0)"#,
    ] {
        assert!(evaluate(&wrong.parse().unwrap(), &Context::new()).is_err(), "{wrong}");
    }
}
