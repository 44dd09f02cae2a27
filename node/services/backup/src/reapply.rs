//! Reapplies the changes to an event's orders that followed a restore point. This module does no I/O.
//!
//! Nothing is purchased again. Instead, three states of the event are merged order by order: at the restore point
//! (`base`), at the end of the backup (`recorded`), and now (`current`). The current settings are kept.
//!
//! `record` splits a state into orders, `family` groups the orders that depend on each other, `plan` and `seats` decide
//! which can be reinstated, and `assemble` builds the new state. `revision` brings back a later seating plan.

mod assemble;
mod family;
mod hall_move;
mod plan;
mod record;
mod revision;
mod seats;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read as _, Write as _};
use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_actors::codec::snapshot::chapters;
use onsale_api::problem::Problem;
use onsale_api::requests::{Reapply, id};
use onsale_api::text::id_text;
use onsale_core::ids::{HoldId, OrderId};
use onsale_domain::Sale;
use onsale_domain::protocol::{Status, Transaction};
use onsale_domain::sale::invariants;
use onsale_domain::sale::state::SaleState;
use onsale_log::v1 as log;
use onsale_map::CollectMap as _;
use prost::Message as _;

use self::record::Versions;
pub(crate) use self::record::placeholder;
pub(crate) use self::seats::{bits, rebuild_planes};

/// Seats that wait for a lost order are blocked for this purpose, followed by the order's ID.
pub const LOST_ORDER_PURPOSE: &str = onsale_core::seating::Purpose::LOST_ORDER;

/// The limit of a recording after decompression.
const RECORDING_BYTES_MAX: u64 = 1 << 30;

/// An event at the restore point and at the end of the backup. A hash takes the place of its ticket secret.
pub struct Recording {
    base: SaleState,
    recorded: SaleState,
}

#[derive(Clone, Debug, Default)]
pub struct Choices {
    /// The IDs of orders and holds that stay as they are.
    pub skipped: BTreeSet<u128>,
    /// Also takes orders that get new ticket codes, because their number is taken or the ticket secret was lost.
    pub allows_new_codes: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The orders and payments that change. ID 0 stands for transfers, vouchers and the seating plan.
    pub changed: BTreeSet<OrderId>,
    /// The orders that have new ticket codes.
    pub renumbered: BTreeSet<OrderId>,
    pub released: BTreeSet<HoldId>,
    /// The orders that cannot be reinstated, with the reasons. The new order of an exchange may be in another event.
    pub unfit: BTreeMap<OrderId, String>,
    /// Whether the merge restores personal data that an erasure since the restore could not have found.
    pub has_missed_erasures: bool,
}

impl Report {
    pub fn changes_nothing(&self) -> bool {
        self.changed.is_empty() && self.released.is_empty()
    }

    pub(crate) fn changed_orders(&self) -> usize {
        self.changed.iter().filter(|id| **id != record::TRANSFERS).count()
    }

    pub(crate) fn first_conflict(&self) -> Option<String> {
        self.unfit.first_key_value().map(|(id, reason)| format!("order {}: {reason}", id_text(id.0)))
    }
}

impl Recording {
    /// Returns `None` if `recorded` does not continue `base`.
    pub fn new(mut base: SaleState, mut recorded: SaleState) -> Option<Recording> {
        // A recording has the secret of gift card codes only if the event may have lost it.
        if let (Some(first), Some(last)) = (&mut base.extensions.gift_cards, &mut recorded.extensions.gift_cards)
            && Arc::make_mut(first).remove_secret()
        {
            Arc::make_mut(last).remove_secret();
        }
        let [base, recorded] = [base, recorded].map(|mut state| {
            state.ticket_codes.secret = state.ticket_codes.secret.map(record::fingerprint);
            state.extensions.season_cards = Arc::new(state.extensions.season_cards.without_keys());
            (state.successes, state.rejections, state.audit_log, state.room) = Default::default();
            state
        });
        continues(&base, &recorded).then_some(Recording { base, recorded })
    }

    /// Returns whether the seating plan or any order, payment or ticket has changed.
    pub fn has_changes(&self) -> bool {
        self.has_revisions() || self.has_changed_orders()
    }

    fn has_revisions(&self) -> bool {
        self.base.extensions.plan.revisions != self.recorded.extensions.plan.revisions
    }

    fn has_changed_orders(&self) -> bool {
        record::records_by_order(&self.base, &self.recorded) != record::records_by_order(&self.recorded, &self.recorded)
    }

