//! Copies an event, as a new performance of its series or as an event of its own. Each step is idempotent.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_actors::sale::SeatsView;
use onsale_admin::refusals::{internal, map_change_failed};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::listing::DraftAccess;
use onsale_api::performance::parse_timestamp;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::RECORD_SEATS_MAX;
use onsale_api::responses::{EventSummary, PlanFile};
use onsale_api::revision::without_retired;
use onsale_api::series::details::SharedDetails;
use onsale_api::series::{ChangeSeries, CopyEvent};
use onsale_api::time_zone::Zone;
use onsale_api::{defaults, requests, timestamp};
use onsale_backup::reapply::LOST_ORDER_PURPOSE;
use onsale_box_office::seasons;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::{IdempotencyKey, SaleId, SeatRef};
use onsale_core::orders::PriceList;
use onsale_core::seating::Purpose;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::online::OnlineChange;
use onsale_domain::orders::vault::Terms;
use onsale_engine::performance::Performance;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PutListing, PutSeriesMember};
use onsale_map::{MapRejection, SaleState};
use onsale_prices::dates::MovedSlots;
use onsale_units::{Message, message};
use serde_json::value::RawValue;

use crate::EventAdmin;
use crate::create::sale_id;
use crate::seats::{has_seat, seats_in};

const WEEK_MS: i64 = 7 * 86_400_000;

pub(crate) struct SourceEvent {
    pub series_id: u64,
    pub starts_at_ms: i64,
    pub zone: Zone,
    pub summary: EventSummary,
    pub plan: PlanFile,
    pub prices: Option<String>,
    pub policy: Option<String>,
    /// Warnings about settings that are not copied.
    pub warnings: Vec<Message>,
    listing: Option<Arc<PutListing>>,
    price_list: Option<Arc<PriceList>>,
    has_slots: bool,
    /// Whether it has discounts that the caller may not grant.
    is_funded_by_platform: bool,
    moved_slots: MovedSlots,
    /// The shared limits that a copy outside the series gets as its own.
    offers: Vec<onsale_core::promo_codes::shared::Terms>,
    privacy: Arc<Terms>,
    online: Option<OnlineChange>,
    /// The blocked seats, grouped by purpose.
    blocked: Vec<(Option<String>, Vec<SeatRef>)>,
}

impl EventAdmin {
    /// Reads an event at its leader, and refuses one that cannot be repeated.
    pub(crate) async fn source_of_series(&self, caller: &Caller, event_id: SaleId) -> Answer<SourceEvent> {
        let mut original = self.read_source(caller, event_id).await?;
        let label = self.node.performance(event_id)?.label();
        let refuse = |reason| Err(Problem::bad_request(format!("cannot repeat {label}: {reason}")).into());
        if original.starts_at_ms == 0 {
            return refuse("it has no start time. Set one with `onsale ctl events change --starts-at`");
        }
        if original.has_slots {
            return refuse(
                "the dates of its time slots are part of its seating plan. Copy it with `onsale ctl events copy`, which moves them",
            );
        }
        if original.is_funded_by_platform {
            return refuse("the platform funds some of its discounts. Ask an operator to create the series");
        }
        // A fixed offset does not follow daylight saving time, so the copies could start at the wrong local time.
        let zone = original.zone.name();
        if zone == "UTC" || zone.starts_with(['+', '-']) {
            if self.node.has_public_url() && !original.summary.entry.test_mode {
                return Err(Problem::bad_request(message!("setup.zone_needed", zone)).into());
            }
            original.warnings.push(message!("setup.zone", zone));
        }
        Ok(original)
    }

    /// Replaces the source's own details by those of its series. It keeps its venue if it is in another hall.
    pub(crate) async fn drop_overrides(&self, source: &mut SourceEvent) -> Answer<()> {
        let entry = &mut source.summary.entry;
        if let Some(series_id) = entry.series_id {
            let event_id = SaleId(entry.event_id);
            let mut details = SharedDetails::from_values(&self.series_details(event_id).await?.values);
            if entry.venue != details.venue && !self.fits_venue(event_id, series_id, &details.venue).await? {
                details.venue.clone_from(&entry.venue);
                details.address = entry.address.clone().unwrap_or_default();
                details.city = self.read_listing(event_id)?.city;
                source.warnings.push(message!("setup.hall", entry.venue));
            }
            let access = source.listing.as_deref().and_then(DraftAccess::of);
            source.listing = Some(Arc::new(requests::listing(event_id, details.to_listing(), access)?));
            (entry.name, entry.venue, entry.address) = (details.name, details.venue, Some(details.address));
        }
        Ok(())
    }

