//! Exports, copies and restores the after-sale state.

use std::sync::Arc;

use onsale_core::collections::{ChunkedVec, IdTable, Slab};
use onsale_core::ids::OrderId;
use onsale_core::orders::Forfeit;
use onsale_core::stored;

use super::{AfterSale, AfterSaleHeader, AfterSaleRecord};
use crate::event::schedule::Timetable;
use crate::money::VoucherLabel;
use crate::money::ledger::{Custodian, Ledger, Posting};
use crate::orders::outbox::{FlaggedOrder, OutboxEntry, OutboxTopic};
use crate::orders::ticket_records::TicketRecords;
use crate::orders::{Group, TicketRecord};

/// The stored form of `AfterSale`, which documents the fields.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AfterSaleState {
    pub header: AfterSaleHeader,
    pub custodians: Vec<Custodian>,
    pub postings: Vec<Posting>,
    pub records: Vec<(u128, AfterSaleRecord)>,
    pub ticket_records: Vec<(u128, TicketRecord)>,
    pub vouchers: Vec<(u128, i64)>,
    pub voucher_labels: Vec<(u128, VoucherLabel)>,
    pub transfers: Vec<(u128, u128)>,
    pub reminders: Vec<(u128, u32)>,
    pub payment_tries: Vec<(u128, u32)>,
    pub unusual: Vec<FlaggedOrder>,
    pub outbox: Vec<OutboxEntry>,
    /// These belong to `Orders`, but are stored here because only returns create them.
    pub forfeits: Vec<Forfeit>,
    pub groups: Vec<(u128, Group)>,
    pub group_deadlines: Vec<(u64, OrderId)>,
}

stored!(AfterSaleState: header custodians postings records ticket_records vouchers transfers reminders
    payment_tries unusual outbox forfeits
    groups group_deadlines; added 4: voucher_labels);

/// A cheap point-in-time copy, from which the state is exported.
#[derive(Clone, Debug)]
pub(crate) struct AfterSaleImage {
    header: AfterSaleHeader,
    ledger: Ledger,
    records: Slab<AfterSaleRecord>,
    ticket_records: Slab<TicketRecord>,
    vouchers: Slab<i64>,
    voucher_labels: Slab<VoucherLabel>,
    transfers: Slab<u128>,
    reminders: Slab<u32>,
    payment_tries: Slab<u32>,
    unusual: ChunkedVec<FlaggedOrder>,
    outbox: ChunkedVec<OutboxEntry>,
    forfeits: Vec<Forfeit>,
    groups: Slab<Group>,
    group_deadlines: ChunkedVec<(u64, OrderId)>,
}

impl AfterSale {
    pub(crate) fn image(&self, forfeits: Vec<Forfeit>) -> AfterSaleImage {
        AfterSaleImage {
            header: self.header.clone(),
            ledger: self.ledger.clone(),
            records: self.records.slab(),
            ticket_records: self.ticket_records.records.slab(),
            vouchers: self.vouchers.slab(),
            voucher_labels: self.voucher_labels.slab(),
            transfers: self.transfers.slab(),
            reminders: self.reminders.slab(),
            payment_tries: self.payment_tries.slab(),
            unusual: self.unusual.clone(),
            outbox: self.outbox.clone(),
            forfeits,
            groups: self.groups.slab(),
            group_deadlines: self.group_deadlines.clone(),
        }
    }

