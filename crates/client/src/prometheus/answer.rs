//! Reads the answer to an instant query.

use std::borrow::Cow;
use std::collections::BTreeMap;

use hyper::Response;
use hyper::body::Bytes;
use hyper::header::LOCATION;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use zonewise_hints::cluster::usage::byte_rates::MAX_RATE;

use super::problem::Problem;
use super::query::Subject;
use crate::api::ApiError;

/// The labels of a series.
#[derive(Deserialize, Default)]
pub(crate) struct Labels<'a>(#[serde(borrow)] BTreeMap<Text<'a>, Text<'a>>);

/// serde borrows a `Cow` only if it is a field.
#[derive(Deserialize, PartialEq, Eq, PartialOrd, Ord)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

impl Labels<'_> {
    /// As in PromQL, a missing label is empty.
    pub(crate) fn get(&self, name: &str) -> &str {
        let mut labels = self.0.iter();
        let label = labels.find(|(key, _)| key.0 == name);
        label.map_or("", |(_, value)| &value.0)
    }

    fn names(&self) -> Vec<String> {
        let names = self.0.keys().filter(|name| name.0 != "__name__");
        names.map(|name| name.0.to_string()).collect()
    }
}

/// The API's envelope, or the `Status` of an API server that could not forward the query.
#[derive(Deserialize, Default)]
#[serde(default, rename_all = "camelCase")]
struct Envelope<'a> {
    status: String,
    #[serde(borrow)]
    data: Option<Data<'a>>,
    error: String,
    warnings: Option<Vec<String>>,
    /// From a VictoriaMetrics cluster.
    is_partial: bool,
    kind: String,
    reason: String,
    message: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Data<'a> {
    #[serde(default)]
    result_type: String,
    #[serde(borrow)]
    result: Option<Vec<&'a RawValue>>,
}

#[derive(Deserialize)]
struct Series<'a> {
    #[serde(borrow, default)]
    metric: Labels<'a>,
    /// A native histogram has none.
    #[serde(borrow)]
    value: Option<(IgnoredAny, Text<'a>)>,
}

