//! Lets Services share their equal parts while they are parsed.
//!
//! The store shares those parts too. But by then the heap has grown for all copies, and it keeps
//! that size.

use zonewise_hints::cluster::parse::interner::Interner;
use zonewise_hints::cluster::records::service::ServiceRecord;
use zonewise_hints::cluster::records::service_facts::ServiceFacts;
use zonewise_hints::cluster::store::ServiceUpdate;

#[derive(Default)]
pub(super) struct SharedParts {
    records: Interner<ServiceRecord>,
    facts: Interner<ServiceFacts>,
}

impl SharedParts {
    pub fn share(&mut self, service: &mut ServiceUpdate) {
        self.records.share(&mut service.record);
        self.facts.share(&mut service.facts);
    }
}
