//! Files of other tools, and the values that come of them.

use std::path::Path;

use secrecy::ExposeSecret;
use toml::Value;

use super::*;

/// Writes files to a new folder.
pub(super) fn folder(files: &[(&str, &str)]) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = folder.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    folder
}

fn no_environment(_: &str) -> Option<String> {
    None
}

pub(super) fn terraform(files: &[(&str, &str)]) -> Proposal {
    let folder = folder(files);
    let sources = Sources { terraform: Some(folder.path().to_owned()), ..Sources::default() };
    import(&sources, &no_environment).unwrap()
}

pub(super) fn packer(files: &[(&str, &str)]) -> Proposal {
    let folder = folder(files);
    let sources = Sources { packer: Some(folder.path().join(files[0].0)), ..Sources::default() };
    import(&sources, &no_environment).unwrap()
}

#[track_caller]
fn assert_values(proposal: &Proposal, expected: &[(&str, Value)]) {
    let values = proposal.values().map(|(key, value)| (key, value.value.clone())).collect::<Vec<_>>();
    assert_eq!(values, expected, "{:#?}", proposal.remarks());
}

#[track_caller]
pub(super) fn assert_remark(proposal: &Proposal, text: &str) {
    let remarks = proposal.remarks().into_iter().map(ToString::to_string).collect::<Vec<_>>();
    assert!(remarks.iter().any(|remark| remark.contains(text)), "{text}: {remarks:#?}");
}

#[test]
fn the_files_of_2015_keep_their_names_addresses_ports_and_numbers() {
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/from-2015");
    let sources = Sources {
        packer: Some(example.join("mesostack.json")),
        terraform: Some(example.clone()),
        value_files: Vec::new(),
    };
    let environment = |name: &str| (name == "TF_VAR_cs_zone").then(|| "zone001".to_owned());
    let mut proposal = import(&sources, &environment).unwrap();
    proposal.move_paths(&example);
    assert_values(
        &proposal,
        &[
            ("access.first_agent_port", Value::from(2222)),
            ("access.first_master_port", Value::from(1222)),
            ("access.key_pair", Value::from("ubuntu")),
            ("access.private_key", Value::from("ubuntu.pem")),
            ("access.user", Value::from("ubuntu")),
            ("cloud.zone", Value::from("zone001")),
            ("cluster.agent_offering", Value::from("t1.medium")),
            ("cluster.agents", Value::from(3)),
            ("cluster.first_master", Value::from(20)),
            ("cluster.master_offering", Value::from("t1.medium")),
            ("cluster.masters", Value::from(3)),
            ("cluster.name", Value::from("vm")),
            ("image.base", Value::from("0e9d3f52-6a1b-4c87-b5e4-7d28c6f3a115")),
            ("image.name", Value::from("Ubuntu1404_mesos")),
            ("image.network", Value::from("d7f60b3c-1e84-49a5-a2c9-58b3e90f7214")),
            ("image.offering", Value::from("5c2a7b1e-8d0f-4a36-9b7c-2f1e6d4c8a90")),
            ("network.name", Value::from("subnet01")),
            ("network.offering", Value::from("DefaultIsolatedNetworkOfferingWithSourceNatService")),
            ("network.range", Value::from("172.16.0.0/24")),
        ],
    );
    assert_remark(&proposal, "mesostack.json:25: provisioner \"shell\": ");
    assert_remark(&proposal, "source_cidr: 0.0.0.0/0 is the whole internet, and not carried over");
    assert_remark(&proposal, "provisioner \"remote-exec\"");
    assert_remark(
        &proposal,
        "name: machines are called after `cluster.name`, their role and a number from 1",
    );
}

