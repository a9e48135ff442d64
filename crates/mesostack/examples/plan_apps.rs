//! Runs the changing subcommands of `mesostack apps` against a Marathon on this host, without a cloud and without SSH.
//! `tests/real/parts/definitions` uses this program.
//!
//! `plan_apps PORT COMMAND ARGUMENT…` prints the plan or the refusal as a line of JSON, and then reads a line. After `yes`, it
//! plans again, sends the requests with `--force`, and prints a second line. `MARATHON_LOGIN` can have `USER:PASSWORD`.
#![expect(clippy::print_stdout, reason = "the program prints its results")]

use std::{io, sync::Arc, time::Duration};

use mesos::{Address, BasicCredentials, Connect, Marathon, Stream, TcpConnect};
use mesostack_apps::{Client, DefinitionFiles, PlannedCalls, Variables, yaml_text};
use mesostack_node::SshNodes;
use miette::{IntoDiagnostic, Result, bail};
use serde_json::{Value, json};
use tokio::time::Instant;

/// Leads every connection to one port of this host.
struct Loopback(u16);

#[async_trait::async_trait]
impl Connect for Loopback {
    async fn connect(&self, _: &str, _: u16) -> io::Result<Box<dyn Stream>> {
        TcpConnect.connect("127.0.0.1", self.0).await
    }

    fn credentials(&self) -> Option<BasicCredentials> {
        let login = std::env::var("MARATHON_LOGIN").ok()?;
        login
            .split_once(':')
            .map(|(user, password)| BasicCredentials { user: user.into(), password: password.into() })
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let arguments = std::env::args().skip(1).collect::<Vec<_>>();
    let result = run(&arguments.iter().map(String::as_str).collect::<Vec<_>>()).await;
    println!(
        "{}",
        result.unwrap_or_else(
            |error| json!({ "error": error.chain().map(ToString::to_string).collect::<Vec<_>>().join(": ") })
        )
    );
}

async fn run(arguments: &[&str]) -> Result<Value> {
    let [port, command @ ..] = arguments else {
        bail!("usage: plan_apps PORT COMMAND ARGUMENT…");
    };
    let connect = Arc::new(Loopback(port.parse().into_diagnostic()?));
    let marathon = Marathon::new(connect.clone(), Address::new("127.0.0.1", connect.0));
    let client =
        Client::with_connection(SshNodes::new("nobody", remote::Identity::generate()), Vec::new(), connect);
    let deadline = Instant::now() + Duration::from_secs(60);
    // These two are the requests of the moves of tasks, and of the change of Marathon's role. They have no plan.
    let reply = match command {
        ["move", id, instances] => {
            let of = client.find(id).await?;
            marathon.scale((of.kind, id), instances.parse().into_diagnostic()?, true, deadline).await
        }
        ["role", id, role] => marathon.update_apps(&[json!({ "id": id, "role": role })], deadline).await,
        ["print", id] => {
            let (definition, differences) = client.short_definition(&client.find(id).await?).await?;
            return Ok(
                json!({ "text": yaml_text(&definition), "definition": definition, "differences": differences }),
            );
        }
        _ => return ask_and_send(&client, command).await,
    };
    Ok(json!({ "reply": format!("{:?}", reply.into_diagnostic()?) }))
}

async fn ask_and_send(client: &Client, command: &[&str]) -> Result<Value> {
    let confirmed = plan(client, command).await?;
    println!("{}", json!(confirmed));
    if io::stdin().lines().next().transpose().into_diagnostic()?.as_deref() != Some("yes") {
        return Ok(json!({ "sent": false }));
    }
    let planned = plan(client, command).await?;
    planned.check_removals(&confirmed)?;
    client.send(&planned, true).await.map(|()| json!({ "sent": true }))
}

async fn plan(client: &Client, command: &[&str]) -> Result<PlannedCalls> {
    let planned = match command {
        ["deploy", file] => {
            client
                .plan_deployment(
                    DefinitionFiles::read(&[file.into()], &Variables::default())?.definitions,
                    false,
                )
                .await
        }
        ["scale", id, instances] => {
            client.plan_scaling(&client.find(id).await?, instances.parse().into_diagnostic()?).await
        }
        ["restart", id] => client.plan_restart(&client.find(id).await?).await,
        ["rollback", id] => client.plan_rollback(&client.find(id).await?, None).await,
        ["remove", id] => client.plan_removal(&[(*id).to_owned()]).await,
        _ => return Err(miette::miette!("unknown command")),
    }?;
    client.check(&planned, true).await?;
    // This program compares a plan with what Marathon does by itself.
    if let Some(conflict) = planned.refused_updates().next() {
        return Err(miette::miette!("Marathon refuses {}: {}", conflict.id, conflict.reason));
    }
    Ok(planned)
}
