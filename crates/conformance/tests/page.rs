//! Compares docs/devcloud/conformance.md with the suite's behaviours.

#[test]
fn the_page_lists_every_behaviour_and_no_other() {
    let page = include_str!("../../../docs/devcloud/conformance.md");
    let rows = |text: &str| -> Vec<String> {
        let cells = text.lines().filter_map(|line| line.strip_prefix("| ")?.split_once(" | "));
        cells.map(|(text, _)| text.to_owned()).filter(|text| text != "behaviour" && text != "---").collect()
    };
    let expected = rows(&conformance::markdown(&[]));
    assert!(expected.len() > 100);
    assert_eq!(
        rows(page),
        expected,
        "docs/devcloud/conformance.md is outdated. Run MESOSTACK_CONFORMANCE_REPORTS=/tmp cargo test --locked --workspace --test \
         simulator, then target/debug/conformance --markdown simulator=/tmp/simulator.json … > docs/devcloud/conformance.md"
    );
}
