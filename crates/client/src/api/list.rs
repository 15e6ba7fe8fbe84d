//! Lists objects page by page, like client-go's pager.

use std::collections::HashSet;
use std::fmt::Debug;

use kube::api::{ListParams, ObjectList};
use kube::{Api, Resource};
use serde::de::DeserializeOwned;

use super::{ApiError, GONE, PAGE_TIMEOUT, Progress, call_within, request_timeout_or};

/// Objects per page for commands, as in kubectl.
const PAGE_SIZE: u32 = 500;

/// A list in progress. After a failure, the next call asks for the same page.
#[derive(Debug)]
pub struct Pager {
    parameters: ListParams,
    has_expired: bool,
}

pub struct Page<K: Clone> {
    /// The list starts, or starts again, with this page.
    pub is_first: bool,
    pub is_last: bool,
    pub list: ObjectList<K>,
}

impl Pager {
    pub fn new(parameters: ListParams, page_size: u32) -> Self {
        Self {
            parameters: parameters.limit(page_size),
            has_expired: false,
        }
    }

    /// If the continue token has expired, the list starts again with pages of ten times the size. If it expires once
    /// more, the server is too slow for pages, and one request gets all. client-go does that at once, but such a response
    /// can exceed a replica's memory limit.
    pub async fn next<K: Resource + Clone + Debug + DeserializeOwned>(
        &mut self,
        api: &Api<K>,
    ) -> Result<Page<K>, ApiError> {
        loop {
            let is_first = self.parameters.continue_token.is_none();
            match call_within(request_timeout_or(PAGE_TIMEOUT), api.list(&self.parameters)).await {
                Err(ApiError::Status(GONE, _)) if !is_first => {
                    tracing::info!(
                        path = api.resource_url(),
                        "the continue token has expired; listing again"
                    );
                    self.parameters.limit = if self.has_expired {
                        None
                    } else {
                        self.parameters.limit.map(|limit| limit * 10)
                    };
                    self.parameters.continue_token = None;
                    self.has_expired = true;
                }
                Err(error) => return Err(error),
                Ok(mut list) => {
                    let token = list.metadata.continue_.take();
                    // An empty continue token also marks the last page.
                    let token = token.filter(|token| !token.is_empty());
                    let is_last = token.is_none();
                    self.parameters.continue_token = token;
                    return Ok(Page {
                        is_first,
                        is_last,
                        list,
                    });
                }
            }
        }
    }
}

/// Calls `each` once for every object of a list, even if the list has to start again. Shows progress on a terminal.
pub async fn for_each<K>(
    api: &Api<K>,
    parameters: ListParams,
    mut each: impl FnMut(K),
) -> Result<(), ApiError>
where
    K: Resource + Clone + Debug + DeserializeOwned,
{
    let plural = api.resource_url().rsplit('/').next().unwrap_or_default();
    let mut progress = Progress::start();
    let mut pager = Pager::new(parameters, PAGE_SIZE);
    // A list that starts again repeats objects. Their names are kept, so that `each` sees none twice.
    let mut seen = HashSet::new();
    let mut of_total = String::new();
    loop {
        let message = format!("listing {plural}: {}{of_total}", seen.len());
        let page = progress.during(pager.next(api), &message).await?;

        for object in page.list.items {
            let metadata = object.meta();
            let is_new = seen.insert((metadata.namespace.clone(), metadata.name.clone()));
            if is_new {
                each(object);
            }
        }
        if page.is_last {
            return Ok(());
        }
        if let Some(remaining) = page.list.metadata.remaining_item_count
            && let Ok(remaining) = usize::try_from(remaining)
        {
            of_total = format!(" of {}", seen.len() + remaining);
        }
    }
}
