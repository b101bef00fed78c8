//! Reads certificates and private keys.

use std::sync::Arc;

use flamestore_config::sections::{KeyPairSource, TextSource};
use flamestore_model::Fault;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{Error, InconsistentKeys};

use crate::cas::Cas;
use crate::expiry;
use crate::reloaded::{Inputs, invalid};

/// A certificate chain with its private key.
pub(crate) struct KeyPair {
    pub(crate) resolver: Arc<SingleCertAndKey>,
    /// The first end of a certificate in the chain, in seconds since the Unix epoch.
    pub(crate) expires: Option<i64>,
}

pub(crate) fn key_pair(
    inputs: &mut Inputs,
    source: &KeyPairSource,
    provider: &CryptoProvider,
) -> Result<KeyPair, Fault> {
    let chain = certificates(inputs, &source.certificate)?;
    let expires = chain.iter().filter_map(|certificate| expiry::not_after(certificate)).min();
    let pair =
        CertifiedKey::from_der(chain, private_key(inputs, &source.key)?, provider).map_err(|error| match error {
            Error::InconsistentKeys(InconsistentKeys::KeyMismatch) => {
                let certificate = &source.certificate.config_key;
                invalid(&source.key, format_args!("is not the key of the first certificate in {certificate}"))
            }
            Error::InvalidCertificate(_) => invalid(&source.certificate, format_args!("cannot be used: {error}")),
            _ => {
                invalid(&source.key, "has an unsupported key: use RSA with 2048 to 4096 bits, P-256, P-384 or Ed25519")
            }
        })?;
    Ok(KeyPair { resolver: Arc::new(pair.into()), expires })
}

pub(crate) fn cas(inputs: &mut Inputs, source: &TextSource) -> Result<Cas, Fault> {
    Cas::new(certificates(inputs, source)?).map_err(|error| invalid(source, format_args!("cannot be used: {error}")))
}

fn certificates(inputs: &mut Inputs, source: &TextSource) -> Result<Vec<CertificateDer<'static>>, Fault> {
    match CertificateDer::pem_slice_iter(text(inputs, source)?.as_bytes()).collect::<Result<Vec<_>, _>>() {
        Ok(found) if found.is_empty() => Err(invalid(source, "has no certificate in PEM format")),
        Ok(found) => Ok(found),
        Err(_) => Err(invalid(source, "has an incomplete or damaged PEM section")),
    }
}

fn private_key(inputs: &mut Inputs, source: &TextSource) -> Result<PrivateKeyDer<'static>, Fault> {
    let text = text(inputs, source)?;
    if text.contains("BEGIN ENCRYPTED") || text.contains("Proc-Type: 4,ENCRYPTED") {
        return Err(invalid(source, "has an encrypted key: decrypt it with `openssl pkey`"));
    }
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| invalid(source, "has no private key in PEM format"))
}

fn text(inputs: &mut Inputs, source: &TextSource) -> Result<String, Fault> {
    let lines = inputs.lines(source)?.join("\n");
    // Files without a final line break may have been concatenated.
    Ok(lines.replace("----------", "-----\n-----") + "\n")
}
