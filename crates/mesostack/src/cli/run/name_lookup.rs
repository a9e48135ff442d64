//! Name lookups in a statically linked program.

/// Looks up hosts and users with the C library's own modules only: files and DNS.
///
/// A static program otherwise loads the modules that `/etc/nsswitch.conf` names, and crashes if they are from another
/// version of the C library.
#[cfg(all(target_os = "linux", target_env = "gnu", target_feature = "crt-static"))]
#[expect(unsafe_code, reason = "only the C library can change this")]
pub(crate) fn use_built_in_modules() {
    use std::ffi::{c_char, c_int};

    unsafe extern "C" {
        fn __nss_configure_lookup(database: *const c_char, modules: *const c_char) -> c_int;
    }
    for (database, modules) in [(c"hosts", c"files dns"), (c"passwd", c"files")] {
        // SAFETY: both texts end with a zero, and no other thread runs yet.
        unsafe { __nss_configure_lookup(database.as_ptr(), modules.as_ptr()) };
    }
}

/// Does nothing: other programs use the modules of their host.
#[cfg(not(all(target_os = "linux", target_env = "gnu", target_feature = "crt-static")))]
pub(crate) fn use_built_in_modules() {}