/// Calls `each` for the usable series, and returns warnings. Calls `lost` for each series without a usable value, and
/// with `None` if any series may be missing.
pub(super) fn read(
    response: &Response<Bytes>,
    subject: Subject,
    required: &[&str],
    mut each: impl FnMut(&Labels<'_>, f64),
    mut lost: impl FnMut(Option<&Labels<'_>>),
) -> Result<Vec<Problem>, Problem> {
    let envelope = serde_json::from_slice::<Envelope<'_>>(response.body());
    let envelope = match envelope {
        Ok(envelope) if envelope.status == "success" && response.status().is_success() => envelope,
        envelope => return Err(refusal(response, envelope.unwrap_or_default())),
    };

    let mut warnings = Vec::new();
    if let Some(warning) = partial(&envelope) {
        warnings.push(warning);
        lost(None);
    }
    let data = envelope.data.ok_or(Problem::NotTheApi)?;
    if data.result_type != "vector" {
        return Err(Problem::NotAVector(data.result_type));
    }

    let lowest = match subject {
        Subject::Bytes | Subject::Peaks => 0.0,
        Subject::Savings => -MAX_RATE,
    };
    let all = data.result.unwrap_or_default();
    let mut unlabelled = Skipped::default();
    let mut invalid = Skipped::default();
    for series in &all {
        let series: Series<'_> =
            serde_json::from_str(series.get()).map_err(|_| Problem::NotTheApi)?;
        let text: &str = match &series.value {
            Some((_, text)) => &text.0,
            None => "a histogram",
        };
        let lacks_label = required
            .iter()
            .any(|name| series.metric.get(name).is_empty());
        if lacks_label {
            unlabelled.add(|| series.metric.names());
        } else if let Ok(value) = text.parse::<f64>()
            && (lowest..=MAX_RATE).contains(&value)
        {
            // Adding zero turns -0 into 0.
            each(&series.metric, value + 0.0);
        } else {
            lost(Some(&series.metric));
            invalid.add(|| text.to_owned());
        }
    }

    let total = all.len();
    let usable = total - unlabelled.count - invalid.count;
    // Missing labels are reported last, so that they become the error if no series is usable.
    if let Some(example) = invalid.first {
        warnings.push(Problem::Values {
            count: invalid.count,
            total,
            example,
        });
    }
    if let Some(found) = unlabelled.first {
        warnings.push(Problem::Labels {
            count: unlabelled.count,
            total,
            required: required.iter().map(|&name| name.to_owned()).collect(),
            found,
        });
    }
    // Without any usable series, the last warning becomes the error.
    if usable == 0 {
        return Err(warnings.pop().unwrap_or(Problem::Empty));
    }
    Ok(warnings)
}

/// The series that are left out for one reason.
#[derive(Default)]
struct Skipped<T> {
    count: usize,
    first: Option<T>,
}

impl<T> Skipped<T> {
    fn add(&mut self, example: impl FnOnce() -> T) {
        self.count += 1;
        self.first.get_or_insert_with(example);
    }
}

/// Thanos and Prometheus' remote read report a missing store as a warning. Some versions put hints on style there too,
/// and only their text tells the two apart.
fn partial(envelope: &Envelope<'_>) -> Option<Problem> {
    let mut warnings = envelope.warnings.iter().flatten();
    if let Some(warning) = warnings.find(|text| !text.starts_with("PromQL info:")) {
        return Some(Problem::Partial(warning.clone()));
    }
    if envelope.is_partial {
        return Some(Problem::Partial("a storage node did not answer".to_owned()));
    }
    None
}

/// Parts of the errors of Prometheus, Thanos, Mimir, Cortex and VictoriaMetrics. They have no status code in common
/// for a timeout or a limit, so their text is the only signal.
const TIMEOUTS: [&str; 4] = [
    "timed out",
    "deadline exceeded",
    "timeout exceeded",
    "maxQueryDuration",
];
const LIMITS: [&str; 11] = [
    "too many samples",
    "too many series",
    "violated (got",
    "query hit the",
    "time range exceeds the limit",
    "exceeded series limit",
    "exceeded chunks limit",
    "exceeded bytes limit",
    "err-mimir-max-",
    "-search.max",
    "not enough memory",
];

/// Classifies an answer that has no data.
fn refusal(response: &Response<Bytes>, envelope: Envelope<'_>) -> Problem {
    let status = response.status();
    if envelope.kind == "Status" {
        let error = ApiError::of_status(status.as_u16(), &envelope.reason, &envelope.message);
        return Problem::ApiServer(error);
    }
    let body = String::from_utf8_lossy(response.body());
    let is_page = body
        .trim_start_matches(['\u{feff}', ' ', '\t', '\r', '\n'])
        .starts_with('<');
    let is_from_api = envelope.status == "error";
    let text = match (is_from_api, is_page) {
        (true, _) => envelope.error,
        (false, true) => String::new(),
        (false, false) => body.trim().to_owned(),
    };

    let mentions = |parts: &[&str]| parts.iter().any(|part| text.contains(part));
    match status.as_u16() {
        401 | 403 => Problem::Refused(status),
        300..400 => {
            let location = response
                .headers()
                .get(LOCATION)
                .and_then(|value| value.to_str().ok());
            Problem::Redirect(location.unwrap_or_default().to_owned())
        }
        200..300 if is_page => Problem::Page,
        200..300 if !is_from_api => Problem::NotTheApi,
        404 | 405 => Problem::NoSuchPath(status),
        414 | 431 => Problem::QueryTooLong,
        // Go and nginx answer plain HTTP on a TLS port with these words, and with no code of their own.
        400 if body.contains("HTTP request") && body.contains("HTTPS") => Problem::ExpectsTls,
        // VictoriaMetrics answers an unknown path with 400.
        400 if mentions(&[
            "unsupported path",
            "unsupported URL format",
            "cannot parse path",
        ]) =>
        {
            Problem::NoSuchPath(status)
        }
        408 | 429 | 504 => Problem::Overloaded(status, text),
        _ if mentions(&TIMEOUTS) => Problem::Overloaded(status, text),
        _ if mentions(&LIMITS) => Problem::Limit(text),
        400 | 422 if is_from_api => Problem::BadQuery(text),
        _ => Problem::Status(status, text),
    }
}
