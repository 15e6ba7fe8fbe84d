//! `/api/v1/services`: filters, order and pages.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::value::{RawValue, to_raw_value};
use zonewise_client::status_api::list::{Detail, MAX_LIMIT, RowState, ServicePage, StateCount};
use zonewise_hints::cluster::facts::data_plane::{DataPlane, IgnoringNodes, Requirement};
use zonewise_hints::cluster::parse::selector::Selector;
use zonewise_report::{Category, Filter, GainKind, NetState, ServiceRow, Sort, Totals};

use super::response::{HttpError, JsonResult, json};
use super::savings;
use super::state::StatusState;

const DEFAULT_LIMIT: usize = 100;

/// If its rows need planning, a page ends early once it exceeds either limit.
const MAX_PAGE_TIME: Duration = Duration::from_secs(2);
const MAX_PAGE_BYTES: usize = 1 << 20;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "independent parameters")]
pub(super) struct ListQuery {
    namespace: String,
    names: String,
    search: String,
    label_selector: String,
    problems: bool,
    category: Option<Category>,
    needed_help: bool,
    unprotected: bool,
    borrowing: bool,
    lent_pods: bool,
    saving: Option<GainKind>,
    sort: Sort,
    reverse: bool,
    limit: Option<usize>,
    offset: usize,
    after: String,
    detail: Detail,
    ignoring_nodes: IgnoringNodes,
    requirement: Requirement,
    drops_lent_pods: bool,
}

impl ListQuery {
    pub(super) fn is_costly(&self) -> bool {
        self.detail != Detail::Rows || self.has_data_plane() || self.saving.is_some()
    }

    fn data_plane(&self) -> DataPlane {
        DataPlane {
            ignoring: self.ignoring_nodes,
            requirement: self.requirement,
            drops_lent_pods: self.drops_lent_pods,
        }
    }

    /// The index knows no data plane, so its rows can then neither answer nor select.
    fn has_data_plane(&self) -> bool {
        self.data_plane() != DataPlane::default()
    }

    pub(super) fn respond(&self, state: &StatusState) -> JsonResult {
        let filter = self.filter()?;
        let limit = self.limit()?;
        if self.problems && self.has_data_plane() {
            return Err(HttpError::bad_request("a data plane excludes problems"));
        }
        if self.category.is_some() && self.has_data_plane() {
            return Err(HttpError::bad_request("a data plane excludes category"));
        }
        let index = state.synced_index()?;

        let mut selected: Vec<_> = index.services.iter().collect();
        let mut needs = BTreeMap::new();
        if self.needed_help {
            // An empty list would say that no Service needed help.
            let Some(known) = state.controller.loads.needed_help() else {
                return Err(HttpError::bad_request(
                    "only a leader that measures load knows which Services had busy pods",
                ));
            };
            needs = known;
            selected.retain(|service| needs.contains_key(&service.name));
        }
        if self.unprotected {
            selected.retain(|service| {
                service.net().map(|net| net.state) == Some(NetState::Unprotected)
            });
        }
        if self.borrowing {
            selected.retain(|service| service.borrowed_pods().is_some());
        }
        if self.lent_pods {
            selected.retain(|service| service.has_lent_pods);
        }
        let mut generation = index.generation;
        if let Some(kind) = self.saving {
            let savings = savings::answer(state)?;
            selected.retain(|service| savings.report.counts(kind, &service.name));
            generation = generation.min(savings.generation);
        }
        selected.retain(|service| filter.selects(&state.cluster, &service.name));
        let rows = selected.into_iter().flat_map(|service| &service.rows);
        let mut rows: Vec<&ServiceRow> = rows.filter(|row| filter.keeps(row)).collect();
        if let Some(category) = self.category {
            rows.retain(|row| row.category == category);
        }
        rows.sort_by(|a, b| self.sort.compare(a, b));
        if self.reverse {
            rows.reverse();
        }

        // The index has the totals of all rows, so only a subset needs its own.
        let all_rows: usize = index
            .services
            .iter()
            .map(|service| service.rows.len())
            .sum();
        let is_all = rows.len() == all_rows;
        let mut page = ServicePage {
            generation,
            total: rows.len(),
            totals: if is_all {
                index.totals.clone()
            } else {
                Totals::of(rows.iter().copied())
            },
            states: states(&rows),
            next: None,
            services: Vec::new(),
        };

        let began = Instant::now();
        let mut bytes = 0;
        for (number, row) in rows.iter().enumerate().skip(self.start(&rows)?) {
            let need = needs.get(row.key().as_str()).copied();
            if let Some(entry) = self.entry(state, row, need)? {
                bytes += entry.get().len();
                page.services.push(entry);
            }
            // The limits are checked after the entry is added, so every page makes progress.
            let is_spent =
                self.is_costly() && (bytes > MAX_PAGE_BYTES || began.elapsed() > MAX_PAGE_TIME);
            if is_spent || page.services.len() == limit {
                if number + 1 < rows.len() {
                    page.next = Some(position(row).join("/"));
                }
                break;
            }
        }
        Ok(json(page))
    }

