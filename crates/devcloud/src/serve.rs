//! Serves the zone over HTTP: CloudStack's API at `/client/api`, and devcloud's [own
//! paths](crate::dashboard).

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{ConnectInfo, DefaultBodyLimit, State};
use axum::http::{HeaderMap, Method as HttpMethod, Response, StatusCode, Uri, header};
use axum::routing::any;
use axum::serve::Listener;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::http_api::{Method, Reply, Request};
use crate::transport::{Delivery, deliver};
use crate::zone::Zone;

/// Maximum size of a body: user-data of 1 MiB in escaped base64.
const BODY_LIMIT: usize = 4 << 20;

/// Answers requests on `listener` until `shutdown` is cancelled, and finishes the running ones.
///
/// # Errors
/// None at present: after a failure of the listener, the next connection is awaited.
pub async fn serve(
    zone: Arc<Zone>,
    mut listener: TcpListener,
    shutdown: CancellationToken,
) -> std::io::Result<()> {
    let state = Arc::new(ApiState { zone: Arc::clone(&zone), shutdown: shutdown.clone() });
    let app = Router::new()
        .route("/client/api", any(answer))
        .route("/client/api/", any(answer))
        .layer(DefaultBodyLimit::max(BODY_LIMIT))
        .with_state(state)
        .merge(crate::dashboard::routes(zone));
    let mut connections = JoinSet::new();
    while let Some((stream, from)) = shutdown.run_until_cancelled(Listener::accept(&mut listener)).await {
        connections.spawn(serve_connection(stream, from, app.clone(), shutdown.clone()));
        while connections.try_join_next().is_some() {}
    }
    drop(listener);
    while connections.join_next().await.is_some() {}
    Ok(())
}

/// Answers the requests of one connection. The answers have no `Date` header, like those of CloudStack's own server.
async fn serve_connection(stream: TcpStream, from: SocketAddr, app: Router, shutdown: CancellationToken) {
    let app = TowerToHyperService::new(app);
    let service = service_fn(move |mut request: hyper::Request<Incoming>| {
        request.extensions_mut().insert(ConnectInfo(from));
        app.call(request)
    });
    let connection =
        http1::Builder::new().auto_date_header(false).serve_connection(TokioIo::new(stream), service);
    let mut connection = pin!(connection);
    // An error means that the client has gone, or that an injected fault has closed the connection.
    if shutdown.run_until_cancelled(connection.as_mut()).await.is_none() {
        connection.as_mut().graceful_shutdown();
        let _ = connection.await;
    }
}

/// State of the handlers: the zone, and a signal for its shutdown.
struct ApiState {
    zone: Arc<Zone>,
    shutdown: CancellationToken,
}

async fn answer(
    State(state): State<Arc<ApiState>>,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    method: HttpMethod,
    uri: Uri,
    headers: HeaderMap,
    body: axum::body::Bytes,
) -> Response<Body> {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok()).map(str::to_owned);
    let request = Request {
        method: match method {
            // HEAD is answered like GET; the server leaves the body out.
            HttpMethod::GET | HttpMethod::HEAD => Method::Get,
            HttpMethod::POST => Method::Post,
            _ => Method::Other,
        },
        query: uri.query().unwrap_or_default().to_owned(),
        content_type: text(header::CONTENT_TYPE),
        body: body.to_vec(),
        cookie: text(header::COOKIE),
        from: from.ip(),
        host: text(header::HOST),
    };
    let Some(fault) = state.zone.core().socket_faults().next(|| request.command()) else {
        return into_response(state.zone.handle(request).await);
    };
    match deliver(&state.zone, request, Some(fault)).await {
        Delivery::Answered(reply) => into_response(reply),
        Delivery::Silent => {
            // A client that still waits when the zone is closed gets a broken connection.
            state.shutdown.cancelled().await;
            aborted_response()
        }
        Delivery::Broken | Delivery::Refused | Delivery::Killed => aborted_response(),
    }
}

/// Returns a response that fails before its first byte, so that the server closes the connection without an
/// answer.
fn aborted_response() -> Response<Body> {
    let broken = std::io::Error::other("this connection was closed by an injected fault");
    Response::new(Body::from_stream(futures::stream::once(std::future::ready(Err::<Vec<u8>, _>(broken)))))
}

fn into_response(reply: Reply) -> Response<Body> {
    let mut response =
        Response::builder().status(reply.status).header(header::CONTENT_TYPE, reply.content_type);
    for (name, value) in reply.headers {
        response = response.header(name, value);
    }
    response.body(Body::from(reply.body)).unwrap_or_else(|error| {
        tracing::error!(%error, "a reply could not be converted to HTTP");
        let mut response = Response::new(Body::empty());
        *response.status_mut() = StatusCode::INTERNAL_SERVER_ERROR;
        response
    })
}
