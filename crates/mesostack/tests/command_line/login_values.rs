//! The values of a login, after CI systems and shells have changed them.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    net::TcpListener,
    sync::{Arc, mpsc},
};

use base64::{Engine, prelude::BASE64_STANDARD};
use mesos::BasicCredentials;
use mesostack_apps::GatewayLogin;
use mesostack_config::MARATHON_PORT;
use rustls::{ServerConfig, ServerConnection, StreamOwned, pki_types::PrivateKeyDer};
use secrecy::ExposeSecret;

use super::{mesostack, run};

const PASSWORD: &str = "nK4vQ8rTz1LmW6yBc3XhJ9dFs5GaP2un";

/// A name, and a change of a text.
pub(super) type Change = (&'static str, fn(&str) -> String);

const OF_ANY_TEXT: &[Change] = &[
    ("unchanged", |text| text.to_owned()),
    ("outer white space", |text| format!(" {text} \r\n")),
    ("an escaped last line end", |text| format!("{text}\\r\\n")),
    ("double quotes", |text| format!("\"{text}\"")),
    ("a line end in single quotes", |text| format!("'{text}\n'")),
    ("a byte order mark", |text| format!("\u{feff}{text}")),
];
pub(super) const OF_LINES: &[Change] = &[
    ("CRLF", |text| text.replace('\n', "\r\n")),
    ("spaces", |text| text.replace('\n', " ")),
    ("escaped line ends", |text| text.replace('\n', "\\n")),
    ("escaped CRLF", |text| text.replace('\n', "\\r\\n")),
    ("twice escaped line ends", |text| text.replace('\n', "\\\\n")),
    ("percent signs", |text| text.replace('\n', "%0A")),
    ("indentation", |text| text.replace('\n', "\n    ")),
    ("empty lines", |text| text.replace('\n', "\n\n")),
    ("lost quotes", |text| text.replace('"', "")),
    ("JSON", |text| serde_json::json!(text).to_string().replace('/', "\\/")),
    ("Base64", |text| BASE64_STANDARD.encode(text)),
    ("wrapped Base64", |text| {
        text.as_bytes().chunks(57).map(|line| BASE64_STANDARD.encode(line) + "\n").collect()
    }),
];

/// Starts a server with TLS that refuses each request. Returns its certificate, and the headers that it gets.
pub(super) fn gateway(host: &str) -> (String, mpsc::Receiver<String>) {
    let made = rcgen::generate_simple_self_signed([host.to_owned()]).unwrap();
    let key = PrivateKeyDer::Pkcs8(made.signing_key.serialize_der().into());
    #[expect(deprecated, reason = "the program uses ring too")]
    let settings = ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let settings = settings.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let settings = Arc::new(settings.with_single_cert(vec![made.cert.der().clone()], key).unwrap());
    let (listener, (sender, headers)) = (TcpListener::bind((host, MARATHON_PORT)).unwrap(), mpsc::channel());
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let mut stream = StreamOwned::new(ServerConnection::new(Arc::clone(&settings)).unwrap(), stream);
            let lines = BufReader::new(&mut stream).lines().map_while(Result::ok);
            lines.take_while(|line| !line.is_empty()).for_each(|line| drop(sender.send(line)));
            let _ = stream.write_all(b"HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n");
        }
    });
    (made.cert.pem(), headers)
}

pub(super) fn login_file(address: &str, password: &str, certificate: Option<&str>) -> String {
    let credentials = BasicCredentials { user: "ci".to_owned(), password: password.into() };
    GatewayLogin::new(address, credentials, certificate).unwrap().to_text().expose_secret().to_owned()
}

fn variables<'a>(address: &'a str, certificate: &'a str) -> [(&'static str, &'a str); 4] {
    [
        ("MESOSTACK_ADDRESS", address),
        ("MESOSTACK_USER", "ci"),
        ("MESOSTACK_PASSWORD", PASSWORD),
        ("MESOSTACK_CERTIFICATE", certificate),
    ]
}

fn has_got_login(headers: &mpsc::Receiver<String>) -> bool {
    let login = format!("Basic {}", BASE64_STANDARD.encode(format!("ci:{PASSWORD}")));
    headers.try_iter().filter(|line| line.ends_with(&login)).count() > 0
}

#[test]
fn a_login_reaches_the_gateway_after_each_change_of_its_texts() {
    let (folder, host, mut lost) = (tempfile::tempdir().unwrap(), "127.90.98.1", Vec::new());
    let (certificate, headers) = gateway(host);
    let (variables, file) = (variables(host, &certificate), login_file(host, PASSWORD, Some(&certificate)));
    for (name, value) in variables.into_iter().chain([("file", file.as_str())]) {
        for (change, apply) in OF_ANY_TEXT.iter().chain(OF_LINES.iter().filter(|_| value.contains('\n'))) {
            let mut command = mesostack(folder.path());
            if name == "file" {
                fs::write(folder.path().join(name), apply(value)).unwrap();
                command.env("MESOSTACK_LOGIN_FILE", name);
            } else {
                command.envs(variables).env(name, apply(value));
            }
            let (_, _, errors) = run(command.arg("apps"));
            lost.extend((!has_got_login(&headers)).then(|| format!("{name} with {change}: {errors}")));
        }
    }
    assert!(lost.is_empty(), "{} logins are lost: {lost:#?}", lost.len());
}

#[test]
fn a_password_for_another_port_is_not_sent_to_that_of_marathon() {
    let (folder, host) = (tempfile::tempdir().unwrap(), "127.90.98.2");
    let (certificate, headers) = gateway(host);
    for (port, is_known) in [(18080, false), (443, false), (80, false), (5050, true), (8080, true)] {
        for address in [format!("{host}:{port}"), format!("https://{host}:{port}/ui/")] {
            let (_, _, errors) =
                run(mesostack(folder.path()).arg("apps").envs(variables(&address, &certificate)));
            assert_eq!(has_got_login(&headers), is_known, "{address}: {errors}");
            assert_eq!(errors.contains(&format!("has the port {port},")), !is_known, "{errors}");
        }
    }
}
