//! The switch of the safety net starts the load loop, which is otherwise off here.

use serde_json::json;
use zonewise_hints::cluster::metadata::annotations::SAFETY_NET;

use super::busy::{report, set_limit};
use super::{EVEN, add, cluster, shows, start, until, weights};
use crate::api_server::watches::Resource;
use crate::builders::Build as _;

#[tokio::test]
async fn the_annotation_alone_starts_and_ends_the_measuring_of_its_service() {
    let api = cluster();
    for name in ["shop/web", "shop/cart"] {
        add(&api, name, "Overlap", "");
        let mut service = api.objects.get(Resource::Services, name);
        service["metadata"]["annotations"] = json!({});
        api.objects
            .put(Resource::Services, service.distribution("PreferSameZone"));
        let slice = api.objects.get(Resource::EndpointSlices, name);
        api.objects
            .put(Resource::EndpointSlices, slice.by_controller());
    }
    let annotate = |value| {
        let web = api.objects.get(Resource::Services, "shop/web");
        api.objects
            .put(Resource::Services, web.annotated(SAFETY_NET, value));
    };
    set_limit(&api, "500m");
    report(&api, EVEN, "one");
    annotate("true");
    let serve = start(&api, &[("--measure-load", "false")]).await;
    let is_stored = || weights(&api, "shop/web").is_some();
    until("the demand is stored", is_stored, true).await;
    shows(&serve, "summary", "/load/services", json!(1)).await;

    annotate("false");
    shows(&serve, "summary", "/load/services", json!(0)).await;
    until("the demand is removed", is_stored, false).await;
}
