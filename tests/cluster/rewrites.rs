//! Counts the updates that Kubernetes' EndpointSlice controller sends for slices with zonewise's hints. Each test has
//! its own control plane, because it restarts the controller manager. `--nocapture` prints the figures.

mod controller;
mod fallback;
mod restart;
mod table;

tests![
    table::the_setting_beside_the_key_decides_the_rewrites(),
    fallback::the_controller_does_what_if_down_predicts(),
    restart::auto_beside_the_key_shortens_a_restart(),
];
