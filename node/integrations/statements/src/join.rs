//! Brings each order together with its rows, by a hash join on disk. It judges nothing.
//!
//! Most rows carry our reference and meet their order in the same partition. The others are strays. A stray asks the
//! partitions of its other names for an owner, and follows the best answer.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::spill::{PARTS, Spill, part_of};
use crate::{Order, Row, RowKind};

/// A row with its origin.
#[derive(Serialize, Deserialize)]
pub struct Entry {
    /// The index in the list of statements.
    pub file: usize,
    /// True if only the row's hints are known.
    pub is_broken: bool,
    pub row: Row,
}

pub enum Joined {
    Order(Order, Vec<Entry>),
    /// A row that belongs to no order.
    Alone(Entry),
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
    strays: Spill<Entry>,
    /// A name, the stray's partition, its index there, and the rank of the name.
    questions: Spill<(String, usize, usize, usize)>,
    /// The stray's index, the rank of the name, and the reference of the order.
    answers: Spill<(usize, usize, String)>,
}

impl Join {
    pub fn new(folder: &Path) -> io::Result<Self> {
        Ok(Self {
            orders: Spill::new(folder)?,
            rows: Spill::new(folder)?,
            names: Spill::new(folder)?,
            owned: Spill::new(folder)?,
            strays: Spill::new(folder)?,
            questions: Spill::new(folder)?,
            answers: Spill::new(folder)?,
        })
    }

    pub fn add_order(&mut self, order: &Order) -> io::Result<()> {
        let ids = order.movements.iter().map(|movement| &movement.theirs);
        for name in ids
            .chain([&order.reference])
            .filter(|name| !name.is_empty())
        {
            self.names
                .push(part_of(name), &(name.clone(), order.reference.clone()))?;
        }
        self.orders.push(part_of(&order.reference), order)
    }

    pub fn add_row(&mut self, entry: &Entry) -> io::Result<()> {
        let row = &entry.row;
        let part = match row.reference.as_str() {
            "" => part_of(&format!("{}{}{}", row.theirs, row.hints, row.at_ms)),
            reference => part_of(reference),
        };
        self.rows.push(part, entry)
    }

    /// Passes each order and each row to `emit` exactly once.
    pub fn run(mut self, emit: &mut dyn FnMut(Joined)) -> io::Result<()> {
        (0..PARTS).try_for_each(|part| self.place_by_reference(part, emit))?;
        (0..PARTS).try_for_each(|part| self.answer(part))?;
        (0..PARTS).try_for_each(|part| self.place_strays(part, emit))?;
        (0..PARTS).try_for_each(|part| self.gather(part, emit))
    }

    /// Returns the reference for each name. A reference wins over a provider's id with the same text.
    fn owners(&mut self, part: usize) -> io::Result<HashMap<String, String>> {
        let mut names = self.names.load(part)?;
        names.sort_by_key(|(name, reference)| name == reference);
        Ok(names.into_iter().collect())
    }

    fn place_by_reference(&mut self, part: usize, emit: &mut dyn FnMut(Joined)) -> io::Result<()> {
        let (owners, mut entries) = (self.owners(part)?, self.rows.load(part)?);
        // The finished copy of a refund wins over the pending one.
        entries.sort_by_key(|entry| entry.row.is_pending);
        let mut strays = 0;
        for (is_repeated, entry) in repeats(&entries).into_iter().zip(entries) {
            if is_repeated {
                emit(Joined::Repeated);
            } else if !entry.is_broken && matches!(entry.row.kind, RowKind::Payout | RowKind::Other)
            {
                emit(Joined::Alone(entry));
            } else if let Some(owner) = owners.get(&entry.row.reference) {
                self.owned.push(part_of(owner), &(owner.clone(), entry))?;
            } else {
                for (rank, name) in entry.row.names().enumerate() {
                    self.questions
                        .push(part_of(name), &(name.into(), part, strays, rank))?;
                }
                self.strays.push(part, &entry)?;
                strays += 1;
            }
        }
        Ok(())
    }

    fn answer(&mut self, part: usize) -> io::Result<()> {
        if self.questions.is_empty(part) {
            return Ok(());
        }
        let owners = self.owners(part)?;
        // Questions are streamed because one word can occur in every row.
        self.questions
            .each(part, |(name, home, index, rank)| match owners.get(&name) {
                Some(owner) => self.answers.push(home, &(index, rank, owner.clone())),
                None => Ok(()),
            })
    }

    fn place_strays(&mut self, part: usize, emit: &mut dyn FnMut(Joined)) -> io::Result<()> {
        let mut answers = self.answers.load(part)?;
        answers.sort();
        answers.dedup_by_key(|(index, ..)| *index);
        let mut answers = answers.into_iter().peekable();
        for (index, entry) in self.strays.load(part)?.into_iter().enumerate() {
            match answers.next_if(|answer| answer.0 == index) {
                Some((.., owner)) => self.owned.push(part_of(&owner), &(owner, entry))?,
                None => emit(Joined::Alone(entry)),
            }
        }
        Ok(())
    }

    fn gather(&mut self, part: usize, emit: &mut dyn FnMut(Joined)) -> io::Result<()> {
        let mut orders = BTreeMap::<String, Order>::new();
        for order in self.orders.load(part)? {
            if let Some(known) = orders.get_mut(&order.reference) {
                known.merge(order);
            } else {
                orders.insert(order.reference.clone(), order);
            }
        }
        let mut rows = HashMap::<String, Vec<Entry>>::new();
        for (owner, entry) in self.owned.load(part)? {
            rows.entry(owner).or_default().push(entry);
        }
        for (reference, order) in orders {
            emit(Joined::Order(
                order,
                rows.remove(&reference).unwrap_or_default(),
            ));
        }
        Ok(())
    }
}

/// Marks the overlap between files. A row counts as often as it occurs in the one file that has it most often.
fn repeats(entries: &[Entry]) -> Vec<bool> {
    let mut seen = HashMap::with_capacity(entries.len());
    let marks = entries.iter().map(
        |Entry {
             file,
             is_broken,
             row,
         }| {
            let key = (
                row.kind,
                &row.reference,
                &row.refund,
                &row.theirs,
                row.at_ms / 1000,
                row.amount,
                &row.currency,
            );
            let (last_file, in_file, kept) = seen.entry(key).or_insert((*file, 0, 0));
            *in_file = if last_file == file { *in_file + 1 } else { 1 };
            *last_file = *file;
            let is_repeated = *in_file <= *kept;
            *kept += usize::from(!is_repeated);
            is_repeated && !is_broken
        },
    );
    marks.collect()
}
