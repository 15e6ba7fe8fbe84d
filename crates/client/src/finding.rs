//! What a look at the cluster has found, and how to fix it. `check` prints findings, and reports
//! warn with those about the data plane.

use std::fmt::Display;

use serde::Serialize;

use crate::api::ApiError;

#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, strum::Display,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Status {
    #[default]
    Ok,
    /// zonewise has no effect or may soon stop working, or the check lacks a permission.
    Warning,
    /// zonewise does not work, or may block writes.
    Failure,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Finding {
    pub status: Status,
    pub message: String,
    /// How to fix the problem. `None` if the status is ok.
    pub advice: Option<String>,
    /// Every Service that the advice is for, if a script is likely to apply it. Texts name only the first few.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub services: Vec<String>,
    #[serde(skip)]
    pub outage: Option<Outage>,
    /// Whether the check lacks a fact without which the command must not report success.
    #[serde(skip)]
    pub is_inconclusive: bool,
}

/// What a finding has to do with an installation that does not run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outage {
    /// The API server has no webhook of zonewise, as in mode Off and after an uninstall.
    NoWebhook,
    /// The webhook's Service has no ready endpoint.
    NoReadyPod,
    /// A problem that is to be expected without a ready pod, in a few words.
    Symptom(&'static str),
    /// A symptom that the failure for the missing pod names.
    Reported,
}

pub fn ok(message: impl Into<String>) -> Finding {
    Finding {
        status: Status::Ok,
        message: message.into(),
        ..Finding::default()
    }
}

pub fn warning(message: impl Into<String>, advice: impl Into<String>) -> Finding {
    Finding {
        status: Status::Warning,
        advice: Some(advice.into()),
        ..ok(message)
    }
}

pub fn failure(message: impl Into<String>, advice: impl Into<String>) -> Finding {
    Finding {
        status: Status::Failure,
        ..warning(message, advice)
    }
}

/// A warning that `--wait` retries, and with which the command exits with 2.
pub fn inconclusive(why: impl Display, advice: &str) -> Finding {
    Finding {
        is_inconclusive: true,
        ..warning(format!("not checked: {why}"), advice)
    }
}

pub fn failed_read(why: impl Display) -> Finding {
    inconclusive(
        why,
        "check your credentials and the API server's health, and run the check again",
    )
}

/// The finding for a failed read of `what`. `None` if it is only forbidden or absent, which the check can do without.
pub fn failed_optional_read(error: &ApiError, what: &str) -> Option<Finding> {
    match error {
        ApiError::NotFound(_) => None,
        _ if error.is_refusal() => None,
        _ => Some(failed_read(format!("can't read {what}: {error}"))),
    }
}

/// The warning for a check whose API call failed. `needs` describes the permission that the call requires.
pub fn not_checked(error: &ApiError, needs: &str) -> Finding {
    if let ApiError::Forbidden(_) = error {
        return warning(
            format!("not checked: needs permission to {needs}"),
            concat!(
                "grant it, or run the check as a user who has it: ",
                doc_url!("security.md#check-and-the-helm-test")
            ),
        );
    }
    if error.is_refusal() {
        return warning(
            format!("not checked: {error}"),
            "ask for access at the proxy before the API server",
        );
    }
    failed_read(error)
}

impl Finding {
    /// Adds that the optional read of `what` failed, unless this finding is inconclusive already.
    #[must_use]
    pub fn lacking(self, what: &str, error: Option<&ApiError>) -> Self {
        match error.and_then(|error| failed_optional_read(error, what)) {
            Some(unread) if !self.is_inconclusive => self.and(unread),
            _ => self,
        }
    }

    /// Prefixes the message with its subject.
    #[must_use]
    pub fn about(self, subject: &str) -> Self {
        let message = format!("{subject}: {}", self.message);
        Self { message, ..self }
    }

    /// Adds a remark that does not change the status.
    #[must_use]
    pub fn noting(self, remark: &str) -> Self {
        let message = format!("{}; {remark}", self.message);
        Self { message, ..self }
    }

    #[must_use]
    pub fn for_services(self, services: Vec<String>) -> Self {
        Self { services, ..self }
    }

    #[must_use]
    pub fn in_outage(self, outage: Outage) -> Self {
        let outage = Some(outage);
        Self { outage, ..self }
    }

    /// Merges two findings. Returns only `other` if this finding is ok.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        if self.status == Status::Ok {
            return other;
        }
        let advice = self.advice.into_iter().chain(other.advice);
        Self {
            status: self.status.max(other.status),
            message: format!("{}; {}", self.message, other.message),
            advice: Some(advice.collect::<Vec<_>>().join("; ")),
            services: [self.services, other.services].concat(),
            outage: None,
            is_inconclusive: self.is_inconclusive || other.is_inconclusive,
        }
    }
}