#[test]
fn a_local_module_gets_the_arguments_of_its_call() {
    let call = "module \"mesostack\" {\n  source = \"./cloudstack\"\n  num_slaves = \"5\"\n  cs_zone = \"zone001\"\n  \
                cs_api_key = \"AKEYOFTHECLOUD\"\n  cs_secret_key = \"ASECRETOFTHECLOUD\"\n}\n";
    let module = "variable \"num_slaves\" { default = \"3\" }\nvariable \"cs_zone\" {}\nvariable \"cs_api_key\" {}\n\
                  variable \"cs_secret_key\" {}\nresource \"cloudstack_instance\" \"slave\" {\n  count = \"${var.num_slaves}\"\n  \
                  name = \"slave-${count.index}\"\n  zone = \"${var.cs_zone}\"\n  display_name = \"${var.cs_secret_key}\"\n}\n";
    let proposal = terraform(&[("mesostack.tf", call), ("cloudstack/slave.tf", module)]);
    assert_values(&proposal, &[("cloud.zone", Value::from("zone001")), ("cluster.agents", Value::from(5))]);
    let keys = proposal.api_keys.as_ref().unwrap();
    assert_eq!(keys.secret_key.expose_secret(), "ASECRETOFTHECLOUD");
    assert!(!format!("{proposal:?}{}", to_toml(&proposal)).contains("OFTHECLOUD"));
    // Without the module, the names of its variables say the same.
    let call = call.replace("./cloudstack", "github.com/chiradeep/mesostack");
    let proposal = terraform(&[("mesostack.tf", &call)]);
    assert_values(&proposal, &[("cloud.zone", Value::from("zone001")), ("cluster.agents", Value::from(5))]);
    assert_remark(&proposal, "mesostack.tf:1: module \"mesostack\"");
}

const TODAY: &str = r#"
terraform {
  backend "s3" {}
}
variable "office" {
  type    = list(string)
  default = ["203.0.113.0/24"]
}
variable "size" { type = string }
locals {
  nodes = {
    "lab-master-1" = { ip = cidrhost(local.range, 10), port = 3001 }
    "lab-master-2" = { ip = cidrhost(local.range, 11), port = 3002 }
    "lab-master-3" = { ip = cidrhost(local.range, 12), port = 3003 }
    "lab-worker-1" = { ip = cidrhost(local.range, 50), port = 4001 }
  }
  range = "10.1.0.0/24"
}
resource "cloudstack_network" "lab" {
  name             = "lab"
  cidr             = local.range
  network_offering = "isolated"
  zone             = "Zürich"
}
resource "cloudstack_ssh_keypair" "ops" {
  name = "ops"
}
resource "cloudstack_instance" "this" {
  for_each         = local.nodes
  name             = each.key
  ip_address       = each.value.ip
  network_id       = cloudstack_network.lab.id
  service_offering = var.size
  template         = "mesos"
  keypair          = cloudstack_ssh_keypair.ops.id
  zone             = cloudstack_network.lab.zone
  user_data        = "packages: []"
}
resource "cloudstack_ipaddress" "lab" {
  network_id = cloudstack_network.lab.id
}
resource "cloudstack_port_forward" "ssh" {
  ip_address_id = cloudstack_ipaddress.lab.id
  dynamic "forward" {
    for_each = local.nodes
    content {
      protocol           = "tcp"
      private_port       = 22
      public_port        = forward.value.port
      virtual_machine_id = cloudstack_instance.this[forward.key].id
    }
  }
}
resource "cloudstack_firewall" "ssh" {
  ip_address_id = cloudstack_ipaddress.lab.id
  rule {
    cidr_list = var.office
    protocol  = "tcp"
    ports     = ["3001-4100"]
  }
  rule {
    cidr_list = ["0.0.0.0/0"]
    protocol  = "tcp"
    ports     = ["443"]
  }
}
"#;

#[test]
fn terraform_of_today_is_read_with_its_references() {
    let proposal = terraform(&[("main.tf", TODAY), ("terraform.tfvars", "size = \"m1.large\"\n")]);
    assert_values(
        &proposal,
        &[
            ("access.allow", Value::from(vec!["203.0.113.0/24"])),
            ("access.first_agent_port", Value::from(4001)),
            ("access.first_master_port", Value::from(3001)),
            ("access.key_pair", Value::from("ops")),
            ("cloud.zone", Value::from("Zürich")),
            ("cluster.agent_offering", Value::from("m1.large")),
            ("cluster.agents", Value::from(1)),
            ("cluster.first_agent", Value::from(50)),
            ("cluster.first_master", Value::from(10)),
            ("cluster.master_offering", Value::from("m1.large")),
            ("cluster.masters", Value::from(3)),
            ("cluster.name", Value::from("lab")),
            ("image.name", Value::from("mesos")),
            ("network.name", Value::from("lab")),
            ("network.offering", Value::from("isolated")),
            ("network.range", Value::from("10.1.0.0/24")),
        ],
    );
    for remark in ["main.tf:3: backend", "user_data: mesostack writes", "port 443: not opened"] {
        assert_remark(&proposal, remark);
    }
}

