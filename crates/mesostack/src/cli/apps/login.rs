//! The login with which `mesostack apps` uses the gateways instead of SSH.

use std::path::Path;

use mesos::BasicCredentials;
use mesostack::{
    apps::GatewayLogin,
    config::{expand_path, read_text},
};

use crate::cli::{
    environment::{ADDRESS, CERTIFICATE, LOGIN_FILE, PASSWORD, USER, Variable, value},
    report::{ErrorContext, UserError},
};

/// Returns the login of the option, or else that of the variables. Returns `None` if there is neither.
pub(super) fn given(file: Option<&Path>) -> miette::Result<Option<GatewayLogin>> {
    if let Some(file) = file.map(Path::to_owned).or_else(|| value(LOGIN_FILE.name).map(expand_path)) {
        return Ok(Some(GatewayLogin::read(&file)?));
    }
    if [ADDRESS, USER, PASSWORD].iter().all(|variable| value(variable.name).is_none()) {
        return Ok(None);
    }
    let required = |Variable { name, .. }| {
        let help = format!("a login needs {}, {} and {}", ADDRESS.name, USER.name, PASSWORD.name);
        value(name).ok_or_else(|| UserError::new(format!("the variable {name} is not set"), help))
    };
    let credentials = BasicCredentials { user: required(USER)?, password: required(PASSWORD)?.into() };
    let certificate = value(CERTIFICATE.name).map(|text| match text.contains("-----BEGIN") {
        true => Ok(text),
        false => read_text(&expand_path(text))
            .context(format!("could not read the file that {} names", CERTIFICATE.name)),
    });
    Ok(Some(GatewayLogin::new(&required(ADDRESS)?, credentials, certificate.transpose()?.as_deref())?))
}
