//! Daemons for tests: a function answers HTTP requests on streams in memory.

use std::{convert::Infallible, io, sync::Arc};

use async_trait::async_trait;
use http_body_util::{BodyExt, Full};
use hyper::{Request, Response, body::Bytes, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use mesos::{BasicCredentials, Connect, Stream};

struct Scripted<F>(Arc<F>);

/// Returns connections with an operator's password. `answer` gets the port and the request.
pub(crate) fn scripted(
    answer: impl Fn(u16, Request<Bytes>) -> Response<String> + Send + Sync + 'static,
) -> Arc<dyn Connect> {
    Arc::new(Scripted(Arc::new(answer)))
}

#[async_trait]
impl<F: Fn(u16, Request<Bytes>) -> Response<String> + Send + Sync + 'static> Connect for Scripted<F> {
    async fn connect(&self, _: &str, port: u16) -> io::Result<Box<dyn Stream>> {
        let (ours, theirs) = tokio::io::duplex(1 << 16);
        let answer = Arc::clone(&self.0);
        let service = service_fn(move |request: Request<hyper::body::Incoming>| {
            let answer = Arc::clone(&answer);
            async move {
                let (head, body) = request.into_parts();
                let request = Request::from_parts(head, body.collect().await.unwrap().to_bytes());
                Ok::<_, Infallible>(answer(port, request).map(|body| Full::new(Bytes::from(body))))
            }
        });
        tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(theirs), service));
        Ok(Box::new(ours))
    }

    fn credentials(&self) -> Option<BasicCredentials> {
        Some(BasicCredentials { user: "operator-1".to_owned(), password: "secret".into() })
    }
}
