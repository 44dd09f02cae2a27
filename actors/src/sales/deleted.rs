//! The audit logs of a group's deleted sales. They stay in the group, so that deleting an event erases no record.

use std::sync::Arc;

use onsale_core::ids::SaleId;
use onsale_core::stored::Stored as _;
use onsale_domain::sale::audit_log::AuditLog;
use onsale_log::v1 as log;
use xxhash_rust::xxh3::xxh3_64_with_seed;

#[derive(Clone, Default)]
pub(super) struct DeletedSales {
    /// In order of deletion.
    sales: Vec<(SaleId, Arc<AuditLog>)>,
    digest: u64,
}

impl DeletedSales {
    pub fn add(&mut self, sale: SaleId, audit_log: AuditLog) {
        if !audit_log.is_empty() {
            self.digest = xxh3_64_with_seed(&audit_log.to_bytes(), self.digest ^ sale.0);
            self.sales.push((sale, Arc::new(audit_log)));
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = &(SaleId, Arc<AuditLog>)> {
        self.sales.iter()
    }

    /// Returns `None` while empty, so that the group's digest matches that of the first release.
    pub fn digest(&self) -> Option<u64> {
        (!self.sales.is_empty()).then_some(self.digest)
    }

    pub fn write(&self) -> Vec<log::RetiredSale> {
        let sales = self
            .iter()
            .map(|(sale, audit_log)| log::RetiredSale { sale_id: sale.0, audit_log: audit_log.to_bytes().into() });
        sales.collect()
    }

    pub fn read(stored: &[log::RetiredSale]) -> Option<DeletedSales> {
        let mut deleted = DeletedSales::default();
        for log::RetiredSale { sale_id, audit_log } in stored {
            deleted.add(SaleId(*sale_id), AuditLog::from_bytes(audit_log)?);
        }
        Some(deleted)
    }
}
