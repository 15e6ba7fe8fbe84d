//! The controller: it updates outdated hints (drift), measures load, posts Events and renews self-managed certificates.
//!
//! Every replica answers reviews and evaluates Services. Only the holder of the [`lease`] writes to the cluster.
//!
//! It repairs drift in four steps:
//!
//! 1. `cluster::changes` reports changed Services, slices and capacity.
//! 2. `work_queue` schedules evaluations and writes.
//! 3. `evaluation` finds drifted slices, using `decide::drift`.
//! 4. In the leader, `drift` *resubmits* a Service's slices one by one, and waits for the watch to show each write. The
//!    patch is empty unless it updates the stored weights. It only makes the API server call the webhook.
//!
//! On each change, the leader also checks the stored hints. A breach is evaluated at once and written first.
//!
//! Only the webhook sets hints. The leader removes them when an opt-in ends, or a Namespace is
//! switched off. It also stores weights on the slices once the callers' endpoint counts *settle*:
//! by default, after 60 s without a change (`decide::settling`).
//!
//! `picker` gives and takes the places of an inherited Overlap, which the leader stores like weights.
//!
//! `lease` elects the leader in its own task, so a slow evaluation can't block it. Evaluations yield every 10 ms, and use
//! another thread above 1,000 endpoints. If a decision panics, the Service keeps its hints (`Kept`, reason `Panic`).
//!
//! With self-managed certificates, each replica reads the Secret and the webhook configurations (`certificates`). The
//! leader also updates the Secret, using the pure function `plan`.

mod calls;
pub mod certificates;
pub(crate) mod data_plane;
pub(crate) mod drift;
pub mod evaluation;
pub mod events;
pub mod lease;
pub(crate) mod load;
pub(crate) mod metrics;
pub(crate) mod owner;
pub(crate) mod picker;
pub(crate) mod state;
pub(crate) mod work_queue;
