//! Replays the recordings of lost changes in a restore's `gap.json`, event by event.
//!
//! A *recording* holds one event's changes after the restore point. The file also has a *line* for each affected order,
//! which the operator can delete to skip that order. A response lists the orders that conflict with the current state
//! as `unfit`.

use std::collections::{BTreeMap, BTreeSet};

use onsale_api::gap::{Line, Recorded};
use onsale_api::requests::Reapply;
use onsale_api::responses::{Reapplied, Reinstated};
use onsale_api::sets::set_of;
use onsale_api::text::id_text;
use onsale_core::ids::SaleId;
use onsale_map::CollectMap as _;

use super::{Args, NEW_CODES, Remark, Report, record};
use crate::api;
use crate::client::Client;

/// The order IDs to skip in all events, each with the conflicting event and the reason. A season ticket, which has the
/// same ID in all its events, and an exchange between events must be reinstated in all of them or in none.
type Omitted = BTreeMap<String, (u64, String)>;

/// Replays the recordings, and returns the lines that have none.
pub fn reapply(
    client: &Client,
    recordings: &[Recorded],
    lines: Vec<Line>,
    args: &Args,
    report: &mut Report,
) -> anyhow::Result<Vec<Line>> {
    // Pair each recording with the lines that it covers.
    let mut events = recordings.iter().map(|it| (it.event_id, (it, Vec::new()))).collect_map();
    let mut unrecorded = Vec::new();
    for line in lines {
        match events.get_mut(&line.event_id) {
            Some((recorded, lines)) if recorded.ids.contains(&line.id()) => lines.push(line),
            _ => unrecorded.push(line),
        }
    }
    // A recorded ID without a line was deleted by the operator.
    let mut deleted = BTreeSet::new();
    for (recorded, lines) in events.values() {
        deleted.extend(&recorded.ids - &set_of(lines.iter().map(Line::id)));
    }
    let send = |recorded: &Recorded, omitted: &Omitted, dry_run: bool| {
        // The event in which a conflict arose still tries that order, so that it reports the reason.
        let elsewhere = omitted.iter().filter(|(_, (event, _))| *event != recorded.event_id);
        let skip = elsewhere.map(|(id, _)| id).chain(&deleted);
        let request = Reapply {
            recording: recorded.recording.clone(),
            skip: skip.cloned().collect(),
            allow_new_codes: args.allow_new_codes,
            dry_run,
        };
        let response =
            super::send(client, &api::ReapplyChanges { event_id: SaleId(recorded.event_id), body: request })?;
        anyhow::Ok(response.unwrap_or_else(|reason| refused(recorded, &reason)))
    };

    // Skipping an order can cause conflicts in other events, so repeat the dry runs until no new one appears. A single
    // event needs none.
    let mut omitted = Omitted::new();
    let mut is_settled = recordings.len() < 2;
    while !is_settled {
        let before = omitted.len();
        for recorded in recordings {
            let dry_run = true;
            let conflicts = send(recorded, &omitted, dry_run)?.unfit.into_iter();
            // The nil ID is not an order: see `refused`.
            for (id, reason) in conflicts.filter(|(id, _)| *id != id_text(0)) {
                omitted.entry(id).or_insert((recorded.event_id, reason));
            }
        }
        is_settled = omitted.len() == before;
    }

    // Replay each recording, and report the outcome of each of its lines.
    let has_line =
        |event_id: u64, id: &String| recordings.iter().any(|it| it.event_id == event_id && it.ids.contains(id));
    for (event_id, (recorded, lines)) in events {
        let mut result = send(recorded, &omitted, args.dry_run)?;
        // Drop a conflict about an order whose line is in another event, such as the new order of an exchange. It is
        // reported with that line.
        result.unfit.retain(|id, _| {
            recorded.ids.contains(id) || !omitted.contains_key(id) || !recordings.iter().any(|it| it.ids.contains(id))
        });
        let listed = set_of(lines.iter().map(Line::id));
        for line in lines {
            let id = line.id();
            let outcome = if let Some(reason) = result.unfit.get(&id) {
                Err(reason.clone())
            } else if let Some((other, reason)) = omitted.get(&id).filter(|(other, _)| *other != event_id) {
                Err(if has_line(*other, &id) {
                    format!("it is a season ticket that has a conflict in event {other}")
                } else {
                    format!("in event {other}, {reason}")
                })
            } else if deleted.contains(&id) {
                Err("it is a season ticket whose line in another event was deleted".into())
            } else {
                Ok(Reinstated {
                    changed: result.changed.contains(&id),
                    has_new_codes: result.new_codes.contains(&id),
                    ..Reinstated::default()
                })
            };
            record(client, &line, outcome, report)?;
        }
        report.other_changes += result.changed.difference(&recorded.ids).count();
        report.repeat_erasures |= result.repeat_erasures;
        // Orders without a line can conflict or get new codes too.
        let remark_if_unlisted = |(id, reason): (String, String)| {
            (!listed.contains(&id)).then(|| Remark { event_id, id, why: reason, ..Remark::default() })
        };
        report.conflicts.extend(result.unfit.into_iter().filter_map(remark_if_unlisted));
        let new_codes = result.new_codes.into_iter().map(|id| (id, NEW_CODES.into()));
        report.new_codes.extend(new_codes.filter_map(remark_if_unlisted));
    }
    Ok(unrecorded)
}

/// Returns the result for an event that has refused its recording as a whole.
fn refused(recorded: &Recorded, reason: &str) -> Reapplied {
    // A recording without orders reports its refusal under the nil ID.
    let placeholder = recorded.ids.is_empty().then(|| id_text(0));
    let ids = recorded.ids.iter().cloned().chain(placeholder);
    Reapplied { unfit: ids.map(|id| (id, reason.to_owned())).collect(), ..Reapplied::default() }
}
