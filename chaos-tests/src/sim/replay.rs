//! Replays a run's whole log on the pure domain, without nodes, snapshots or restarts. The replicas' final state must
//! equal the result. A sale that meets a poison pill skips commands until `ReleaseSale` unfreezes it.
//!
//! The replay also checks every admission from a waiting room: parties are admitted whole and in queue order, and a
//! skipped party goes first once enough tickets are available.
//!
//! A *poison pill* is an injected command that panics and freezes its sale. `ReleaseVisitors` admits visitors. An
//! `EvidenceEntry` is a visitor's queue entry: `place` is its position, `party` the number of tickets wanted,
//! `released_as` its rank among all admissions, and `passed_with` is set if the party was ever skipped.

mod money;
mod moves;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record::{self, Records};
use onsale_actors::codec::{rules, venue};
use onsale_core::ids::SaleId;
use onsale_core::waiting_room::VisitorPhase;
use onsale_core::waiting_room::shuffle::EvidenceEntry;
use onsale_domain::Sale;
use onsale_domain::command::Command;
use onsale_log::v1 as log;
use onsale_log::v1::part::Body;
use onsale_map::GroupId;
use onsale_map::level::Level;
use prost::Message as _;

use super::coverage::{Activity, Counts};
use super::fault::POISON_KEY;
use super::verdict::Replica;
use super::verdict::money::discount_usage;
use crate::product::fixture;
use crate::product::messages::MessageMonitor;

#[derive(Default)]
pub(crate) struct Replay {
    sales: BTreeMap<u64, Sale>,
    /// Sales that met a poison pill and have not been unfrozen.
    frozen: BTreeSet<u64>,
    /// Each sale's applied index when its replicas were inspected. Later entries are ignored.
    last_index: BTreeMap<u64, u64>,
    pub coverage: Counts,
    pub messages: MessageMonitor,
    violations: Vec<String>,
}

/// Replays `(group, index, payload)` entries, which must be in log order, as far as the replicas have applied them.
pub(crate) fn replay_log(entries: &[(GroupId, u64, Bytes)], replicas: &[Replica]) -> Replay {
    let last_index = replicas.iter().map(|replica| (replica.sale, replica.summary.applied_index));
    let mut replay = Replay { last_index: last_index.collect(), ..Replay::default() };
    let mut moves = moves::MoveTracker::default();
    // The log level is the version of a log's commands and rules. Each group raises its own.
    let mut levels = BTreeMap::<GroupId, Level>::new();
    for (group, index, payload) in entries {
        let level = levels.entry(*group).or_default();
        match log::Entry::decode(payload.clone()) {
            Ok(entry) => {
                for part in entry.parts {
                    if let Some(Body::RaiseLevel(raise)) = &part.body {
                        *level = raise.level.max(*level);
                    } else if let Some(part) = moves.route(*group, *index, *level, part) {
                        replay.apply_part(*index, *level, part);
                    }
                }
            }
            Err(reason) => replay.violations.push(format!("entry {index} cannot be read: {reason}")),
        }
    }
    for (index, level, part) in moves.into_deferred() {
        replay.apply_part(index, level, part);
    }
    replay.count_discounts();
    replay
}

impl Replay {
    fn apply_part(&mut self, index: u64, level: Level, part: log::Part) {
        let log::Part { sale_id, at_ms, body, .. } = part;
        let last_index = self.last_index.get(&sale_id);
        if last_index.is_some_and(|last| index > *last) {
            return;
        }
        if let Some(sale) = self.sales.get_mut(&sale_id) {
            sale.raise_level(level);
        }
        match body {
            Some(Body::CreateSale(create)) if !self.sales.contains_key(&sale_id) => {
                if let Some(mut sale) = create_sale(SaleId(sale_id), &create) {
                    sale.raise_level(level);
                    self.sales.insert(sale_id, sale);
                }
            }
            Some(Body::Commands(commands)) if fixture::contains(sale_id) => {
                let mut scratch = Scratch::default();
                for bytes in Records::new(&commands.records) {
                    if let Some(sale) = self.sales.get_mut(&sale_id)
                        && let Ok(request) = record::decode(bytes, &mut scratch)
                    {
                        self.messages.apply(SaleId(sale_id), sale, at_ms, &request, record::reference(bytes));
                    }
                }
            }
            Some(Body::Commands(log::Commands { records, .. })) => {
                let sale = self.sales.get_mut(&sale_id);
                if let Some(sale) = sale.filter(|_| !self.frozen.contains(&sale_id)) {
                    let result = apply(sale, at_ms, &records, &mut self.coverage);
                    let violations = result.violations.into_iter();
                    self.violations.extend(violations.map(|it| format!("sale {sale_id}, entry {index}: {it}")));
                    if result.has_pill {
                        self.frozen.insert(sale_id);
                    }
                }
            }
            Some(Body::ReleaseSale(_)) => {
                self.frozen.remove(&sale_id);
            }
            // Documents and deletions do not matter here.
            Some(
                Body::CreateSale(_) | Body::Document(_) | Body::DeleteSale(_) | Body::MoveStep(_) | Body::RaiseLevel(_),
            )
            | None => {}
        }
    }

