//! Changes an event's details, including its date and venue.
//!
//! All checks come first. One command to the sale then commits a new date or place (see `schedule`). The name, the
//! organiser and the time zone belong to the cluster map.

use std::sync::Arc;

use onsale_admin::commands::step;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller, EventChange};
use onsale_api::operations::events::after_sale::PostponeEvent;
use onsale_api::operations::events::lifecycle::ChangeEvent;
use onsale_api::performance;
use onsale_api::performance::Details;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::parse_unix_ms;
use onsale_api::responses::{ChangedEvent, Returns};
use onsale_api::time_zone::Zone;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::event::policy::Policy;
use onsale_domain::event::schedule::DAY_MS;
use onsale_domain::sale::after_sale::EventStatus;
use onsale_log::v1::Rescheduling;
use onsale_map::SaleEntry;
use onsale_prices::policy::missed_rules;
use onsale_units::text::same_in_order;
use onsale_units::{Message, message};

use crate::EventAdmin;
use crate::create::check_organiser;

/// How long buyers can ask for a refund if the event has no start in the future.
const REFUND_PERIOD_MS: u64 = 14 * DAY_MS;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::change_event);
    routes.add(EventAdmin::postpone_event);
}

/// The sale before the change.
struct OldState {
    policy: Arc<Policy>,
    has_policy: bool,
    status: EventStatus,
    has_buyers: bool,
    is_over: bool,
    /// How many changes of date or venue have been announced.
    moves: u32,
}

impl OldState {
    fn read(sale: &Sale, now_ms: u64) -> OldState {
        OldState {
            policy: Arc::clone(sale.policy()),
            has_policy: !sale.after_sale_header().policies.is_empty(),
            status: sale.after_sale_header().status,
            has_buyers: sale.orders_placed() > 0 || sale.counts().holds > 0,
            is_over: sale.event_ends_ms().is_some_and(|at_ms| at_ms <= now_ms),
            moves: sale.after_sale_header().schedule.map_or(0, |it| it.moves),
        }
    }

    fn offers_refunds_until(&self, until_ms: u64) -> bool {
        matches!(self.status, EventStatus::Postponed { answer_until_ms, .. } if answer_until_ms == until_ms)
    }
}

impl EventAdmin {
    async fn change_event(&self, call: &Call, ChangeEvent { event_id, body }: ChangeEvent) -> Answer<ChangedEvent> {
        let change = body.into_change()?;
        if let Some(organiser) = &change.organiser {
            check_organiser(&call.caller, organiser)?;
        }
        self.change(&call.caller, event_id, call.key, change).await
    }

    /// Changes an event. A new date or venue updates the dependent prices and rules, notifies the buyers and offers
    /// them a refund. A repeated request does none of this again.
    pub(crate) async fn change(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        change: EventChange,
    ) -> Answer<ChangedEvent> {
        // An unfinished creation can only be retried while the details are unchanged.
        self.require_created(event_id).await?;
        let _guard = self.lock_at_leader(event_id).await?;
        let sets_owner = change.organiser.is_some();
        let owner = self.organiser_of(event_id)?;
        let is_transfer = sets_owner && change.organiser != Some(owner);
        let mut warnings = Vec::new();
        if is_transfer {
            warnings = Box::pin(self.check_transfer(event_id)).await?;
        }
        let past_until_before_ms = self.node.event_entry(event_id)?.past_until_ms();
        let sets_season = change.details.season.as_ref().is_some_and(|name| !name.is_empty());
        let mut changed = self.change_locked(caller, event_id, key, change).await?;
        if sets_season && onsale_box_office::seasons::renewals::extend_to(&self.node, event_id).await.is_err() {
            warnings.push(message!("season.not_kept"));
        }
        if is_transfer {
            if self.node.event_entry(event_id)?.past_until_ms() > past_until_before_ms {
                let text = "earlier revenue and debts stay with the former organiser. Later refunds count against \
                            the new one";
                warnings.push(text.into());
            }
            warnings.extend(Box::pin(self.share_saved_codes(event_id)).await?);
            warnings.extend(self.money.iban_warning(event_id).await);
        }
        // A retry also waits until the new organiser's limits apply.
        if sets_owner {
            Box::pin(self.join_offers(event_id)).await?;
        }
        changed.warnings.extend(warnings);
        Ok(changed)
    }

