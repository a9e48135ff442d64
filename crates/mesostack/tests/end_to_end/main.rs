//! All commands on real machines, with stand-ins for Mesos and Marathon.
//!
//! Needs root on Linux and the packages of `scripts/host-setup.sh`, and takes minutes. Two clusters run side by side in two
//! accounts of one zone, so that they can share an image. The test prints the time of each step.
#![cfg(target_os = "linux")]
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a test stops at the first error, and prints its measurements"
)]

mod cloud;
mod drained_master;
mod faults;
mod first_cluster;
mod from_2015;
#[path = "../../../devcloud/tests/machines/host.rs"]
mod host;
mod http;
mod late_ingress;
mod length;
mod lifecycle;
mod outsiders;
mod protect_restore_upgrade;
mod rehearsal;
mod web_server;
mod zone;

use std::thread;

use crate::{
    from_2015::FirstImage, length::Length, protect_restore_upgrade::Cluster, rehearsal::Rehearsal, zone::Zone,
};

#[test]
#[ignore = "real machines: needs root on Linux, and minutes"]
fn all_commands_work_on_real_machines() {
    let length = Length::from_environment();
    let zone = Zone::start();
    let first_account = zone.first_account();
    let second_account = first_account.create_account("from-2015");
    let tutorial = Rehearsal::new("tutorial");
    lifecycle::build_image(&tutorial, &first_account);
    first_account.publish_template(first_cluster::IMAGE);
    let first_image = match length {
        Length::Short => FirstImage::OfTheTutorial,
        Length::Long => FirstImage::Own,
    };

    // After a failure of one cluster, the other one still runs to its end.
    let imported = thread::scope(|scope| {
        scope.spawn(|| lifecycle::run_all_steps(&tutorial, &first_account, length));
        let imported = Cluster::create(second_account, first_image);
        imported.run_all_steps();
        imported
    });

    imported.outlast_killed_zone(&zone);
    // A zone with a frozen machine leaves nothing on the host either.
    zone.freeze("vm-master-2");
    zone.end();
}
