//! Expressions as Terraform evaluates them, and the limits.

use super::*;

fn value(expression: &str) -> Computed {
    let mut context = Context::new();
    let machines = r#"{ none = [], all = [{ id = "a", ips = [1, 2] }, { id = "b", ips = [3, 4] }] }"#;
    context.declare_var("var", evaluate(&machines.parse().unwrap(), &context).unwrap());
    evaluate(&expression.parse().unwrap(), &context)
}

#[test]
fn expressions_have_the_values_that_terraform_gives_them() {
    for (expression, expected) in [
        (r#"try(var.none[0 % length(var.none)], "none")"#, r#""none""#),
        (r#""a-${upper(try(var.missing, "b"))}""#, r#""a-B""#),
        (r#"1 + "2" * 3 - -1"#, "8"),
        ("[7 / 2, 7 % 2, 2 - 5, 9223372036854775807 + 1 > 0]", "[3.5, 1, -3, true]"),
        (r#"[1 == "1", 2 >= 2 && !"false", -1 < 0.5, true || var.missing]"#, "[false, true, true, true]"),
        ("[var.all.*.ips[0], var.all[*].ips[0], var.all.1.id, null[*]]", r#"[[1, 2], [1, 3], "b", []]"#),
        ("[for i, x in var.all : [i, x.id] if x.id != \"a\"]", r#"[[1, "b"]]"#),
        ("{ for n in range(3) : n % 2 => n... }", r#"{ "0" = [0, 2], "1" = [1] }"#),
        ("[for x in [1] : [for x in [2] : x]]", "[[2]]"),
        ("max([1, 3, 2]...)", "3"),
        (
            r#""%{ for x in var.all ~} ${x.id}%{ if x.id == "a" }, %{ else }.%{ endif }%{ endfor }""#,
            r#""a, b.""#,
        ),
    ] {
        assert_eq!(
            value(expression),
            Ok(Value::from(expected.parse::<Expression>().unwrap())),
            "{expression}"
        );
    }
}

#[test]
fn a_calculation_without_a_result_has_a_reason() {
    for expression in ["3 / 0", "3 % 0", "0.5 % 0", "1e308 * 10", r#""%{ if 1 / 0 > 1 }a%{ endif }""#] {
        assert!(value(expression).is_err_and(|reason| reason.contains("divides by zero")), "{expression}");
    }
}

#[test]
fn loops_and_growing_texts_end_at_the_limit() {
    let doubled = (0..25).fold("x".to_owned(), |inner, _| format!("[for x in [\"${{x}}${{x}}\"] : {inner}]"));
    for expression in [
        "try([for a in range(1000) : [for b in range(1000) : [for c in range(1000) : 1]]], 1)".to_owned(),
        r#""%{ for a in range(1000) }%{ for b in range(1000) }-%{ endfor }%{ endfor }""#.to_owned(),
        format!("[for x in [\"0123456789\"] : {doubled}]"),
        r#"[for x in [join("", range(1000))] : replace(replace(replace(x, "1", x), "1", x), "1", x)]"#
            .to_owned(),
    ] {
        assert_eq!(value(&expression), Err(TOO_MANY_STEPS.to_owned()), "{expression}");
    }
}

#[test]
fn the_modules_of_a_configuration_share_one_limit() {
    let root = Context::new();
    let one = Expression::from(1);
    root.without_variables().count_records(MAX_STEPS_IN_ALL / STEPS_OF_A_RECORD - 2);
    assert_eq!(evaluate(&one, &root), Ok(Value::from(1)));
    assert_eq!(evaluate(&one, &root), Err(TOO_MANY_STEPS.to_owned()));
}
