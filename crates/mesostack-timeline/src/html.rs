//! A web page with the drawing of a run and details of each step. The page loads no other files.

use mesostack_messages::drawing::escaped;
use serde_json::json;

use super::{
    critical::PathReason,
    recorded_run::RecordedRun,
    summary::Summary,
    svg::{details, readable, svg, title},
};

const STYLE: &str = include_str!("page.css");
const SCRIPT: &str = include_str!("page.js");

/// Makes the page.
pub fn html(record: &RecordedRun) -> String {
    let summary = Summary::of(record);
    let steps: Vec<_> = (0..record.steps.len()).map(|at| json!(details(record, at))).collect();
    // `</script>` in a text would end the script.
    let steps = json!(steps).to_string().replace('<', "\\u003c");
    let drawing = svg(record);
    let title = escaped(&title(record));
    let path: String = summary
        .path
        .iter()
        .map(|link| {
            let reason = match link.reason {
                PathReason::First => "",
                PathReason::Dependency => "depends on the step before",
                PathReason::ConcurrencyGroup => "waited for a free slot",
            };
            format!(
                "<tr><td>{}</td><td class=n>{}</td><td class=n>{}</td><td>{reason}</td><td>{}</td></tr>\n",
                escaped(&link.work),
                readable(link.from),
                readable(link.took),
                escaped(link.spent_on.as_deref().unwrap_or_default()),
            )
        })
        .collect();
    let kinds: String = summary
        .kinds
        .iter()
        .map(|kind| {
            format!(
                "<tr><td>{}</td><td class=n>{}</td><td class=n>{}</td><td class=n>{}</td><td>{}</td></tr>\n",
                escaped(&kind.kind.replace('_', " ")),
                kind.count,
                readable(kind.middle),
                readable(kind.longest),
                escaped(&kind.longest_work),
            )
        })
        .collect();
    format!(
        "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n<title>{title}</title>\n<style>{STYLE}</style>\n</head>\n<body>\n\
         <p><input id=\"filter\" type=\"search\" placeholder=\"filter steps\" aria-label=\"filter\"></p>\n\
         <div id=\"drawing\">{drawing}</div>\n<div id=\"details\" hidden></div>\n\
         <h2>Critical path</h2>\n<table><tr><th>step</th><th>from</th><th>took</th><th>reason</th><th>longest part</th></tr>\n{path}</table>\n\
         <h2>Kinds of steps</h2>\n<table><tr><th>kind</th><th>done</th><th>median</th><th>longest</th><th>longest step</th></tr>\n{kinds}</table>\n\
         <script type=\"application/json\" id=\"steps\">{steps}</script>\n<script>{SCRIPT}</script>\n</body>\n</html>\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::critical::tests::{record, step};

    #[test]
    fn the_page_loads_nothing_and_escapes_names() {
        let record = record(vec![step("</script><img src=x onerror=alert(1)>", None, &[], 0, Some(5))]);
        let page = html(&record);
        assert!(!page.contains("<img"), "{page}");
        assert_eq!(page.matches("</script>").count(), 2);
        let loads = ["src=\"", "href=", "url(", "@import", "fetch(", "<link"];
        assert!(loads.iter().all(|load| !page.contains(load)), "{page}");
        let elsewhere = page.replace("http://www.w3.org/2000/svg", "");
        assert!(!elsewhere.contains("http://") && !elsewhere.contains("https://"));
    }
}
