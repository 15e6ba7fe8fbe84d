//! The files of the status page (docs/dashboard.md).

use axum::Router;
use axum::http::header::{CONTENT_SECURITY_POLICY, CONTENT_TYPE};
use axum::routing::get;

/// Allows only the page's own files and API. `trusted-types 'none'` stops scripts from turning text into markup.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
                      base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
                      require-trusted-types-for 'script'; trusted-types 'none'";

const SCRIPT: &str = "text/javascript";

/// The path, media type and text of each file.
const FILES: &[(&str, &str, &str)] = &[
    ("/", "text/html", include_str!("page/index.html")),
    ("/icon.svg", "image/svg+xml", include_str!("page/icon.svg")),
    ("/page.css", "text/css", include_str!("page/page.css")),
    ("/advice.js", SCRIPT, include_str!("page/advice.js")),
    ("/cluster.js", SCRIPT, include_str!("page/cluster.js")),
    ("/dom.js", SCRIPT, include_str!("page/dom.js")),
    ("/list.js", SCRIPT, include_str!("page/list.js")),
    ("/main.js", SCRIPT, include_str!("page/main.js")),
    ("/measured.js", SCRIPT, include_str!("page/measured.js")),
    ("/money.js", SCRIPT, include_str!("page/money.js")),
    ("/net.js", SCRIPT, include_str!("page/net.js")),
    ("/overview.js", SCRIPT, include_str!("page/overview.js")),
    ("/pager.js", SCRIPT, include_str!("page/pager.js")),
    ("/parts.js", SCRIPT, include_str!("page/parts.js")),
    ("/placement.js", SCRIPT, include_str!("page/placement.js")),
    ("/pods.js", SCRIPT, include_str!("page/pods.js")),
    ("/reasons.js", SCRIPT, include_str!("page/reasons.js")),
    ("/savings.js", SCRIPT, include_str!("page/savings.js")),
    ("/service.js", SCRIPT, include_str!("page/service.js")),
    ("/timeline.js", SCRIPT, include_str!("page/timeline.js")),
    ("/traffic.js", SCRIPT, include_str!("page/traffic.js")),
];

/// Serves the page's files. The caller must add the routes under `/api/v1`.
pub fn routes<S: Clone + Send + Sync + 'static>() -> Router<S> {
    let mut router = Router::new();
    for &(path, kind, text) in FILES {
        let headers = [(CONTENT_TYPE, kind), (CONTENT_SECURITY_POLICY, POLICY)];
        router = router.route(path, get((headers, text)));
    }
    router
}

#[cfg(test)]
mod tests {
    use zonewise_hints::planner::reason::Reason;

    #[test]
    fn the_page_has_words_for_every_reason() {
        let script = include_str!("page/reasons.js");
        for name in Reason::names() {
            assert!(script.contains(&format!("\n  {name}: ")), "{name}");
        }
    }
}
