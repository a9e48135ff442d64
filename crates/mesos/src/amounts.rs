//! Amounts of the scalar resources that Marathon's tasks take.

use std::ops::{Add, Sub};

use serde::Deserialize;

/// Processors, memory, disk and GPUs, each in thousandths as Mesos counts them. A difference is never negative.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(from = "AmountsReply")]
pub struct Amounts([u64; 4]);

impl Amounts {
    /// Names of the resources in Mesos.
    pub const NAMES: [&str; 4] = ["cpus", "mem", "disk", "gpus"];
    /// The largest amount of each resource.
    pub const UNLIMITED: Self = Self([u64::MAX; 4]);

    /// Returns an amount of one resource. Other names than [`Self::NAMES`] give nothing.
    pub fn of(name: &str, amount: f64) -> Self {
        Self(Self::NAMES.map(|own| if own == name { (amount * 1000.0).round() as u64 } else { 0 }))
    }

    /// Returns the amount of one resource, in Mesos' unit.
    pub fn get(self, name: &str) -> f64 {
        let own = Self::NAMES.into_iter().zip(self.0).find(|(own, _)| *own == name);
        own.map_or(0.0, |(_, thousandths)| thousandths as f64 / 1000.0)
    }

    /// Returns true if there is at least as much of each resource as `needed` has.
    pub fn covers(self, needed: Self) -> bool {
        let [cpus, mem, disk, gpus] = self.0;
        cpus >= needed.0[0] && mem >= needed.0[1] && disk >= needed.0[2] && gpus >= needed.0[3]
    }

    /// Returns the smaller amount of each resource.
    #[must_use]
    pub fn limited_to(self, limit: Self) -> Self {
        self - (self - limit)
    }
}

impl Add for Amounts {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self(std::array::from_fn(|at| self.0[at].saturating_add(other.0[at])))
    }
}

impl Sub for Amounts {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self(std::array::from_fn(|at| self.0[at].saturating_sub(other.0[at])))
    }
}

impl std::iter::Sum for Amounts {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), Add::add)
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct AmountsReply {
    cpus: f64,
    mem: f64,
    disk: f64,
    gpus: f64,
}

impl From<AmountsReply> for Amounts {
    fn from(AmountsReply { cpus, mem, disk, gpus }: AmountsReply) -> Self {
        Self::NAMES
            .into_iter()
            .zip([cpus, mem, disk, gpus])
            .map(|(name, amount)| Self::of(name, amount))
            .sum()
    }
}
