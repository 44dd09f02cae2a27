//! Checks tickets offline, using an event's offline bundle and the scans that this device has recorded since.
//! The caller supplies the time and does all I/O.
//!
//! A `Claim` is how a visitor identifies a ticket: by code, number, name or wristband. `Listed` is a ticket in the
//! bundle, `Passage` is one scan at a gate, and `Passed` is such a scan with its ticket's ID.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use onsale_core::check_in::{CheckInPolicy, Scan, normalize_name};
use onsale_core::ids::SaleId;
use onsale_core::ticket::TicketNumber;
use onsale_domain::administration::import::barcode_key;
use onsale_domain::orders::ticket_numbers::NumberEnding;
use onsale_units::text::{normal_forms, person};

use crate::bundle::{Listed, OfflineBundle, Passage, Passed};
use crate::letters::read_ending;
use crate::verdict::NAME_MATCHES_MAX;
use crate::{Claim, CodeError, CodeKeys, DocumentError, TicketId, Verdict};

/// The extra clock error that is tolerated for rotating codes, because an offline device cannot synchronise its clock.
const CLOCK_SLACK_S: u64 = 120;

pub struct Scanner {
    keys: CodeKeys,
    policy: CheckInPolicy,
    reserved_doors: Vec<String>,
    is_cancelled: bool,
    /// Whether attendees must show an identity document.
    real_names: bool,
    types: Vec<String>,
    /// The number of orders when the bundle was made. Higher order numbers were sold later.
    orders: u32,
    tickets: HashMap<TicketNumber, Listed>,
    index: BTreeMap<SearchKey, Vec<TicketNumber>>,
    /// Tickets that were imported from another system, by the hash of their original barcode.
    imported: HashMap<u64, TicketId>,
    season_codes: BTreeMap<String, String>,
    number_generations: BTreeMap<String, u16>,
}

/// A normalised text by which tickets are looked up.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum SearchKey {
    Holder(String),
    /// A key that all spellings of the holder's name share.
    Similar(String),
    /// The ID of a wristband or card.
    Medium(String),
}

impl Scanner {
    /// Returns `None` if a key or a ticket ID in the bundle is malformed.
    pub fn new(bundle: OfflineBundle) -> Option<Scanner> {
        let OfflineBundle { contents, season_codes, number_generations } = bundle;
        let mut scanner = Scanner {
            keys: CodeKeys::from_bundle(&contents)?,
            policy: CheckInPolicy {
                rules: contents.ways.into_iter().map(|rule| rule.0).collect(),
                offsets: contents.offsets,
            },
            reserved_doors: contents.reserved_doors,
            is_cancelled: contents.is_cancelled,
            real_names: contents.real_names,
            types: contents.types,
            orders: contents.orders,
            tickets: HashMap::with_capacity(contents.tickets.len()),
            index: BTreeMap::new(),
            imported: HashMap::new(),
            season_codes,
            number_generations,
        };
        for ticket in contents.tickets {
            let id: TicketId = ticket.id.parse().ok()?;
            let number = id.number;
            if let Ok(key) = u64::from_str_radix(&ticket.barcode, 16) {
                scanner.imported.insert(key, id);
            }
            let holder = (!ticket.holder.is_empty()).then(|| SearchKey::Holder(normalize_name(&ticket.holder)));
            let medium = (!ticket.medium.is_empty()).then(|| SearchKey::Medium(normalize_name(&ticket.medium)));
            let similar = person::keys(&ticket.holder).into_iter().map(SearchKey::Similar);
            for key in similar.chain(holder).chain(medium) {
                scanner.index.entry(key).or_default().push(number);
            }
            scanner.tickets.insert(number, ticket);
        }
        Some(scanner)
    }

    pub fn event_id(&self) -> SaleId {
        self.keys.event_id
    }

    /// Returns a refusal unless a typed number is the current one of the ticket that was found.
    pub fn number_refusal(&self, typed: &str, found: &Verdict) -> Option<Verdict> {
        let id: TicketId = found.ticket.parse().ok()?;
        let generation = self.number_generations.get(&TicketId::short(id.number)).copied().unwrap_or(0);
        let keyed = self.tickets.get(&id.number).map_or(&[][..], |ticket| &ticket.number_endings[..]);
        let keyed = keyed.iter().map_while(|letters| read_ending(letters)).map(|value| NumberEnding::Keyed { value });
        // If the ticket has a keyed ending, that comes first, and so no public one admits.
        let public = (0..=generation).rev().map(|generation| NumberEnding::Public { generation });
        id.number_refusal(self.event_id(), typed, keyed.chain(public)).or_else(|| TicketId::bare_number_refusal(typed))
    }

    /// Verifies a code, or looks it up among the imported barcodes.
    pub fn read(&self, code: &str, now_ms: u64) -> Result<Claim, CodeError> {
        let verified = self.keys.verify(code, now_ms, CLOCK_SLACK_S);
        verified.map(Claim::Code).or_else(|error| {
            let key = barcode_key(&crate::recover_season_code(code));
            let season = self.season_codes.get(&format!("{key:016x}"));
            let season = season.and_then(|id| id.parse().ok()).map(Claim::season);
            let imported = self.imported.get(&key).copied().map(Claim::imported);
            season.or(imported).ok_or(error)
        })
    }