    /// Counts the discounts in the final state.
    fn count_discounts(&mut self) {
        let sales = self.sales.iter().filter(|(id, _)| !fixture::contains(**id));
        for usage in sales.flat_map(|(_, sale)| discount_usage(sale).into_values()) {
            self.coverage.add(Activity::Discount, usage.orders.into());
            self.coverage.add(Activity::DiscountUsedUp, usage.is_used_up().into());
        }
    }

    /// Returns the replay's own violations, and one for each replica that differs from it.
    pub(crate) fn compare(self, replicas: &[Replica]) -> Vec<String> {
        let (sales, mut violations) = (self.sales, self.violations);
        for replica in replicas {
            let Replica { node, sale, summary, full_hash, .. } = replica;
            let Some(replay) = sales.get(sale) else {
                violations.push(format!("sale {sale} on n{node} was never created"));
                continue;
            };
            let expected = (replay.revision(), replay.digest(), replay.full_hash());
            let actual = (summary.revision, summary.digest, full_hash.unwrap_or(0));
            if summary.frozen.is_none() && expected != actual {
                violations
                    .push(format!("sale {sale} on n{node} has {actual:?}, but replaying its log gives {expected:?}"));
            }
        }
        violations
    }
}

fn create_sale(id: SaleId, create: &log::CreateSale) -> Option<Sale> {
    if id.is_organiser() {
        return Sale::named_organiser(str::from_utf8(&create.layout).ok()?, create.hash_seed).ok();
    }
    let plan = venue::from_proto(create.venue.as_ref()?)?;
    let rules = rules::from_proto(create.rules.as_ref()?)?;
    Sale::new(&plan, rules, create.hash_seed, onsale_core::bounds::FIRST_LEVEL).ok()
}

#[derive(Default)]
struct BatchResult {
    violations: Vec<String>,
    /// Whether the batch stopped at a poison pill.
    has_pill: bool,
}

/// Applies a batch of commands. Counts the outcomes of payments, and checks each admission of visitors.
fn apply(sale: &mut Sale, at_ms: u64, records: &[u8], coverage: &mut Counts) -> BatchResult {
    let mut scratch = Scratch::default();
    let mut changes = Vec::new();
    let mut result = BatchResult::default();
    for bytes in Records::new(records) {
        let Ok(request) = record::decode(bytes, &mut scratch) else {
            continue;
        };
        if request.key == POISON_KEY {
            result.has_pill = true;
            break;
        }
        let up_to = match request.command {
            Command::ReleaseVisitors { up_to } => Some(up_to),
            _ => None,
        };
        let admitted_before = sale.room().map(|room| room.visitor_counts().released);
        let money = money::ChargeBefore::capture(sale, at_ms, &request.command);
        changes.clear();
        match record::principal(bytes) {
            [] => sale.apply(at_ms, &request, &mut changes),
            principal => sale.apply_audited(at_ms, &request, principal, &mut changes),
        };
        if let Some(activity) = money.and_then(|before| before.classify(sale)) {
            coverage.add(activity, 1);
        }
        let room = sale.room().zip(admitted_before);
        if let (Some((room, before)), Some(up_to)) = (room, up_to)
            && room.visitor_counts().released > before
        {
            let visitors = room.export().visitors;
            let waiting: Vec<bool> = visitors.iter().map(|visitor| visitor.phase == VisitorPhase::Waiting).collect();
            // Admitting visitors takes no seats, so this count also held before the command.
            let free = sale.counts().free;
            let checker =
                AdmissionCheck { entries: &room.evidence_entries(), waiting: &waiting, free, admitted_before: before };
            result.violations.extend(checker.check(up_to, coverage));
        }
    }
    result
}

/// Checks the admissions of one `ReleaseVisitors` command.
struct AdmissionCheck<'a> {
    /// The queue entries of all visitors, by number.
    entries: &'a [EvidenceEntry],
    /// Whether each visitor is still waiting after the command.
    waiting: &'a [bool],
    /// The number of available places.
    free: u32,
    /// The number of admissions before the command.
    admitted_before: u64,
}