#[test]
fn files_with_values_count_in_their_order() {
    let main = "variable \"num_masters\" { default = 1 }\nvariable \"cs_zone\" {}\n";
    let json = r#"{ "num_masters": 5 }"#;
    let zone = |files: &[(&str, &str)]| {
        let mut all = vec![("main.tf", main)];
        all.extend(files);
        let proposal = terraform(&all);
        let masters = proposal.get("cluster.masters").map(|value| value.value.clone());
        (masters.and_then(|masters| masters.as_integer()), proposal.text("cloud.zone").map(str::to_owned))
    };
    assert_eq!(zone(&[("terraform.tfvars", "num_masters = 3")]), (Some(3), None));
    let both = [
        ("terraform.tfvars", "num_masters = 3"),
        ("x.auto.tfvars.json", json),
        ("lab.tfvars", "cs_zone = \"lab\""),
    ];
    assert_eq!(zone(&both), (Some(5), Some("lab".to_owned())));
    let several = [("lab.tfvars", "cs_zone = \"lab\""), ("live.tfvars", "cs_zone = \"live\"")];
    assert_eq!(zone(&several), (Some(1), None));
}

#[test]
fn terraform_in_json_is_the_same() {
    let text = r#"{ "variable": { "n": { "default": 2 } },
        "resource": { "cloudstack_instance": { "agent": { "count": "${var.n}", "zone": "z", "name": "a-${count.index}" } } } }"#;
    let proposal = terraform(&[("main.tf.json", text)]);
    assert_values(&proposal, &[("cloud.zone", Value::from("z")), ("cluster.agents", Value::from(2))]);
}

#[test]
fn a_build_of_packer_with_security_groups_keeps_the_access_that_has_a_group() {
    for option in [r#""create_security_group": true"#, r#""security_groups": ["ssh"]"#] {
        let template = format!(
            r#"{{ "builders": [{{ "type": "cloudstack", "network": "shared", "use_local_ip_address": true, {option} }}] }}"#
        );
        let proposal = packer(&[("image.json", &template)]);
        assert_eq!((proposal.text("image.network"), proposal.text("image.access")), (Some("shared"), None));
        assert_remark(&proposal, "the build has a temporary security group");
    }
}

#[test]
fn packer_in_json_is_read_with_its_variables() {
    let template = r#"{
        "variables": { "zone": null, "key": "", "os": "debian" },
        "builders": [{
            "type": "cloudstack",
            "api_key": "{{user `key`}}",
            "secret_key": "A-SECRET-IN-THE-FILE",
            "zone": "{{user `zone`}}",
            "source_template": "{{user `os`}}-12",
            "network": "builders",
            "use_local_ip_address": true,
            "template_name": "mesos-{{timestamp}}",
            "disk_size": 20,
        }],
    }"#;
    let proposal = packer(&[
        ("image.json", template),
        ("lab.json", r#"{ "zone": "lab", "key": "AN-API-KEY" }"#),
        ("other.json", "[]"),
    ]);
    assert_values(
        &proposal,
        &[
            ("cloud.zone", Value::from("lab")),
            ("image.access", Value::from("guest")),
            ("image.base", Value::from("debian-12")),
            ("image.name", Value::from("mesos")),
            ("image.network", Value::from("builders")),
            ("image.root_disk", Value::from("20GB")),
        ],
    );
    assert_remark(&proposal, "image.json:5: API keys are not copied");
    assert!(!format!("{proposal:?}").contains("SECRET-IN"));
}

