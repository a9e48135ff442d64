//! Generated calls: a command, its parameters and their values, and a possible defect of the request.

use cloudstack::signature::{Encoding, form, signature};
use devcloud::{Method, Request};
use proptest::prelude::*;
use secrecy::ExposeSecret;

use super::target::{Parameter, Target};
use crate::kit::PUBLIC_KEY;

/// Value of a generated parameter.
#[derive(Clone, Debug)]
enum ParameterValue {
    /// A valid value.
    Fitting(usize),
    /// An id of another account.
    OtherAccount(usize),
    /// The id of any resource.
    AnyId(usize),
    /// A value that has caused errors in other programs.
    Troublesome(usize),
    Number(i64),
    Text(String),
}

/// Defect of a request.
#[derive(Clone, Debug)]
enum RequestDefect {
    Nothing,
    Get,
    Xml,
    OtherCase,
    Twice,
    BrokenEscapes,
    BrokenSignature(String),
    NoSignature,
    Unsigned,
    Expired(String),
    ContentType(String),
    Cookie(String),
    Method,
    Command(String),
    MapName(String),
    Noise(String, String),
}

/// A generated call, before it is signed for a zone.
#[derive(Clone, Debug)]
pub(super) struct GeneratedCall {
    command: usize,
    /// Bit mask of the optional parameters that the call has.
    optional_parameters: u64,
    /// Allows missing required parameters.
    may_omit_required: bool,
    fillings: Vec<ParameterValue>,
    twist: RequestDefect,
}

/// A request with the parameters that it was built from.
#[derive(Debug)]
pub(super) struct Sent {
    pairs: Vec<(String, String)>,
    pub(super) request: Request,
}

impl Sent {
    /// Returns the command that the zone reads. If it is given several times, the last one counts.
    pub(super) fn command(&self) -> &str {
        let commands = self.pairs.iter().rev().filter(|(name, _)| name == "command");
        commands.map(|(_, command)| command.as_str()).next().unwrap_or_default()
    }

    /// Formats the call for a failure report.
    pub(super) fn describe(&self) -> String {
        let shown = self.pairs.iter().filter(|(name, _)| !matches!(name.as_str(), "response" | "apiKey"));
        let short = |text: &str| text.chars().take(80).collect::<String>();
        shown.map(|(name, value)| format!("{}={:?}", short(name), short(value))).collect::<Vec<_>>().join(" ")
    }
}

fn filling() -> impl Strategy<Value = ParameterValue> {
    prop_oneof![
        14 => any::<u16>().prop_map(|draw| ParameterValue::Fitting(draw.into())),
        2 => any::<u16>().prop_map(|draw| ParameterValue::OtherAccount(draw.into())),
        1 => any::<u16>().prop_map(|draw| ParameterValue::AnyId(draw.into())),
        3 => any::<u16>().prop_map(|draw| ParameterValue::Troublesome(draw.into())),
        1 => any::<i64>().prop_map(ParameterValue::Number),
        1 => any::<String>().prop_map(ParameterValue::Text),
    ]
}

fn twist() -> impl Strategy<Value = RequestDefect> {
    prop_oneof![
        30 => Just(RequestDefect::Nothing),
        2 => Just(RequestDefect::Get),
        2 => Just(RequestDefect::Xml),
        1 => Just(RequestDefect::OtherCase),
        1 => Just(RequestDefect::Twice),
        1 => Just(RequestDefect::BrokenEscapes),
        1 => any::<String>().prop_map(RequestDefect::BrokenSignature),
        1 => Just(RequestDefect::NoSignature),
        1 => Just(RequestDefect::Unsigned),
        1 => prop_oneof![any::<String>(), Just("2001-01-01T00:00:00Z".to_owned()), Just("9999-12-31T23:59:59+0000".to_owned())]
            .prop_map(RequestDefect::Expired),
        1 => prop_oneof![any::<String>(), Just("multipart/form-data; boundary=x".to_owned()), Just("application/json".to_owned())]
            .prop_map(RequestDefect::ContentType),
        1 => any::<String>().prop_map(|text| RequestDefect::Cookie(format!("JSESSIONID={text}; sessionkey={text}"))),
        1 => Just(RequestDefect::Method),
        1 => any::<String>().prop_map(RequestDefect::Command),
        2 => "[a-z]{0,8}\\[[0-9a-z-]{0,12}\\]?\\.?[a-zA-Z\\[]{0,6}".prop_map(RequestDefect::MapName),
        1 => (any::<String>(), any::<String>()).prop_map(|(name, value)| RequestDefect::Noise(name, value)),
    ]
}

pub(super) fn any_call() -> impl Strategy<Value = GeneratedCall> {
    let fillings = proptest::collection::vec(filling(), 1..12);
    // The call has a quarter of the optional parameters.
    let there = (any::<u64>(), any::<u64>()).prop_map(|(one, other)| one & other);
    (any::<u16>(), there, proptest::bool::weighted(0.05), fillings, twist()).prop_map(
        |(command, there, careless, fillings, twist)| GeneratedCall {
            command: command.into(),
            optional_parameters: there,
            may_omit_required: careless,
            fillings,
            twist,
        },
    )
}