    /// Returns whether an event has the same hall as the last performance of its series at a venue.
    async fn fits_venue(&self, event_id: SaleId, series_id: u64, venue: &str) -> Answer<bool> {
        let performances = self.performances_of(&self.organiser_of(event_id)?, series_id);
        let Some(other) =
            performances.into_iter().rfind(|id| self.node.event_entry(*id).is_ok_and(|it| it.venue == venue))
        else {
            return Ok(false);
        };
        let plans = [seasons::seat_names(&self.node, event_id).await?, seasons::seat_names(&self.node, other).await?];
        let [own, usual] = plans.each_ref().map(|plan| {
            let sections = plan.sections.iter().filter(|it| !it.retired);
            (&plan.name, BTreeSet::from_iter(sections.map(|it| (&it.name, onsale_plan::revision::capacity(it)))))
        });
        Ok(own == usual)
    }

    /// Makes the source's single-use codes count across its series. Call this before adding dates.
    pub(crate) async fn share_source_codes(&self, source: &mut SourceEvent) -> Answer<()> {
        if let Some(prices) = &source.price_list {
            let warnings = self.share_single_use_codes(SaleId(source.summary.entry.event_id), &prices.list);
            source.warnings.extend(warnings.await?);
        }
        Ok(())
    }

    /// Reads an event, and adapts it for a copy outside its series. Returns it with the copy's start, or 0 for none.
    pub(crate) async fn source_of_copy(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        copy: CopyEvent,
    ) -> Answer<(SourceEvent, i64)> {
        let mut source = self.read_source(caller, event_id).await?;
        if source.is_funded_by_platform && !copy.rehearsal {
            let reason = "cannot copy the event: the platform funds some of its discounts. Ask an operator to copy it";
            return Err(Problem::bad_request(reason).into());
        }
        // The key's time stands for the present, so that a retry decides alike.
        let (zone, from_ms, now_ms) = (source.zone.clone(), source.starts_at_ms, key.made_at_ms() as i64);
        let start_ms = match &copy.starts_at {
            Some(text) => parse_timestamp(&zone, "starts_at", text)?,
            None if copy.rehearsal && from_ms < now_ms => 0,
            None => from_ms,
        };
        let shift_ms = if from_ms == 0 || start_ms == 0 {
            0
        } else {
            zone.local(start_ms).clock_ms() - zone.local(from_ms).clock_ms()
        };
        let entry = &mut source.summary.entry;
        let is_test = copy.test_mode || copy.rehearsal;
        if entry.test_mode && !is_test {
            source.warnings.push(message!("setup.test"));
        }
        entry.test_mode = is_test;
        if source.has_slots && shift_ms == 0 && !entry.test_mode {
            return Err(Problem::bad_request(message!("setup.slots")).into());
        }
        let layout = self.node.read_layout(event_id).await?.map;
        let slots = MovedSlots::new(&onsale_plan::slots::starts(&layout), shift_ms);
        source.plan.plan = RawValue::from_string(slots.rename(source.plan.plan.get())).map_err(internal)?;
        if !slots.is_empty() && shift_ms % WEEK_MS != 0 {
            source.warnings.push(message!("setup.weekdays"));
        }
        let listing = Arc::make_mut(source.listing.get_or_insert_default());
        let is_private = DraftAccess::of(listing).is_some_and(|it| it != DraftAccess::UntilOpening);
        let access = if is_private || copy.rehearsal { defaults::DRAFT_ACCESS } else { defaults::NEW_EVENT_ACCESS };
        DraftAccess::set(listing, Some(access));
        for text in &mut listing.texts {
            // The shop shows the name where there is no title.
            if copy.name != entry.name {
                text.title.clear();
            }
            for it in &mut text.names {
                (it.name, it.text) = (slots.rename(&it.name), slots.rename(&it.text));
            }
        }
        (entry.name, source.moved_slots) = (copy.name, slots);
        let opens_ms = entry.sale_opens_at.as_deref().and_then(timestamp::parse);
        if opens_ms.is_some_and(|at_ms| at_ms + shift_ms <= now_ms) {
            entry.sale_opens_at = None;
            source.warnings.push(message!("setup.opening"));
        }
        let reusable = if copy.allow_reuse { Vec::new() } else { self.reusable_codes(event_id).await? };
        if !reusable.is_empty() {
            source.prices = source.prices.take().map(|text| onsale_prices::without_codes(&text, &reusable));
            source.warnings.extend(reusable.iter().map(|it| message!("setup.codes", it.id)));
        }
        if copy.rehearsal {
            (entry.ends_at, entry.sale_opens_at, entry.sale_closes_at) = (None, None, None);
            (source.policy, source.warnings) = (None, Vec::new());
        } else {
            self.check_copied_policy(event_id).await?;
            source.offers = self.series_limits(event_id).await?;
            source.warnings.extend(source.offers.iter().map(|terms| message!("shared.copy", terms.target.id)));
        }
        Ok((source, start_ms))
    }