    /// Does the work of `change`. The caller holds the event's lock.
    pub(crate) async fn change_locked(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        change: EventChange,
    ) -> Answer<ChangedEvent> {
        // A new name or organiser does not touch the sale, so it works even if that is frozen.
        let is_map_only = change.details == Details::default()
            && change.starts_at.is_none()
            && change.venue.is_none()
            && change.refund_until.is_none();
        if !is_map_only {
            self.flush_schedule(event_id).await?;
        }
        let old = self.node.event_entry(event_id)?;
        let mut new = self.updated_entry(&old, &change)?;
        if new.details.season != old.details.season {
            onsale_box_office::seasons::check_name(&self.node, &new, change.joins_season)?;
        }
        if is_map_only {
            let entry = self.node.view(&new);
            self.store_description(new, &change).await?;
            return Ok(ChangedEvent { entry, ..ChangedEvent::default() });
        }
        let zone = self.node.zone_of(&new).unwrap_or_default();
        let sale = self.node.query(event_id, OldState::read).await?;
        let deadline_ms = self.refund_deadline(&change, &new, &sale, &zone)?;
        let policy = self.policy_for(&new, &sale.policy).await?;
        // Validate a new start. More than a day in the past is probably a mistyped year.
        if new.starts_at_ms != old.starts_at_ms {
            let now_ms = self.node.confirmed_ms() as i64;
            let is_past = new.starts_at_ms != 0 && new.starts_at_ms < now_ms - DAY_MS as i64;
            if is_past && old.starts_at_ms > now_ms && sale.has_buyers && !change.is_correction {
                return Err(Problem::bad_request(format!(
                    "starts_at: {} is in the past, and the event has buyers. Check the year. If the event took place \
                     then, use `onsale ctl events change --correction`",
                    zone.format_time(new.starts_at_ms)
                ))
                .into());
            }
            self.check_funded_start(caller, event_id, new.starts_at_ms).await?;
            if sale.has_buyers || deadline_ms.is_some() {
                check_entry(&sale.policy, &old, &policy, &new)?;
            }
        }
        // Decide whether to notify buyers. Correcting a mistake, or editing a finished event, is no change of venue.
        let is_same_place = change.is_correction || sale.is_over && new.starts_at_ms == old.starts_at_ms;
        let announcement = rescheduling(&old, &new, is_same_place).or_else(|| {
            // A new refund deadline announces the last change again.
            let is_new = !sale.offers_refunds_until(deadline_ms?);
            is_new.then(|| old.details.last_move.clone().unwrap_or_default())
        });
        let starts_at_ms = new.starts_at_ms.max(0) as u64;
        let until_ms = deadline_ms.unwrap_or(self.default_refund_deadline(&new));
        let notifies = announcement.is_some() && sale.has_buyers && sale.status != EventStatus::Cancelled;
        // Warn of side effects.
        let entry_rules = &policy.entry.rules;
        let mut warnings = Vec::new();
        let has_new_venue = !change.is_correction && !old.venue.is_empty() && !same_in_order(&old.venue, &new.venue);
        if has_new_venue && change.details.address.is_none() && !old.details.address.is_empty() {
            new.details.address.clear();
            warnings.push(
                format!("the old venue's address, {:?}, was removed. Set the new one", old.details.address).into(),
            );
        }
        if new.starts_at_ms == old.starts_at_ms {
            let [old_text, new_text] =
                [&self.node.zone(event_id), &zone].map(|zone| zone.format_time(new.starts_at_ms));
            if old_text != new_text && starts_at_ms > 0 {
                warnings.push(
                    format!("the event has not moved, but its start now reads {new_text} instead of {old_text}").into(),
                );
            }
        } else if policy.entry == sale.policy.entry && entry_rules.iter().any(|it| it.from_ms > 0 || it.until_ms > 0) {
            warnings.push("the entry rules and time slots have not moved: check that they suit the new date".into());
        }
        // Number the announcement, so that the sale makes it only once.
        if let Some(announcement) = announcement {
            let last = old.details.last_move.as_ref().map_or(0, |last| last.number);
            new.details.last_move =
                Some(Rescheduling { number: last.max(sale.moves) + 1, refund_until_ms: until_ms, ..announcement });
        }

        let mut renamed = SaleEntry { name: new.name.clone(), organiser: new.organiser.clone(), ..old.clone() };
        renamed.details.zone.clone_from(&new.details.zone);
        if renamed != old {
            self.store_description(renamed, &change).await?;
        }
        // Extend the paired phones' access before storing the date, after which a retry would see no change.
        if new.starts_at_ms > old.starts_at_ms {
            let entry_ends_ms = entry_rules.iter().map(|it| it.until_ms).max().unwrap_or(0);
            self.box_office.extend_pairings(&old, &new, entry_ends_ms).await?;
        }
        let moved = (sale.has_policy && policy != sale.policy).then(|| Arc::clone(&policy));
        Box::pin(self.store_schedule(&new, moved, key)).await?;
        // Offer refunds if the caller set a deadline. This has no effect if the schedule has already made the same
        // offer.
        if deadline_ms.is_some() {
            let postpone = Service::PostponeEvent { starts_at_ms, answer_until_ms: until_ms };
            self.node.run_service(event_id, step(key, 3), postpone).await?;
        }
        let more = self.change_warnings(event_id, notifies).await;
        warnings.extend(more.unwrap_or_default());
        Ok(ChangedEvent {
            warnings,
            entry: self.node.view(&self.node.event_entry(event_id)?),
            refund_until: notifies.then(|| zone.local(until_ms as i64).to_string()),
            entry_rules_moved: policy.entry != sale.policy.entry,
        })
    }

