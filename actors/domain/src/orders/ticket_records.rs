//! Per-ticket records: holder, wristband or card, resale offer and scans. Most tickets have none until check-in.
//!
//! An *envelope* is an encrypted record of personal data in the sale's vault.

use std::collections::BTreeSet;

use onsale_core::check_in::{Scan, normalize_name};
use onsale_core::collections::IdTable;
use onsale_core::ids::OrderId;
use onsale_core::stored;
use onsale_core::ticket::TicketNumber;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TicketRecord {
    /// The number of the holder's envelope. It stays after an erasure, so that the ticket is not named again.
    pub holder: Option<u32>,
    /// The id of a wristband or card.
    pub medium: String,
    /// The buyer has given the ticket away, so notices to the buyer leave out its code.
    pub is_given: bool,
    /// The time at which the ticket last got a new code.
    pub reissued_ms: u64,
    pub offer: Option<Offer>,
    /// Oldest first.
    pub scans: Vec<Scan>,
    /// The number of the envelope with the recipient's contact. It stays after a refund, to announce a cancellation.
    pub recipient: Option<u32>,
    /// The key of another system's barcode, or 0. That barcode stands for the ticket's first code.
    pub barcode: u64,
    /// The ID and gate of each scan that staff have undone.
    pub undone: Vec<(u64, String)>,
}

/// A resale offer. The ticket cannot be checked in while it is offered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Offer {
    /// Excludes tax if the price list adds tax on top.
    pub price: i64,
    /// The order that last began to pay for it.
    pub buying_order: Option<OrderId>,
}

stored!(TicketRecord: holder medium is_given reissued_ms offer scans; added 15: recipient barcode undone);
stored!(Offer: price buying_order);

/// A key of the secondary index over ticket records.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TicketIndexKey {
    /// The number of the envelope with the holder's name.
    Holder(u32),
    Medium(String),
    Offered,
    /// The ticket has a scan that was made offline and uploaded.
    Offline,
    Barcode(u64),
    Inside,
}

impl TicketIndexKey {
    pub fn medium(id: &str) -> TicketIndexKey {
        TicketIndexKey::Medium(normalize_name(id))
    }
}

impl TicketRecord {
    pub fn has_entered(&self) -> bool {
        self.scans.iter().any(Scan::is_entry)
    }

    /// Returns the holder's last entry or exit.
    pub(crate) fn last_scan(&self) -> Option<&Scan> {
        self.scans.iter().rfind(|scan| scan.used_valid_code())
    }

    pub fn is_inside(&self) -> bool {
        self.last_scan().is_some_and(|scan| !scan.is_exit)
    }

    pub(crate) fn has_undone(&self, scan: &Scan) -> bool {
        self.undone.iter().any(|(id, gate)| *id == scan.id && *gate == scan.gate)
    }

    /// Permanently removes the scan with this ID and gate.
    pub fn undo(&mut self, scan: (u64, String)) {
        let (id, gate) = &scan;
        self.scans.retain(|it| it.id != *id || it.gate != *gate);
        if !self.undone.contains(&scan) {
            self.undone.push(scan);
        }
    }

    fn index_keys(&self) -> impl Iterator<Item = TicketIndexKey> {
        let is_offline = self.scans.iter().any(|scan| scan.is_offline);
        let index_keys = [
            self.holder.map(TicketIndexKey::Holder),
            (!self.medium.is_empty()).then(|| TicketIndexKey::medium(&self.medium)),
            self.offer.map(|_| TicketIndexKey::Offered),
            self.is_inside().then_some(TicketIndexKey::Inside),
            is_offline.then_some(TicketIndexKey::Offline),
            (self.barcode != 0).then_some(TicketIndexKey::Barcode(self.barcode)),
        ];
        index_keys.into_iter().flatten()
    }
}

#[derive(Clone, Debug)]
pub(crate) struct TicketRecords {
    pub(crate) records: IdTable<TicketRecord>,
    /// Derived from `records`.
    index: BTreeSet<(TicketIndexKey, TicketNumber)>,
}

fn pack(TicketNumber { order, place }: TicketNumber) -> u128 {
    u128::from(order) << 16 | u128::from(place)
}

fn unpack(key: u128) -> TicketNumber {
    TicketNumber { order: (key >> 16) as u32, place: key as u16 }
}

impl TicketRecords {
    pub(crate) fn new(records: IdTable<TicketRecord>) -> TicketRecords {
        let mut index = BTreeSet::new();
        for (key, record) in records.entries() {
            index.extend(record.index_keys().map(|index_key| (index_key, unpack(key))));
        }
        TicketRecords { records, index }
    }

    pub(crate) fn get(&self, ticket: TicketNumber) -> Option<&TicketRecord> {
        self.records.get(pack(ticket))
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (TicketNumber, &TicketRecord)> {
        self.records.entries().map(|(key, record)| (unpack(key), record))
    }

    pub(crate) fn indexed_under(
        &self,
        index_key: TicketIndexKey,
        from: TicketNumber,
    ) -> impl Iterator<Item = TicketNumber> {
        let range = (index_key.clone(), from)..=(index_key, unpack(u128::MAX));
        self.index.range(range).map(|(_, ticket)| *ticket)
    }

    pub(crate) fn indexed_keys(&self) -> impl Iterator<Item = &TicketIndexKey> {
        self.index.iter().map(|(key, _)| key)
    }

    pub(crate) fn update(&mut self, ticket: TicketNumber, update: impl FnOnce(&mut TicketRecord)) {
        let index = &mut self.index;
        self.records.update(pack(ticket), |record| {
            for index_key in record.index_keys() {
                index.remove(&(index_key, ticket));
            }
            update(record);
            index.extend(record.index_keys().map(|index_key| (index_key, ticket)));
        });
    }
}