    /// Checks that a copy can get this event's policy, so that a refusal leaves no event behind.
    pub(crate) async fn check_copied_policy(&self, event_id: SaleId) -> Answer<()> {
        let policy = self.current_policy(event_id).await?;
        if let Some(terms) = &policy.bank_transfer
            && onsale_money::bank_transfers::qr_iban_problem(&policy).is_some()
        {
            return Err(Problem::bad_request(message!("bank.qr_iban_copy", terms.account.iban)).into());
        }
        if self.node.has_safe_defaults() && !onsale_prices::policy::entry_faults(&policy).is_empty() {
            return Err(Problem::bad_request(message!("entry.copy")).into());
        }
        self.node.check_copied_destinations(event_id, &policy).await
    }

    /// Returns the source's price list and policy, with their dates and time slots moved to a copy.
    pub(crate) async fn files_for_copy(
        &self,
        source: &SourceEvent,
        event_id: SaleId,
        fixed_sale_dates: bool,
    ) -> Answer<[Option<String>; 2]> {
        let from = Performance {
            starts_at_ms: Some(source.starts_at_ms).filter(|at_ms| *at_ms != 0),
            ..Performance::default()
        };
        let files = ChangeSeries {
            prices: source.prices.clone(),
            policy: source.policy.clone(),
            fixed_sale_dates,
            ..ChangeSeries::default()
        };
        let (prices, policy) = self.shifted_files(event_id, &from, &files).await?;
        Ok([prices, policy].map(|text| Some(source.moved_slots.rename(&text?))))
    }

    async fn read_source(&self, caller: &Caller, event_id: SaleId) -> Answer<SourceEvent> {
        self.require_created(event_id).await?;
        self.node.require_set_up(event_id)?;
        let replica = self.node.fresh_replica(event_id).await?;
        let version = self.node.read(&replica, |sale, _| sale.plan_version()).await?;
        let read = self.node.read(&replica, |sale, _| {
            let privacy = Arc::new(sale.vault().terms().clone());
            let (policy, has_room) = (Arc::clone(sale.policy()), sale.room().is_some());
            let purposes = sale.purposes().to_vec();
            (sale.price_list(), policy, privacy, purposes, has_room)
        });
        let (prices, policy, privacy, purposes, has_room) = read.await?;
        let event = self.node.performance(event_id)?;
        let mut warnings = Vec::new();
        if has_room {
            warnings.push(message!("setup.rooms"));
        }
        let linearizable = false; // `fresh_replica` has checked that the replica is up to date.
        let seats = replica.seats(linearizable).await.map_err(|failure| self.node.read_failed(failure))?;
        let series_id = self.node.map().series_of(event_id.0).unwrap_or(event_id.0);
        // The copy could not get these prices, and would be left without any.
        if let Some(id) = prices.iter().flat_map(|(_, it)| self.revealing_types(&it.list)).next() {
            return Err(Problem::bad_request(message!("terms.type_code", id)).into());
        }
        // A copy would sell tickets that look like gift cards, but are worth nothing.
        if self.node.read(&replica, |sale, _| sale.sells_gift_cards()).await? {
            return Err(Problem::rejected(onsale_core::rejection::Rejection::NotForGiftCards).into());
        }
        if self.node.read(&replica, |sale, _| sale.kind().is_extra()).await? {
            return Err(Problem::bad_request("donations and goods have no dates to copy. Create another sale").into());
        }
        // A copy starts without the retired seats and sections, so its indices may differ.
        let map = self.whole_map(&replica).await?;
        let mut blocked = blocked_by_purpose(&seats, purposes);
        if map.version > 0 {
            let indices = onsale_plan::revision::compact_indices(&map);
            for (_, seats) in &mut blocked {
                *seats = seats.iter().filter_map(|seat| indices.get(seat).copied()).collect();
            }
        }
        let online = self.node.read(&replica, |sale, _| sale.online_access().cloned()).await?;
        let online = online.and_then(|it| crate::online::for_copy(&it, &map));
        if online.is_some() {
            warnings.push(message!("online.copy"));
        }
        let policy = onsale_api::stored_policy::convert(&policy);
        let policy_text = onsale_api::price_list::policy_text(policy.source.as_bytes()).ok();
        let mut source = SourceEvent {
            series_id,
            starts_at_ms: event.starts_at_ms.unwrap_or(0),
            has_slots: !policy.inventory.slots.is_empty(),
            is_funded_by_platform: !policy.platform_pays.is_empty() && self.funding(caller, event_id).await?.is_some(),
            moved_slots: MovedSlots::default(),
            offers: Vec::new(),
            price_list: prices.as_ref().map(|(_, list)| Arc::clone(list)),
            zone: event.zone,
            summary: self.summary(event_id).await?,
            plan: self.read_plan(event_id).await?,
            prices: prices.map(|(_, list)| without_retired(&list.source, &map)),
            policy: policy_text.map(|text| without_retired(&text, &map)),
            warnings,
            listing: event.listing,
            privacy,
            online,
            blocked,
        };
        // A copy that opened by itself would sell without a queue.
        if has_room {
            source.summary.entry.sale_opens_at = None;
        }
        // These reads belong together only if no revision came between them.
        if self.node.read(&replica, |sale, _| sale.plan_version()).await? != version {
            return Err(Problem::new(Reason::Busy, message!("revision.outdated")).into());
        }
        Ok(source)
    }

