//! The check `safety-net`, where no replica answers.

use serde_json::{Value, json};

use super::finding_with;
use super::outage::{OWN, shop};
use crate::builders::{Build as _, service};

#[tokio::test]
async fn the_check_counts_the_states_and_names_an_unprotected_service() {
    let web = service("web").distribution("PreferSameZone");
    let check = |web: &Value, flags| finding_with(shop(web.clone(), OWN), "safety-net", flags);
    assert_eq!(check(&web, &["--safety-net=false"]).await, Value::Null);

    let absent = check(&web, &[]).await;
    assert_eq!(absent["status"], "warning", "{absent}");
    assert!(absent["message"].to_string().contains("no installation"));

    let web = web.annotated("zonewise.dev/zone-weights", "a=1,b=1");
    let line = check(&web, &["--safety-net"]).await;
    assert_eq!(line["status"], "warning", "{line}");
    assert_eq!(line["services"], json!(["shop/web"]));
    for fact in ["1 unprotected", "shop/web", "zone-weights"] {
        assert!(line["message"].to_string().contains(fact), "{line}");
    }
}

#[tokio::test]
async fn before_an_installation_the_net_is_on_as_in_the_chart() {
    let web = service("web").distribution("PreferSameZone");
    for (flags, covered) in [
        (&["--pre"][..], json!(["shop/web"])),
        (&["--pre", "--safety-net"], json!(["shop/web"])),
        (&["--pre", "--safety-net=false"], Value::Null),
        (&["--pre", "--traffic-distribution=Overlap"], Value::Null),
    ] {
        let line = finding_with(shop(web.clone(), OWN), "safety-net", flags).await;
        assert_eq!(line["services"], covered, "{flags:?}: {line}");
    }
}