    /// Returns the event with the recorded results in it. Merging again changes nothing. The resolver is then due.
    pub fn merge(&self, current: &SaleState, choices: &Choices, now_ms: u64) -> anyhow::Result<(Sale, Report)> {
        ensure!(
            continues(&self.base, current),
            "the recording belongs to another event, or to a later restore point than this cluster's"
        );
        // Widen the venue to the recorded seating plan if necessary, and decide which orders come back.
        let has_only_revisions = self.has_revisions() && !self.has_changed_orders();
        let widened = match revision::widen(&self.recorded, current) {
            // No order needs the recorded plan, so a revision since the restore takes precedence.
            Err(_) if has_only_revisions => None,
            widened => widened?,
        };
        let versions = Versions::new(&self.base, &self.recorded, widened.as_ref().unwrap_or(current));
        let mut plan = self.plan(&versions, current, choices);
        if has_only_revisions && widened.is_some() {
            // This pseudo-order reports a change that belongs to no order.
            plan.report.changed.insert(record::TRANSFERS);
        }
        let adopts_revisions = widened.is_some() && !plan.report.changes_nothing();
        let mut state =
            if plan.report.changes_nothing() { current.clone() } else { assemble::merged_state(&versions, &mut plan) };
        let is_resumed = plan.report.unfit.is_empty() && crate::rewind::resume_reinstated(&mut state);
        if is_resumed && plan.report.changes_nothing() {
            // Resuming the sale is a change too. Report one, or the caller would not install the result.
            plan.report.changed.insert(record::TRANSFERS);
        }
        let extensions = &mut state.extensions;
        if !plan.report.changes_nothing() {
            Arc::make_mut(&mut extensions.holders).reinstate(&self.recorded.extensions.holders);
        }
        // The payment of a basket or an exchange is valid only with a purchase record. `reinstate` fills it in below.
        for order in &plan.report.changed {
            if self.recorded.extensions.purchases.orders.contains_key(order) {
                Arc::make_mut(&mut extensions.purchases).orders.entry(*order).or_default();
            }
        }
        if let Some(recorded) = &self.recorded.extensions.gift_cards
            && !plan.report.changes_nothing()
        {
            let records = plan.records.values().filter_map(|it| it.after_sale.as_ref());
            let originals = records.filter_map(|it| it.lineage.as_ref()?.first);
            let orders = plan.records.keys().copied().chain(originals).collect();
            let base = self.base.extensions.gift_cards.as_deref();
            Arc::make_mut(extensions.gift_cards.get_or_insert_default()).reinstate(base, recorded, &orders);
        }

        hall_move::adopt_numbering(&mut state, &self.recorded, &plan.report.changed);
        if adopts_revisions {
            hall_move::adopt_announcement(&mut state, [&self.base, &self.recorded, current]);
            revision::adopt(&mut state, [&self.base, &self.recorded, current])?;
        }
        let mut sale = Sale::restore(state).context(
            "the recorded orders conflict with the event. If its inventory changed after \
             the restore point, set that policy again",
        )?;
        sale.reconcile_invoices();
        if !plan.report.changes_nothing() {
            sale.reinstate_kept_numbers(&self.recorded, &plan.report.changed);
            extend_feed(&mut sale, &plan, current);
            crate::rewind::extensions::reinstate(&mut sale, &self.recorded.extensions, &plan.report.changed, now_ms);
        }
        self.check(&sale, current)?;
        Ok((sale, plan.report))
    }

    /// Calls `plan::make`, and also refuses the new order of an exchange whose old order is skipped, because it would
    /// have no money. The old event reports that itself, unless it has refused its whole recording.
    fn plan(&self, versions: &Versions<'_>, current: &SaleState, choices: &Choices) -> plan::Plan {
        let reversed = self.reversed_orders(current);
        let first = plan::make(versions, choices, &reversed);
        let orphans = first.records.keys().filter_map(|id| {
            let (event, old) = self.recorded.extensions.purchases.orders.get(id)?.parent?;
            let [_, _, now] = versions.get(*id);
            (now.order.is_none() && choices.skipped.contains(&old.0)).then(|| {
                (*id, format!("it depends on order {} of event {}, which is not reinstated", id_text(old.0), event.0))
            })
        });
        let orphans = orphans.collect_map();
        if orphans.is_empty() {
            return first;
        }
        let mut choices = choices.clone();
        choices.skipped.extend(orphans.keys().map(|id| id.0));
        let mut plan = plan::make(versions, &choices, &reversed);
        plan.report.unfit.extend(orphans);
        plan
    }

    /// Returns this event's orders in the transactions that the resolver has reversed since the recording was made.
    fn reversed_orders(&self, current: &SaleState) -> BTreeSet<OrderId> {
        let is_reversed = |it: &Transaction| matches!(it.status, Status::Reversed { .. });
        let mut orders = BTreeSet::new();
        for (id, record) in current.extensions.protocol.transactions() {
            let recorded = self.recorded.extensions.protocol.transaction(*id);
            if is_reversed(record) && !recorded.is_some_and(is_reversed) {
                let all = record.plan.orders().into_iter();
                orders.extend(all.filter_map(|(event, order)| (event == record.actor).then_some(order)));
            }
        }
        orders
    }

