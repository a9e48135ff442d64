//! Refusals that need a special request or preparation: signatures, sessions, and resources that are removed or not
//! ready. Codes and texts have to match the recordings.

use cloudstack::signature::{Encoding, form, signature};
use devcloud::simulator::Operation;
use devcloud::{Reply, Request};
use secrecy::ExposeSecret;

use super::facts::{Facts, Refused, digest};
use super::provoked::DEPLOY;
use super::refusals::refusal_of;
use super::{FETCHED, PreparedZone};
use crate::kit::{Caller, borrowed, inside, signed, text};

/// Refusals by the name of their recording.
pub(super) struct ScriptedRefusals {
    pub(super) came: Vec<(&'static str, Refused, String)>,
}

/// Returns the codes and the text of an error response.
fn refused(reply: &Reply) -> (Refused, String) {
    let refusal = inside(reply);
    let said = refusal["errortext"].as_str().unwrap_or_default().to_owned();
    let refused = Refused {
        status: Some(u64::from(reply.status)),
        code: refusal["errorcode"].as_u64().unwrap_or_default(),
        cs_error_code: refusal["cserrorcode"].as_u64(),
        digest: digest(&said),
    };
    (refused, said)
}

impl ScriptedRefusals {
    fn note(&mut self, name: &'static str, reply: &Reply) {
        let (refused, said) = refused(reply);
        self.came.push((name, refused, said));
    }

    /// Invalid keys and signatures.
    pub(super) async fn signatures(&mut self, prepared: &PreparedZone) {
        let (alice, admin) = (&prepared.alice, prepared.world.admin());
        let send = async |query: String| prepared.world.zone.handle(Request::get(query)).await;
        let key = ("apiKey", alice.keys.api_key.as_str());
        let plain = [("command", "listZones"), ("response", "json")];
        let with = |more: &[(&str, &str)]| form(&[&plain[..], more].concat());
        for (name, query) in [
            ("no-command", form(&plain[1..])),
            ("no-command-signed", signed(&alice.keys, &[])),
            ("no-credentials", with(&[])),
            ("no-signature", with(&[key])),
            ("unknown-apikey", with(&[("apiKey", "nosuchkey"), ("signature", "x")])),
            ("wrong-signature", with(&[key, ("signature", "bm90IHRoaXMgb25l")])),
            (
                "unknown-command-and-wrong-signature",
                form(&[("command", "noSuchCommand"), ("response", "json"), key, ("signature", "eA==")]),
            ),
            ("unknown-command", signed(&alice.keys, &[("command", "noSuchCommand")])),
            ("unknown-command.user", signed(&alice.keys, &[("command", "noSuchCommand")])),
            ("unknown-command.admin", signed(&admin.keys, &[("command", "noSuchCommand")])),
            ("command-lower-case", signed(&alice.keys, &[("command", "listzones")])),
            ("command-wrong-case", signed(&alice.keys, &[("command", "LISTZONES")])),
            ("expires-missing", signed(&alice.keys, &[plain[0], ("signatureVersion", "3")])),
            (
                "expires-bad-format",
                signed(&alice.keys, &[plain[0], ("signatureVersion", "3"), ("expires", "tomorrow")]),
            ),
            (
                "expired-signature",
                signed(
                    &alice.keys,
                    &[plain[0], ("signatureVersion", "3"), ("expires", "2020-01-01T00:00:00+0000")],
                ),
            ),
            ("parameter-name-case-signed-with-lowercase-sort", lower_sorted(alice)),
        ] {
            let reply = send(query).await;
            self.note(name, &reply);
        }
    }

