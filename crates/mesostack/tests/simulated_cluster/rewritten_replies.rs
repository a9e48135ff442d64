//! Servers whose replies differ from devcloud's.

use async_trait::async_trait;
use cloudstack::{RawReply, SignedRequest, Transport, TransportError};
use devcloud::InProcess;

/// A transport that replaces words in the replies to one command.
#[derive(Debug)]
pub(crate) struct RewrittenReplies<Zone = InProcess> {
    pub(crate) zone: Zone,
    pub(crate) command: &'static str,
    pub(crate) words: (&'static str, &'static str),
}

#[async_trait]
impl<Zone: Transport> Transport for RewrittenReplies<Zone> {
    async fn send(&self, request: SignedRequest) -> Result<RawReply, TransportError> {
        let exchanged = request.command == self.command;
        let mut reply = self.zone.send(request).await?;
        if exchanged {
            let body = String::from_utf8(reply.body).expect("text");
            reply.body = body.replace(self.words.0, self.words.1).into_bytes();
        }
        Ok(reply)
    }
}