impl GeneratedCall {
    /// Builds the signed request for a zone.
    pub(super) fn build_request(&self, target: &Target, as_admin: bool) -> Sent {
        let mut api = &target.apis[self.command % target.apis.len()];
        // Generating a key takes longer than a hundred other calls, so only one in 32 such calls is sent.
        if api.name == "createSSHKeyPair" && !self.optional_parameters.is_multiple_of(32) {
            api = &target.apis[(self.command + 1) % target.apis.len()];
        }
        let mut pairs =
            vec![("command".to_owned(), api.name.clone()), ("response".to_owned(), "json".to_owned())];
        for (place, parameter) in api.parameters.iter().enumerate() {
            let asked = self.optional_parameters >> (place % 64) & 1 == 1;
            if asked || (parameter.required && !self.may_omit_required) {
                pairs.extend(self.filled(target, parameter, place));
            }
        }
        let keys = target.caller_keys(as_admin);
        pairs.push(("apiKey".to_owned(), keys.api_key.clone()));
        self.request(pairs, keys.secret_key.expose_secret())
    }

    fn filled(&self, target: &Target, parameter: &Parameter, place: usize) -> Vec<(String, String)> {
        let one = |value: String| vec![(parameter.name.clone(), value)];
        match &self.fillings[place % self.fillings.len()] {
            ParameterValue::Fitting(draw) => fitting_value(target, parameter, draw + place),
            ParameterValue::OtherAccount(draw) => match target.id_of_other_account(parameter, *draw) {
                Some(id) => one(id),
                None => fitting_value(target, parameter, *draw),
            },
            ParameterValue::AnyId(draw) => one(target.any_id(*draw)),
            ParameterValue::Troublesome(draw) => one(troublesome_text(draw + place)),
            ParameterValue::Number(number) => one(number.to_string()),
            ParameterValue::Text(text) => one(text.clone()),
        }
    }

    fn request(&self, mut pairs: Vec<(String, String)>, secret: &str) -> Sent {
        match &self.twist {
            RequestDefect::Xml => pairs.retain(|(name, _)| name != "response"),
            RequestDefect::OtherCase => {
                for (name, _) in
                    pairs.iter_mut().filter(|(name, _)| !matches!(name.as_str(), "command" | "response"))
                {
                    *name = name.to_uppercase();
                }
            }
            RequestDefect::Expired(time) => {
                pairs.push(("signatureVersion".to_owned(), "3".to_owned()));
                pairs.push(("expires".to_owned(), time.clone()));
            }
            RequestDefect::Unsigned => pairs.retain(|(name, _)| name != "apiKey"),
            RequestDefect::Command(name) => pairs[0].1 = name.clone(),
            RequestDefect::MapName(name) => pairs.push((name.clone(), "value".to_owned())),
            RequestDefect::Noise(name, value) => pairs.push((name.clone(), value.clone())),
            _ => {}
        }
        // If a parameter is given several times, the server reads and verifies the last one.
        let counted: std::collections::BTreeMap<&str, &str> =
            pairs.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        let counted: Vec<(&str, &str)> = counted.into_iter().collect();
        let mut signed = signature(&counted, secret, Encoding::Java);
        if let RequestDefect::BrokenSignature(text) = &self.twist {
            signed = text.clone();
        }
        let mut text = form(&pairs);
        if matches!(self.twist, RequestDefect::Twice) {
            // The server ignores all but the last of them.
            text = format!("{}&{text}", text.replace('=', "=x"));
        }
        if !matches!(self.twist, RequestDefect::NoSignature | RequestDefect::Unsigned) {
            text = format!("{text}&{}", form(&[("signature", signed.as_str())]));
        }
        if matches!(self.twist, RequestDefect::BrokenEscapes) {
            text.push_str("&%=%zz&%c3%28=%f&&=&=%00&a%5b0%5d=%e2%82");
        }
        let mut request = Request::post(text.clone());
        match &self.twist {
            RequestDefect::Get => request = Request::get(text),
            RequestDefect::ContentType(kind) => request.content_type = Some(kind.clone()),
            RequestDefect::Cookie(cookie) => request.cookie = Some(cookie.clone()),
            RequestDefect::Method => request.method = Method::Other,
            _ => {}
        }
        Sent { pairs, request }
    }
}

