//! The section `[ingress]`.

use super::*;

fn with_ingress(lines: &str) -> String {
    format!("{MINIMAL}[ingress]\nallow = [\"0.0.0.0/0\"]\n{lines}\n")
}

#[test]
fn a_public_ingress_leaves_access_as_it_is() {
    assert_eq!(accepted(MINIMAL).spec.ingress, None);
    let Document { spec, warnings, .. } = accepted(&with_ingress("ports = [10001, 10000, 10001]"));
    let ingress = spec.ingress.expect("an ingress");
    assert_eq!(ingress.public_ports().collect::<Vec<_>>(), [80, 443, 10000, 10001]);
    assert_eq!((ingress.groups, warnings), (vec!["external".to_owned()], Vec::new()));
    assert_eq!(spec.access, accepted(MINIMAL).spec.access);
}

#[test]
fn mistakes_are_reported_at_their_lines() {
    refused(&format!("{MINIMAL}[ingress]"), "`ingress.allow` names no network", "[ingress]");
    refused(&format!("{MINIMAL}[ingress]\nallow = []"), "`ingress.allow` names no network", "[ingress]");
    let many = format!("ports = {:?}", (10000..=10100).collect::<Vec<_>>());
    for (line, what) in [
        ("ports = 10000", "a list of ports"),
        ("ports = [65536]", "from 1 to 65535"),
        ("ports = [\"10000\"]", "from 1 to 65535"),
        ("ports = [443]", "open for host names already"),
        ("ports = [2181]", "a service of the cluster has the port 2181"),
        ("ports = [1223]", "SSH to master-2"),
        ("ports = [2222]", "SSH to agent-1"),
        (&many, "more than 100"),
        ("groups = [\"a,b\"]", "not one value"),
        ("ports = [18409]", "a service of the cluster has the port 18409"),
        ("internal_groups = [\"a,b\"]", "not one value"),
        ("internal_groups = [\"external\"]", "is in `ingress.groups` and in `ingress.internal_groups`"),
        ("client_addresses = \"yes\"", "true or false"),
        ("names = [\"https://a.example\"]", "not a host name"),
        ("certificates = [\"a.pem\"]", "a list of { certificate"),
        ("certificates = [{ private_key = \"a.key\" }]", "needs `certificate`"),
    ] {
        refused(&with_ingress(line), what, line);
    }
}

#[test]
fn a_file_without_a_certificate_is_refused() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("mesostack.toml");
    std::fs::write(&path, with_ingress("certificates = [{ certificate = \"a.pem\" }]")).expect("a file");
    std::fs::write(folder.path().join("a.pem"), "a text").expect("a file");
    let error = Document::read(&path, LocalFiles::All).expect_err("the file is refused");
    assert!(error.problems().iter().any(|problem| problem.message.contains("a.pem")));
}

#[test]
fn the_group_internal_is_internal_unless_the_file_opens_it() {
    for (line, expected, warned) in [
        ("", vec!["internal"], 0),
        ("internal_groups = []", vec![], 0),
        ("internal_groups = [\"office\"]", vec!["office"], 0),
        ("groups = [\"external\", \"internal\"]", vec![], 1),
    ] {
        let Document { spec, warnings, .. } = accepted(&with_ingress(line));
        assert_eq!(spec.ingress.expect("an ingress").internal_groups, expected, "{line}");
        assert_eq!(warnings.len(), warned, "{line}");
    }
}

#[test]
fn client_addresses_have_no_default_in_the_file() {
    for (line, expected) in [("", None), ("client_addresses = false", Some(false))] {
        let ingress = accepted(&with_ingress(line)).spec.ingress.expect("an ingress");
        assert_eq!(ingress.client_addresses, expected);
    }
}

