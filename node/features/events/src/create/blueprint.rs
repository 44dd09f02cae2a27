//! Prepares a new event before anything is written to the cluster: parses its seating plan, and builds a throwaway sale
//! to check that the plan and the rules are valid.

use bytes::Bytes;
use onsale_actors::codec::{rules, venue};
use onsale_admin::refusals::{internal, minimum_quotas_problem};
use onsale_api::call::NewEvent;
use onsale_api::problem::{Problem, Reason};
use onsale_core::ids::{IdempotencyKey, SeatRef};
use onsale_core::rejection::Rejection;
use onsale_core::venue::{SectionPlan, Venue, VenueError};
use onsale_domain::Sale;
use onsale_plan::{Options, StageChoice};
use onsale_units::Message;
use prost::Message as _;
use xxhash_rust::xxh3::Xxh3;

/// An upper bound on the size of the log entry apart from its layout, venue and rules.
const ENTRY_OVERHEAD: usize = 256;

pub(super) struct Blueprint {
    pub venue: Venue,
    pub layout: Bytes,
    /// The size of the log entry that creates the sale.
    pub entry_bytes: usize,
    /// Describes the point to which the best seats are closest.
    pub stage: String,
    pub warnings: Vec<String>,
    /// The seats that the plan keeps off sale.
    pub blocked: Vec<SeatRef>,
    /// When the last time slot starts, on the venue's clocks.
    pub last_slot_ms: Option<i64>,
    /// Seeds the hash tables of every replica, and is unknown to partners. It depends on the plan and the rules, so it
    /// also distinguishes a retry from a different request with the same key.
    pub hash_seed: u64,
}

impl Blueprint {
    /// This is slow for a large plan.
    pub fn build(event: &NewEvent) -> Result<Blueprint, Problem> {
        let options = Options {
            dedupe: event.dedupe,
            stage: event.stage.as_deref().map(StageChoice::from),
            requires_category: true,
            requires_wheelchair_choice: true,
            ..Options::default()
        };
        let mut imported = onsale_plan::read(&event.plan, &options).map_err(invalid_plan)?;
        let (_, layout) = onsale_plan::layout_bytes(&imported.seat_map).map_err(internal)?;
        // The seed ignores the drawing, slots and legs, so that a creation begun by an earlier release can be retried.
        (imported.seat_map.stage, imported.seat_map.shapes) = (None, Vec::new());
        for section in &mut imported.seat_map.sections {
            section.leg = None;
        }
        let slots = imported.seat_map.sections.iter_mut().filter_map(|section| section.slot.take());
        let last_slot_ms = slots.map(|slot| slot.local_start_ms).max();
        let (etag, _) = onsale_plan::layout_bytes(&imported.seat_map).map_err(internal)?;
        if let Some(problem) = minimum_quotas_problem(&event.rules, capacity(&imported.venue)) {
            return Err(problem);
        }
        let hash_seed = hash_seed(event, &etag, &imported.venue, &imported.blocked);
        let sale = Sale::new(&imported.venue, event.rules.clone(), hash_seed, onsale_map::level::HIGHEST);
        sale.map_err(|error| match error {
            VenueError::RulesInvalid => Problem::rejected(Rejection::RulesInvalid),
            error => invalid_plan(error.to_string()),
        })?;
        let venue_and_rules =
            venue::to_proto(&imported.venue).encoded_len() + rules::to_proto(&event.rules).encoded_len();
        Ok(Blueprint {
            entry_bytes: layout.len() + venue_and_rules + ENTRY_OVERHEAD,
            venue: imported.venue,
            layout,
            stage: imported.report.stage.to_string(),
            warnings: imported.report.warnings,
            blocked: imported.blocked,
            last_slot_ms,
            hash_seed,
        })
    }
}

fn invalid_plan(error: impl Into<Message>) -> Problem {
    Problem::new(Reason::InvalidPlan, error)
}

fn capacity(venue: &Venue) -> u64 {
    let seats = venue.sections.iter().map(|section| match section {
        SectionPlan::Seated { rows, .. } => rows.iter().map(|row| row.seats.len() as u64).sum(),
        SectionPlan::General { capacity, .. } => u64::from(*capacity),
    });
    seats.sum()
}