    async fn postpone_event(
        &self,
        call: &Call,
        PostponeEvent { event_id, body: request }: PostponeEvent,
    ) -> Answer<Returns> {
        parse_unix_ms("starts_at", &request.starts_at)?;
        parse_unix_ms("answer_until", &request.answer_until)?;
        let change = EventChange {
            starts_at: Some(request.starts_at),
            refund_until: Some(("answer_until", request.answer_until)),
            ..EventChange::default()
        };
        self.change(&call.caller, event_id, call.key, change).await?;
        self.returns(event_id).await
    }

    /// Returns the event's entry after a move to another hall, which is announced even if the venue keeps its name.
    pub(crate) async fn entry_after_move(
        &self,
        event_id: SaleId,
        change: &EventChange,
        old_hall: &str,
    ) -> Answer<SaleEntry> {
        let old = self.node.event_entry(event_id)?;
        let mut new = self.updated_entry(&old, change)?;
        let sale = self.node.query(event_id, OldState::read).await?;
        let deadline_ms = self.refund_deadline(change, &new, &sale, &self.node.zone(event_id))?;
        let last = old.details.last_move.as_ref().map_or(0, |last| last.number);
        let mut names = [old.venue.as_str(), old_hall].into_iter();
        let previous = names.find(|it| !it.is_empty() && *it != new.venue);
        new.details.last_move = Some(Rescheduling {
            number: last.max(sale.moves) + 1,
            previous_starts_at_ms: 0,
            previous_venue: previous.unwrap_or_default().into(),
            refund_until_ms: deadline_ms.unwrap_or(self.default_refund_deadline(&new)),
        });
        Ok(new)
    }

    /// By default, buyers can ask for a refund until the new start.
    fn default_refund_deadline(&self, new: &SaleEntry) -> u64 {
        let (now_ms, starts_at_ms) = (self.node.confirmed_ms(), new.starts_at_ms.max(0) as u64);
        if starts_at_ms > now_ms { starts_at_ms } else { now_ms + REFUND_PERIOD_MS }
    }

