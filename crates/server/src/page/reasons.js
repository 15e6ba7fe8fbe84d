// @ts-check
// Words for the names that the API gives decisions and their reasons.

/** @type {Record<string, string>} */
const DECISIONS = { Strip: "No hints", Kept: "Hints kept", Untouched: "Left alone" };

/** A test in `page.rs` checks that every reason is here. */
const REASONS = new Map(Object.entries({
  DuplicatesDisagree: "slices disagree about an address",
  Headless: "no cluster IP",
  IgnoredManager: "the manager of its slices is ignored",
  IncompleteInput: "the files are incomplete",
  InsufficientNodeInfo: "a node lacks its zone or CPU",
  InsufficientNumberOfEndpoints: "too few endpoints",
  InternalTrafficPolicyLocal: "traffic stays on its node",
  InvalidAnnotation: "invalid annotation",
  LeftToKubernetes: "Kubernetes writes the hints",
  MinAllocationExceedsOverloadThreshold: "too few endpoints",
  ModeOff: "switched off",
  NoBetterThanNone: "hints would not help",
  NoOverlap: "too few endpoints",
  NoZoneSpecified: "endpoints lack a zone",
  NodesReadyInOneZoneOnly: "all nodes are in one zone",
  NotOptedIn: "not opted in",
  NotSynced: "zonewise is still reading the cluster",
  OptedOut: "opted out",
  OtherHeuristic: "unknown topology-mode",
  OtherServiceProxy: "another proxy serves it",
  OwnZonesOverloaded: "hints would overload a pod",
  Panic: "a bug in zonewise stopped the decision",
  PortBelowMinimum: "too few endpoints on one port",
  PortOverloaded: "hints would overload a pod on one port",
  PreferSameNode: "it prefers the same node",
  RegionOverloaded: "hints would overload a region",
  ReservedService: "system Service",
  SiblingsOutOfStep: "its other slices have older hints",
  Skipped: "skipped",
  TooManyPorts: "too many ports",
  TooManyZones: "too many zones",
  UnknownService: "its slices have no Service",
  UnreadableObject: "malformed object",
  UnsupportedAddressType: "its addresses are not IP addresses",
  WeighedZonesWithoutCapacity: "no zone of its weights has nodes",
  ZoneNotNamed: "can't name every zone",
  ZoneWithoutEndpoints: "a zone has no endpoints",
}));

/** @param {string} name */
export const decisionInWords = (name) => DECISIONS[name] ?? name;

/**
 * Replaces the name of a reason at the start of the text.
 * @param {string} text
 */
export const reasonInWords = (text) => text.replace(/^\w+/, (name) => REASONS.get(name) ?? name);
