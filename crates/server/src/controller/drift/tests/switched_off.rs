//! Tests what the leader withdraws from a Namespace in mode `Off`, and what it leaves alone.

use zonewise_hints::cluster::metadata::weights::WEIGHTS;

use super::*;
use crate::controller::drift::leftovers::MAX_UNDONE_REMOVALS;

const OVERLAP: &str = "zonewise.dev/Overlap";
const OWN_ZONES: [&str; 3] = ZONES;
const LENT: [&str; 3] = ["zone-b", "zone-b", "zone-c"];
const NONE: [Value; 3] = [Value::Null, Value::Null, Value::Null];

fn web(mode: Option<&str>) -> Value {
    service("web", false).annotated(TOPOLOGY_MODE, mode)
}

fn hinted(manager: &str, zones: [&str; 3]) -> Value {
    let mut slice = slice("web", 3, true).labelled(MANAGED_BY_LABEL, manager);
    for (index, zone) in zones.into_iter().enumerate() {
        slice["endpoints"][index]["hints"] = hints([zone]);
    }
    slice
}

fn weighted(slice: Value) -> Value {
    slice
        .annotated(
            WEIGHTS,
            "2026-01-01T00:00:00Z zone-a=34.5,zone-b=33,zone-c=32.5",
        )
        .annotated("zonewise.dev/tuning", "2026-01-01T00:00:00Z hints=start")
}

fn set_mode(writer: &mut Writer, mode: &str) {
    let shop = json!({"metadata": {"name": "shop", "annotations": {"zonewise.dev/mode": mode}}});
    writer.apply_namespace(&serde_json::from_value(shop).unwrap());
}

/// Starts a replica that finds the Namespace in this mode.
fn start(mode: &str, service: Value, slice: Value, settings: Settings) -> DriftReplica {
    let server = ApiServer::new();
    server.stored().slices = vec![slice.clone()];
    let mut writer = cluster(vec![service], vec![slice]);
    set_mode(&mut writer, mode);
    DriftReplica::start_with(writer, &server, settings, Duration::ZERO)
}

/// Plays the watch for two hours, which include resyncs. Returns the slice and the number of patches.
async fn play(replica: &mut DriftReplica) -> (Value, usize) {
    let seconds = std::iter::repeat_n(Duration::from_secs(1), 120);
    for pause in seconds.chain([Duration::from_hours(2)]) {
        let slice = replica.server.stored().slices[0].clone();
        replica.apply_slice(&slice);
        tokio::time::sleep(pause).await;
    }
    let stored = replica.server.stored();
    (stored.slices[0].clone(), stored.patched.len())
}

