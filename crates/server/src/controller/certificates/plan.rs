//! Plans changes to the Secret that holds the certificates. Reads no clock and makes no API calls.
//!
//! A CA is rotated in two steps:
//!
//! 1. The next CA is created and added to the bundle. It signs nothing yet.
//! 2. The next CA starts to sign once the webhook configurations have trusted it for the
//!    [overlap period](CertificateRules::overlap).
//!
//! The previous CA stays in the bundle until the following rotation, so it outlasts every certificate that it signed.
//! API servers therefore still trust a replica that has not read the Secret for a long time.

use time::OffsetDateTime;

use super::contents::{Ca, Contents, ServerCertificate};
use super::rules::CertificateRules;
use super::state::LastGoodBundle;
use zonewise_client::certs::read::{self, Certificate};
use zonewise_client::certs::trust::TrustError;
use zonewise_client::certs::{self, Signer, Validity};

/// The limit for CAs in the bundle, not counting the signing and the next CA.
const MAX_OTHER_CAS: usize = 4;

/// The inputs of a plan besides the Secret and the rules.
#[derive(Debug, Clone, Copy)]
pub struct RenewalContext<'a> {
    pub now: OffsetDateTime,
    /// Whether all webhook configurations have trusted the next CA for the overlap period.
    pub next_is_trusted: bool,
    /// Replicas may still serve certificates from these CAs.
    pub last_good: &'a LastGoodBundle,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificatePlan {
    pub ca: CaStep,
    /// The reason to renew the server certificate, if any.
    pub server: Option<&'static str>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CaStep {
    /// Only prune the bundle.
    Keep,
    /// No CA is usable: create one and sign with it at once.
    Bootstrap,
    /// Create the next CA and add it to the bundle.
    CreateNext,
    /// Make the next CA the signing CA.
    PromoteNext,
}

/// Decides the next step of the CA rotation, and whether to renew the server certificate.
pub fn plan(
    contents: &Contents,
    rules: &CertificateRules,
    context: &RenewalContext<'_>,
) -> CertificatePlan {
    let now = context.now;
    let usable = |ca: &Option<Ca>| {
        ca.as_ref()
            .is_some_and(|ca| may_sign(ca, contents, rules, now))
    };
    let is_signing_usable = usable(&contents.signing);
    let is_next_usable = usable(&contents.next);
    let ca = match (is_signing_usable, is_next_usable) {
        (false, false) => CaStep::Bootstrap,
        // Nothing else can sign, so the next CA does not wait for the overlap period.
        (false, true) => CaStep::PromoteNext,
        (true, true) if context.next_is_trusted => CaStep::PromoteNext,
        (true, false) if is_due(contents.signing.as_ref(), rules, now) => CaStep::CreateNext,
        _ => CaStep::Keep,
    };

    let server = match ca {
        CaStep::Bootstrap | CaStep::PromoteNext => Some("its CA is new"),
        CaStep::Keep | CaStep::CreateNext => renewal_reason(contents, rules, now),
    };
    CertificatePlan { ca, server }
}

/// Whether API servers accept certificates from `ca`. A user's own CA may have name constraints, so this function
/// verifies a real certificate: the current one, or else a test certificate.
fn may_sign(ca: &Ca, contents: &Contents, rules: &CertificateRules, now: OffsetDateTime) -> bool {
    if !ca.is_valid(now) {
        return false;
    }
    if let Some(server) = &contents.server
        && server.is_usable(ca, rules, now)
    {
        return true;
    }
    sign_server(ca, rules, now).is_ok()
}

fn expires_soon(until: OffsetDateTime, lifetime: time::Duration, now: OffsetDateTime) -> bool {
    until - now <= CertificateRules::renew_before(lifetime)
}

fn lasts_too_long(until: OffsetDateTime, lifetime: time::Duration, now: OffsetDateTime) -> bool {
    until - now > CertificateRules::max_remaining(lifetime)
}

/// Whether the CA needs a successor.
fn is_due(ca: Option<&Ca>, rules: &CertificateRules, now: OffsetDateTime) -> bool {
    let Some(ca) = ca else {
        return false;
    };
    let until = ca.certificate.validity.until;
    let lifetime = rules.ca_lifetime();
    expires_soon(until, lifetime, now) || lasts_too_long(until, lifetime, now)
}

/// Why the server certificate must be renewed under the present signing CA. `None` if it can stay.
fn renewal_reason(
    contents: &Contents,
    rules: &CertificateRules,
    now: OffsetDateTime,
) -> Option<&'static str> {
    let ca = contents.signing.as_ref()?;
    let Some(server) = &contents.server else {
        return Some("it is missing or does not match its key");
    };
    if !server.is_usable(ca, rules, now) {
        return Some("it is not valid now, or has the wrong CA or names");
    }

    let until = server.leaf.validity.until;
    let lifetime = rules.lifetime();
    if lasts_too_long(until, lifetime, now) {
        return Some("its lifetime is too long");
    }

    // A certificate can't outlive its CA. To avoid a renewal loop, renew only if the new certificate expires
    // substantially later.
    let longest = server_validity(ca, rules, now).until;
    let is_worthwhile = longest - until > lifetime / 6;
    if expires_soon(until, lifetime, now) && is_worthwhile {
        return Some("it expires soon");
    }
    None
}

