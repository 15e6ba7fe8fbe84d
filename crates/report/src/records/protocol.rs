//! The one line that states a Service's protocol. No script runs it, because only the Service's
//! owner knows whether it is true.

use serde_json::json;
use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::cluster::metadata::annotations::FOLLOWS_HINTS;
use zonewise_hints::planner::reason::Skip;

use crate::input::survey::Survey;
use crate::trials::command;

impl Survey<'_> {
    /// The command that says that the Service `namespace/name` speaks HTTP/1.1. `None` unless that
    /// is all that it lacks.
    pub(crate) fn protocol_command(&self, name: &str) -> Option<String> {
        let state = self.cluster.service(name)?;
        let signs = self.signs(name, state.slices.iter());
        // A missing sign is the last objection.
        let objections = self.objections_by(name, &signs);
        let skip = objections.iter().find_map(Objection::skip);
        if skip != Some(Skip::UnknownProtocol) || !signs.probes.allow_http(&state) {
            return None;
        }
        let ports = signs.probes.ports_without_sign(&state).into_iter();
        let patches = ports.map(|port| {
            let number = state.facts.number_for_patch(&port.name)?;
            Some(json!({"port": number, "appProtocol": "http"}))
        });
        Some(match patches.collect::<Option<Vec<_>>>() {
            Some(ports) => command::patch(name, &json!({"spec": {"ports": ports}})),
            None => command::annotate(name, &format!("{FOLLOWS_HINTS}=true")),
        })
    }
}
