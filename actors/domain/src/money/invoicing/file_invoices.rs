//! `FileInvoices`: numbers documents, and stores them in their organiser.

use std::sync::Arc;

use onsale_core::ids::PartnerId;

use crate::command::service::{CommandResult, success};
use crate::money::invoicing::archive::Filing;
use crate::orders::vault::Origin;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn file_invoices(&mut self, filing: &Filing) -> CommandResult {
        let records = filing.orders.iter().flat_map(|(_, records)| records);
        self.vault.check_all(records.filter_map(|it| it.customer.as_ref()))?;

        for (filed, records) in &filing.orders {
            // A different count means that this filing is repeated or stale.
            let invoices = &self.organiser_mut()?.invoices;
            if records.first().map(|it| invoices.count_of_order(&it.document)) != Some(*filed as usize) {
                continue;
            }
            for record in records {
                let origin = Origin::Order { order: record.document.order };
                let customer = record.customer.as_ref();
                let customer = customer.map(|it| self.store_staff_envelope(PartnerId(0), origin, it));
                let invoices = Arc::make_mut(&mut self.organiser_mut()?.invoices);
                invoices.insert(filing, Arc::clone(&record.document), customer);
            }
        }
        success()
    }
}
