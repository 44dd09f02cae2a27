//! What each committed import has added to an event, so that it can be undone.

use std::sync::Arc;

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::outcome::SeatRun;
use onsale_core::stored;

use super::{Item, Manifest};
use crate::promotions::memberships::{CardChange, Redating};
use crate::sale::Sale;
use crate::sale::parts::Commitments;

const RECORDS_MAX: usize = 1_000;

/// An event's latest imports, oldest first.
pub type History = Vec<Arc<Record>>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    pub id: u128,
    pub at_ms: u64,
    /// All events of the import. The remaining fields describe only this one.
    pub events: Vec<SaleId>,
    /// Sorted.
    pub orders: Vec<OrderId>,
    pub tickets: u32,
    /// The key and the amount of each voucher.
    pub vouchers: Vec<(u128, i64)>,
    /// The organiser's actor, if the vouchers are its gift cards.
    pub card_issuer: Option<SaleId>,
    /// House seats with their purpose.
    pub blocks: Vec<(String, Vec<SeatRun>)>,
    /// The older cards whose dates it changed, or `None` if that was not recorded.
    pub redated: Option<Vec<Redating>>,
    pub undone_at_ms: Option<u64>,
}

stored!(Record: id at_ms events orders tickets vouchers card_issuer blocks [723: 1 redated] undone_at_ms);

impl Sale {
    pub fn import_record(&self, id: u128) -> Option<&Arc<Record>> {
        self.commitments().import_record(id)
    }

    pub(super) fn record_import(&mut self, manifest: &Manifest) {
        let mut record = Record {
            id: manifest.id,
            at_ms: self.now_ms,
            events: manifest.parts.iter().map(|part| part.event).collect(),
            card_issuer: manifest.card_issuer,
            ..Record::default()
        };
        for item in self.after_sale_header().imports.staged_items() {
            match item {
                Item::Order { order } => {
                    record.orders.push(order.id);
                    record.tickets = record.tickets.saturating_add(order.tickets.len() as u32);
                }
                Item::Voucher { key, amount } => record.vouchers.push((*key, *amount)),
                Item::Block { purpose, seats } => record.blocks.push((purpose.clone(), seats.clone())),
                Item::Holder { .. } => {}
            }
        }
        record.orders.sort_unstable();
        self.put_import_record(record);
    }

    /// Notes the dates that these changes of an import are about to replace.
    pub(crate) fn record_redatings(&mut self, id: u128, cards: &[CardChange]) {
        if let Some(mut record) = self.import_record(id).map(|it| Record::clone(it)) {
            record
                .redated
                .get_or_insert_default()
                .extend(cards.iter().filter_map(|it| self.member_cards().redating(it)));
            self.put_import_record(record);
        }
    }

    pub(super) fn put_import_record(&mut self, record: Record) {
        self.checks_passed = true;
        let history = Arc::make_mut(&mut self.extensions.imports);
        history.retain(|it| it.id != record.id);
        history.insert(history.partition_point(|it| it.at_ms <= record.at_ms), Arc::new(record));
        if history.len() > RECORDS_MAX {
            history.remove(0);
        }
    }

    /// Keeps only the imports of house seats, because a reset of test data deletes everything else.
    pub(crate) fn forget_imported_orders(&mut self) {
        Arc::make_mut(&mut self.extensions.imports).retain(|it| it.orders.is_empty() && it.vouchers.is_empty());
    }

    /// Restores the records of the imports whose orders or vouchers were reinstated.
    pub fn reinstate_imports(&mut self, recorded: &[Arc<Record>]) {
        for record in recorded {
            let exists = record.orders.iter().any(|it| self.is_imported(*it))
                || record.vouchers.iter().any(|(key, _)| self.voucher(*key).is_some())
                || record.card_issuer.is_some() && self.has_gift_cards();
            if exists {
                let own = self.import_record(record.id).and_then(|it| it.undone_at_ms);
                let has_tickets = record.orders.iter().any(|it| self.is_paid(*it));
                self.put_import_record(Record {
                    undone_at_ms: own.or(record.undone_at_ms).filter(|_| !has_tickets),
                    ..Record::clone(record)
                });
            }
        }
    }
}

impl<'a> Commitments<'a> {
    pub(crate) fn import_record(self, id: u128) -> Option<&'a Arc<Record>> {
        self.imports.iter().find(|it| it.id == id)
    }
}
