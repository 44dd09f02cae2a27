//! The audit trails of a group's deleted sales. They stay in the group, so that deleting an event erases no record.

use std::sync::Arc;

use domain::audit_log::AuditLog;
use domain::ids::SaleId;
use domain::stored::Stored as _;
use proto::log::v1 as log;
use xxhash_rust::xxh3::xxh3_64_with_seed;

#[derive(Clone, Default)]
pub(super) struct Retired {
    /// In the sequence in which they were deleted.
    sales: Vec<(SaleId, Arc<AuditLog>)>,
    digest: u64,
}

impl Retired {
    pub fn keep(&mut self, sale: SaleId, trails: AuditLog) {
        if !trails.is_empty() {
            self.digest = xxh3_64_with_seed(&trails.to_bytes(), self.digest ^ sale.0);
            self.sales.push((sale, Arc::new(trails)));
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = &(SaleId, Arc<AuditLog>)> {
        self.sales.iter()
    }

    /// Returns `None` while there are none, so that the group's digest is that of the first release.
    pub fn digest(&self) -> Option<u64> {
        (!self.sales.is_empty()).then_some(self.digest)
    }

    pub fn write(&self) -> Vec<log::RetiredSale> {
        let sales = self.iter().map(|(sale, trails)| log::RetiredSale {
            sale_id: sale.0,
            trails: trails.to_bytes().into(),
        });
        sales.collect()
    }

    pub fn read(stored: &[log::RetiredSale]) -> Option<Retired> {
        let mut retired = Retired::default();
        for log::RetiredSale { sale_id, trails } in stored {
            retired.keep(SaleId(*sale_id), AuditLog::from_bytes(trails)?);
        }
        Some(retired)
    }
}
