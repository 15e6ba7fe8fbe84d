//! What files lack. `gaps.rs` withdraws the decisions that rest on it.

use std::collections::{HashMap, HashSet};

use zonewise_files::{Input, Problem, Warning};

/// What files lack. The default is for a whole cluster.
#[derive(Debug, Default)]
pub(crate) struct Gaps<'a> {
    pub no_nodes: bool,
    pub no_slices: bool,
    /// Whether the Nodes only stand in for the zones that the slices name.
    pub has_guessed_nodes: bool,
    /// The Services with a selector. Kubernetes gives each at least one slice, even without pods.
    pub selecting: Option<&'a HashSet<String>>,
    /// By `namespace/name` of a Service.
    warnings: HashMap<String, Vec<&'a Warning>>,
    /// The Nodes that are skipped or malformed. The shares of all Services depend on these.
    pub skipped_nodes: Vec<&'a Warning>,
    /// By name. Their annotations apply to the Services in them.
    pub skipped_namespaces: HashMap<&'a str, &'a Warning>,
    /// Set if the Services and slices of a cluster were listed only in this namespace.
    pub only_namespace: Option<&'a str>,
}

impl<'a> Gaps<'a> {
    pub fn of(input: &'a Input) -> Self {
        let mut warnings: HashMap<_, Vec<_>> = HashMap::new();
        let mut skipped_nodes = Vec::new();
        let mut skipped_namespaces = HashMap::new();
        for warning in &input.warnings {
            if let Some(service) = warning.service() {
                warnings.entry(service).or_default().push(warning);
            } else if matches!(warning.problem, Problem::OtherVersion | Problem::Malformed) {
                match warning.object() {
                    Some(("Node", _)) => skipped_nodes.push(warning),
                    Some(("Namespace", name)) => {
                        skipped_namespaces.insert(name, warning);
                    }
                    _ => {}
                }
            }
        }
        let has = |problem| input.warnings.iter().any(|it| it.problem == problem);
        Self {
            no_nodes: has(Problem::NoNodes),
            no_slices: has(Problem::NoSlices),
            has_guessed_nodes: false,
            selecting: Some(&input.selecting),
            warnings,
            skipped_nodes,
            skipped_namespaces,
            only_namespace: None,
        }
    }

    pub fn has(&self, service: &str, problem: Problem) -> bool {
        self.about(service).any(|it| it.problem == problem)
    }

    pub fn about(&self, service: &str) -> impl Iterator<Item = &'a Warning> {
        self.warnings.get(service).into_iter().flatten().copied()
    }
}