fn server_validity(ca: &Ca, rules: &CertificateRules, now: OffsetDateTime) -> Validity {
    Validity::issued_at(now, rules.lifetime()).within(ca.certificate.validity)
}

/// Why a certificate can't be issued.
#[derive(Debug, thiserror::Error)]
pub enum IssueError {
    #[error("there is no signing CA")]
    NoCa,
    #[error(transparent)]
    Signing(#[from] rcgen::Error),
    #[error("the new {0} can't be parsed")]
    Unreadable(&'static str),
    #[error("it fails verification by its CA: {0}")]
    Untrusted(#[from] TrustError),
}

/// Applies `plan` and returns the new contents.
///
/// # Errors
/// If a certificate can't be issued, for example for an invalid name.
pub fn apply(
    plan: &CertificatePlan,
    contents: &Contents,
    rules: &CertificateRules,
    context: &RenewalContext<'_>,
) -> Result<Contents, IssueError> {
    let now = context.now;
    let mut after = contents.clone();
    // A next CA that can't sign is dropped, so that it is never promoted.
    after
        .next
        .take_if(|next| !may_sign(next, contents, rules, now));

    match plan.ca {
        CaStep::Keep => {}
        CaStep::Bootstrap => {
            let ca = make_ca(rules, now)?;
            after.bundle.insert(0, ca.certificate.clone());
            after.signing = Some(ca);
            after.next = None;
            // Replicas may still serve certificates from the earlier CAs, so those stay trusted.
            after.add_cas(context.last_good.bundle());
        }
        CaStep::CreateNext => {
            let ca = make_ca(rules, now)?;
            after.bundle.insert(0, ca.certificate.clone());
            after.next = Some(ca);
        }
        CaStep::PromoteNext => {
            // After a full overlap period, only the outgoing and the incoming CA are needed. A promotion without one
            // removes no CA, because replicas may still serve certificates from any of them.
            if context.next_is_trusted {
                let is_ca = |ca: &Option<Ca>, certificate: &Certificate| {
                    ca.as_ref().is_some_and(|ca| ca.certificate == *certificate)
                };
                after
                    .bundle
                    .retain(|ca| is_ca(&contents.signing, ca) || is_ca(&after.next, ca));
            }
            after.signing = after.next.take();
        }
    }

    let mut after = context.last_good.added_to(&after, now);
    prune_bundle(&mut after, now);
    if plan.server.is_some() {
        let ca = after.signing.as_ref().ok_or(IssueError::NoCa)?;
        after.server = Some(sign_server(ca, rules, now)?);
    }
    Ok(after)
}

fn make_ca(rules: &CertificateRules, now: OffsetDateTime) -> Result<Ca, IssueError> {
    let pair = certs::make_ca(Validity::issued_at(now, rules.ca_lifetime()))?;
    let (made, _) = read::certificates(pair.certificate.as_bytes());
    Ca::find(&made, pair.key.as_bytes()).ok_or(IssueError::Unreadable("CA"))
}

/// Issues a server certificate and verifies it. An invalid one would be reissued in every reconciliation.
fn sign_server(
    ca: &Ca,
    rules: &CertificateRules,
    now: OffsetDateTime,
) -> Result<ServerCertificate, IssueError> {
    let signer = Signer::from_der(&ca.certificate.der, &ca.key)?;
    let pair = certs::sign_server(&signer, rules.names(), server_validity(ca, rules, now))?;
    let server = ServerCertificate::read(pair.certificate.as_bytes(), pair.key.as_bytes())
        .ok_or(IssueError::Unreadable("certificate"))?;
    server.check(&ca.certificate, rules, now)?;
    Ok(server)
}

/// Removes duplicates, expired CAs and CAs beyond [`MAX_OTHER_CAS`]. The signing and the next CA always stay.
fn prune_bundle(contents: &mut Contents, now: OffsetDateTime) {
    let mut kept = Vec::new();
    let mut others = 0;
    for certificate in std::mem::take(&mut contents.bundle) {
        if kept.contains(&certificate) {
            continue;
        }
        if contents.is_own(&certificate) {
            kept.push(certificate);
        } else if !certificate.is_expired(now) && others < MAX_OTHER_CAS {
            others += 1;
            kept.push(certificate);
        }
    }
    contents.bundle = kept;
}

#[cfg(test)]
mod tests;