impl AdmissionCheck<'_> {
    fn check(&self, up_to: u64, coverage: &mut Counts) -> Option<String> {
        let mut admitted: Vec<(u64, &EvidenceEntry)> = self
            .entries
            .iter()
            .filter_map(|entry| Some((entry.released_as?, entry)))
            .filter(|(rank, _)| *rank >= self.admitted_before)
            .collect();
        admitted.sort_unstable_by_key(|(rank, _)| *rank);
        let total = self.admitted_before + admitted.len() as u64;
        if total > up_to {
            return Some(format!("{total} were admitted, but the limit is {up_to}"));
        }
        admitted.iter().find_map(|(rank, entry)| self.check_party(*rank, entry, coverage))
    }

    fn check_party(&self, rank: u64, entry: &EvidenceEntry, coverage: &mut Counts) -> Option<String> {
        let free = self.free;
        if u32::from(entry.party) > free {
            return Some(format!("{entry:?} was admitted with only {free} left"));
        }
        // The others who were waiting at that time either still wait or were admitted later.
        let visitors = self.entries.iter().zip(self.waiting);
        let others = visitors.filter(|(other, waiting)| {
            let is_later = other.released_as.is_some_and(|other| other > rank);
            other.lane == entry.lane && (**waiting || is_later)
        });
        // A party that was further ahead may be skipped only if it wanted more tickets than were left.
        let (mut skipped, mut behind) = (0, 0);
        for (other, _) in others {
            if other.place > entry.place {
                behind += 1;
            } else if u32::from(other.party) <= free {
                return Some(format!("{entry:?} was admitted before {other:?} with {free} left"));
            } else {
                skipped += 1;
            }
        }
        coverage.add(Activity::SkipParty, skipped);
        let comes_first = entry.passed_with.is_some() && behind > 0;
        coverage.add(Activity::AdmitSkipped, u64::from(comes_first));
        None
    }
}

#[cfg(test)]
mod tests {
    use onsale_core::ids::VisitorId;
    use onsale_core::rules::SaleRules;
    use onsale_map::level;
    use onsale_map::level::{FIRST, HIGHEST};

    use super::*;
    use crate::sim::inventory;

    #[test]
    fn each_group_has_its_own_log_level() {
        let create = Body::CreateSale(log::CreateSale {
            venue: Some(venue::to_proto(&inventory::venue())),
            rules: Some(rules::to_proto(&SaleRules::default())),
            ..Default::default()
        });
        let raise = Body::RaiseLevel(level::to_proto(HIGHEST).unwrap());
        let commands = Body::Commands(log::Commands::default());
        let entries =
            [(1, 1, 0, &raise), (2, 1, 7, &create), (2, 2, 7, &commands), (2, 3, 0, &raise), (2, 4, 7, &commands)].map(
                |(group, index, sale_id, body)| {
                    let parts = vec![log::Part { sale_id, body: Some(body.clone()), ..Default::default() }];
                    (group, index, log::Entry { parts }.encode_to_vec().into())
                },
            );
        assert_eq!(replay_log(&entries[..3], &[]).sales[&7].level(), FIRST);
        assert_eq!(replay_log(&entries, &[]).sales[&7].level(), HIGHEST);
    }

    fn entry(place: u32, party: u8, passed_with: Option<u8>, released_as: Option<u64>) -> EvidenceEntry {
        EvidenceEntry { visitor: VisitorId(u128::from(place)), lane: 0, place, party, passed_with, released_as }
    }

    /// Checks a command that raises the number of admissions from `before` to at most `up_to`, with `free` tickets
    /// left.
    fn check(entries: &[EvidenceEntry], free: u32, before: u64, up_to: u64) -> (Option<String>, Counts) {
        let waiting: Vec<bool> = entries.iter().map(|line| line.released_as.is_none()).collect();
        let mut coverage = Counts::default();
        let checker = AdmissionCheck { entries, waiting: &waiting, free, admitted_before: before };
        (checker.check(up_to, &mut coverage), coverage)
    }

    #[test]
    fn admission_check_enforces_queue_order() {
        // The first party wants three tickets but two are left, so it is skipped for the second.
        let skipped = [entry(0, 3, Some(2), None), entry(1, 2, None, Some(5))];
        let (error, coverage) = check(&skipped, 2, 5, 6);
        assert_eq!(error, None);
        assert_eq!(coverage.get(Activity::SkipParty), 1);
        // With three left, the first party must not be skipped.
        assert!(check(&skipped, 3, 5, 6).0.is_some());
        // Admissions by earlier commands are not checked again.
        assert_eq!(check(&skipped, 3, 6, 6).0, None);
        let first = [entry(0, 3, Some(2), Some(6)), entry(1, 2, None, Some(5)), entry(2, 1, None, None)];
        let (error, coverage) = check(&first, 3, 6, 7);
        assert_eq!(error, None);
        assert_eq!(coverage.get(Activity::AdmitSkipped), 1);
        assert!(check(&first, 2, 6, 7).0.is_some(), "too large a party");
        assert!(check(&first, 3, 6, 6).0.is_some(), "too many admitted");
        // One command admits both, in the wrong order.
        assert!(check(&first, 3, 5, 7).0.is_some());
    }
}
