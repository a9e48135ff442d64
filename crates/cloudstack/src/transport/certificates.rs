//! Checks of the server's certificate.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

use super::http::BuildError;

/// Configures TLS with ring explicitly. A library must not depend on the provider that another crate installed for
/// the process. Plain HTTP must also work on a host without certificate authorities.
pub(super) fn tls(ca_file: Option<&[u8]>, accept_any: bool) -> Result<rustls::ClientConfig, BuildError> {
    let failed = |error| BuildError::Tls(Arc::new(error));
    #[expect(
        deprecated,
        reason = "ring has no post-quantum algorithms, but compiles in a fraction of the time of aws-lc"
    )]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = rustls::ClientConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()
        .map_err(failed)?;
    if accept_any {
        let verifier = Arc::new(Verifier { provider, accepted: Accepted::Any });
        return Ok(builder.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth());
    }
    let mut roots = RootCertStore::empty();
    let found = rustls_native_certs::load_native_certs();
    for error in &found.errors {
        tracing::debug!(%error, "some of the host's certificate authorities cannot be read");
    }
    roots.add_parsable_certificates(found.certs);
    let trusted = ca_file.map(read_certificates).transpose()?.unwrap_or_default();
    for certificate in &trusted {
        let unusable = |error: Error| BuildError::CaFile { problem: error.to_string() };
        roots.add(certificate.clone()).map_err(unusable)?;
    }
    if trusted.is_empty() {
        return Ok(builder.with_root_certificates(roots).with_no_client_auth());
    }
    let authorities = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider))
        .build()
        .map_err(|error| BuildError::CaFile { problem: error.to_string() })?;
    let accepted = Accepted::Known { authorities, trusted };
    let verifier = Arc::new(Verifier { provider, accepted });
    Ok(builder.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth())
}

/// Reads the certificates of a file: PEM in any encoding, or one certificate in DER as Windows exports it.
fn read_certificates(file: &[u8]) -> Result<Vec<CertificateDer<'static>>, BuildError> {
    // A sequence with a length of several bytes.
    if matches!(file, [0x30, 0x81..=0x84, ..]) {
        return Ok(vec![CertificateDer::from(file.to_vec())]);
    }
    let text = encoding_rs::UTF_8.decode(file).0;
    let certificates = CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<Vec<_>, _>>();
    match certificates {
        Ok(certificates) if certificates.is_empty() => {
            Err(BuildError::CaFile { problem: "it contains no certificate".to_owned() })
        }
        Ok(certificates) => Ok(certificates),
        Err(error) => Err(BuildError::CaFile { problem: error.to_string() }),
    }
}

/// Checks the server's certificate by rules of its own. Signatures of the handshake are always checked.
#[derive(Debug)]
struct Verifier {
    provider: Arc<CryptoProvider>,
    accepted: Accepted,
}

#[derive(Debug)]
enum Accepted {
    /// Every certificate.
    Any,
    /// Certificates of known authorities, and the server's own certificate if the file of authorities has it.
    ///
    /// curl accepts that too. webpki refuses it if its authority is unknown, or if it says itself that it is an authority,
    /// as `openssl req -x509` writes it.
    Known { authorities: Arc<WebPkiServerVerifier>, trusted: Vec<CertificateDer<'static>> },
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        shown: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let Accepted::Known { authorities, trusted } = &self.accepted else {
            return Ok(ServerCertVerified::assertion());
        };
        let checked = authorities.verify_server_cert(shown, intermediates, name, ocsp_response, now);
        if !trusted.iter().any(|trusted| trusted == shown) {
            return checked;
        }
        // webpki checks the dates before it reports these problems.
        let is_only_unknown = match &checked {
            Err(Error::InvalidCertificate(CertificateError::UnknownIssuer)) => true,
            Err(Error::InvalidCertificate(CertificateError::Other(other))) => {
                matches!(other.0.downcast_ref(), Some(webpki::Error::CaUsedAsEndEntity))
            }
            _ => false,
        };
        let checked = match is_only_unknown {
            true => verify_server_name(&ParsedCertificate::try_from(shown)?, name)
                .map(|()| ServerCertVerified::assertion()),
            false => checked,
        };
        match checked {
            // A certificate without names can only be that of the server that it was copied from.
            Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext {
                presented, ..
            })) if presented.is_empty() => Ok(ServerCertVerified::assertion()),
            checked => checked,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        rustls::crypto::verify_tls12_signature(message, certificate, signature, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        rustls::crypto::verify_tls13_signature(message, certificate, signature, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}
