//! `explain` and `recommend` weigh the Services in their totals by one rule.

use super::*;

/// Of 15 Services, the first three keep all in zone and use thrice the CPU of the others. Only the
/// first `sampled` have CPU figures.
fn with_samples_for(sampled: usize) -> Folder {
    let mut objects = Vec::new();
    for number in 0..15 {
        let key = format!("shop/s{number}");
        let workload = if number < 3 {
            Workload::new(&key, TWO_EACH, 300).in_same_zone()
        } else {
            quiet(&key)
        };
        let own = workload.objects().into_iter();
        objects.extend(own.filter(|it| number < sampled || it["kind"] != "PodMetrics"));
    }
    cluster(&objects, &[])
}

#[test]
fn both_commands_weigh_by_cpu_only_if_half_of_the_services_have_it() {
    for (sampled, basis, unweighed, percent) in [
        // (3 + 12 / 3) / 15
        (1, "Pods", 0, "47"),
        (7, "Pods", 0, "47"),
        // (9 + 5 / 3) / 14
        (8, "Cpu", 7, "76"),
        (10, "Cpu", 5, "71"),
        (15, "Cpu", 0, "62"),
    ] {
        let folder = with_samples_for(sampled);
        let advised = &recommend(&folder, "")["totals"];
        let explained = &folder.report("-f a")["totals"];
        for (totals, now) in [(advised, "/inZone/now"), (explained, "/now/inZoneShare")] {
            assert_eq!(totals["weighedBy"], basis, "{sampled}: {totals}");
            assert_eq!(totals["unweighed"], unweighed, "{sampled}: {totals}");
            let now = totals.pointer(now).and_then(Value::as_f64).unwrap();
            assert_eq!(format!("{:.0}", 100.0 * now), percent, "{sampled}");
        }

        for (line, total) in [
            ("recommend -f a", format!("today 3 of 15 {percent}%")),
            ("explain -A -f a", format!(": {percent}% now")),
        ] {
            let text = in_one_line(stdout(&folder.run(line)));
            assert!(text.contains(&total), "{text}");
            let left_out = format!("leaves out {unweighed} Services");
            assert_eq!(text.contains(&left_out), unweighed > 0, "{text}");
        }
    }
}

#[test]
fn without_bytes_the_totals_lead_with_the_local_services_and_are_not_called_traffic() {
    for (sampled, weights) in [(1, "pods"), (15, "CPU")] {
        let folder = with_samples_for(sampled);
        assert_eq!(recommend(&folder, "")["totals"]["localServices"], 3);
        assert_eq!(folder.report("-f a")["totals"]["localServices"], 3);
        let text = in_one_line(stdout(&folder.run("explain -A -f a")));
        let (_, totals) = text.split_once("in zone): 3 of 15").expect(&text);
        assert!(totals.contains(&format!("weighed by {weights}:")), "{text}");
        let advice = in_one_line(&output(&folder, ""));
        let heading = format!("LOCAL IN ZONE BY {}", weights.to_uppercase());
        assert!(advice.starts_with(&heading), "{advice}");
        assert!(!(text + &advice).contains("Traffic in zone"));
    }
}