    pub(crate) fn new(seed: u64, state: AfterSaleState) -> AfterSale {
        // Rebuild the derived indexes, which are not stored. `amending` finds the returns and referrals of orders that
        // have no money record, because they date from log level 2.
        let records = table(seed, state.records);
        let money = |order: &OrderId| records.get(order.0)?.money.as_deref();
        let orders = records.entries().map(|(order, _)| OrderId(order));
        let amending =
            (0..).zip(&state.postings).filter(|(_, it)| it.cause.amends_a_sale() && money(&it.order).is_none());
        let newest = state.header.policies.last();
        AfterSale {
            timetable: newest.map(|(_, policy)| Timetable::new(policy)).unwrap_or_default(),
            unpaid: orders.filter(|order| money(order).is_some_and(|it| it.unpaid > 0)).collect(),
            overpaid_profit: onsale_core::price::sum(records.iter().map(AfterSaleRecord::overpaid_profit)),
            level_2_postings: amending.map(|(number, it)| (it.order, number)).collect(),
            level_2_invoicing: (0..)
                .zip(&state.outbox)
                .filter(|(_, entry)| entry.topic.is_level_2_invoicing())
                .map(|(index, entry)| (entry.subject, index))
                .collect(),
            last_legacy_invoice_ms: (state.outbox.iter())
                .filter(|it| matches!(it.topic, OutboxTopic::Invoiced { .. }))
                .filter_map(|it| (!it.has_stable_id).then_some(it.at_ms))
                .max(),
            to_invoice: Default::default(),
            header: state.header,
            ledger: Ledger::new(state.custodians, state.postings),
            records,
            ticket_records: TicketRecords::new(table(seed, state.ticket_records)),
            vouchers: table(seed, state.vouchers),
            voucher_labels: table(seed, state.voucher_labels),
            transfers: table(seed, state.transfers),
            reminders: table(seed, state.reminders),
            payment_tries: table(seed, state.payment_tries),
            unusual: state.unusual.into_iter().collect(),
            outbox: state.outbox.into_iter().collect(),
            groups: table(seed, state.groups),
            group_deadlines: state.group_deadlines.into_iter().collect(),
            share_cache: Default::default(),
            default_policy: Arc::default(),
        }
    }
}

impl AfterSaleImage {
    pub(crate) fn records(&self) -> impl Iterator<Item = (OrderId, &AfterSaleRecord)> {
        self.records.iter().flatten().map(|(order, record)| (OrderId(*order), record))
    }

    pub(crate) fn state(&self) -> AfterSaleState {
        AfterSaleState {
            header: self.header.clone(),
            custodians: self.ledger.custodians().to_vec(),
            postings: self.ledger.postings().cloned().collect(),
            records: rows(&self.records),
            ticket_records: rows(&self.ticket_records),
            vouchers: rows(&self.vouchers),
            voucher_labels: rows(&self.voucher_labels),
            transfers: rows(&self.transfers),
            reminders: rows(&self.reminders),
            payment_tries: rows(&self.payment_tries),
            unusual: self.unusual.iter().copied().collect(),
            outbox: self.outbox.iter().copied().collect(),
            forfeits: self.forfeits.clone(),
            groups: rows(&self.groups),
            group_deadlines: self.group_deadlines.iter().copied().collect(),
        }
    }
}

impl AfterSaleState {
    /// Checks that keys are unique, policies are valid, and lists that are searched are sorted.
    pub(crate) fn is_valid(&self) -> bool {
        fn are_distinct<V>(rows: &[(u128, V)]) -> bool {
            let mut keys: Vec<u128> = rows.iter().map(|(key, _)| *key).collect();
            keys.sort_unstable();
            keys.is_sorted_by(|a, b| a < b)
        }
        are_distinct(&self.records)
            && are_distinct(&self.ticket_records)
            && are_distinct(&self.vouchers)
            && are_distinct(&self.voucher_labels)
            && are_distinct(&self.transfers)
            && are_distinct(&self.reminders)
            && are_distinct(&self.payment_tries)
            && are_distinct(&self.groups)
            && self.header.policies.iter().all(|(_, policy)| policy.is_sound())
            && self.records.iter().all(|(_, record)| record.gone.is_sorted_by(|a, b| a < b))
    }
}

fn rows<V: Clone>(slab: &Slab<V>) -> Vec<(u128, V)> {
    slab.iter().flatten().cloned().collect()
}

fn table<V: Clone>(seed: u64, rows: Vec<(u128, V)>) -> IdTable<V> {
    let mut table = IdTable::new(seed);
    for (key, value) in rows {
        table.insert(key, value);
    }
    table
}