    /// Returns the start from which a recurrence rule counts. Once the series has other performances, this is the
    /// original's planned start, so that rescheduling the original does not shift their dates.
    pub(crate) fn rule_start_ms(&self, original: &SourceEvent) -> i64 {
        let (map, event_id) = (self.node.map(), original.summary.entry.event_id);
        let has_others = map.series_members(original.series_id).count() > 1;
        let own = map.series_members(original.series_id).find(|member| member.sale_id == event_id);
        own.filter(|_| has_others).map_or(original.starts_at_ms, |member| member.planned_start_ms)
    }

    /// Returns the performance that starts at this time, or else the one that was planned for it and has moved.
    pub(crate) fn find_performance(
        &self,
        caller: &Caller,
        series_id: u64,
        start_ms: i64,
    ) -> Result<Option<PutSeriesMember>, Problem> {
        let map = self.node.map();
        let sale = |member: &PutSeriesMember| map.sales.get(&member.sale_id);
        let found = map
            .series_members(series_id)
            .find(|member| sale(member).is_some_and(|sale| sale.starts_at_ms == start_ms))
            .or_else(|| map.series_members(series_id).find(|member| member.planned_start_ms == start_ms));
        if found.and_then(sale).is_some_and(|it| !caller.can_access(&it.organiser)) {
            let reason = "this performance now belongs to another organiser. Leave its date out with `except`";
            return Err(Problem::new(Reason::Forbidden, reason));
        }
        Ok(found.cloned())
    }

    /// Reserves a date for the event that `key` will create. Returns the earlier reservation if there is one.
    pub(crate) async fn plan_performance(
        &self,
        caller: &Caller,
        original: &SourceEvent,
        start_ms: i64,
        key: IdempotencyKey,
    ) -> Answer<PutSeriesMember> {
        let SourceEvent { series_id, .. } = *original;
        if let Some(existing) = self.find_performance(caller, series_id, start_ms)? {
            return Ok(existing);
        }
        let first = original.summary.entry.event_id;
        // The original becomes the first member of a new series.
        if self.node.map().series_of(first).is_none() {
            let member = PutSeriesMember {
                sale_id: first,
                series_id,
                planned_start_ms: original.starts_at_ms,
                ..Default::default()
            };
            self.finish_performance(member).await?;
        }
        let member = PutSeriesMember {
            sale_id: sale_id(key).0,
            series_id,
            planned_start_ms: start_ms,
            creation_key: key.0.to_be_bytes().to_vec().into(),
            details_version: 0,
        };
        let put = Change::PutSeriesMember(member.clone());
        match self.node.parts.cluster.change_map(put).await {
            Ok(_) => Ok(member),
            Err(MapFailure::Rejected(MapRejection::SaleExists)) => {
                let reason = "another request is creating this performance. Try again shortly";
                let existing = self.find_performance(caller, series_id, start_ms)?;
                Ok(existing.ok_or_else(|| Problem::new(Reason::Busy, reason))?)
            }
            Err(failure) => Err(map_change_failed(failure)),
        }
    }