    /// Logins, and invalid sessions.
    pub(super) async fn sessions(&mut self, prepared: &PreparedZone) {
        let zone = &prepared.world.zone;
        let login = async |user: &str, password: &str| {
            let login = [("command", "login"), ("username", user), ("password", password), ("domain", "/")];
            zone.handle(Request::post(form(&[&login[..], &[("response", "json")]].concat()))).await
        };
        self.note("login.wrong-password", &login("alice", "wrong").await);
        self.note("login.unknown-user", &login("nobody", "wrong").await);
        let password = prepared.alice.keys.password.expose_secret();
        let enter = async || Session::of(&login("alice", password).await);
        let send = async |cookie: String, command: &str, key: Option<&str>| {
            let mut query = format!("command={command}&response=json");
            if let Some(key) = key {
                query.push_str(&format!("&sessionkey={key}"));
            }
            zone.handle(Request { cookie: Some(cookie), ..Request::get(query) }).await
        };
        let here = enter().await;
        let key = Some(here.key.as_str());
        self.note("session.admin-only-command", &send(here.both(), "listHosts", key).await);
        self.note("session.unknown-command", &send(here.both(), "noSuchCommand", key).await);
        // The next call ends the session.
        self.note("session.no-sessionkey", &send(here.both(), "listZones", None).await);
        self.note("session.after-failed-call", &send(here.both(), "listZones", key).await);
        let here = enter().await;
        self.note("session.sessionkey-only-cookie", &send(here.both(), "listZones", None).await);
        let here = enter().await;
        self.note("session.wrong-sessionkey", &send(here.both(), "listZones", Some("wrong")).await);
        let here = enter().await;
        let one = send(here.jsession.clone(), "listZones", Some(&here.key)).await;
        self.note("session.jsessionid-cookie-and-sessionkey-param", &one);
        let here = enter().await;
        assert_eq!(send(here.both(), "logout", Some(&here.key)).await.status, 200);
        self.note("session.after-logout", &send(here.both(), "listZones", Some(&here.key)).await);
    }

    /// Resources that are removed, not ready, or still in use.
    pub(super) async fn states(&mut self, prepared: &mut PreparedZone) {
        let deploy = [("zoneid", "{zone}"), ("serviceofferingid", "{offering}"), ("networkids", "{network}")];
        let late = prepared.ask("registerTemplate", &FETCHED).await["template"][0]["id"].clone();
        prepared.put("late", &late);
        let early = [&deploy[..], &[("templateid", "{late}"), ("name", "nr9")]].concat();
        self.call(prepared, "deployVirtualMachine.template-not-ready", "deployVirtualMachine", &early).await;
        let golden = [&deploy[..], &[("templateid", "{golden}"), ("name", "user-of-it")]].concat();
        prepared.ask("deployVirtualMachine", &golden).await;
        for name in ["deleteTemplate.in-use", "deleteTemplate.forced-not"] {
            self.call(prepared, name, "deleteTemplate", &[("id", "{golden}")]).await;
        }
        prepared.ask("disassociateIpAddress", &[("id", "{address}")]).await;
        let again = [("id", "{address}")];
        self.call(prepared, "disassociateIpAddress.again", "disassociateIpAddress", &again).await;
        prepared.ask("destroyVirtualMachine", &[("id", "{vm1}")]).await;
        let kept = [("id", "{network}")];
        self.call(prepared, "deleteNetwork.with-destroyed-vm", "deleteNetwork", &kept).await;
        let gone = prepared.filled(&[("id", "{vm1}")]);
        prepared.world.admin().run("expungeVirtualMachine", &borrowed(&gone, &[])).await;
        let gone = [("id", "{vm1}"), ("expunge", "true")];
        self.call(prepared, "destroyVirtualMachine.expunged", "destroyVirtualMachine", &gone).await;
        let admin = prepared.world.admin();
        let reply = admin.ask("listApis", &[("name", "noSuchApi")]).await;
        self.note("listApis.unknown-name", &reply);
    }

