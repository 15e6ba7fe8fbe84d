//! What a pod shows about its traffic, and about what limits it.

use serde_json::Value;

use crate::cluster::parse::pod_id::PodId;
use crate::cluster::parse::value::{items, text};

/// What a Pod or its PodMetrics show about it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum PodSign {
    /// Istio's proxy runs beside other containers. Alone, it is a gateway.
    IstioSidecar,
    /// A DaemonSet runs the pod.
    DaemonSet,
    /// Its own label puts the pod into Istio's ambient mode.
    Ambient,
    /// Its own label keeps the pod out of the ambient mode of its Namespace.
    NotAmbient,
    /// Kuma's proxy runs beside other containers.
    KumaSidecar,
    /// Consul has injected its proxy.
    ConsulProxy,
    /// The pod waits for a load balancer of AWS, which sends to its address.
    TargetGate,
    /// It has a GPU or a similar device.
    Accelerator,
    /// It claims a device of any kind.
    ResourceClaim,
    /// It is ready and idle, while another pod of its Service works.
    Standby,
}

const SIDECARS: [(&str, PodSign); 3] = [
    ("istio-proxy", PodSign::IstioSidecar),
    ("kuma-sidecar", PodSign::KumaSidecar),
    ("consul-dataplane", PodSign::ConsulProxy),
];

pub const DATA_PLANE_MODE: &str = "istio.io/dataplane-mode";

/// `None` stands for any value.
const LABELS: [(&str, Option<&str>, PodSign); 4] = [
    // Only the DaemonSet controller sets this label.
    ("pod-template-generation", None, PodSign::DaemonSet),
    (DATA_PLANE_MODE, Some("ambient"), PodSign::Ambient),
    (DATA_PLANE_MODE, Some("none"), PodSign::NotAmbient),
    // The proxy has other names before Consul 1.14, and in a pod with several Services.
    (
        "consul.hashicorp.com/connect-inject-status",
        Some("injected"),
        PodSign::ConsulProxy,
    ),
];

/// Parts of the names of accelerators. Other extended resources don't count, because ordinary pods
/// have some, such as `vpc.amazonaws.com/pod-eni`.
const ACCELERATORS: [&str; 15] = [
    "/gpu",
    "/vgpu",
    "nvidia.com/",
    // The partitions of an AMD GPU, such as `amd.com/cpx_nps4`.
    "px_nps",
    "google.com/tpu",
    "cloud-tpus.google.com/",
    "/vcuda",
    "cambricon.com/",
    "aws.amazon.com/neuron",
    "gpu.intel.com/",
    "fpga.intel.com/",
    "habana.ai/",
    "huawei.com/Ascend",
    "xilinx.com/",
    "qualcomm.com/qaic",
];

/// Parts of the names of network devices, which NVIDIA offers under the same domain as its GPUs.
const NETWORK_DEVICES: [&str; 5] = ["hostdev", "rdma", "sriov", "roce_", "mlnx"];

/// With these annotations, a pod asks the KAI scheduler for a part of a GPU, and names no resource.
const SHARED_GPUS: [&str; 2] = ["gpu-fraction", "gpu-memory"];

impl PodSign {
    /// The signs in a PodMetrics object, each with its pod.
    pub fn read(metrics: &Value) -> Vec<(PodId, Self)> {
        let pod = PodId::of(text(&metrics["metadata"]["name"]));
        let containers: Vec<&Value> = items(&metrics["containers"]).collect();
        let signs = Self::in_labels_and_sidecars(metrics, &containers);
        signs.into_iter().map(|sign| (pod, sign)).collect()
    }

