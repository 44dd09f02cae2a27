//! Joins each order with its statement rows, using a partitioned hash join on disk (see `Spill`).
//!
//! Most rows carry our reference, and so fall into the same partition as their order. For any other row (an orphan),
//! each name in it, such as a provider's ID, is looked up in that name's partition. The best-ranked hit wins. A row's
//! *owner* is the reference of its order.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::spill::{PARTITIONS, Spill, partition_of};
use crate::{Order, Row, RowKind};

#[derive(Serialize, Deserialize)]
pub struct Entry {
    /// The index in the list of statements.
    pub file: usize,
    /// True if the row could not be parsed. Its raw text is then in `hints`.
    pub is_broken: bool,
    pub row: Row,
}

pub enum Joined {
    Order(Order, Vec<Entry>),
    /// A row that belongs to no order.
    Unmatched(Entry),
    /// A row that an earlier file has too.
    Repeated,
}

pub struct Join {
    orders: Spill<Order>,
    rows: Spill<Entry>,
    /// A provider's id or our reference, and the reference of its order.
    names: Spill<(String, String)>,
    /// Rows with the reference of their order.
    owned: Spill<(String, Entry)>,
    orphans: Spill<Entry>,
    lookups: Spill<Lookup>,
    hits: Spill<Hit>,
}

#[derive(Serialize, Deserialize)]
struct Lookup {
    name: String,
    orphan_part: usize,
    orphan: usize,
    rank: usize,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Hit {
    orphan: usize,
    rank: usize,
    owner: String,
}

impl Join {
    pub fn new(dir: &Path) -> io::Result<Self> {
        Ok(Self {
            orders: Spill::new(dir)?,
            rows: Spill::new(dir)?,
            names: Spill::new(dir)?,
            owned: Spill::new(dir)?,
            orphans: Spill::new(dir)?,
            lookups: Spill::new(dir)?,
            hits: Spill::new(dir)?,
        })
    }

    pub fn add_order(&mut self, order: &Order) -> io::Result<()> {
        let ids = order.movements.iter().map(|movement| &movement.provider_id);
        let names = ids.chain([&order.reference]);
        for name in names.filter(|name| !name.is_empty()) {
            self.names.push(partition_of(name), &(name.clone(), order.reference.clone()))?;
        }
        self.orders.push(partition_of(&order.reference), order)
    }

    pub fn add_row(&mut self, entry: &Entry) -> io::Result<()> {
        let row = &entry.row;
        let part = match row.reference.as_str() {
            // Partition by content, so that copies of the row in overlapping files still meet.
            "" => partition_of(&format!("{}{}{}", row.provider_id, row.hints, row.at_ms)),
            reference => partition_of(reference),
        };
        self.rows.push(part, entry)
    }

    /// Passes each order and each row to `emit` exactly once.
    pub fn run(mut self, emit: &mut dyn FnMut(Joined)) -> io::Result<()> {
        (0..PARTITIONS).try_for_each(|part| self.assign_by_reference(part, emit))?;
        (0..PARTITIONS).try_for_each(|part| self.resolve_lookups(part))?;
        (0..PARTITIONS).try_for_each(|part| self.assign_orphans(part, emit))?;
        (0..PARTITIONS).try_for_each(|part| self.emit_orders(part, emit))
    }

    /// Returns the reference for each name. A reference wins over a provider's id with the same text.
    fn owners(&mut self, part: usize) -> io::Result<HashMap<String, String>> {
        let mut names = self.names.load(part)?;
        names.sort_by_key(|(name, reference)| name == reference);
        Ok(names.into_iter().collect())
    }

    fn assign_by_reference(&mut self, part: usize, emit: &mut dyn FnMut(Joined)) -> io::Result<()> {
        let (owners, mut entries) = (self.owners(part)?, self.rows.load(part)?);
        // The finished copy of a refund wins over the pending one.
        entries.sort_by_key(|entry| entry.row.is_pending);
        let mut orphan = 0;
        for (is_repeated, entry) in repeats(&entries).into_iter().zip(entries) {
            if is_repeated {
                emit(Joined::Repeated);
            } else if !entry.is_broken && matches!(entry.row.kind, RowKind::Payout | RowKind::Other) {
                emit(Joined::Unmatched(entry));
            } else if let Some(owner) = owners.get(&entry.row.reference) {
                self.owned.push(partition_of(owner), &(owner.clone(), entry))?;
            } else {
                for (rank, name) in entry.row.identifiers().enumerate() {
                    self.lookups
                        .push(partition_of(name), &Lookup { name: name.into(), orphan_part: part, orphan, rank })?;
                }
                self.orphans.push(part, &entry)?;
                orphan += 1;
            }
        }
        Ok(())
    }

    fn resolve_lookups(&mut self, part: usize) -> io::Result<()> {
        if self.lookups.is_empty(part) {
            return Ok(());
        }
        let owners = self.owners(part)?;
        // Lookups are streamed, because one word can occur in every row.
        self.lookups.each(part, |Lookup { name, orphan_part, orphan, rank }| match owners.get(&name) {
            Some(owner) => self.hits.push(orphan_part, &Hit { orphan, rank, owner: owner.clone() }),
            None => Ok(()),
        })
    }

    fn assign_orphans(&mut self, part: usize, emit: &mut dyn FnMut(Joined)) -> io::Result<()> {
        let mut hits = self.hits.load(part)?;
        // Keep the hit with the lowest rank, which is the most reliable name, for each orphan.
        hits.sort();
        hits.dedup_by_key(|hit| hit.orphan);
        let mut hits = hits.into_iter().peekable();
        for (index, entry) in self.orphans.load(part)?.into_iter().enumerate() {
            match hits.next_if(|hit| hit.orphan == index) {
                Some(Hit { owner, .. }) => self.owned.push(partition_of(&owner), &(owner, entry))?,
                None => emit(Joined::Unmatched(entry)),
            }
        }
        Ok(())
    }

    fn emit_orders(&mut self, part: usize, emit: &mut dyn FnMut(Joined)) -> io::Result<()> {
        let mut orders = BTreeMap::<String, Order>::new();
        for order in self.orders.load(part)? {
            if let Some(existing) = orders.get_mut(&order.reference) {
                existing.merge(order);
            } else {
                orders.insert(order.reference.clone(), order);
            }
        }
        let mut rows = HashMap::<String, Vec<Entry>>::new();
        for (owner, entry) in self.owned.load(part)? {
            rows.entry(owner).or_default().push(entry);
        }
        for (reference, order) in orders {
            let entries = rows.remove(&reference).unwrap_or_default();
            emit(Joined::Order(order, entries));
        }
        Ok(())
    }
}

/// Marks the overlap between files. A row counts as often as it occurs in the one file that has it most often.
fn repeats(entries: &[Entry]) -> Vec<bool> {
    let mut counts = HashMap::with_capacity(entries.len());
    let marks = entries.iter().map(|entry| {
        let Entry { file, row, .. } = entry;
        let key =
            (row.kind, &row.reference, &row.refund, &row.provider_id, row.at_ms / 1000, row.amount, &row.currency);
        // For each distinct row: the last file that had it, its count in that file, and the copies accepted so far.
        let (last_file, in_file, counted) = counts.entry(key).or_insert((*file, 0, 0));
        *in_file = if last_file == file { *in_file + 1 } else { 1 };
        *last_file = *file;
        let is_repeated = *in_file <= *counted;
        *counted += usize::from(!is_repeated);
        is_repeated && !entry.is_broken
    });
    marks.collect()
}