    fn updated_entry(&self, old: &SaleEntry, change: &EventChange) -> Result<SaleEntry, Problem> {
        let (starts_at, listed_zone) = (change.starts_at.as_deref(), self.node.listed_zone(SaleId(old.sale_id)));
        let (starts_at_ms, details) = change.details.change(starts_at, old.starts_at_ms, &old.details, &listed_zone)?;
        let (change, old) = (change.clone(), old.clone());
        Ok(SaleEntry {
            name: change.name.unwrap_or(old.name),
            venue: change.venue.unwrap_or(old.venue),
            organiser: change.organiser.unwrap_or(old.organiser),
            starts_at_ms,
            details,
            ..old
        })
    }

    fn refund_deadline(
        &self,
        change: &EventChange,
        new: &SaleEntry,
        before: &OldState,
        zone: &Zone,
    ) -> Result<Option<u64>, Problem> {
        let Some((field, text)) = &change.refund_until else { return Ok(None) };
        let until_ms = performance::parse_timestamp(zone, field, text)?;
        let now_ms = self.node.now_ms() as i64;
        // The start limits the deadline only if it is in the future or is being set, so that an event that is under way
        // can still offer refunds for a change of venue.
        let has_limit = new.starts_at_ms > now_ms || new.starts_at_ms != 0 && change.starts_at.is_some();
        if until_ms < now_ms || has_limit && until_ms > new.starts_at_ms {
            return Err(Problem::bad_request(format!("{field}: must be between now and the new start time")));
        }
        if before.status == EventStatus::Cancelled {
            return Err(Problem::rejected(Rejection::EventCancelled));
        }
        Ok(Some(until_ms as u64))
    }

    async fn change_warnings(&self, event_id: SaleId, notifies: bool) -> Answer<Vec<Message>> {
        let mut warnings = self.file_warnings(event_id).await?;
        if notifies {
            warnings.extend(self.silence_warning(event_id).await?);
        }
        Ok(warnings)
    }

    /// Warns if no message would reach the buyers.
    pub(crate) async fn silence_warning(&self, event_id: SaleId) -> Answer<Option<Message>> {
        // The sale keeps one outbox position for each destination of its messages.
        let destinations = self.node.query(event_id, |sale, _| sale.after_sale_header().positions.len()).await?;
        let can_send =
            !self.node.parts.settings.destinations.is_empty() || self.node.sends_email(&self.organiser_of(event_id)?);
        Ok((destinations == 0 || !can_send).then(|| message!("move.silent")))
    }
}

/// Returns the change to announce to buyers, if any. A first or merely respelled venue or address does not count.
///
/// With `is_same_place`, the caller knows that the event has not changed location, so only a new date counts.
fn rescheduling(old: &SaleEntry, new: &SaleEntry, is_same_place: bool) -> Option<Rescheduling> {
    let has_new_date = old.starts_at_ms != new.starts_at_ms;
    let places = [(&old.venue, &new.venue), (&old.details.address, &new.details.address)];
    let replaced = places.into_iter().find(|(old, new)| !is_same_place && !old.is_empty() && !same_in_order(old, new));
    (has_new_date || replaced.is_some()).then(|| Rescheduling {
        previous_starts_at_ms: if has_new_date { old.starts_at_ms } else { 0 },
        previous_venue: replaced.map(|(old, _)| old.clone()).unwrap_or_default(),
        ..Rescheduling::default()
    })
}

/// Refuses a date on which a gate would reject tickets that it accepts on the old one.
fn check_entry(old_policy: &Policy, old: &SaleEntry, new_policy: &Policy, new: &SaleEntry) -> Result<(), Problem> {
    // Count the entry rules that miss the event's date. Only an increase is refused, so that a rule that was already
    // wrong does not block the change.
    let missed_before = missed_rules(old_policy, old.details.ends_at_ms as u64);
    if missed_rules(new_policy, new.details.ends_at_ms as u64) <= missed_before {
        return Ok(());
    }
    let reason = if new_policy.inventory.slots.is_empty() {
        "an entry rule ends before the new start time, or excludes its weekday. Update the entry times in the event's \
         policy first"
    } else {
        "entry for a time slot ends before the new start time, and the seating plan fixes the dates of slots. Refund \
         or exchange their tickets, and create an event for the new dates"
    };
    Err(Problem::new(Reason::Conflict, reason).permanent())
}
