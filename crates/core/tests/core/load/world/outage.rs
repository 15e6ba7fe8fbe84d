//! Nodes that go dark. Kubernetes notices in two steps: it marks the nodes, and later their pods, which stay listed.

use super::{Pod, World};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum NodeState {
    #[default]
    Up,
    /// It is cut off, but still Ready.
    Dark,
    NotReady,
}

impl World {
    /// Cuts off the nodes whose names start with `prefix`, and marks them and their pods at once.
    pub fn fail_nodes(&mut self, prefix: &str) {
        self.cut_off(|node| node.starts_with(prefix));
        self.mark_dark_nodes();
        self.mark_dark_pods(|_| true);
    }

    /// The pods of the nodes with these names lose their requests and their samples.
    pub fn cut_off(&mut self, is_dark: impl Fn(&str) -> bool) {
        for node in &self.scene.nodes {
            let name = node["metadata"]["name"].as_str().unwrap();
            if is_dark(name) {
                self.dark_nodes.push(name.to_owned());
            }
        }
        self.set_dark_nodes(NodeState::Dark);
    }

    pub fn mark_dark_nodes(&mut self) {
        self.set_dark_nodes(NodeState::NotReady);
    }

    /// Marks pods of NotReady nodes as unready. Their clients give up their connections.
    pub fn mark_dark_pods(&mut self, is_due: impl Fn(&Pod) -> bool) {
        for (index, pod) in self.pods.iter_mut().enumerate() {
            if pod.node_state == NodeState::NotReady && is_due(pod) {
                pod.is_ready = false;
                for split in &mut self.splits {
                    split[index].fill(0.0);
                }
            }
        }
    }

    /// The nodes are Ready at once, and each pod after its next probes.
    pub fn reconnect(&mut self) {
        self.set_dark_nodes(NodeState::Up);
        self.dark_nodes.clear();
    }

    /// Sets a node's condition `Ready`. If its kubelet posts `False`, its pods stay Ready and serve.
    pub fn post_ready(&mut self, name: &str, status: &str) {
        for node in &mut self.scene.nodes {
            if node["metadata"]["name"] == name {
                node["status"]["conditions"][0]["status"] = status.into();
            }
        }
    }

    fn set_dark_nodes(&mut self, state: NodeState) {
        let status = match state {
            NodeState::Up | NodeState::Dark => "True",
            NodeState::NotReady => "Unknown",
        };
        for name in &self.dark_nodes.clone() {
            self.post_ready(name, status);
            for pod in &mut self.pods {
                if pod.node.as_ref() == Some(name) {
                    pod.node_state = state;
                    pod.is_broken = state != NodeState::Up;
                    pod.is_silent = state != NodeState::Up;
                }
            }
        }
    }
}
