// Kubernetes objects for sample clusters.

export const ZONES = ["zone-a", "zone-b", "zone-c"];
export const OVERLAP = "zonewise.dev/Overlap";

export const node = (zone, name, ready = "True") => ({
  apiVersion: "v1",
  kind: "Node",
  metadata: { name, labels: { "topology.kubernetes.io/zone": zone } },
  status: { allocatable: { cpu: "8" }, conditions: [{ type: "Ready", status: ready }] },
});

export const nodes = (zones = ZONES) => zones.map((zone, index) => node(zone, `node-${index}`));

/** A slice with `pods[i]` endpoints in `zones[i]`. With `sameZone`, it has the hints of PreferSameZone. */
export function slice(name, pods, { zones = ZONES, port = 80, sameZone } = {}) {
  const endpoint = (zone, index) => ({
    addresses: [`10.${port}.0.${index + 1}`],
    zone,
    hints: sameZone && { forZones: [{ name: zone }] },
  });
  return {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: { name: `${name}-${port}`, namespace: "shop", labels: { "kubernetes.io/service-name": name } },
    addressType: "IPv4",
    ports: [{ name: `p${port}`, port }],
    endpoints: pods.flatMap((count, zone) => Array(count).fill(zones[zone])).map(endpoint),
  };
}

/** A Service in the namespace `shop`, and its slice. */
export function service(name, pods, options = {}) {
  const metadata = { name, namespace: "shop", annotations: { "service.kubernetes.io/topology-mode": options.mode } };
  const spec = { clusterIP: "10.96.0.9", trafficDistribution: options.sameZone && "PreferSameZone" };
  return [{ apiVersion: "v1", kind: "Service", metadata, spec }, slice(name, pods, options)];
}
