//! Tests of the `machines` driver on this host, with real machines and packets.
//!
//! The tests need root on Linux and the programs that a zone requires. Every zone has its own name and public range.
//! A guard removes the zone when it is dropped, also after a panic. Packets stay within the zone and a network
//! namespace on its public bridge, which acts as the external network.
#![cfg(target_os = "linux")]
#![expect(clippy::print_stdout, reason = "tests print their measurements")]

mod balancing;
mod host;
mod life_cycle;
mod rehearsal;
mod rules;
mod tiers;