    /// An empty parameter filters nothing.
    fn filter(&self) -> Result<Filter, HttpError> {
        let given = |text: &str| match text {
            "" => None,
            text => Some(text.to_owned()),
        };
        let mut selector = None;
        if !self.label_selector.is_empty() {
            let parsed = Selector::parse(&self.label_selector)
                .map_err(|error| HttpError::bad_request(format!("labelSelector: {error}")))?;
            selector = Some(parsed);
        }
        Ok(Filter {
            namespace: given(&self.namespace),
            names: self.names.split(',').filter_map(given).collect(),
            text: given(self.search.trim()),
            selector,
            problems: self.problems,
        })
    }

    fn limit(&self) -> Result<usize, HttpError> {
        match self.limit.unwrap_or(DEFAULT_LIMIT) {
            limit @ 1..=MAX_LIMIT => Ok(limit),
            _ => Err(HttpError::bad_request(format!(
                "limit must be between 1 and {MAX_LIMIT}"
            ))),
        }
    }

    /// The index of the page's first row.
    fn start(&self, rows: &[&ServiceRow]) -> Result<usize, HttpError> {
        if self.after.is_empty() {
            return Ok(self.offset);
        }
        // `after` is a name, so it marks a position only in ascending order by name.
        if self.sort != Sort::Name || self.reverse || self.offset > 0 {
            return Err(HttpError::bad_request(
                "after needs sort=name, without reverse and offset",
            ));
        }
        // The parts are compared one by one, because as whole strings, `a-b/web` would sort before `a/web`.
        Ok(rows.partition_point(|row| position(row).into_iter().le(self.after.split('/'))))
    }

    /// `None` if the row no longer exists. `need` is when the Service last needed help, if the query asks for that.
    fn entry(
        &self,
        state: &StatusState,
        row: &ServiceRow,
        need: Option<Timestamp>,
    ) -> Result<Option<Box<RawValue>>, HttpError> {
        let is_wanted = |fresh: &ServiceRow| fresh.address_type == row.address_type;
        let inputs = || state.inputs_for(self.data_plane());
        let entry = match self.detail {
            Detail::Full => {
                let records = inputs().records(&row.key())?;
                records
                    .iter()
                    .find(|it| is_wanted(&it.row))
                    .map(to_raw_value)
            }
            Detail::Fallbacks => inputs().fallback(&row.key()).map(|it| to_raw_value(&it)),
            Detail::Rows if self.has_data_plane() => {
                let rows = inputs().rows(&row.key());
                let fresh = rows.iter().find(|it| is_wanted(it));
                fresh.map(|it| row_entry(it, need))
            }
            Detail::Rows => Some(row_entry(row, need)),
        };
        entry.transpose().map_err(HttpError::internal)
    }
}

fn states(rows: &[&ServiceRow]) -> Vec<StateCount> {
    let mut counts = BTreeMap::new();
    for row in rows {
        *counts.entry(RowState::of(row)).or_default() += 1;
    }
    let counts = counts.into_iter();
    counts
        .map(|(state, rows)| StateCount { state, rows })
        .collect()
}

/// A Service that needed help may be healthy now, so its row says why it is listed.
fn row_entry(row: &ServiceRow, need: Option<Timestamp>) -> serde_json::Result<Box<RawValue>> {
    let Some(time) = need else {
        return to_raw_value(row);
    };
    let mut noted = row.clone();
    let details = Arc::make_mut(&mut noted.details);
    details.why = format!("last had busy pods or a rescue at {time}");
    if !row.why.is_empty() {
        details.why.push_str("; ");
        details.why.push_str(&row.why);
    }
    to_raw_value(&noted)
}

/// The key of [`Sort::Name`].
fn position(row: &ServiceRow) -> [&str; 3] {
    [&row.namespace, &row.name, &row.address_type]
}
