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
    addresses: [`10.${port}.${Math.floor(index / 250)}.${(index % 250) + 1}`],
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

/**
 * A Service with PreferSameZone whose pods have one core, its slice, and their metrics.
 * @param {string} name
 * @param {number[]} pods by zone
 * @param {number[] | null} millicores of each pod, by zone
 * @param {{lends?: boolean}} [options] whether the pods of the first zone also serve the last
 */
export function underNet(name, pods, millicores, { lends } = {}) {
  const [covered, stored] = service(name, pods, { sameZone: true });
  covered.metadata.annotations["zonewise.dev/cpu-capacity"] = "1";
  stored.metadata.labels["endpointslice.kubernetes.io/managed-by"] = "endpointslice-controller.k8s.io";
  stored.endpoints.forEach((endpoint, index) => {
    endpoint.targetRef = { kind: "Pod", name: `${name}-${index}` };
    if (lends && endpoint.zone === ZONES[0]) endpoint.hints.forZones.push({ name: ZONES[2] });
  });
  if (!millicores) return [covered, stored];
  const metrics = stored.endpoints.map(({ targetRef, zone }) => ({
    apiVersion: "metrics.k8s.io/v1beta1",
    kind: "PodMetrics",
    metadata: { name: targetRef.name, namespace: "shop" },
    timestamp: new Date().toISOString(),
    window: "15s",
    containers: [{ name: "app", usage: { cpu: `${millicores[ZONES.indexOf(zone)]}m` } }],
  }));
  return [covered, stored, ...metrics];
}

/**
 * Like `underNet`, but with Overlap, whose hints for even pods are those of PreferSameZone.
 * @param {string} name
 * @param {number[]} pods by zone
 * @param {number[] | null} millicores of each pod, by zone
 */
export function hinted(name, pods, millicores) {
  const objects = underNet(name, pods, millicores);
  delete objects[0].spec.trafficDistribution;
  objects[0].metadata.annotations["service.kubernetes.io/topology-mode"] = OVERLAP;
  return annotate(objects, "weights-from", "capacity");
}

/**
 * Sets `zonewise.dev/KEY` on the first of the `objects`, and returns them.
 * @param {any[]} objects
 * @param {string} key
 * @param {unknown} value
 */
export function annotate(objects, key, value) {
  objects[0].metadata.annotations[`zonewise.dev/${key}`] = value;
  return objects;
}
