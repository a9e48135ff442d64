//! The processor time for reading a YAML file with many definitions.

use mesostack_apps::{DefinitionFiles, Variables};

use crate::{
    Outcome,
    process::median_time,
    table::{head, row},
};

const DEFINITION: &str = "---
id: /shop/web-NUMBER
instances: ${var.instances}
cpus: 0.25
mem: 128
fetch:
  - uri: https://files.example.org/shop-${var.version}.tar.gz
cmd: exec python3 shop.py serve $PORT0
env: { PGHOST: db.marathon.mesos, PGPORT: 15432, PGUSER: shop, PGDATABASE: postgres }
healthChecks:
  - { protocol: MESOS_HTTP, path: /health, portIndex: 0, delaySeconds: 0, intervalSeconds: 5 }
labels: { HAPROXY_GROUP: external, HAPROXY_0_VHOST: shop.example.org }
constraints: [[hostname, GROUP_BY, 2]]
";

/// Prints the table.
pub(crate) fn run() -> Outcome {
    head("Reading one YAML file", "size");
    let variables = Variables::read(&[], &["instances=2".to_owned(), "version=1.10".to_owned()])?;
    for count in [1000, 4000] {
        let text =
            String::from_iter((0..count).map(|number| DEFINITION.replace("NUMBER", &number.to_string())));
        let read = || DefinitionFiles::of_text("many.yaml", &text, &variables);
        let what = format!("{} definitions", read()?.definitions.len());
        row(what, format!("{} ms", median_time(read)?.as_millis()), format!("{} kB", text.len() / 1000));
    }
    Ok(())
}