#[test]
fn acme_needs_a_directory_an_address_and_authentication() {
    let acme =
        |directory, mail| with_ingress(&format!("acme_directory = '{directory}'\nacme_mail = '{mail}'"));
    let directory = "https://ca.example:14000/dir";
    let mail = "team+shop@example.org";
    assert_eq!(accepted(&acme(directory, mail)).spec.ingress.unwrap().acme.unwrap().mail, mail);
    for wrong in ["http://ca.example/dir", "ca.example", "https://a:b@ca.example/", "https://ca.example/a b"]
    {
        refused(&acme(wrong, mail), "has another form", "acme_directory");
    }
    for wrong in ["team", "../a@example.org", "Team <a@example.org>", "a@example.org,b@example.org"] {
        refused(&acme(directory, wrong), "has another form", "acme_mail");
    }
    refused(&with_ingress(&format!("acme_mail = '{mail}'")), "needs `ingress.acme_directory`", "[ingress]");
    let open = acme(directory, mail) + "[security]\nauthentication = false\n";
    refused(&open, "needs `security.authentication`", "acme_directory");
}

#[test]
fn the_router_of_a_vpc_takes_sixty_ranges() {
    let with = |ranges: u32, network: &str| {
        let allow = (0..ranges).map(|at| format!("198.51.100.{}", 2 * at)).collect::<Vec<_>>();
        format!("{MINIMAL}[network]\n{network}\n[ingress]\nallow = {allow:?}\n")
    };
    accepted(&with(61, ""));
    accepted(&with(60, "vpc = 'shop'"));
    refused(&with(61, "vpc = 'shop'"), "more than 60 ranges", "allow");
}

#[test]
fn names_get_the_form_in_which_browsers_look_for_them_in_a_certificate() {
    for (written, name) in [
        ("Shop.example", "Shop.example"),
        ("shop.example.", "shop.example"),
        ("*.Bücher.example.", "*.xn--bcher-kva.example"),
        ("straße.example", "xn--strae-oqa.example"),
        ("例え。テスト", "xn--r8jz45g.xn--zckzah"),
    ] {
        assert_eq!(
            accepted(&with_ingress(&format!("names = ['{written}']"))).spec.ingress.unwrap().names,
            [name]
        );
    }
    for wrong in [".", "*.", "a.example..", "a.*.example", "ü/.example"] {
        refused(&with_ingress(&format!("names = ['{wrong}']")), "not a host name", "names");
    }
}

#[test]
fn settings_with_which_an_authority_issues_nothing_get_a_warning_with_the_cause() {
    let open = "'0.0.0.0/0'";
    let own = "team@apache.org";
    let usual = "acme-v02.api.letsencrypt.org/directory";
    for (allow, mail, directory, cause) in [
        (open, own, usual, None),
        (open, own, "ACME-staging-v02.api.letsencrypt.org.:443/directory", None),
        ("'0.0.0.0/1', '128.0.0.0/1'", own, usual, None),
        ("'198.18.0.1'", "team@example.org", "notletsencrypt.org/dir", None),
        ("'198.18.0.1'", own, usual, Some("addresses that it does not publish")),
        (open, "team@example.org", usual, Some("refuses mail addresses at example.org")),
        (open, "team@Example.COM", usual, Some("refuses mail addresses at example.com")),
        (open, "team@shop.internal", usual, Some("refuses mail")),
        (open, "root@mesos", usual, Some("refuses mail")),
        (open, "root@192.0.2.1", usual, Some("refuses mail")),
        (open, own, "acme-v02.api.letsencrypt.org", Some(usual)),
        (open, own, "acme-v02.api.letsencrypt.org/directory/", Some(usual)),
        (open, own, "acme-v01.api.letsencrypt.org/directory", Some(usual)),
        (open, own, "LetsEncrypt.org.", Some(usual)),
        (open, own, "acme-staging.api.letsencrypt.org/directory", Some("acme-staging-v02")),
        (open, own, "acme.zerossl.com/v2/DV90", Some("external account binding")),
        (open, own, "dv.acme-v02.api.pki.goog/directory", Some("external account binding")),
        (open, own, "acme.sectigo.com/v2/DV", Some("external account binding")),
    ] {
        let lines =
            format!("allow = [{allow}]\nacme_mail = '{mail}'\nacme_directory = 'https://{directory}'");
        let warnings = accepted(&format!("{MINIMAL}[ingress]\n{lines}")).warnings;
        assert_eq!(warnings.len(), usize::from(cause.is_some()), "{lines}: {warnings:?}");
        assert!(cause.is_none_or(|cause| warnings[0].message.contains(cause)), "{lines}: {warnings:?}");
    }
}
