//! The cause and the remedy if a Service has too few endpoints for Auto.

use super::overload::percent;
use crate::planner::allocation::{PortScope, Shortfall, ShortfallKind, extra_needed};
use crate::words::{self, Explanation};

impl Shortfall {
    /// The number of zones with weight.
    pub fn zones(&self) -> usize {
        self.weights.iter().filter(|&&weight| weight > 0).count()
    }

    pub(super) fn explanation(&self) -> Explanation {
        if self.endpoints == 0 {
            return Explanation::new(
                "No endpoint is ready on any port",
                "there is nothing to hint",
            );
        }
        let mut explanation = Explanation::without_remedy(self.cause());
        // A remedy for one port may not be enough for another port.
        if self.behind == PortScope::EveryPort {
            explanation.remedy = self.remedy();
        }
        explanation
    }

    pub(super) fn cause(&self) -> String {
        let ready = words::count(self.endpoints as usize, "ready endpoint");
        let zones = self.zones();
        let behind = match &self.behind {
            PortScope::EveryPort => String::new(),
            PortScope::Port(port) => words::behind_port(Some(port)),
            PortScope::SomePort => " behind ports that differ".to_owned(),
        };
        match self.kind {
            ShortfallKind::Endpoints => {
                format!("{ready}{behind} for {zones} zones, and each zone needs one of its own")
            }
            ShortfallKind::Minima { needed } => format!(
                "{ready}{behind} over {zones} zones can't keep every endpoint within {} above the average: the zones need \
                 at least {needed}",
                percent(self.threshold)
            ),
        }
    }

    /// The fewest additional ready endpoints that give Auto a plan.
    fn remedy(&self) -> Option<String> {
        // A single pod may be a primary that must stay alone.
        if self.endpoints <= 1 {
            return None;
        }
        let more = extra_needed(&self.weights, self.endpoints, self.threshold)?;
        Some(format!(
            "add {}",
            words::count(more as usize, "ready endpoint")
        ))
    }
}
