//! Providers: address, profile and keys belong together.

use secrecy::ExposeSecret;

use crate::{
    Proposal, Sources, import,
    tests::{assert_remark, folder, terraform},
};

const DEFAULT: &str = "provider \"cloudstack\" {\n  api_url = \"https://a.example\"\n  api_key = \"KEY-OF-CLOUD-A\"\n  secret_key = \"SECRET-OF-A\"\n}\n";
const LAB: &str = "provider \"cloudstack\" {\n  alias = \"lab\"\n  profile = \"lab\"\n}\n";

fn machines(provider: &str) -> String {
    format!("resource \"cloudstack_instance\" \"master\" {{\n  {provider}\n  name = \"mesos-master\"\n}}\n")
}

/// Returns address, profile and API key.
fn cloud(proposal: &Proposal) -> [Option<&str>; 3] {
    let key = proposal.api_keys.as_ref().map(|keys| keys.api_key.expose_secret());
    [proposal.text("cloud.api_url"), proposal.text("cloud.profile"), key]
}

#[test]
fn the_provider_of_the_machines_is_the_only_one() {
    for (provider, expected) in [
        ("provider = cloudstack.lab", [None, Some("lab"), None]),
        ("provider = \"cloudstack.lab\"", [None, Some("lab"), None]),
        ("provider = cloudstack", [Some("https://a.example"), None, Some("KEY-OF-CLOUD-A")]),
        ("", [Some("https://a.example"), None, Some("KEY-OF-CLOUD-A")]),
    ] {
        for providers in [format!("{DEFAULT}{LAB}"), format!("{LAB}{DEFAULT}")] {
            let proposal = terraform(&[("main.tf", &format!("{providers}{}", machines(provider)))]);
            assert_eq!(cloud(&proposal), expected, "{provider}");
            assert_remark(&proposal, "provider: the cluster's machines use another one");
            assert!(!format!("{:?}", proposal.remarks()).contains("-OF-"));
        }
    }
}

#[test]
fn a_module_uses_the_provider_that_its_call_names() {
    for (providers, expected) in [("providers = { cloudstack = cloudstack.lab }", Some("lab")), ("", None)] {
        let call = format!("{DEFAULT}{LAB}module \"m\" {{\n  source = \"./m\"\n  {providers}\n}}\n");
        let proposal = terraform(&[("main.tf", &call), ("m/main.tf", &machines(""))]);
        assert_eq!(proposal.text("cloud.profile"), expected);
    }
}

#[test]
fn keys_of_packer_do_not_go_to_the_address_of_terraform() {
    let image = |url: &str| {
        format!(
            r#"{{ "builders": [{{ "type": "cloudstack", "api_url": "{url}", "api_key": "KEY-OF-PACKER", "secret_key": "SECRET-OF-PACKER" }}] }}"#
        )
    };
    let main = format!("provider \"cloudstack\" {{\n  api_url = \"https://a.example\"\n}}\n{}", machines(""));
    for (url, key) in [("https://a.example", Some("KEY-OF-PACKER")), ("https://b.example", None)] {
        let folder = folder(&[("main.tf", &main), ("image.json", &image(url))]);
        let sources = Sources {
            packer: Some(folder.path().join("image.json")),
            terraform: Some(folder.path().to_owned()),
            ..Sources::default()
        };
        let proposal = import(&sources, &|_| None).unwrap();
        assert_eq!(cloud(&proposal), [Some("https://a.example"), None, key]);
    }
}
