//! The week's peak, from a real Prometheus.

use super::*;
use crate::prometheus_server::{FUTURE, HOUR, Prometheus, Series};

pub(super) const DAY: i32 = 24 * HOUR;

/// The third-highest is 0.6.
const WEEK: [f64; 7] = [0.3, 1.0, 0.2, 0.6, 0.9, 0.2, 0.4];

pub(super) fn cpu(pod: &str, cores: f64) -> Series {
    let labels = [("namespace", "shop"), ("pod", pod), ("container", "app")];
    Series::counter("container_cpu_usage_seconds_total", &labels, cores).scraped_every(120)
}

/// A pod with one busy hour a day. The last of the `peaks` is today's.
fn days(pod: &str, peaks: &[f64]) -> Series {
    let mut start = DAY * i32::try_from(peaks.len()).unwrap();
    let mut series = cpu(pod, 0.05).between(start, FUTURE);
    for peak in peaks {
        series = series
            .rate_from(start - 15 * HOUR, *peak)
            .rate_from(start - 16 * HOUR, 0.05);
        start -= DAY;
    }
    series
}

pub(super) fn with_history(folder: &Folder, server: &Prometheus, more: &str) -> Value {
    let arguments = format!("--safety-net -f a --prometheus-url {}{more}", server.url());
    folder.report(&arguments)["safetyNetPreview"].take()
}

/// `service=value` for each item.
fn list_of(items: &Value, value: impl Fn(&Value) -> String) -> String {
    let name = |it: &Value| it["service"].as_str().unwrap().replace("shop/", "");
    let items = items.as_array().unwrap().iter();
    let items: Vec<_> = items
        .map(|it| format!("{}={}", name(it), value(it)))
        .collect();
    items.join(" ")
}

fn peaks(preview: &Value) -> String {
    list_of(&preview["services"], |it| percent(&it["ifPodLostAtPeak"]))
}

#[test]
fn the_third_highest_daily_peak_scales_the_loss() {
    let mut series = vec![
        // A rollout has replaced this pod.
        days("web-5c9f8d7b6-qwz4m", &WEEK),
        days("calm-0", &[0.2; 7]),
        days("three-0", &[0.9, 0.3, 0.9]),
        days("meshed-0", &[0.55; 7]),
        days("meshed-0", &[0.05; 7]).label("container", "proxy"),
        days("sized-0", &[0.2; 7]),
        days("sized-0", &[0.05; 7]).label("container", "proxy"),
        // cAdvisor also has a series for the whole pod.
        days("sized-0", &[0.25; 7]).label("container", ""),
    ];
    // Pods that start are busy for a few minutes. One of each day's meets a step of the query.
    for (day, minute) in (1..=3).flat_map(|day| [0, 4, 8, 12].map(|minute| (day, minute))) {
        let start = day * DAY - HOUR - 60 * minute;
        let pod = cpu(&format!("calm-{day}{minute}"), 1.0).between(start, start - HOUR);
        series.push(pod.rate_from(start - 240, 0.05));
    }
    let web = json!(workload("web", QUIET))
        .to_string()
        .replace("web-", "web-7d4b9c8f6d-x2k9");
    let folder = dump(&[
        serde_json::from_str(&web).unwrap(),
        workload("calm", [&[350, 350]; 3]),
        workload("three", QUIET),
        with_sidecar("50m", "200m", workload("meshed", QUIET)),
        annotated(
            "zonewise.dev/cpu-capacity",
            "1",
            with_sidecar("50m", "200m", workload("sized", QUIET)),
        ),
    ]);
    for server in Prometheus::each_kind(&series) {
        let url = server.url();
        let answer = text(
            &folder,
            &format!("--safety-net --fail-on overload -f a --prometheus-url {url}"),
        );
        println!("{answer}");
        assert!(answer.starts_with("2 of 5 Services"), "{answer}");
        if server.counts_queries() {
            assert_eq!(server.queries(), 7);
        }
        let preview = with_history(&folder, &server, "");
        assert_eq!(
            peaks(&preview),
            "web=120 meshed=110 calm=70 three=60 sized=50"
        );
        assert_eq!(figures(&preview), "10 20 20 None");
    }
}

