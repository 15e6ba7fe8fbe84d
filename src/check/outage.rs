//! Reports an installation that is stopped or has no ready pod. Most other checks assume that zonewise runs.

use kube::Client;
use zonewise_client::api::ApiError;
use zonewise_client::docs::doc_url;
use zonewise_client::finding::{Finding, Outage, Status, not_checked, ok, warning};
use zonewise_hints::settings::{Mode, Settings};

use super::Rules;
use super::cluster::ClusterState;
use super::report::{NamedFinding, count_and_list};
use crate::strip::opt_ins::{Claim, InstalledClaim, OptInFlags, OptIns};
use crate::strip::selection::{Selection, StripPlan};

/// Replaces what the `checks` say only because zonewise does not run.
pub(super) async fn explain(
    client: &Client,
    cluster: &ClusterState,
    rules: impl AsyncFn() -> Rules,
    checks: &mut [NamedFinding],
) {
    let has = |outage| checks.iter().any(|(_, it)| it.outage == Some(outage));
    if has(Outage::NoReadyPod) {
        report_once(checks);
    } else if has(Outage::NoWebhook) || cluster.is_off() {
        for (name, finding) in checks {
            if *name == "drift" && cluster.unreadable().is_none() {
                *finding = match strip_plan(client, rules().await).await {
                    Ok(plan) => remaining_hints(plan),
                    Err(error) => not_checked(&error, "list services and endpointslices"),
                };
            } else if *name == "lease" && finding.outage.is_some() {
                finding.advice = Some("no replica leads while zonewise is stopped".to_owned());
            }
        }
    }
}

/// Turns the symptoms of a missing pod into warnings, and names them in the one failure. They stay among the `checks`,
/// because scripts look them up by name.
fn report_once(checks: &mut [NamedFinding]) {
    let mut symptoms = Vec::new();
    let mut trust_advice = None;
    for (name, finding) in &mut *checks {
        let Some(Outage::Symptom(symptom)) = finding.outage else {
            continue;
        };
        symptoms.push(format!("{symptom} ({name})"));
        finding.status = Status::Warning;
        finding.outage = Some(Outage::Reported);
        let advice = finding.advice.replace("see webhook-service".to_owned());
        // This symptom can also be the cause: a pod is unready until `caBundle` trusts it.
        if *name == "ca-bundle" {
            trust_advice = advice;
        }
    }

    for (_, finding) in checks {
        if finding.outage != Some(Outage::NoReadyPod) || symptoms.is_empty() {
            continue;
        }
        finding.message = format!("{}; also, {}", finding.message, symptoms.join(", "));
        if let (Some(advice), Some(trust)) = (&mut finding.advice, &trust_advice) {
            *advice = format!("{advice}. If they wait for caBundle: {trust}");
        }
    }
}

/// What `zonewise strip -A` would do.
async fn strip_plan(client: &Client, rules: Rules) -> Result<StripPlan, ApiError> {
    // strip claims hints whatever the mode of the installation is.
    let settings = Settings {
        mode: Mode::Active,
        ..rules.settings
    };
    let flags = OptInFlags {
        settings,
        safety_net: rules.options.safety_net,
    };
    let mut claim = Claim::default();
    if rules.is_installed && !rules.scopes.is_empty() {
        claim.installed = Some(InstalledClaim {
            flags,
            scopes: rules.scopes,
            has_selector: false,
            has_namespace_selector: false,
        });
    } else {
        claim.flags = flags;
    }
    let services = OptIns::list(client, None, claim).await?;
    StripPlan::list(client, &Selection::default(), &services).await
}

/// While zonewise is stopped, the hints to report are those that remain, and not those that are missing.
fn remaining_hints(plan: StripPlan) -> Finding {
    if plan.hinted_by_zonewise.is_empty() {
        if plan.candidates.is_empty() && plan.leftovers.is_empty() {
            return ok("zonewise is stopped, and its hints route no traffic");
        }
        return ok(
            "zonewise is stopped, and no hints are known to be its own; zonewise strip -A --dry-run shows what may be",
        );
    }

    let services: Vec<String> = plan.hinted_by_zonewise.into_iter().collect();
    let finding = warning(
        format!(
            "zonewise is stopped, but its hints still route the traffic of {}",
            count_and_list(&services)
        ),
        concat!(
            "remove them with zonewise strip -A, or start zonewise again: ",
            doc_url!("incident.md#stop-in-an-emergency")
        ),
    );
    finding.for_services(services)
}
