//! The status API: no URL causes a server error, and a list has the rows that its query selects.
#![cfg_attr(fuzzing, no_main)]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::Query;
use axum::http::{Request, Uri};
use serde_json::Value;
use tokio::runtime::{Builder, Runtime};
use tower::ServiceExt as _;
use zonewise_server::status::{Indexer, StatusState, router};
use zonewise_test_support::fuzz::cluster::{EXAMPLE, items};

const LIST: &str = "/api/v1/services";

static SERVER: LazyLock<(Runtime, Router)> = LazyLock::new(|| {
    let state = StatusState::new(EXAMPLE.clone(), Arc::default());
    let mut indexer = Indexer::new(state.clone());
    while indexer.step() {}
    let runtime = Builder::new_current_thread().enable_time().build();
    (runtime.expect("a runtime starts"), router(state))
});

static ALL: LazyLock<Value> = LazyLock::new(|| get(&Uri::from_static(LIST)).1);

zonewise_fuzz::target!(check);

fn check(data: &[u8]) {
    let Ok(uri) = Uri::try_from([LIST.as_bytes(), data].concat()) else {
        return;
    };
    match get(&uri) {
        (200, page) if uri.path() == LIST => {
            let Query(query) = Query::try_from_uri(&uri).expect("the query is valid");
            check_page(&query, &page);
        }
        (200, detail) => assert!(!items(&detail["services"]).is_empty(), "{detail}"),
        (400 | 404, body) => assert!(body["error"].is_string(), "{body}"),
        (status, body) => panic!("{uri} gets {status}: {body}"),
    }
}

fn get(uri: &Uri) -> (u16, Value) {
    let request = Request::get(uri)
        .header("host", "localhost")
        .body(Body::empty());
    SERVER.0.block_on(async {
        let Ok(response) = SERVER
            .1
            .clone()
            .oneshot(request.expect("it is valid"))
            .await;
        let status = response.status().as_u16();
        let body = to_bytes(response.into_body(), usize::MAX)
            .await
            .expect("it is in memory");
        (
            status,
            serde_json::from_slice(&body).expect("the answer is JSON"),
        )
    })
}

fn check_page(query: &BTreeMap<String, String>, page: &Value) {
    let given = |key: &str| query.get(key).map_or("", String::as_str);
    let names: Vec<&str> = given("names")
        .split(',')
        .filter(|name| !name.is_empty())
        .collect();
    let is_selected = |row: &&Value| {
        let [namespace, name, _] = position(row);
        let full = format!("{namespace}/{name}");
        ["", namespace].contains(&given("namespace"))
            && (names.is_empty() || names.contains(&name) || names.contains(&&*full))
            && full.contains(&given("search").to_lowercase())
            && (given("problems") != "true" || row["problem"] == true)
    };
    let mut selected: BTreeSet<_> = items(&ALL["services"])
        .iter()
        .filter(is_selected)
        .map(position)
        .collect();
    // Rows do not show labels, so a page may have fewer rows than `selected`.
    let is_exact = given("labelSelector").is_empty();
    assert!(!is_exact || page["total"] == selected.len(), "{page}");
    selected.retain(|row| row.iter().copied().gt(given("after").split('/')));
    let left = selected
        .len()
        .saturating_sub(given("offset").parse().unwrap_or(0));
    let rows: Vec<_> = items(&page["services"]).iter().map(position).collect();
    assert!(rows.iter().all(|row| selected.remove(row)), "{rows:?}");
    assert!(rows.len() <= left.min(given("limit").parse().unwrap_or(100)));
    assert!(
        !is_exact || page["next"].is_null() == (rows.len() == left),
        "{page}"
    );
    if given("sort") == "name" {
        assert!(
            rows.is_sorted_by(|a, b| (a > b) == (given("reverse") == "true")),
            "{rows:?}"
        );
    }
}

fn position(row: &Value) -> [&str; 3] {
    ["namespace", "name", "addressType"].map(|key| row[key].as_str().expect("it is text"))
}