async fn after_a_restart(service: Value, slice: Value) -> (Value, usize) {
    play(&mut start("Off", service, slice, Settings::default())).await
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_withdraws_hints_weights_and_tuning_in_one_patch() {
    // The weights prove whose hints these are, whatever the slice's manager and the opt-in.
    for (mode, manager) in [(Some(OVERLAP), Manager::CONTROLLER), (None, "by-hand")] {
        let (slice, patches) = after_a_restart(web(mode), weighted(hinted(manager, LENT))).await;
        assert_eq!((hints_of(&slice), patches), (NONE.into(), 1));
        assert_eq!(slice["metadata"]["annotations"], json!({}));
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_withdraws_the_hints_of_a_default_mode_that_has_ended() {
    let slice = hinted(Manager::CONTROLLER, OWN_ZONES);
    let restart = |slice| start("Active", web(None), slice, Settings::default());
    let (withdrawn, _) = play(&mut restart(weighted(slice.clone()))).await;
    assert_eq!(hints_of(&withdrawn), NONE);
    // Without stored weights, the hints may be those of another webhook.
    assert_eq!(play(&mut restart(slice)).await.1, 0);
}

#[tokio::test(start_paused = true)]
async fn hints_are_withdrawn_once_the_namespace_names_another_implementation() {
    for service in [web(None), web(None).distribution("PreferSameZone")] {
        let slice = weighted(hinted(Manager::CONTROLLER, LENT));
        let server = ApiServer::new();
        server.stored().slices = vec![slice.clone()];
        let mut writer = cluster(vec![service], vec![slice]);
        let shop =
            json!({"metadata": {"name": "shop"}}).annotated(TOPOLOGY_MODE, "example.com/Other");
        writer.apply_namespace(&serde_json::from_value(shop).unwrap());
        let mut replica =
            DriftReplica::start_with(writer, &server, Settings::default(), Duration::ZERO);
        assert_eq!(hints_of(&play(&mut replica).await.0), NONE);
    }
}

#[tokio::test(start_paused = true)]
async fn a_service_that_is_off_by_itself_loses_its_hints_and_weights() {
    let off = web(Some(OVERLAP)).annotated("zonewise.dev/mode", "Off");
    let slice = weighted(hinted(Manager::CONTROLLER, LENT));
    let (slice, patches) = play(&mut start("Active", off, slice, Settings::default())).await;
    assert_eq!((hints_of(&slice), patches), (NONE.into(), 1));
    assert_eq!(slice["metadata"]["annotations"], json!({}));
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_withdraws_the_hints_that_kubernetes_would_not_keep() {
    let same_zone = web(Some(OVERLAP)).distribution("PreferSameZone");
    for (service, zones) in [
        (web(Some(OVERLAP)), OWN_ZONES),
        (web(Some("Auto")), LENT),
        (same_zone, LENT),
    ] {
        let (slice, patches) = after_a_restart(service, hinted(Manager::CONTROLLER, zones)).await;
        assert_eq!((hints_of(&slice), patches), (NONE.into(), 1));
    }
}

#[tokio::test(start_paused = true)]
async fn the_hints_of_kubernetes_stay_and_only_the_weights_go() {
    let same_zone = web(Some(OVERLAP)).distribution("PreferSameZone");
    let swapped = ["zone-b", "zone-a", "zone-c"];
    for (service, zones) in [(same_zone, OWN_ZONES), (web(Some("Auto")), swapped)] {
        let own = hinted(Manager::CONTROLLER, zones);
        assert_eq!(after_a_restart(service.clone(), own.clone()).await.1, 0);
        let (slice, patches) = after_a_restart(service, weighted(own)).await;
        assert_eq!(
            (hints_of(&slice), patches),
            (zones.map(Value::from).into(), 1)
        );
        assert_eq!(slice["metadata"]["annotations"], json!({}));
    }
}

#[tokio::test(start_paused = true)]
async fn hints_that_may_be_those_of_another_writer_stay() {
    for (mode, manager) in [
        (None, Manager::CONTROLLER),
        (Some("example.com/mine"), Manager::CONTROLLER),
        (Some(OVERLAP), "by-hand"),
    ] {
        let (_, patches) = after_a_restart(web(mode), hinted(manager, LENT)).await;
        assert_eq!(patches, 0, "{mode:?} and {manager}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_installation_that_writes_no_hints_withdraws_none() {
    let lent = hinted(Manager::CONTROLLER, LENT);
    for (mode, slice) in [(Mode::Observe, lent.clone()), (Mode::Off, weighted(lent))] {
        let settings = Settings {
            mode,
            ..Settings::default()
        };
        let mut replica = start("Off", web(Some(OVERLAP)), slice, settings);
        assert_eq!(play(&mut replica).await.1, 0, "{mode:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_custom_slice_loses_its_hints_once_and_only_if_zonewise_was_active() {
    for (before, patches) in [("Active", 1), ("Observe", 0)] {
        let slice = hinted("by-hand", OWN_ZONES);
        let mut replica = start(
            before,
            web(Some("Auto")),
            slice.clone(),
            Settings::default(),
        );
        assert_eq!(play(&mut replica).await.1, 0);
        set_mode(&mut replica.writer, "Off");
        assert_eq!(play(&mut replica).await.1, patches);

        let again = slice.with("/metadata/resourceVersion", "9");
        replica.server.stored().slices = vec![again.clone()];
        assert_eq!(play(&mut replica).await, (again, patches));
    }
}

#[tokio::test(start_paused = true)]
async fn a_follower_that_saw_the_switch_withdraws_once_it_leads() {
    let server = ApiServer::new();
    server.set_lease(&json!({"holderIdentity": "another"}));
    let slice = hinted("by-hand", OWN_ZONES);
    server.stored().slices = vec![slice.clone()];
    let mut replica = DriftReplica::start(cluster(vec![web(Some("Auto"))], vec![slice]), &server);
    until("it is evaluated", || replica.services("Hints", "") == 1).await;
    set_mode(&mut replica.writer, "Off");
    until("it is off", || {
        replica.services("Untouched", "ModeOff") == 1
    })
    .await;
    assert!(!replica.leadership.is_leader());
    let (slice, patches) = play(&mut replica).await;
    assert_eq!((hints_of(&slice), patches), (NONE.into(), 1));
}

#[tokio::test(start_paused = true)]
async fn a_removal_outlasts_a_lagging_replica_but_yields_to_another_webhook() {
    let after_undoing = async |times| {
        let slice = weighted(hinted(Manager::CONTROLLER, LENT));
        let mut replica = start("Off", web(Some(OVERLAP)), slice, Settings::default());
        replica.server.stored().undone = times;
        let (slice, patches) = play(&mut replica).await;
        (hints_of(&slice), patches)
    };
    assert_eq!(after_undoing(3).await, (NONE.into(), 4));
    let stayed = LENT.map(Value::from).into();
    let all_tries = MAX_UNDONE_REMOVALS as usize;
    assert_eq!(after_undoing(u32::MAX).await, (stayed, all_tries));
}