/// Fills a parameter with a valid value.
pub(super) fn fitting_value(target: &Target, parameter: &Parameter, draw: usize) -> Vec<(String, String)> {
    let name = parameter.name.as_str();
    let of = |values: &[&str]| values[draw % values.len()].to_owned();
    let map = |fields: &[(&str, String)]| {
        fields.iter().map(|(field, value)| (format!("{name}[{}].{field}", draw % 3), value.clone())).collect()
    };
    let id = || target.fitting(parameter, draw).unwrap_or_else(|| target.any_id(draw));
    let value = match parameter.kind.as_str() {
        "boolean" => of(&["true", "false", "TRUE", "no"]),
        "uuid" => id(),
        "list" => match name {
            "cidrlist" | "destcidrlist" => of(&["0.0.0.0/0", "10.0.0.0/8,192.168.0.0/16", "172.16.0.0/24"]),
            "keypairs" => of(&["wombat-key", "none"]),
            "affinitygroupnames" => of(&["wombat-group", "none"]),
            "details" => of(&["nics", "all", "min,tmpl"]),
            "supportedservices" => of(&["SourceNat", "Dhcp,Dns"]),
            _ if draw.is_multiple_of(3) => format!("{},{}", id(), target.any_id(draw / 3)),
            _ => id(),
        },
        "map" => {
            return match name {
                "vmidipmap" => {
                    map(&[("vmid", target.any_id(draw)), ("vmip", format!("172.16.0.{}", draw % 256))])
                }
                "iptonetworklist" => {
                    map(&[("networkid", target.any_id(draw)), ("ip", format!("172.16.0.{}", draw % 256))])
                }
                _ => map(&[("key", format!("k{}", draw % 4)), ("value", format!("v{}", draw % 4))]),
            };
        }
        "date" => of(&["2026-01-01", "2026-11-23 12:00:00", "2030-01-01T00:00:00+0000"]),
        "integer" => match name {
            "resourcetype" => (draw % 12).to_string(),
            "bits" => "2048".to_owned(),
            "page" => (draw % 3).to_string(),
            "pagesize" => of(&["1", "2", "500", "-1"]),
            _ => of(&["0", "1", "8", "22", "80", "100", "443", "8080", "65535"]),
        },
        _ => match name {
            "protocol" => of(&["tcp", "udp", "icmp", "all", "TCP"]),
            "intervaltype" => of(&["HOURLY", "daily", "WEEKLY", "MONTHLY"]),
            "schedule" => of(&["5", "5:3", "5:3:1"]),
            "algorithm" => of(&["roundrobin", "leastconn", "source"]),
            "type" => of(&["host anti-affinity", "host affinity", "Isolated", "ROOT"]),
            "templatefilter" => of(&["featured", "self", "executable", "community", "selfexecutable"]),
            "resourcetype" => {
                of(&["UserVm", "Network", "PublicIpAddress", "Volume", "Template", "FirewallRule"])
            }
            "resourceid" | "nicid" | "userapikey" => target.any_id(draw),
            "publickey" => PUBLIC_KEY.to_owned(),
            "gateway" => of(&["10.2.0.1", "192.168.7.1"]),
            "netmask" => of(&["255.255.255.0", "255.255.0.0"]),
            "startip" | "endip" | "ipaddress" | "vmguestip" => format!("172.16.0.{}", draw % 256),
            "macaddress" => format!("02:01:00:00:00:{:02x}", draw % 256),
            "userdata" => of(&["aGVsbG8=", "I2Nsb3VkLWNvbmZpZwo="]),
            "account" => of(&["mesostack", "other", "admin"]),
            "projectid" => "-1".to_owned(),
            "networkdomain" => of(&["a.example", "cs2cloud.internal"]),
            "hypervisor" => "Simulator".to_owned(),
            "keypair" => "wombat-key".to_owned(),
            "state" => of(&["Running", "Stopped", "Allocated", "Free", "Active"]),
            "name" | "displayname" | "displaytext" | "group" | "description" | "username" => {
                format!("n{}", draw % 50)
            }
            _ => target.fitting(parameter, draw).unwrap_or_else(|| format!("t{}", draw % 8)),
        },
    };
    vec![(name.to_owned(), value)]
}

/// Returns a value that has caused errors in other programs.
fn troublesome_text(draw: usize) -> String {
    const TEXTS: [&str; 44] = [
        "",
        " ",
        "0",
        "-0",
        "-1",
        "-2",
        "1",
        "65536",
        "4294967295",
        "4294967296",
        "2147483648",
        "-2147483649",
        "9223372036854775807",
        "-9223372036854775808",
        "9223372036854775808",
        "18446744073709551616",
        "1e309",
        "NaN",
        "0x10",
        "١",
        "true",
        "null",
        "[]",
        "{}",
        "a,b",
        ",",
        ",,,",
        "\u{0}",
        "a\u{1}b",
        "\u{7f}",
        "\r\nX-Evil: 1",
        "\t",
        "\u{fffe}\u{ffff}",
        "\u{202e}evil",
        "é̂",
        "𝕏",
        "%00%zz",
        "<a>&\"'",
        "../../../../etc/passwd",
        "'; drop table record; --",
        "0.0.0.0/0,::/0,10.0.0.0/33",
        "255.255.255.255",
        "-009999-01-01T00:00:00Z",
        "9999-12-31T23:59:60+9999",
    ];
    match draw % (TEXTS.len() + 4) {
        nth if nth < TEXTS.len() => TEXTS[nth].to_owned(),
        nth if nth == TEXTS.len() => "x".repeat(256),
        nth if nth == TEXTS.len() + 1 => "00000000-0000-0000-0000-000000000000,".repeat(500),
        nth if nth == TEXTS.len() + 2 => "9".repeat(70_000),
        _ => "A".repeat(200_000),
    }
}
