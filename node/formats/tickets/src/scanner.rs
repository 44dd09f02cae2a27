//! A scanner without a network: it decides by a kit and by what it has seen itself. It reads no clock and no file.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use domain::TicketNumber;
use domain::check_in::{CheckInPolicy, Scan, folded};
use domain::import::barcode_key;
use units::text::{encodings, person};

use crate::kit::{Kit, Listed, Passage, Passed};
use crate::verdict::NAMESAKES_MAX;
use crate::{Claim, CodeKeys, DocumentFault, Fault, TicketId, Verdict};

/// Without a network, a scanner's clock may be this far off before it takes rotating codes for old.
const CLOCK_SLACK_S: u64 = 120;

pub struct Scanner {
    keys: CodeKeys,
    entry: CheckInPolicy,
    is_cancelled: bool,
    real_names: bool,
    types: Vec<String>,
    orders: u32,
    tickets: HashMap<TicketNumber, Listed>,
    marked: BTreeMap<Mark, Vec<TicketNumber>>,
    imported: HashMap<u64, TicketId>,
}

/// A folded text by which tickets are found.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Mark {
    Holder(String),
    /// A key that all spellings of the holder's name share.
    Similar(String),
    Medium(String),
}

impl Scanner {
    /// Returns `None` if a key or a ticket's id is unreadable.
    pub fn new(kit: Kit) -> Option<Scanner> {
        let mut scanner = Scanner {
            keys: CodeKeys::of_kit(&kit)?,
            entry: CheckInPolicy {
                ways: kit.ways.into_iter().map(|way| way.0).collect(),
                offsets: kit.offsets,
            },
            is_cancelled: kit.is_cancelled,
            real_names: kit.real_names,
            types: kit.types,
            orders: kit.orders,
            tickets: HashMap::with_capacity(kit.tickets.len()),
            marked: BTreeMap::new(),
            imported: HashMap::new(),
        };
        for listed in kit.tickets {
            let id: TicketId = listed.id.parse().ok()?;
            let number = id.number;
            if let Ok(key) = u64::from_str_radix(&listed.barcode, 16) {
                scanner.imported.insert(key, id);
            }
            let holder = (!listed.holder.is_empty()).then(|| Mark::Holder(folded(&listed.holder)));
            let medium = (!listed.medium.is_empty()).then(|| Mark::Medium(folded(&listed.medium)));
            let similar = person::keys(&listed.holder).into_iter().map(Mark::Similar);
            for mark in similar.chain(holder).chain(medium) {
                scanner.marked.entry(mark).or_default().push(number);
            }
            scanner.tickets.insert(number, listed);
        }
        Some(scanner)
    }

    pub fn event_id(&self) -> u64 {
        self.keys.event_id
    }

    pub fn read(&self, code: &str, now_ms: u64) -> Result<Claim, Fault> {
        let own = self.keys.read(code, now_ms, CLOCK_SLACK_S).map(Claim::Code);
        own.or_else(|fault| {
            self.imported
                .get(&barcode_key(code))
                .copied()
                .map(Claim::imported)
                .ok_or(fault)
        })
    }

    /// Judges a passage. The caller stores one that passes, and then calls `note`.
    pub fn judge(&self, claim: &Claim, passage: &Passage) -> Verdict {
        if self.is_cancelled {
            return Verdict::event_cancelled();
        }
        let (found, was_issued): (Vec<Listed>, bool) = match claim {
            Claim::Code(said) => {
                let mut listed = self.proven(said.ticket);
                if let Some(listed) = listed.as_mut().filter(|listed| listed.section.is_none()) {
                    listed.kind = self
                        .types
                        .get(usize::from(said.kind))
                        .cloned()
                        .unwrap_or_default();
                }
                (listed.into_iter().collect(), true)
            }
            Claim::Number(number) => (
                self.tickets.get(number).cloned().into_iter().collect(),
                number.order < self.orders,
            ),
            Claim::Medium(id) => (self.spelled(Mark::Medium, id).unwrap_or_default(), false),
            Claim::Name(name) => {
                let exact = self.spelled(Mark::Holder, name);
                (exact.unwrap_or_else(|| self.similar(name)), false)
            }
        };
        let verdict = Verdict::of(claim, &found, was_issued, &self.entry, passage);
        if !self.real_names || !verdict.passes || passage.exit {
            return verdict;
        }
        if verdict.holder.is_empty() {
            return verdict.but(DocumentFault::Unknown);
        }
        // A hash in the kit would let its owner try all numbers.
        Verdict {
            advice: "compare the name with the attendee's ID document".into(),
            ..verdict
        }
    }

    /// Returns the tickets that have a text in this spelling, if there are any.
    fn spelled(&self, mark: fn(String) -> Mark, text: &str) -> Option<Vec<Listed>> {
        let mut marks = encodings(text).into_iter().map(|text| mark(folded(&text)));
        let numbers = marks.find_map(|mark| self.marked.get(&mark))?;
        let tickets = numbers.iter().filter_map(|number| self.tickets.get(number));
        Some(tickets.take(NAMESAKES_MAX).cloned().collect())
    }

    /// Returns the tickets whose holders have a name in any spelling.
    fn similar(&self, name: &str) -> Vec<Listed> {
        let marks = person::keys(name).into_iter().map(Mark::Similar);
        let numbers: BTreeSet<_> = marks
            .filter_map(|mark| self.marked.get(&mark))
            .flatten()
            .collect();
        let tickets = numbers
            .into_iter()
            .filter_map(|number| self.tickets.get(number));
        let tickets = tickets.filter(|listed| person::same(name, &listed.holder));
        tickets.take(NAMESAKES_MAX).cloned().collect()
    }

    /// Returns the ticket as a genuine code proves it to be: it may have been sold or reissued since the kit was made.
    fn proven(&self, id: TicketId) -> Option<Listed> {
        let Some(listed) = self.tickets.get(&id.number) else {
            return (id.number.order >= self.orders).then(|| Listed {
                id: id.to_string(),
                ..Listed::default()
            });
        };
        let known: TicketId = listed.id.parse().ok()?;
        let newest = TicketId {
            generation: known.generation.max(id.generation),
            ..known
        };
        Some(Listed {
            id: newest.to_string(),
            ..listed.clone()
        })
    }

    /// Remembers a passage. One that the kit has already counts once.
    pub fn note(&mut self, Passed { ticket, passage }: &Passed) {
        let Ok(id) = ticket.parse::<TicketId>() else {
            return;
        };
        if let Some(mut listed) = self.proven(id).filter(|listed| listed.id == *ticket) {
            let earlier: Vec<Scan> = listed.scans.iter().map(Scan::from).collect();
            let passage = Passage {
                gate: crate::gate_name(&self.entry, &earlier, &Scan::from(passage)),
                ..*passage
            };
            listed
                .scans
                .retain(|known| (known.scan_id, &known.gate) != (passage.scan_id, &passage.gate));
            listed.scans.push(passage);
            listed.scans.sort_by_key(|known| known.at_ms);
            self.tickets.insert(id.number, listed);
        }
    }
}