#[test]
fn a_history_that_does_not_apply_leaves_the_sample_and_says_why() {
    let series = [
        days("young-0", &[0.9; 3]).between(2 * DAY + 12 * HOUR, FUTURE),
        days("idle-0", &WEEK),
        days("part-0", &WEEK),
    ];
    let mut part = workload("part", QUIET);
    part.push(part[1].clone().with("/metadata/name", "part-9"));
    let folder = dump(&[
        workload("young", QUIET),
        workload("idle", [&[0, 0]; 3]),
        part,
    ]);
    for server in Prometheus::each_kind(&series) {
        let preview = with_history(&folder, &server, "");
        assert_eq!(
            preview["services"],
            folder.report("--safety-net -f a")["safetyNetPreview"]["services"]
        );
        let reasons = list_of(&preview["withoutHistory"], |it| {
            it["reason"].as_str().unwrap().into()
        });
        assert_eq!(reasons, "idle=Idle part=PartOfWorkload young=TooShort");
    }
}

#[test]
fn history_only_removes_candidates() {
    let series = [
        days("calm-0", &[0.3; 7]),
        days("peaky-0", &WEEK),
        days("asleep-0", &WEEK),
        days("busy-0", &[0.1; 7]),
    ];
    let folder = dump(&[
        unhinted("calm", QUIET),
        unhinted("peaky", QUIET),
        unhinted("asleep", [&[0, 0]; 3]),
        unhinted("busy", HEALTHY),
        unhinted("new", QUIET),
    ]);
    for server in Prometheus::each_kind(&series) {
        let preview = with_history(&folder, &server, "");
        let found = list_of(&preview["candidates"], |it| percent(&it["inZoneAfter"]));
        assert_eq!(found, "calm=100 new=100");
        assert_eq!(
            preview["noRoomAtPeak"],
            json!(["shop/asleep", "shop/peaky"])
        );
    }
}

#[test]
fn several_clusters_or_a_failure_leave_the_sample() {
    let series = [
        days("web-0", &WEEK).label("cluster", "prod"),
        days("web-0", &[1.0; 7]).label("cluster", "test"),
    ];
    let folder = dump(&[workload("web", QUIET)]);
    let assert_fails = |server: &Prometheus, more, word| {
        let preview = with_history(&folder, server, more);
        assert_eq!(peaks(&preview), "web=-");
        assert!(
            preview["historyProblem"].as_str().unwrap().contains(word),
            "{preview}"
        );
    };
    for mut server in Prometheus::each_kind(&series) {
        assert_fails(&server, "", "--prometheus-match cluster=");
        assert_eq!(
            peaks(&with_history(
                &folder,
                &server,
                " --prometheus-match cluster=prod"
            )),
            "web=120"
        );
        assert_fails(&server, " --prometheus-match cluster=none", "no whole day");
        server.stop();
        assert_fails(&server, "", "127.0.0.1");
    }
}

#[test]
fn a_peak_that_is_too_much_for_the_net_is_named() {
    let series = [days("full-0", &[1.0; 3]), days("web-0", &WEEK)];
    let folder = dump(&[workload("full", QUIET), workload("web", QUIET)]);
    for server in Prometheus::each_kind(&series) {
        let caveats = with_history(&folder, &server, "")["caveats"].to_string();
        assert!(
            caveats.contains("lower bound") && caveats.contains("too few"),
            "{caveats}"
        );
        assert!(!caveats.contains("shop/web"), "{caveats}");
    }
}

