//! How messages refer to the manual.
//!
//! The project owns no address, and anyone could register one that it named. So a link is the
//! page's path in the checkout. Only a published release has an address, which `build.rs` reads.

include!(concat!(env!("OUT_DIR"), "/doc_url.rs"));

/// For messages: the page in a checkout, and then its published address. It is a macro so that
/// `concat!` and `format!` accept it.
#[cfg(published)]
#[macro_export]
macro_rules! doc_link {
    ($page:literal) => {
        concat!("docs/", $page, " (", $crate::doc_url!($page), ")")
    };
}

/// For messages: the page in a checkout. It is a macro so that `concat!` and `format!` accept it.
#[cfg(not(published))]
#[macro_export]
macro_rules! doc_link {
    ($page:literal) => {
        concat!("docs/", $page)
    };
}

pub use {doc_link, doc_url};
