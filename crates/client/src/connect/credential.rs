//! One credential, from any source.

use std::sync::Arc;

use hyper::header::{HeaderValue, InvalidHeaderValue};
use jiff::Timestamp;
use rustls::sign::CertifiedKey;

/// What a request shows to prove who sends it.
#[derive(Clone, Default)]
pub(super) struct Credential {
    pub(super) authorization: Option<HeaderValue>,
    pub(super) certificate: Option<Arc<CertifiedKey>>,
    pub(super) expires: Option<Timestamp>,
}

impl Credential {
    pub(super) fn is_current(&self) -> bool {
        self.expires.is_none_or(|end| Timestamp::now() < end)
    }

    pub(super) fn has_certificate_of(&self, other: &Self) -> bool {
        let own_chain = self.certificate.as_ref().map(|key| &key.cert);
        let other_chain = other.certificate.as_ref().map(|key| &key.cert);
        own_chain == other_chain
    }
}

#[derive(Debug, thiserror::Error)]
#[error("the token has a line break or another control character")]
pub(crate) struct InvalidToken(#[from] InvalidHeaderValue);

/// A header that is never logged.
pub(crate) fn secret_header(value: &str) -> Result<HeaderValue, InvalidToken> {
    let mut header = HeaderValue::from_str(value.trim_end_matches(' '))?;
    header.set_sensitive(true);
    Ok(header)
}

pub(super) fn bearer(token: &str) -> Result<HeaderValue, InvalidToken> {
    secret_header(&format!("Bearer {token}"))
}