    /// Decides whether a scan is admitted. If it is, the caller persists the scan and then calls `record_scan`.
    pub fn decide(&self, claim: &Claim, scan: &Passage) -> Verdict {
        if self.is_cancelled {
            return Verdict::event_cancelled();
        }
        // If no ticket matches, `was_issued` distinguishes a returned ticket from one that never existed.
        let (matches, was_issued): (Vec<Listed>, bool) = match claim {
            Claim::Code(code) => {
                let mut ticket = self.ticket_for(code.ticket);
                if let Some(ticket) = ticket.as_mut().filter(|ticket| ticket.section.is_none()) {
                    // The ticket was sold after the bundle was made, so take its type from the code.
                    let kind = self.types.get(usize::from(code.kind));
                    ticket.kind = kind.cloned().unwrap_or_default();
                }
                (ticket.into_iter().collect(), true)
            }
            Claim::Number(number) => {
                (self.tickets.get(number).cloned().into_iter().collect(), number.order < self.orders)
            }
            Claim::Medium(id) => (self.find_exact(SearchKey::Medium, id).unwrap_or_default(), false),
            Claim::Name(name) => {
                let exact = self.find_exact(SearchKey::Holder, name);
                (exact.unwrap_or_else(|| self.find_similar(name)), false)
            }
        };
        let verdict = Verdict::decide(claim, &matches, was_issued, &self.policy, &self.reserved_doors, scan);
        if !self.real_names || !verdict.passes || scan.exit {
            return verdict;
        }
        if verdict.holder.is_empty() {
            return verdict.refuse_document(DocumentError::Unknown);
        }
        // The bundle has no document numbers, not even hashed, because they could be brute-forced.
        Verdict { advice: "compare the name with the attendee's ID document".into(), ..verdict }
    }

    /// Returns whether only staff can tell if a ticket is valid here, because the rules depend on a section that the
    /// bundle does not know. `ticket` is that of a verdict.
    pub fn needs_inspection(&self, ticket: &str) -> bool {
        let listed = ticket.parse::<TicketId>().ok().and_then(|id| self.ticket_for(id));
        let lacks_section = listed.is_some_and(|ticket| ticket.section.is_none());
        lacks_section && self.policy.rules.iter().any(|rule| !rule.sections.is_empty())
    }

    fn find_exact(&self, to_key: fn(String) -> SearchKey, text: &str) -> Option<Vec<Listed>> {
        let mut keys = normal_forms(text).into_iter().map(|text| to_key(normalize_name(&text)));
        let numbers = keys.find_map(|key| self.index.get(&key))?;
        let tickets = numbers.iter().filter_map(|number| self.tickets.get(number));
        Some(tickets.take(NAME_MATCHES_MAX).cloned().collect())
    }

    fn find_similar(&self, name: &str) -> Vec<Listed> {
        let matches = person::keys(name).into_iter().map(SearchKey::Similar).filter_map(|key| self.index.get(&key));
        let numbers: BTreeSet<_> = matches.flatten().collect();
        let tickets = numbers.into_iter().filter_map(|number| self.tickets.get(number));
        tickets.filter(|ticket| person::same(name, &ticket.holder)).take(NAME_MATCHES_MAX).cloned().collect()
    }

    /// Returns the ticket for a verified code. The code may prove that it was sold or reissued after the bundle was
    /// made.
    fn ticket_for(&self, id: TicketId) -> Option<Listed> {
        let Some(listed) = self.tickets.get(&id.number) else {
            // An unlisted ticket was returned, unless its order is newer than the bundle.
            return (id.number.order >= self.orders).then(|| Listed { id: id.to_string(), ..Listed::default() });
        };
        let bundled: TicketId = listed.id.parse().ok()?;
        let newest = TicketId { generation: bundled.generation.max(id.generation), ..bundled };
        Some(Listed { id: newest.to_string(), ..listed.clone() })
    }

    /// Records an admitted scan. One that is already in the bundle counts only once.
    pub fn record_scan(&mut self, Passed { ticket, passage }: &Passed) {
        let Ok(id) = ticket.parse::<TicketId>() else { return };
        if let Some(mut listed) = self.ticket_for(id).filter(|listed| listed.id == *ticket) {
            let earlier: Vec<Scan> = listed.scans.iter().map(Scan::from).collect();
            let passage = Passage { gate: crate::gate_name(&self.policy, &earlier, &Scan::from(passage)), ..*passage };
            listed.scans.retain(|scan| (scan.scan_id, &scan.gate) != (passage.scan_id, &passage.gate));
            listed.scans.push(passage);
            listed.scans.sort_by_key(|scan| scan.at_ms);
            self.tickets.insert(id.number, listed);
        }
    }
}
