//! Instant queries to Prometheus, or to a store with its API: Thanos, Mimir or VictoriaMetrics.
//!
//! | file | rule |
//! |---|---|
//! | `address` | where the API is: at a URL, or behind the API server's service proxy |
//! | `access` | headers and credentials |
//! | `query` | label matchers, and how they enter a query |
//! | `lookback` | how far into the past a query reads |
//! | `answer` | which series of an answer count, and what a refusal means |
//! | `problem` | the cause and the remedy of each failure |
//! | `traffic`, `cadvisor` | bytes a second, from the operator's query or from the pods' counters |
//! | `counters` | the PromQL for those counters |
//! | `average` | who gets the bytes of pods that have ended |
//! | `starts` | what is left of a young workload's bytes without its downloads |
//! | `peaks` | the daily peaks of each workload's CPU |
//! | `savings` | what zonewise has saved, from its own metrics |
//! | `load_query` | samples of the pods' load, from the operator's query |
//!
//! No message of these modules quotes a credential.

pub mod access;
pub mod address;
mod answer;
mod average;
mod cadvisor;
mod counters;
pub mod load_query;
mod lookback;
pub mod peaks;
mod problem;
pub mod query;
pub mod savings;
mod starts;
pub mod traffic;

use std::time::Duration;

use futures::FutureExt as _;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use hyper::body::Bytes;
use hyper::{HeaderMap, Request, Response};
use kube::client::Body;
use tower::BoxError;
use zonewise_hints::words::with_causes;

use self::access::Access;
use self::address::Address;
pub(crate) use self::answer::Labels;
pub(crate) use self::counters::NODE_INTERFACES;
use self::problem::Problem;
use self::query::Query;
use crate::api::ApiError;
use crate::connect::web::{self, Content, WebError};
use crate::samples::source::SourceError;

/// A client. Each query reads the files of [`Access`] again and opens its own connection.
#[derive(Clone)]
pub struct Prometheus {
    pub address: Address,
    /// The API server whose service proxy leads to the address. `None` for a URL.
    pub api_server: Option<kube::Client>,
    pub access: Access,
    pub timeout: Duration,
    /// The limit applies after decompression.
    pub max_response_bytes: usize,
}

impl Prometheus {
    /// Where the queries go, without credentials.
    pub(crate) fn address(&self) -> &str {
        self.address.shown()
    }

    /// Calls `each` for the series that have the `required` labels and a value that is finite and not negative.
    ///
    /// Returns what the answer lacks, as warnings. An answer without any such series is an error.
    /// Also calls `lost`, as [`answer::read`] does.
    async fn query(
        &self,
        query: &Query,
        required: &[&str],
        each: impl FnMut(&Labels<'_>, f64) + Send,
        lost: impl FnMut(Option<&Labels<'_>>) + Send,
    ) -> Result<Vec<SourceError>, SourceError> {
        let warnings = self.ask(query, None, required, each, lost).await?;
        warnings.ok_or_else(|| self.explain(&Problem::Empty, query))
    }

    /// `time` counts seconds since 1970, and defaults to the server's clock. Returns `None` for an empty answer.
    async fn query_at(
        &self,
        query: &Query,
        time: Option<f64>,
        required: &[&str],
        each: impl FnMut(&Labels<'_>, f64) + Send,
    ) -> Result<Option<Vec<SourceError>>, SourceError> {
        self.ask(query, time, required, each, |_| {}).await
    }

    /// Sends one query and returns its warnings, or `None` for an empty answer. No message repeats a credential.
    async fn ask(
        &self,
        query: &Query,
        time: Option<f64>,
        required: &[&str],
        each: impl FnMut(&Labels<'_>, f64) + Send,
        lost: impl FnMut(Option<&Labels<'_>>) + Send,
    ) -> Result<Option<Vec<SourceError>>, SourceError> {
        let headers = self.access.headers();
        let (headers, mut secrets) = headers.map_err(|problem| self.explain(&problem, query))?;
        secrets.extend(self.address.secrets());
        let explain = |problem: &Problem| problem.explain(self, query, &secrets);

        let response = tokio::time::timeout(self.timeout, self.get(query, time, headers)).await;
        let warnings = match response {
            Ok(Ok(response)) => answer::read(&response, query.subject, required, each, lost),
            Ok(Err(problem)) => Err(problem),
            Err(_) => Err(Problem::Timeout),
        };
        match warnings {
            Ok(warnings) => Ok(Some(warnings.iter().map(explain).collect())),
            Err(Problem::Empty) => Ok(None),
            Err(problem) => Err(explain(&problem)),
        }
    }

    fn explain(&self, problem: &Problem, query: &Query) -> SourceError {
        problem.explain(self, query, &[])
    }

    /// Uses GET, because POST through the service proxy needs one more permission.
    async fn get(
        &self,
        query: &Query,
        time: Option<f64>,
        headers: HeaderMap,
    ) -> Result<Response<Bytes>, Problem> {
        // With a timeout of its own, the server stops working when the client stops waiting.
        // The added second makes up for the fraction that `as_secs` drops, so the server does not give up first.
        let timeout = format!("{}", self.timeout.as_secs() + 1);
        let time = time.map(|time| format!("{time:.3}"));
        let mut parameters = vec![("query", query.text()), ("timeout", &*timeout)];
        if let Some(time) = &time {
            parameters.push(("time", time));
        }
        let request = Request::get(self.address.with(parameters)).body(Body::empty());
        // The address has been checked and the parameters are encoded, so only the length can be wrong.
        let mut request = request.map_err(|_| Problem::QueryTooLong)?;
        *request.headers_mut() = headers;

        let (head, body) = self.send(request).await?.into_parts();
        // Without the box, rustc can't prove that this future is `Send`.
        let body = Limited::new(body, self.max_response_bytes)
            .collect()
            .boxed();
        let body = body.await;
        let body = body.map_err(|error| match error.downcast_ref() {
            Some(LengthLimitError { .. }) => Problem::TooLarge,
            None => Problem::Web(WebError::Connection(with_causes(&*error))),
        })?;
        Ok(Response::from_parts(head, body.to_bytes()))
    }

    async fn send(&self, request: Request<Body>) -> Result<Response<Content>, Problem> {
        let Some(api_server) = &self.api_server else {
            let authority = self.access.authority()?;
            let response = web::send(request, authority.as_deref()).await;
            return response.map_err(Problem::Web);
        };
        let response = api_server.send(request).await;
        let response = response.map_err(|error| Problem::ApiServer(ApiError::from(error)))?;
        Ok(response.map(|body| body.map_err(BoxError::from).boxed_unsync()))
    }
}