fn hash_seed(event: &NewEvent, etag: &str, venue: &Venue, blocked: &[SeatRef]) -> u64 {
    let mut hasher = Xxh3::with_seed(key_seed(event.key));
    let mut add = |bytes: &[u8]| {
        hasher.update(&(bytes.len() as u64).to_le_bytes());
        hasher.update(bytes);
    };
    add(etag.as_bytes());
    add(&venue::to_proto(venue).encode_to_vec());
    add(&rules::to_proto(&event.rules).encode_to_vec());
    for SeatRef { section, seat } in blocked {
        add(&section.to_le_bytes());
        add(&seat.to_le_bytes());
    }
    hasher.digest()
}

fn key_seed(key: IdempotencyKey) -> u64 {
    (key.0 as u64) ^ ((key.0 >> 64) as u64).rotate_left(32)
}

#[cfg(test)]
mod tests {
    use onsale_core::rules::{ChannelRules, SaleRules};

    use super::*;

    fn event(plan: Vec<u8>) -> NewEvent {
        NewEvent {
            key: IdempotencyKey(0x0198_b0a0_7c00_7abc_8def_0123_4567_89ab),
            name: "Aida".into(),
            venue: String::new(),
            organiser: String::new(),
            starts_at_ms: 0,
            details: Default::default(),
            rules: SaleRules::default(),
            plan: plan.into(),
            dedupe: false,
            stage: None,
            invited_only: None,
            is_from_console: false,
        }
    }

    fn seed(event: &NewEvent) -> u64 {
        Blueprint::build(event).unwrap().hash_seed
    }

    #[test]
    fn seed_depends_on_the_plan_key_and_rules() {
        let first = event(onsale_plan::theatre().to_json());
        assert_eq!(seed(&first), seed(&first.clone()));

        let mut others = vec![event(onsale_plan::bowl(500).to_json())];
        others.push(NewEvent { key: IdempotencyKey(first.key.0 ^ 1), ..first.clone() });
        let mut rules = first.rules.clone();
        rules.buyer_limit = 4;
        others.push(NewEvent { rules, ..first.clone() });
        for other in &others {
            assert_ne!(seed(&first), seed(other));
        }
    }

    #[test]
    fn drawing_is_stored_but_does_not_change_the_seed() {
        let event = event(onsale_plan::theatre().to_json());
        let blueprint = Blueprint::build(&event).map_err(drop).unwrap();
        let (_, mut map) = onsale_plan::layout_from_bytes(&blueprint.layout).unwrap();
        assert!(map.stage.take().is_some());
        map.shapes.clear();
        let (etag, _) = onsale_plan::layout_bytes(&map).unwrap();
        let seed = hash_seed(&event, &etag, &blueprint.venue, &blueprint.blocked);
        assert_eq!(blueprint.hash_seed, seed);
    }

    #[test]
    fn leg_is_stored_but_does_not_change_the_seed() {
        let sketch = "[[section]]\nname = 'Bus (Ulm – Paris)'\nplaces = 5";
        let event = event(onsale_plan::to_plan_json(sketch.into()).unwrap());
        let blueprint = Blueprint::build(&event).map_err(drop).unwrap();
        let (_, mut map) = onsale_plan::layout_from_bytes(&blueprint.layout).unwrap();
        assert!(map.sections[0].leg.take().is_some());
        (map.stage, map.shapes) = (None, Vec::new());
        let (etag, _) = onsale_plan::layout_bytes(&map).unwrap();
        assert_eq!(blueprint.hash_seed, hash_seed(&event, &etag, &blueprint.venue, &blueprint.blocked));
    }

    #[test]
    fn floors_that_the_venue_cannot_hold_are_refused_with_both_numbers() {
        let mut event = event(onsale_plan::bowl(500).to_json());
        let seats = capacity(&Blueprint::build(&event).unwrap().venue);
        let floor = |channel, floor| ChannelRules {
            channel: onsale_core::ids::ChannelId(channel),
            floor,
            cap: u32::MAX,
            hold_ttl_ms: 0,
        };
        event.rules.channels = vec![floor(1, seats as u32), floor(2, 1)];
        let problem = Blueprint::build(&event).map(drop).expect_err("too many");
        assert_eq!((problem.status, &*problem.reason), (422, "RULES_INVALID"));
        assert_eq!(problem.in_the_way["floors"], (seats + 1).to_string());
        assert_eq!(problem.in_the_way["seats"], seats.to_string());
        event.rules.channels.pop();
        assert!(Blueprint::build(&event).is_ok());
    }
}