    /// Returns an event's start time, which is 0 if unset. Returns `None` until the event has been created.
    pub(crate) fn created_event_start_ms(&self, event_id: SaleId) -> Option<i64> {
        let entry = self.node.event_entry(event_id).ok()?;
        (entry.state != SaleState::Reserved).then_some(entry.starts_at_ms)
    }

    /// Copies the settings that have no dates. Any node can do this.
    pub(crate) async fn copy_settings(
        &self,
        original: &SourceEvent,
        sale_id: SaleId,
        key: impl Fn() -> IdempotencyKey,
    ) -> Answer<()> {
        self.require_created(sale_id).await?;
        for terms in &original.offers {
            Box::pin(self.copy_offer(sale_id, terms.clone())).await?;
        }
        let terms = Arc::clone(&original.privacy);
        let note = original.summary.note.as_str();
        self.node.run_service(sale_id, key(), Service::SetPrivacy { terms }).await?;
        if !note.is_empty() {
            self.node.command(sale_id, key(), Command::SetNote { note }).await?;
        }
        if let Some(change) = original.online.clone() {
            self.node.run_service(sale_id, key(), Service::SetOnlineAccess { change: Some(Box::new(change)) }).await?;
        }
        for (purpose, seats) in &original.blocked {
            // Leave half of each command record for the purpose and the audit principal.
            for seats in seats.chunks(RECORD_SEATS_MAX / 2) {
                let block = match purpose {
                    Some(purpose) => Command::BlockSeatsFor { purpose, seats },
                    None => Command::BlockSeats { seats },
                };
                match self.node.command(sale_id, key(), block).await {
                    // An earlier attempt has blocked them.
                    Err(Refusal::Problem(problem)) if purpose.is_none() && problem.reason == "SEAT_NOT_FREE" => {}
                    answer => drop(answer?),
                }
            }
        }
        Ok(())
    }

    /// Copies the listing, which may publish the copy. A retry keeps one that has been edited since.
    pub(crate) async fn copy_listing(&self, original: &SourceEvent, sale_id: SaleId) -> Answer<()> {
        let mut blank = PutListing { sale_id: sale_id.0, ..PutListing::default() };
        DraftAccess::set(&mut blank, Some(defaults::NEW_EVENT_ACCESS));
        let current = self.node.map().listings.get(&sale_id.0).cloned();
        if current.map_or(original.listing.is_some(), |it| *it.0 == blank) {
            let listing = original.listing.clone().unwrap_or_default();
            self.put_listing(PutListing { sale_id: sale_id.0, zone: String::new(), ..PutListing::clone(&listing) })
                .await?;
        }
        Ok(())
    }

    /// Records that a performance is fully set up, after which creating the series again leaves it alone.
    pub(crate) async fn finish_performance(&self, mut member: PutSeriesMember) -> Answer<()> {
        member.creation_key.clear();
        self.node.change_map(Change::PutSeriesMember(member)).await
    }
}

/// Groups the blocked seats by purpose. Seats that were blocked without a purpose are under `None`.
fn blocked_by_purpose(seats: &SeatsView, purposes: Vec<Purpose>) -> Vec<(Option<String>, Vec<SeatRef>)> {
    let mut unnamed = BTreeSet::new();
    for (section, view) in (0..=u16::MAX).zip(&seats.sections) {
        let seats = (0..view.seat_count).filter(|seat| has_seat(&view.blocked, *seat));
        unnamed.extend(seats.map(|seat| SeatRef { section, seat }));
    }
    let mut groups = Vec::new();
    for Purpose { name, seats } in purposes {
        // A purpose also lists its seats that have since been sold. The copy blocks those too.
        let seats = Vec::from_iter(seats_in(&seats));
        for seat in &seats {
            unnamed.remove(seat);
        }
        // Seats that were blocked for a buyer whose order was lost in a restore concern only the original,
        // and so do those kept for the renewal of season tickets.
        if !name.starts_with(LOST_ORDER_PURPOSE) && name != onsale_domain::packages::seasons::renewal::PURPOSE {
            groups.push((Some(name), seats));
        }
    }
    groups.push((None, Vec::from_iter(unnamed)));
    groups
}
