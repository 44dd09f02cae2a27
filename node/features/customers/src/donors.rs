//! Exports the tax declarations of a sale's donors.

use std::sync::Arc;

use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::Answer;
use onsale_api::operation::Reply;
use onsale_api::operations::events::donations::ExportTaxDeclarations;
use onsale_api::problem::Problem;
use onsale_api::reports::{CSV, Format};
use onsale_api::table::{Cell, Column, Kind, Provenance, Row};
use onsale_api::time_zone::Zone;
use onsale_core::order::OrderState;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::event::PriceWithList;
use onsale_domain::orders::vault::{DisclosureKind, Envelope};
use onsale_engine::privacy::Decryptor;
use onsale_reports::export::Export;

use crate::CustomerAdmin;

const ORDERS_PER_READ: u32 = 500;
const COLUMNS: [(&str, Kind); 8] = [
    ("order_number", Kind::Count),
    ("date", Kind::Text),
    ("amount", Kind::Money),
    ("currency", Kind::Text),
    ("name", Kind::Text),
    ("address", Kind::Text),
    ("email", Kind::Text),
    ("declaration", Kind::Text),
];

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::export_tax_declarations);
}

impl CustomerAdmin {
    async fn export_tax_declarations(
        &self,
        _: &Call,
        ExportTaxDeclarations { event_id }: ExportTaxDeclarations,
    ) -> Answer<Reply> {
        let replica = self.node.fresh_replica(event_id).await?;
        let count =
            self.node.read(&replica, |sale, _| sale.donation_terms().map_or(0, |_| sale.orders_placed())).await?;
        let mut rows = Vec::new();
        for first in (0..count).step_by(ORDERS_PER_READ as usize) {
            let numbers = first..count.min(first + ORDERS_PER_READ);
            let read = move |sale: &Sale, _| Vec::from_iter(numbers.filter_map(|number| Donation::read(sale, number)));
            let donations = self.node.read(&replica, read).await?;
            let (decryptor, zone) = (self.node.decryptor(event_id), self.node.zone(event_id));
            let decrypt = move || {
                let rows = donations.iter().filter_map(|it| it.row(&decryptor, &zone).transpose());
                rows.collect::<Result<Vec<Row>, Rejection>>()
            };
            rows.extend(blocking(decrypt).await?.map_err(Problem::rejected)?);
        }
        if !rows.is_empty() {
            self.node.audit_read(event_id, DisclosureKind::List).await?;
        }
        let write = move || {
            let columns = COLUMNS.map(|(name, kind)| Column::new(name, kind));
            Export::new(Format::Csv, &Provenance::default(), &columns)?.write(&rows)
        };
        Ok(Reply::file(CSV, blocking(write).await?.map_err(internal)?).uncached())
    }
}

/// A paid donation, copied out of the sale so that its contact is decrypted on another thread.
struct Donation {
    number: u32,
    placed_at_ms: u64,
    priced: PriceWithList,
    contact: Arc<Envelope>,
}

impl Donation {
    fn read(sale: &Sale, number: u32) -> Option<Donation> {
        let order = sale.order(sale.nth_order(number)?).filter(|order| order.state == OrderState::Paid)?;
        let (priced, contact) = (sale.price_of_order(order.id)?, Arc::clone(sale.contact(order.id)?));
        Some(Donation { number, placed_at_ms: order.placed_at_ms, priced, contact })
    }

    /// Returns `None` if the donor made no declaration.
    fn row(&self, decryptor: &Decryptor, zone: &Zone) -> Result<Option<Row>, Rejection> {
        let (donor, list) = (decryptor.decrypt(Some(&self.contact))?, &self.priced.price_list.list);
        Ok(donor.tax_declaration.map(|declaration| {
            vec![
                Cell::Count(i64::from(self.number) + 1),
                Cell::Text(zone.civil(self.placed_at_ms as i64).date().to_string()),
                Cell::Money(self.priced.price.total, list.decimals),
                Cell::Text(list.currency.clone()),
                Cell::Text(declaration.name),
                Cell::Text(declaration.address),
                Cell::Text(donor.mail),
                Cell::Text(declaration.wording),
            ]
        }))
    }
}
