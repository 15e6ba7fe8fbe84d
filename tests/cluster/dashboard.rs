//! `zonewise dashboard`.

mod leader;
mod page;

tests![leader::dashboard_follows_the_leader()];

#[test]
#[ignore = "needs Chromium and the page's modules; `make ci` runs it"]
fn the_page_follows_the_metrics_and_a_change_of_leader() {
    crate::run(page::the_page_follows_the_metrics_and_a_change_of_leader());
}
