//! The time without an answer of Mesos and Marathon at the public address, while masters, images and passwords change.
//! The cluster runs on real machines and is asked twice a second. Needs root on Linux.
//!
//! `bench gaps` creates a zone and removes it. `bench gaps ZONE PORT RANGE` sets its name, port and public range.

use std::{
    path::Path,
    process::{Command, Output},
    sync::Arc,
    thread::{scope, sleep},
    time::{Duration, Instant},
};

use cloudstack::{
    Client, Credentials, JobLength,
    resource::{ListVirtualMachines, StopVirtualMachine},
};
use serde_json::Value;

use crate::{
    Outcome,
    interfaces::Interfaces,
    program::program,
    watch::{Gaps, Watch},
};

/// The zone's default name, port and public range.
const ZONE: [&str; 3] = ["gaps", "8889", "198.18.9.0/24"];
/// The time without a gap before the next measurement.
const QUIET: Duration = Duration::from_secs(20);
/// The longest allowed gap.
const LONGEST: Duration = Duration::from_secs(300);
/// The application whose tasks are counted.
const APPLICATION: &str = r#"{"id": "/web", "cmd": "sleep 86400", "cpus": 0.1, "mem": 32, "instances": 10}"#;

/// A zone with a cluster, used through the program's commands.
struct Rehearsal {
    zone: String,
    folder: tempfile::TempDir,
}

impl Drop for Rehearsal {
    fn drop(&mut self) {
        if let Err(error) = self.run(&["zone", "down", "--name", &self.zone]) {
            println!("the zone {} is not taken down: {error}", self.zone);
        }
    }
}

impl Rehearsal {
    fn try_run(&self, arguments: &[&str]) -> Outcome<Output> {
        let folder = self.folder.path();
        let mut command = Command::new(program()?);
        // The stand-ins in the image start as slowly as the real programs.
        command.env("MESOSTACK_STANDIN_START_SECONDS", "real");
        Ok(command.current_dir(folder).env("HOME", folder).args(arguments).output()?)
    }

    fn run(&self, arguments: &[&str]) -> Outcome<String> {
        let output = self.try_run(arguments)?;
        if !output.status.success() {
            let said = String::from_utf8_lossy(&output.stderr).into_owned();
            return Err(format!("mesostack {}: {}\n{said}", arguments.join(" "), output.status).into());
        }
        Ok(String::from_utf8(output.stdout)?)
    }

    fn ask(&self, arguments: &[&str]) -> Outcome<Value> {
        Ok(serde_json::from_str(&self.run(&[arguments, &["--json"]].concat())?)?)
    }

    fn write_file(&self, program: &Path, allowed: &str, masters: u16) -> Outcome {
        let (program, zone) = (program.display(), &self.zone);
        let text = format!(
            "[cloud]\ncommand = ['{program}', 'zone', 'credentials', '--name', '{zone}', '--json']\nzone = '{zone}'\n\
             [access]\nallow = ['{allowed}']\nprivate_key = 'key'\n[image]\npackages = 'standin'\n\
             [cluster]\nmasters = {masters}\nagents = 5\n"
        );
        Ok(std::fs::write(self.folder.path().join("mesostack.toml"), text)?)
    }

    /// Waits until the cluster is healthy, and returns the leading master's node.
    fn leader(&self) -> Outcome<String> {
        let started = Instant::now();
        loop {
            let status: Value = serde_json::from_slice(&self.try_run(&["status", "--json"])?.stdout)?;
            match status["leading_master"].as_str().filter(|_| status["healthy"] == true) {
                Some(leader) => return Ok(leader.to_owned()),
                None if started.elapsed() > LONGEST => return Err(format!("not healthy: {status}").into()),
                None => sleep(Duration::from_secs(1)),
            }
        }
    }

    /// Runs a command that changes the password. The client reads it every few seconds, while both are valid.
    fn rotate(&self, arguments: &[&str], interfaces: &Interfaces) -> Outcome {
        scope(|threads| {
            let command = threads.spawn(|| self.run(arguments).map(drop).map_err(|error| error.to_string()));
            while !command.is_finished() {
                sleep(Duration::from_secs(2));
                interfaces.log_in(&self.ask(&["credentials"])?);
            }
            Ok(command.join().map_err(|_| "the command's thread panicked")??)
        })
    }

