//! The processors, the memory and the root disk that a new machine gets.

use mesostack_config::CustomSize;

use super::WantedMachine;
use crate::state::{Catalogue, Obstacle, Size};

impl WantedMachine {
    /// Returns the processors and the memory that a deployment sends. That is nothing for an unknown offering.
    ///
    /// # Errors
    /// The file's values do not fit the offering.
    pub(crate) fn requested_size(&self, catalogue: &Catalogue) -> Result<CustomSize, Obstacle> {
        let offered = catalogue.offered_sizes.get(&self.offering);
        offered.map_or(Ok(CustomSize::default()), |offered| offered.request(&self.size_prefix, self.size))
    }

    /// Returns the size that a new machine gets; zero where it is not known.
    pub(crate) fn new_size(&self, catalogue: &Catalogue) -> Size {
        catalogue.sizes.get(&self.offering).copied().unwrap_or_default().with(self.size)
    }

    /// Returns the size in GiB that a new root disk gets; none if it is the image's and that is not known.
    pub fn new_root_disk_gib(&self, catalogue: &Catalogue) -> Option<u64> {
        let of_file = self.root_disk.map(|size| size.gib());
        self.offered_root_disk_gib(catalogue).or(of_file).max(catalogue.image_gib())
    }

    /// Returns the root size of the service offering, if it has one. CloudStack then ignores any other.
    pub(crate) fn offered_root_disk_gib(&self, catalogue: &Catalogue) -> Option<u64> {
        catalogue.sizes.get(&self.offering).map(|size| size.root_disk_gib).filter(|gib| *gib > 0)
    }
}

impl Catalogue {
    /// Returns the size in GiB of the image for new machines.
    pub(crate) fn image_gib(&self) -> Option<u64> {
        self.template_sizes.get(&self.template.as_ref()?.id).copied()
    }
}