#[test]
fn packer_in_hcl_is_read_with_the_other_files_of_its_folder() {
    let build = "build {\n  sources = [\"source.cloudstack.mesos\"]\n  provisioner \"shell\" {\n    inline = [\"true\"]\n  }\n}\n";
    let source = "source \"cloudstack\" \"mesos\" {\n  zone = var.zone\n  source_template = \"Debian 12\"\n  \
                  template_name = \"mesos-${local.now}\"\n  ssh_username = \"debian\"\n  cidr_list = [\"198.51.100.7/32\"]\n}\n\
                  source \"cloudstack\" \"unused\" {\n  zone = \"other\"\n}\n";
    let variables = "variable \"zone\" {}\nlocals {\n  now = formatdate(\"YYYY\", timestamp())\n}\n";
    let files = [
        ("build.pkr.hcl", build),
        ("source.pkr.hcl", source),
        ("variables.pkr.hcl", variables),
        ("lab.auto.pkrvars.hcl", "zone = \"lab\"\n"),
    ];
    let proposal = packer(&files);
    assert_values(
        &proposal,
        &[
            ("access.allow", Value::from(vec!["198.51.100.7/32"])),
            ("access.user", Value::from("debian")),
            ("cloud.zone", Value::from("lab")),
            ("image.base", Value::from("Debian 12")),
            ("image.name", Value::from("mesos")),
        ],
    );
    assert_remark(&proposal, "build.pkr.hcl:3: provisioner \"shell\"");
}

#[test]
fn a_build_can_set_attributes_of_its_source() {
    let text = "source \"cloudstack\" \"base\" {\n  zone = \"z\"\n  template_name = \"plain\"\n}\n\
                build {\n  source \"cloudstack.base\" {\n    name = \"mesos\"\n    template_name = \"mesos-prod\"\n  }\n  \
                source \"cloudstack.base\" {\n    template_name = \"other\"\n  }\n}\n";
    let proposal = packer(&[("a.pkr.hcl", text)]);
    assert_values(&proposal, &[("cloud.zone", Value::from("z")), ("image.name", Value::from("mesos-prod"))]);
    assert_remark(&proposal, "a.pkr.hcl:11: another image: only that of ");
}

#[test]
fn values_that_are_not_known_are_named_with_their_line_and_key() {
    let machine = "resource \"cloudstack_instance\" \"master\" {\n  count = var.n\n  zone = data.cloudstack_zone.z.name\n}\n";
    let proposal = terraform(&[("main.tf", machine)]);
    assert_values(&proposal, &[]);
    assert_remark(&proposal, "main.tf:3: zone: `data` is not known here; --set cloud.zone=… sets it");
    assert_remark(&proposal, "main.tf:1: count: `n` is not known here; --set cluster.masters=… sets it");
}

#[test]
fn files_without_anything_to_import_are_refused() {
    let folder = folder(&[("a.json", r#"{ "builders": [{ "type": "qemu" }] }"#), ("b.tf", "a = ")]);
    let refused = |packer: Option<&str>, terraform: Option<&Path>| {
        let sources = Sources {
            packer: packer.map(|name| folder.path().join(name)),
            terraform: terraform.map(Path::to_owned),
            value_files: Vec::new(),
        };
        import(&sources, &no_environment).unwrap_err().to_string()
    };
    assert!(refused(Some("a.json"), None).contains("a.json has no builder of type cloudstack"));
    assert!(refused(Some("none.json"), None).contains("cannot read"));
    assert!(refused(None, Some(folder.path())).contains("b.tf:1: this is not valid HCL"));
    let empty = tempfile::tempdir().unwrap();
    assert!(refused(None, Some(empty.path())).contains("no files of Terraform"));
}

#[test]
fn a_module_that_calls_itself_ends() {
    let text = "module \"again\" {\n  source = \"./\"\n}\nresource \"cloudstack_instance\" \"agent\" {\n  zone = \"z\"\n}\n";
    assert_eq!(terraform(&[("main.tf", text)]).text("cloud.zone"), Some("z"));
}
