//! Black-box tests of the binary, with certificates from `certs generate`, a small cluster in a file, and real sockets
//! on loopback.

mod answers;
mod certificates;
mod clients;
mod connections;
mod files;
mod flags;
mod many_zones;
mod overload;
mod refusals;
mod shutdown;
mod status;
mod telemetry;
mod traffic;
