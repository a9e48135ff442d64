//! The login with which `mesostack apps` uses the gateways instead of SSH.

use std::path::Path;

use mesos::BasicCredentials;
use mesostack_apps::GatewayLogin;
use mesostack_config::{expand_path, read_text};

use crate::cli::{
    terminal::report::{ErrorContext, UserError},
    usage::environment::{ADDRESS, CERTIFICATE, LOGIN_FILE, PASSWORD, USER, Variable, path, value},
};

/// Returns the login of the option, or else that of the variables. Returns `None` if there is neither.
pub(super) fn given(file: Option<&Path>) -> miette::Result<Option<GatewayLogin>> {
    if let Some(file) = file {
        return Ok(Some(GatewayLogin::read(file)?));
    }
    if let Some(file) = path(LOGIN_FILE)? {
        return Ok(Some(GatewayLogin::read(&file)?));
    }
    if [ADDRESS, USER, PASSWORD].iter().all(|variable| value(variable.name).is_none()) {
        return Ok(None);
    }
    let required = |Variable { name, .. }| {
        let help = format!("a login needs {}, {} and {}", ADDRESS.name, USER.name, PASSWORD.name);
        // Forms for the variables of CI jobs turn a last line end into `\n`.
        let value = value(name).map(|text| text.trim_end_matches("\\n").trim_end_matches("\\r").to_owned());
        value.ok_or_else(|| UserError::new(format!("the variable {name} is not set"), help))
    };
    let credentials = BasicCredentials { user: required(USER)?, password: required(PASSWORD)?.into() };
    // The second text is the beginning of the first in Base64.
    let is_certificate = |text: &str| text.contains("-----BEGIN") || text.starts_with("LS0tLS1CRUdJ");
    let certificate = value(CERTIFICATE.name).map(|text| {
        if is_certificate(&text) {
            Ok(text)
        } else {
            read_text(&expand_path(text))
                .context(format!("could not read the file that {} names", CERTIFICATE.name))
        }
    });
    Ok(Some(GatewayLogin::new(&required(ADDRESS)?, credentials, certificate.transpose()?.as_deref())?))
}
