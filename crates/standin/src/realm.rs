//! HTTP basic authentication of a daemon's endpoints. A realm is a group of endpoints that one flag protects.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::http::header::WWW_AUTHENTICATE;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use crate::acls::Acls;
use crate::credentials::{Credential, Credentials};
use crate::reply;

/// A group of endpoints, with the credentials and rules for them.
#[derive(Debug, Clone)]
pub(crate) struct Realm {
    name: &'static str,
    /// The accepted credentials; none if requests need no credentials.
    accepted: Option<Credentials>,
    acls: Arc<Acls>,
}

/// The principal of a request; none if its realm needs no credentials.
#[derive(Debug, Clone)]
pub(crate) struct Principal(pub(crate) Option<String>);

impl Realm {
    /// Creates a realm. If it is `protected`, the daemon must have credentials.
    pub(crate) fn new(
        name: &'static str,
        protected: bool,
        credentials: Option<&Credentials>,
        acls: &Arc<Acls>,
    ) -> Result<Arc<Self>, String> {
        if protected && credentials.is_none() {
            return Err(format!(
                "No credentials provided for the default 'basic' HTTP authenticator for realm '{name}'"
            ));
        }
        let accepted = credentials.filter(|_| protected).cloned();
        Ok(Arc::new(Self { name, accepted, acls: Arc::clone(acls) }))
    }
}

/// The middleware of a realm's endpoints. Handlers can extract the [`Principal`].
pub(crate) async fn authenticate(
    State(realm): State<Arc<Realm>>,
    mut request: Request,
    next: Next,
) -> Response {
    let principal = match &realm.accepted {
        None => None,
        Some(accepted) => {
            let given = Credential::of_request(request.headers()).filter(Credential::is_valid_over_http);
            match given.filter(|credential| accepted.accept(credential)) {
                Some(credential) => Some(credential.principal),
                None => {
                    let challenge = format!("Basic realm=\"{}\"", realm.name);
                    let headers = [(WWW_AUTHENTICATE, challenge)];
                    return (StatusCode::UNAUTHORIZED, headers, "401 Unauthorized.").into_response();
                }
            }
        }
    };
    if !realm.acls.allow_endpoint(principal.as_deref(), request.uri().path()) {
        return reply::forbidden();
    }
    request.extensions_mut().insert(Principal(principal));
    next.run(request).await
}