    /// Refuses a result that violates an invariant which both sides satisfy.
    fn check(&self, merged: &Sale, current: &SaleState) -> anyhow::Result<()> {
        let mut violations = invariants::check(merged);
        // Both sides may have used up the same limited discount, and every buyer keeps their price.
        violations.retain(|it| it.invariant != "no discount gives away more than it may");
        for side in [&self.recorded, current] {
            if !violations.is_empty() {
                let existing = invariants::check(&Sale::restore(side.clone())?);
                violations.retain(|it| existing.iter().all(|old| old.invariant != it.invariant));
            }
        }
        if let Some(violation) = violations.first() {
            bail!("the recorded orders contradict what happened since the restore (expected: {})", violation.invariant);
        }
        Ok(())
    }

    /// Returns the IDs of all orders, payments and holds that a merge could change.
    pub(crate) fn ids(&self) -> BTreeSet<u128> {
        let orders = record::records_by_order(&self.recorded, &self.recorded).into_keys().map(|id| id.0);
        let holds = self.base.holds.iter().map(|hold| hold.id.0);
        orders.chain(holds).collect()
    }

    /// Writes both states as a group's snapshot would, compressed and in Base64.
    pub fn encode(&self) -> std::io::Result<String> {
        let sales = [&self.base, &self.recorded]
            .map(|state| log::SaleSnapshot { chapters: chapters::write(state), ..Default::default() });
        let snapshot = log::GroupSnapshot { sales: sales.into(), ..Default::default() };
        let bytes = snapshot.encode_to_vec();
        let mut encoder = zstd::Encoder::new(Vec::new(), 3)?;
        // The second state repeats most of the first.
        encoder.long_distance_matching(true)?;
        encoder.set_pledged_src_size(Some(bytes.len() as u64))?;
        encoder.write_all(&bytes)?;
        Ok(STANDARD.encode(encoder.finish()?))
    }

    pub fn decode(text: &str) -> anyhow::Result<Recording> {
        let (compressed, mut bytes) = (STANDARD.decode(text)?, Vec::new());
        let decoder = zstd::Decoder::new(compressed.as_slice())?;
        decoder.take(RECORDING_BYTES_MAX).read_to_end(&mut bytes)?;
        let snapshot = log::GroupSnapshot::decode(bytes::Bytes::from(bytes))?;
        let [base, recorded] = snapshot.sales.as_slice() else {
            bail!("it does not contain exactly two states");
        };
        let read = |stored: &log::SaleSnapshot| {
            let state = chapters::read(&stored.chapters)?;
            Sale::restore(state.clone())?;
            anyhow::Ok(state)
        };
        let (base, recorded) = (read(base)?, read(recorded)?);
        ensure!(continues(&base, &recorded), "its states belong to different events");
        Ok(Recording { base, recorded })
    }
}

/// Adds what a merge has brought back to the partners' feeds, because no command did.
fn extend_feed(merged: &mut Sale, plan: &plan::Plan, current: &SaleState) {
    for (id, record) in &plan.records {
        merged.feed_reinstated(*id, record.tickets.keys().copied());
    }
    let before = current.after_sale.as_ref().and_then(|it| it.header.schedule);
    let moves = merged.after_sale_header().schedule.map_or(0, |it| it.moves);
    if moves > before.map_or(0, |it| it.moves) {
        merged.feed_date_change(moves);
    }
}

/// Returns whether `later` is the same event and still has every order of `base` under its number.
fn continues(base: &SaleState, later: &SaleState) -> bool {
    let mut pairs = base.orders.iter().zip(&later.orders);
    base.hash_seed == later.hash_seed
        && revision::covers(base, later)
        && base.orders.len() <= later.orders.len()
        && pairs.all(|(base, now)| base.id == now.id || record::is_placeholder(base))
}

/// Checks and decodes a request. Takes as long as reading a snapshot of the event.
pub fn read_request(request: &Reapply) -> Result<(Recording, Choices), Problem> {
    let skipped = request.skip.iter().map(|text| id("skip", text));
    let choices = Choices { skipped: skipped.collect::<Result<_, _>>()?, allows_new_codes: request.allow_new_codes };
    let damaged =
        |reason| Problem::bad_request(format!("recording: is damaged or was edited after the restore: {reason:#}"));
    Ok((Recording::decode(&request.recording).map_err(damaged)?, choices))
}
