//! The answers of the status API (docs/api.md). A replica writes them, and commands read them.

pub mod list;
pub mod load;
pub mod summary;
pub mod timeline;
pub mod traffic;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

pub const DEFAULT_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 8081);
