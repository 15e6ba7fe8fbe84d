//! Hints that the data plane ignores save no money.

use zonewise_hints::cluster::facts::data_plane::{DataPlane, IgnoringNodes, Requirement};
use zonewise_report::{Filter, Price, Savings, Sort, Survey};

use super::{PODS, cluster, decided, of_web, with_reporter};
use crate::decisions::annotate;

#[test]
fn ignored_hints_save_nothing() {
    let plain = cluster(&[("web", &PODS)]);
    let mut by_key = plain.clone();
    annotate(&mut by_key.services[0], "zonewise.dev/heuristic", "Overlap");
    let by_key = decided(by_key);

    let on = |ignoring| DataPlane {
        ignoring,
        ..DataPlane::default()
    };
    let needing = |requirement| DataPlane {
        requirement,
        ..DataPlane::default()
    };
    // Two thirds of 3 MB/s cross zones without hints, which costs $105.
    for (objects, ignored, expected) in [
        (&by_key, on(IgnoringNodes::None), 105.0),
        (&by_key, on(IgnoringNodes::All), 0.0),
        (&by_key, on(IgnoringNodes::Some), 0.0),
        (&by_key, needing(Requirement::Annotation), 0.0),
        (&plain, on(IgnoringNodes::None), 0.0),
    ] {
        let rates = of_web(3.0, &[]);
        let report = with_reporter(objects, Some((&rates, Price::default())), |reporter| {
            let survey = Survey {
                data_plane: ignored,
                ..reporter.into()
            };
            survey.list(&Filter::default(), Sort::Name, reporter.depth)
        });
        let totals = report.totals.traffic.unwrap();
        let savings = Savings::of(report.services.iter().map(|row| (row, None)));
        let saved = totals.monthly_saved.unwrap();
        assert!((saved - expected).abs() < 0.5, "{ignored:?}: {saved}");
        assert_eq!(savings.monthly_saved_by_zonewise, totals.monthly_saved);
    }
}
