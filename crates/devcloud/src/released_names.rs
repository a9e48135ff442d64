//! Deprecated names of public items, by the module that contains them.
//!
//! Each module invokes `released_names!` with its own name, so this file imports nothing.

macro_rules! released_names {
    (driver) => {
        #[deprecated(note = "renamed to `PortForwardingRule`")]
        pub type Forward = PortForwardingRule;
        #[deprecated(note = "renamed to `LoadBalancerRule`")]
        pub type Balancer = LoadBalancerRule;
        #[deprecated(note = "renamed to `CapturedLayer`")]
        pub type Captured = CapturedLayer;
        #[deprecated(note = "renamed to `InvalidText`")]
        pub type NotAWord = InvalidText;
    };
    (faults) => {
        #[deprecated(note = "renamed to `FaultyTransport`")]
        pub type Wire = FaultyTransport;
        #[deprecated(note = "renamed to `InjectedFault`")]
        pub type Struck = InjectedFault;
        #[deprecated(note = "renamed to `EffectTiming`")]
        pub type Moment = EffectTiming;
        #[deprecated(note = "renamed to `ReturnedReply`")]
        pub type Answered = ReturnedReply;
    };
    (faulty_transport) => {
        impl FaultyTransport {
            #[deprecated(note = "renamed to `new`")]
            #[doc(hidden)]
            pub fn to(zone: &Arc<Zone>) -> Self {
                Self::new(zone)
            }

            #[deprecated(note = "renamed to `with_faults`")]
            #[doc(hidden)]
            pub fn with(zone: &Arc<Zone>, faults: &Faults) -> Self {
                Self::with_faults(zone, faults)
            }

            #[deprecated(note = "renamed to `injected_faults`")]
            #[doc(hidden)]
            pub fn struck(&self) -> Vec<InjectedFault> {
                self.injected_faults()
            }
        }
    };
    (host) => {
        #[deprecated(note = "renamed to `ZoneDirectories`")]
        pub type Places = ZoneDirectories;

        /// Moves the zone's clock forward.
        ///
        /// # Errors
        /// Returns the errors of [`advance_clock`].
        #[deprecated(note = "renamed to `advance_clock`")]
        pub async fn forward(
            directories: &ZoneDirectories,
            name: &ZoneName,
            by: std::time::Duration,
            signatures: bool,
        ) -> std::result::Result<crate::ClockStatus, Error> {
            advance_clock(directories, name, by, signatures).await
        }

        impl ZoneDirectories {
            /// Returns the standard directories.
            ///
            /// # Errors
            /// Returns the errors of [`ZoneDirectories::standard`].
            #[deprecated(note = "renamed to `standard`")]
            #[doc(hidden)]
            pub fn usual() -> std::result::Result<Self, Error> {
                Self::standard()
            }
        }
    };
    (machines) => {
        #[deprecated(note = "renamed to `ExistingResources`")]
        pub type Standing = ExistingResources;

        /// Returns the resources of the zone that exist on this host.
        ///
        /// # Errors
        /// Returns the errors of [`existing_resources`].
        #[deprecated(note = "renamed to `existing_resources`")]
        pub fn standing(zone: &ZoneName) -> std::result::Result<ExistingResources, HostError> {
            existing_resources(zone)
        }
    };
    (root) => {
        #[deprecated(note = "renamed to `ClockStatus`")]
        pub type ClockShown = ClockStatus;
    };
    (simulator) => {
        #[deprecated(note = "renamed to `ApiLatencies`")]
        pub type Pace = ApiLatencies;
    };
    (zone) => {
        impl Zone {
            #[deprecated(note = "renamed to `apply_faults_file`")]
            #[doc(hidden)]
            pub fn take_up(&self, file: &FaultsFile) -> Result<(), ZoneError> {
                self.apply_faults_file(file)
            }

            #[deprecated(note = "renamed to `advance_clock`")]
            #[doc(hidden)]
            pub async fn forward(&self, by: Duration, signatures: bool) -> Result<ClockStatus, ZoneError> {
                self.advance_clock(by, signatures).await
            }
        }
    };
}

#[cfg(test)]
#[expect(deprecated, reason = "old names are what is tested")]
mod tests {
    use std::marker::PhantomData;

    /// Compiles only if both types are the same.
    fn same<T>(_old: PhantomData<T>, _new: PhantomData<T>) {}

    macro_rules! same {
        ($($old:path = $new:path,)*) => { $(same(PhantomData::<$old>, PhantomData::<$new>);)* };
    }

    #[test]
    fn every_old_name_still_works() {
        same! {
            crate::ClockShown = crate::ClockStatus,
            crate::driver::Balancer = crate::driver::LoadBalancerRule,
            crate::driver::Captured = crate::driver::CapturedLayer,
            crate::driver::Forward = crate::driver::PortForwardingRule,
            crate::driver::NotAWord = crate::driver::InvalidText,
            crate::faults::Answered = crate::faults::ReturnedReply,
            crate::faults::Moment = crate::faults::EffectTiming,
            crate::faults::Struck = crate::faults::InjectedFault,
            crate::faults::Wire = crate::faults::FaultyTransport,
            crate::host::Places = crate::host::ZoneDirectories,
            crate::simulator::Pace = crate::simulator::ApiLatencies,
        }
        let _ =
            (crate::Zone::take_up, crate::Zone::forward, crate::host::forward, crate::host::Places::usual);
        let _ = (crate::faults::Wire::to, crate::faults::Wire::with, crate::faults::Wire::struck);
        let late = crate::faults::Moment::Late(std::time::Duration::ZERO);
        assert_ne!(late, crate::faults::Moment::Before);
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn every_old_name_of_the_machines_still_works() {
        same! { crate::machines::Standing = crate::machines::ExistingResources, }
        let _ = crate::machines::standing;
    }
}
