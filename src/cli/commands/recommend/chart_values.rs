//! `-o values`: the change of one Service, as values for the Helm chart that has the Service.

use std::io::{self, Write};

use serde_json::{Value, json};
use zonewise_hints::words;
use zonewise_report::{Recommendation, ServiceAction};

use super::{Answer, caveats};
use crate::cli::reading::view::releases::Releases;
use crate::cli::render;
use crate::cli::support::{Failure, shell_line};

const HEADING: &str = "\
# Written by zonewise recommend. Make this change in the values of the Service's chart.
";

/// Values name no Service, so they can have the change of only one. Without a change this fails
/// too, because an empty file could replace the values of an earlier change.
pub(super) fn check_one_change(recommendation: &Recommendation) -> Result<(), Failure> {
    let changed: Vec<_> = recommendation.changed().map(ServiceAction::key).collect();
    let message = match (&recommendation.services[..], changed.is_empty()) {
        ([_], false) => return Ok(()),
        ([service], true) => caveats::of_refusal(service),
        (_, true) => "no selected Service has a change".to_owned(),
        (_, false) => format!(
            "-o values is for one Service, so name one that has a change: {}",
            words::short_list(&changed)
        ),
    };
    Err(Failure::usage(message))
}

pub(super) fn print(out: &mut impl Write, answer: &Answer) -> io::Result<()> {
    out.write_all(HEADING.as_bytes())?;
    caveats::comment(out, answer)?;
    for service in answer.recommendation.changed() {
        print_check(out, service, &answer.view.releases())?;
        caveats::comment_action(out, service)?;
        print_change(out, service)?;
    }
    Ok(())
}

/// zonewise does not see the chart, which can ignore a value, refuse it, or give it to several
/// Services.
fn print_check(
    out: &mut impl Write,
    service: &ServiceAction,
    releases: &Releases,
) -> io::Result<()> {
    let key = service.key();
    let others = releases.others(&key);
    if !others.is_empty() {
        let others = words::short_list(&others);
        let text = format!("The values can also reach the release's other Services: {others}.");
        render::comment(out, &text)?;
    }

    let (name, namespace) = match releases.of(&key) {
        Some(release) => (&*release.name, &*release.namespace),
        None => ("RELEASE", &*service.namespace),
    };
    let template = shell_line(&["helm", "template", name, "CHART", "-n", namespace]);
    for line in [
        "Many charts have other keys. Compare the result, in bash or zsh:",
        &format!("  diff -U9 <({template} -f VALUES) <({template} -f VALUES -f THIS_FILE)"),
        &format!("Only the Service {key} may change, and it must get each value below."),
        "If not, or if Helm fails, find its keys with helm show values, or use -o kustomize.",
    ] {
        render::comment(out, line)?;
    }
    Ok(())
}

/// A removal becomes a comment. Helm drops a `null` only for a key of the chart's own defaults,
/// and would render any other into the Service.
fn print_change(out: &mut impl Write, service: &ServiceAction) -> io::Result<()> {
    let mut change = json!(service.change);
    if let Some(Value::Object(annotations)) = change.get_mut("annotations") {
        for (key, value) in annotations.iter() {
            if value.is_null() {
                render::comment(out, &format!("Delete {key} from service.annotations."))?;
            }
        }
        annotations.retain(|_, value| !value.is_null());
    }
    let text = serde_saphyr::to_string(&json!({"service": change})).map_err(io::Error::other)?;
    out.write_all(text.as_bytes())
}