    /// Machines that fail to start or stop, and missing capacity.
    pub(super) async fn failures(&mut self, prepared: &mut PreparedZone) {
        let long = "QUFB".repeat(10_000);
        let long_user_data = [&DEPLOY[..], &[("name", "long"), ("userdata", long.as_str())]].concat();
        let name = "deployVirtualMachine.userdata-too-long-40000-POST";
        self.call(prepared, name, "deployVirtualMachine", &long_user_data).await;
        let driver = prepared.world.driver.clone();
        driver.fail(Operation::Start, 1);
        let failing = [&DEPLOY[..], &[("name", "failer")]].concat();
        let name = "async.deployVirtualMachine.start-fails";
        self.call(prepared, name, "deployVirtualMachine", &failing).await;
        for name in ["async.startVirtualMachine", "startVirtualMachine.slow-timeline"] {
            driver.fail(Operation::Start, 1);
            self.call(prepared, name, "startVirtualMachine", &[("id", "{vm2}")]).await;
        }
        driver.fail(Operation::Stop, 1);
        self.call(prepared, "async.stopVirtualMachine", "stopVirtualMachine", &[("id", "{vm1}")]).await;
        let group = [("name", "apart"), ("type", "host anti-affinity")];
        let group = prepared.ask("createAffinityGroup", &group).await["affinitygroup"]["id"].clone();
        prepared.put("apart", &group);
        let apart = [&DEPLOY[..], &[("affinitygroupids", "{apart}")]].concat();
        let hosts = prepared.world.zone.config().hosts;
        for _ in 0..hosts {
            prepared.ask("deployVirtualMachine", &apart).await;
        }
        let name = "async.deployVirtualMachine.anti-affinity-no-host";
        self.call(prepared, name, "deployVirtualMachine", &apart).await;
    }

    async fn call(
        &mut self,
        prepared: &PreparedZone,
        name: &'static str,
        command: &str,
        parameters: &[(&str, &str)],
    ) {
        let parameters = prepared.filled(parameters);
        let reply = prepared.alice.ask(command, &borrowed(&parameters, &[])).await;
        let (refused, said) = refusal_of(&prepared.alice, &reply).await;
        self.came.push((name, refused, said));
    }
}

/// Builds a call with capital letters in parameter names, signed in the order of the names in lower case.
fn lower_sorted(caller: &Caller) -> String {
    let mut pairs = vec![
        ("command", "listVirtualMachines"),
        ("response", "json"),
        ("PageSize", "2"),
        ("PAGE", "1"),
        ("LISTALL", "true"),
        ("apiKey", caller.keys.api_key.as_str()),
    ];
    let lowered: Vec<(String, &str)> =
        pairs.iter().map(|(name, value)| (name.to_lowercase(), *value)).collect();
    let signed = signature(&lowered, caller.keys.secret_key.expose_secret(), Encoding::Java);
    pairs.push(("signature", &signed));
    form(&pairs)
}

/// Session of a user.
struct Session {
    jsession: String,
    key_cookie: String,
    key: String,
}

impl Session {
    fn of(reply: &Reply) -> Self {
        let cookies = reply.headers.iter().filter(|(name, _)| *name == "Set-Cookie");
        let cookies: Vec<&str> = cookies.filter_map(|(_, value)| value.split(';').next()).collect();
        let named = |name: &str| {
            let found = cookies.iter().find(|cookie| cookie.starts_with(name));
            (*found.unwrap_or_else(|| panic!("no cookie {name}"))).to_owned()
        };
        let key = text(&inside(reply)["sessionkey"]);
        Self { jsession: named("JSESSIONID="), key_cookie: named("sessionkey="), key }
    }

    fn both(&self) -> String {
        format!("{}; {}", self.jsession, self.key_cookie)
    }
}

/// Returns the differences from the recordings.
pub(super) async fn differences(facts: &Facts, other_words: &[&str]) -> (Vec<String>, Vec<&'static str>) {
    let mut prepared = PreparedZone::new().await;
    let mut by_hand = ScriptedRefusals { came: Vec::new() };
    by_hand.signatures(&prepared).await;
    by_hand.sessions(&prepared).await;
    by_hand.failures(&mut prepared).await;
    by_hand.states(&mut prepared).await;
    let mut wrong = Vec::new();
    let names = by_hand.came.iter().map(|(name, ..)| *name).collect();
    for (name, mut came, said) in by_hand.came {
        let wanted = facts.refused.get(name).unwrap_or_else(|| panic!("no recording is called {name}"));
        if other_words.contains(&name) {
            came.digest.clone_from(&wanted.digest);
        }
        if came != *wanted {
            wrong.push(format!("{name}: {came:?} and not {wanted:?}: {said}"));
        }
    }
    (wrong, names)
}