    /// The signs in a `v1` Pod.
    pub(crate) fn of_pod(pod: &Value) -> Box<[Self]> {
        let spec = &pod["spec"];
        let sidecars = items(&spec["initContainers"]).filter(|it| it["restartPolicy"] == "Always");
        let containers: Vec<&Value> = items(&spec["containers"]).chain(sidecars).collect();
        let mut signs = Self::in_labels_and_sidecars(pod, &containers);
        let mut gates = items(&spec["readinessGates"]).map(|it| text(&it["conditionType"]));
        if gates.any(|it| it.starts_with("target-health.elbv2.k8s.aws")) {
            signs.push(Self::TargetGate);
        }
        let annotations = &pod["metadata"]["annotations"];
        let shares_gpu = SHARED_GPUS.iter().any(|key| is_amount(&annotations[key]));
        if shares_gpu || containers.into_iter().any(has_accelerator) {
            signs.push(Self::Accelerator);
        }
        if items(&spec["resourceClaims"]).len() > 0 {
            signs.push(Self::ResourceClaim);
        }
        signs.into()
    }

    fn in_labels_and_sidecars(object: &Value, containers: &[&Value]) -> Vec<Self> {
        let mut signs = Vec::new();
        for (name, sign) in SIDECARS {
            if containers.len() > 1 && containers.iter().any(|it| it["name"] == name) {
                signs.push(sign);
            }
        }
        for (key, wanted, sign) in LABELS {
            let value = &object["metadata"]["labels"][key];
            if !value.is_null() && wanted.is_none_or(|wanted| value == wanted) {
                signs.push(sign);
            }
        }
        signs
    }
}

fn has_accelerator(container: &Value) -> bool {
    let lists = ["limits", "requests"].map(|list| container["resources"][list].as_object());
    let mut resources = lists.into_iter().flatten().flatten();
    resources.any(|(name, amount)| {
        let has_any = |parts: &[&str]| parts.iter().any(|part| name.contains(part));
        is_amount(amount) && has_any(&ACCELERATORS) && !has_any(&NETWORK_DEVICES)
    })
}

/// A chart can ask for zero devices to turn them off.
fn is_amount(amount: &Value) -> bool {
    !amount.is_null() && *amount != "0" && *amount != 0
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_gateway_of_istio_has_no_sidecar() {
        let proxy = json!({"name": "istio-proxy"});
        assert_eq!(PodSign::read(&json!({"containers": [proxy]})), []);
        let pod = json!({"containers": [{"name": "app"}, proxy]});
        assert_eq!(PodSign::read(&pod)[0].1, PodSign::IstioSidecar);
    }

    #[test]
    fn an_annotation_can_ask_for_a_part_of_a_gpu() {
        for (key, amount, is_accelerator) in [
            ("gpu-fraction", "0.5", true),
            ("gpu-memory", "2000", true),
            ("gpu-fraction", "0", false),
            ("team", "gpu", false),
        ] {
            let signs = PodSign::of_pod(&json!({"metadata": {"annotations": {key: amount}}}));
            assert_eq!(
                signs.contains(&PodSign::Accelerator),
                is_accelerator,
                "{key}"
            );
        }
    }

    #[test]
    fn only_known_resources_are_accelerators() {
        for (name, amount, is_accelerator) in [
            ("nvidia.com/gpu", json!("1"), true),
            ("nvidia.com/mig-1g.5gb", json!(1), true),
            ("amd.com/gpu", json!("2"), true),
            ("amd.com/cpx_nps4", json!("1"), true),
            ("amd.com/spx_nps1", json!("1"), true),
            ("google.com/tpu", json!("4"), true),
            ("aws.amazon.com/neuroncore", json!("1"), true),
            ("qualcomm.com/qaic", json!("1"), true),
            ("nvidia.com/GA102GL_A10", json!("1"), true),
            ("nvidia.com/hostdev", json!("1"), false),
            ("nvidia.com/rdma_shared_device_a", json!("1"), false),
            ("nvidia.com/gpu", json!("0"), false),
            ("nvidia.com/gpu", json!(0), false),
            ("vpc.amazonaws.com/pod-eni", json!("1"), false),
            ("hugepages-2Mi", json!("1Gi"), false),
        ] {
            let container = json!({"resources": {"limits": {name: amount}}});
            let signs = PodSign::of_pod(&json!({"spec": {"containers": [container]}}));
            assert_eq!(
                signs.contains(&PodSign::Accelerator),
                is_accelerator,
                "{name}"
            );
        }
    }
}