    /// Forces a node's virtual machine to stop, like a power cut.
    fn stop(&self, node: &str) -> Outcome {
        let keys = self.ask(&["zone", "credentials", "--name", &self.zone])?;
        let text = |name: &str| keys[name].as_str().unwrap_or_default().to_owned();
        let credentials = Credentials::new(text("api_key"), text("secret_key"));
        let client = Client::builder(text("api_url").parse()?, credentials).build()?;
        let runtime = tokio::runtime::Runtime::new()?;
        runtime.block_on(async {
            let name = format!("mesos-{node}");
            let machine =
                client.list(&ListVirtualMachines::new().name(&name)).await?.pop().ok_or("no machine")?;
            let deadline = tokio::time::Instant::now() + LONGEST;
            client.run(&StopVirtualMachine::new(&machine.id).forced(true), JobLength::Long, deadline).await?;
            Ok(())
        })
    }
}

/// Measures the gaps, and prints the table.
pub(crate) fn run(place: &[&str]) -> Outcome {
    let [zone, port, range] = place.try_into().unwrap_or(ZONE);
    let rehearsal = Rehearsal { zone: zone.to_owned(), folder: tempfile::tempdir()? };
    let host = range.rsplit_once('.').ok_or("the range is not one of addresses")?.0.to_owned() + ".1/32";
    let program = program()?;
    rehearsal.run(&["zone", "up", "--name", zone, "--port", port, "--public-range", range])?;
    rehearsal.write_file(&program, &host, 3)?;
    rehearsal.run(&["image", "build"])?;
    rehearsal.run(&["apply", "--yes"])?;
    rehearsal.leader()?;
    let output = rehearsal.ask(&["output"])?;
    let address = output["public_ip"].as_str().ok_or("no public address")?.parse()?;
    let interfaces = Arc::new(Interfaces::new(address, &rehearsal.ask(&["credentials"])?)?);
    interfaces.ask(8080, "POST /v2/apps", APPLICATION).ok_or("Marathon did not take the application")?;
    let watch = Watch::begin(&interfaces);
    println!("\nAt the public address, asked twice a second\n");
    println!(
        "| event | took | Mesos away | Marathon away | fewest of 10 tasks |\n| --- | --- | --- | --- | --- |"
    );
    watch.wait_until_quiet(QUIET, LONGEST)?;
    let measure = |event: &str, act: &dyn Fn() -> Outcome| -> Outcome {
        let started = Instant::now();
        act()?;
        let took = started.elapsed();
        watch.wait_until_quiet(QUIET, LONGEST)?;
        let Gaps { mesos, marathon, fewest_tasks } = watch.gaps_since(started);
        println!("| {event} | {:.0} s | {mesos} | {marathon} | {fewest_tasks} |", took.as_secs_f64());
        Ok(())
    };
    let leader = rehearsal.leader()?;
    measure("leading master's machine stopped", &|| rehearsal.stop(&leader))?;
    measure("and started again by `apply`", &|| rehearsal.run(&["apply", "--yes"]).map(drop))?;
    let leader = rehearsal.leader()?;
    let follower = if leader == "master-1" { "master-2" } else { "master-1" };
    measure("a master replaced that does not lead", &|| {
        rehearsal.run(&["replace", follower, "--yes"]).map(drop)
    })?;
    let leader = rehearsal.leader()?;
    measure("the leading master replaced", &|| rehearsal.run(&["replace", &leader, "--yes"]).map(drop))?;
    rehearsal.leader()?;
    measure("`rotate`", &|| rehearsal.rotate(&["rotate", "--yes"], &interfaces))?;
    measure("`rotate --all`", &|| rehearsal.rotate(&["rotate", "--all", "--yes"], &interfaces))?;
    rehearsal.run(&["image", "build"])?;
    measure("`upgrade` of all nodes", &|| rehearsal.run(&["upgrade", "--yes"]).map(drop))?;
    for (event, masters) in [("3 → 5 masters", 5), ("5 → 3 masters", 3)] {
        rehearsal.write_file(&program, &host, masters)?;
        measure(event, &|| rehearsal.run(&["apply", "--yes"]).map(drop))?;
        rehearsal.leader()?;
    }
    Ok(())
}