#[test]
fn a_burst_of_ten_minutes_counts_at_any_minute() {
    let mut series = Vec::new();
    let mut workloads = Vec::new();
    for minute in 0..15 {
        let name = format!("at{minute}");
        let mut pod = cpu(&format!("{name}-0"), 0.1).scraped_every(60);
        for day in [3, 2, 1] {
            let start = day * DAY - 9 * HOUR - 60 * minute;
            pod = pod.rate_from(start, 0.9).rate_from(start - 600, 0.1);
        }
        series.push(pod.between(3 * DAY, FUTURE));
        workloads.push(workload(&name, QUIET));
    }
    let folder = dump(&workloads);
    for server in Prometheus::each_kind(&series) {
        let found = peaks(&with_history(&folder, &server, ""));
        assert_eq!(found.matches("=180").count(), 15, "{found}");
    }
}

#[test]
fn one_pod_neither_shrinks_nor_hides_the_peak() {
    const WITH_TASK: Loads = [&[300, 100], &[100, 100], &[100, 100]];
    let series = ["even-0", "uneven-0", "plain-0", "large-0"].map(|pod| days(pod, &[0.55; 3]));
    // One more pod has a sample, but is not in the slice yet.
    let mut large = workload("large", [&[100; 11]; 3]);
    large.push(large[1].clone().with("/metadata/name", "large-99"));
    let folder = dump(&[
        workload("even", WITH_TASK),
        workload("uneven", [&[400, 100, 100, 100], &[100; 3], &[100; 3]]),
        unhinted("plain", WITH_TASK),
        large,
    ]);
    for server in Prometheus::each_kind(&series) {
        let preview = with_history(&folder, &server, "");
        // The smallest zones have so many pods, which are all at 55 % before one is lost.
        for (row, pods) in [2.0, 3.0, 11.0].into_iter().enumerate() {
            let found = preview["services"][row]["ifPodLostAtPeak"]
                .as_f64()
                .unwrap();
            assert!(
                (found - 0.55 * pods / (pods - 1.0)).abs() < 0.01,
                "{preview}"
            );
        }
        assert_eq!(preview["noRoomAtPeak"], json!(["shop/plain"]));
    }
}

#[test]
fn a_weekend_counts_once_and_rules_out_a_candidate() {
    const WEEKEND: [f64; 4] = [0.2, 0.9, 0.9, 0.2];
    let series = [
        days("web-0", &WEEKEND),
        days("web-0", &WEEKEND).label("cluster", "prod"),
        days("plain-0", &WEEKEND),
        days("young-0", &[0.9]).between(12 * HOUR, FUTURE),
    ];
    let folder = dump(&[
        workload("web", QUIET),
        unhinted("plain", QUIET),
        unhinted("young", QUIET),
    ]);
    for server in Prometheus::each_kind(&series) {
        let preview = with_history(&folder, &server, "");
        assert_eq!(peaks(&preview), "web=40");
        assert_eq!(preview["noRoomAtPeak"], json!(["shop/plain", "shop/young"]));
        let url = server.url();
        let answer = text(
            &folder,
            &format!("--safety-net -f a --prometheus-url {url}"),
        );
        assert!(answer.contains("highest day: shop/web (180%)"), "{answer}");
    }
}

#[test]
fn series_without_the_label_container_are_named_as_the_cause() {
    let series = [
        days("web-0", &[0.2; 3]),
        days("bare-0", &[0.2; 3])
            .label("container", "")
            .label("job", "bare"),
    ];
    let folder = dump(&[workload("web", QUIET), workload("bare", QUIET)]);
    for server in Prometheus::each_kind(&series) {
        assert_eq!(
            with_history(&folder, &server, "")["withoutHistory"],
            json!([{"service": "shop/bare", "reason": "NoContainerLabel"}])
        );
        let preview = with_history(&folder, &server, " --prometheus-match job=bare");
        let problem = preview["historyProblem"].as_str().unwrap();
        assert!(
            problem.contains("label container") && !problem.contains("days"),
            "{problem}"
        );
    }
}
