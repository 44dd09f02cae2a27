//! Sets and reads an event's price lists, and reports its earnings.
//!
//! The sale stores both the organiser's file and the list that is compiled from it for the event. A *corrected* list
//! uses the current price calculation, and any other that of an earlier release.

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::events::prices::{GetEarnings, GetPrices, SetPrices};
use onsale_api::price_list::KeptCodes;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{Applied, Earned, Prices};
use onsale_api::{price_list, responses};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::orders::PriceList;
use onsale_core::price::List;
use onsale_core::rejection::Rejection;
use onsale_domain::command::Command;
use onsale_domain::event::directory::RuleSlots;
use onsale_domain::money::{Earnings, EarningsLine};
use onsale_prices::Event;
use onsale_units::message;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::get_prices);
    routes.add(EventAdmin::get_earnings);
    routes.add(EventAdmin::upload_prices);
}

/// A price list, with the time slots to which each of its rules is limited.
pub type SlotPrices = (Arc<PriceList>, Vec<RuleSlots>);

impl EventAdmin {
    async fn upload_prices(&self, call: &Call, SetPrices { event_id, file }: SetPrices) -> Answer<Applied> {
        self.set_prices(&call.caller, event_id, call.key, &file).await
    }

    pub(crate) async fn current_prices(&self, event_id: SaleId) -> Answer<Option<Arc<PriceList>>> {
        self.node.query(event_id, |sale, _| sale.price_list().map(|(_, prices)| prices)).await
    }

    pub(crate) async fn set_prices(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        file: &[u8],
    ) -> Answer<Applied> {
        let source = price_list::decode_text(file)?;
        let _guard = self.lock_at_leader(event_id).await?;
        self.put_prices(caller, event_id, key, source).await
    }

    /// Sets a price list. The caller holds the event's lock.
    pub(crate) async fn put_prices(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        source: String,
    ) -> Answer<Applied> {
        reject_redacted(&source)?;
        self.flush_schedule(event_id).await?;
        let (text, start_ms) = (source.clone(), self.node.event_entry(event_id)?.starts_at_ms);
        let is_corrected = true;
        let list = self.compile_prices(event_id, start_ms, text, price_list::read, is_corrected).await?;
        self.check_list(caller, event_id, &list).await?;
        let mut notes = Vec::new();
        if list.code_targets().next().is_some() {
            notes = Box::pin(self.follow_saved_limits(event_id, &list)).await?;
            Box::pin(self.join_offers(event_id)).await?;
        }
        let before = self.current_prices(event_id).await?;
        let is_new =
            |id: &str| before.iter().flat_map(|it| price_list::unlimited_codes(&it.list)).all(|(old, ..)| old != id);
        let is_unsafe = self.node.has_safe_defaults() && price_list::unlimited_codes(&list).any(|(id, ..)| is_new(id));
        let choices = Vec::from_iter(is_unsafe.then_some("a single-use code for any number of tickets"));
        let put = Box::pin(self.node.command(event_id, key, Command::SetPrices(Arc::new(PriceList { list, source }))));
        let applied = self.node.choose_unsafely(&self.organiser_of(event_id)?, &choices, put).await?;
        let mut applied = self.with_file_warnings(applied).await;
        applied.warnings.extend(notes);
        Ok(applied)
    }

    pub(crate) async fn check_list(&self, caller: &Caller, event_id: SaleId, list: &List) -> Answer<()> {
        self.node.require_level(list.level())?;
        self.check_codes_preserved(event_id, list).await?;
        // An amount off the rounding step needs the earlier calculation, which only an event that has it may keep.
        if !list.terms.is_corrected() && list.has_off_step_amount() {
            let current = self.current_prices(event_id).await?;
            let limits_tickets = list.terms.rules().iter().any(|it| it.tickets_per_use.is_some());
            if limits_tickets || current.is_none_or(|it| it.list.terms.is_corrected()) {
                return Err(Problem::bad_request(message!("terms.off_step")).into());
            }
        }
        let revealing = self.revealing_types(list);
        if !revealing.is_empty() {
            let current = self.current_prices(event_id).await?;
            let kept = current.map(|it| self.revealing_types(&it.list)).unwrap_or_default();
            if let Some(id) = revealing.into_iter().find(|it| !kept.contains(it)) {
                return Err(Problem::bad_request(message!("terms.type_code", id)).into());
            }
        }
        if let Some(funding) = self.funding(caller, event_id).await? {
            funding.check_prices(list)?;
        }
        Ok(())
    }

    /// Returns the ticket types whose IDs give a promo code away. A trial on loopback has nobody to hide it from.
    pub fn revealing_types(&self, list: &List) -> Vec<String> {
        let is_trial = self.node.parts.settings.has_local_console && !self.node.has_public_url();
        if is_trial { Vec::new() } else { onsale_prices::revealing_types(list) }
    }

    pub(crate) async fn kept_codes(&self, event_id: SaleId) -> Answer<KeptCodes> {
        let (stored, is_safe) = (self.current_prices(event_id).await?, self.node.has_safe_defaults());
        if stored.as_ref().is_none_or(|it| price_list::unlimited_codes(&it.list).next().is_none()) {
            return Ok(KeptCodes::new(None, is_safe));
        }
        Ok(self.node.parse(event_id, move || KeptCodes::new(stored.as_deref(), is_safe)).await?)
    }

    async fn compile_prices(
        &self,
        event_id: SaleId,
        starts_at_ms: i64,
        source: String,
        read: fn(&str) -> Result<onsale_prices::PriceList, Problem>,
        is_corrected: bool,
    ) -> Answer<List> {
        let map = self.node.read_layout(event_id).await?.map;
        let kept_codes = self.kept_codes(event_id).await?;
        let compile = move || {
            let mut parsed = read(&source)?;
            parsed.allow_corrected(is_corrected);
            kept_codes.apply(&mut parsed);
            price_list::for_event(&parsed, &map, starts_at_ms)
        };
        Ok(self.node.parse(event_id, compile).await??)
    }

    /// Returns the price list, and its rules' slots for a new start time. A rule's *slot* is the days or hours to
    /// which it is limited. The caller holds the event's lock.
    pub fn price_slots(&self, event_id: SaleId, starts_at_ms: i64) -> BoxFuture<'_, Answer<Option<SlotPrices>>> {
        Box::pin(async move {
            let Some(stored) = self.current_prices(event_id).await? else { return Ok(None) };
            let (source, is_corrected) = (stored.source.clone(), stored.list.terms.is_corrected());
            let fresh =
                self.compile_prices(event_id, starts_at_ms, source, price_list::read_stored, is_corrected).await?;
            // Take only the slots, because an earlier release may have read the rest of the file differently.
            let slots = fresh.terms.rules().iter().map(|rule| RuleSlots {
                sections: rule.sections.clone(),
                misses_slot: rule.misses_slot,
                add_on_slots: rule.add_on_slots.clone(),
            });
            Ok(Some((stored, slots.collect())))
        })
    }

    async fn get_prices(&self, call: &Call, GetPrices { event_id, query }: GetPrices) -> Answer<Prices> {
        let version = query.version;
        let handle = self.node.replica(event_id)?;
        let stored = self.node.read(&handle, move |sale, _| match version {
            None => sale.price_list(),
            Some(version) => sale.price_list_of(version).filter(|list| !list.is_abridged()).map(|list| (version, list)),
        });
        let (version, stored) = stored.await?.ok_or_else(|| match version {
            Some(version) => Problem::new(
                Reason::Conflict,
                format!("the event has no price list {version}. The files of old versions are eventually deleted"),
            ),
            None => Problem::rejected(Rejection::NoPrices),
        })?;
        let map = self.node.read_layout(event_id).await?.map;
        // A list is outdated if setting its file again would switch it to the corrected price calculation.
        let outdated = !stored.list.terms.is_corrected();
        let reads_codes = call.caller.reads_codes();
        let view = self.node.parse(event_id, move || {
            let names = map.categories.iter().map(|category| category.name.as_str());
            let event = Event { categories: &names.collect::<Vec<_>>(), ..Event::default() };
            // A stored file should always parse. If it does not, the list is still shown.
            let parsed = price_list::read_stored(&stored.source);
            // A file that only the earlier calculation supports is not outdated.
            let outdated = outdated && parsed.iter().all(|it| it.list.terms.is_corrected());
            let unmatched = parsed.map(|parsed| parsed.for_event(&event, &[]).1);
            Prices {
                event_id: event_id.0,
                version,
                currency: stored.list.currency.clone(),
                outdated,
                not_in_plan: unmatched.unwrap_or_default().not_in_plan,
                file: if reads_codes { stored.source.clone() } else { onsale_prices::redact(&stored.source) },
            }
        });
        Ok(view.await?)
    }

    async fn get_earnings(&self, call: &Call, GetEarnings { event_id }: GetEarnings) -> Answer<responses::Earnings> {
        let handle = if self.node.may_be_stale(&call.caller, Some(event_id)) {
            self.node.replica(event_id)?
        } else {
            self.node.leading_replica(event_id)?
        };
        let lists = self.node.read(&handle, |sale, _| {
            let latest = sale.price_list().map_or(0, |(version, _)| version);
            Vec::from_iter((1..=latest).map(|version| sale.price_list_of(version)))
        });
        let lists = lists.await?;
        let last = lists.last().and_then(Option::as_ref).ok_or_else(|| Problem::rejected(Rejection::NoPrices))?;
        let earnings = handle.earnings().await;
        let Earnings { earned, orders, without_price, total, tax } =
            earnings.map_err(|failure| self.node.read_failed(failure))?;
        let map = self.node.read_layout(event_id).await?.map;
        let row = |sum: EarningsLine| {
            let list = lists.get(sum.list_version as usize - 1).cloned().flatten();
            let kind = list.as_ref().and_then(|it| it.list.types.get(usize::from(sum.kind)));
            let category = map.categories.get(usize::from(sum.category));
            Earned {
                category: category.map_or_else(String::new, |it| it.name.clone()),
                ticket_type: kind.map_or_else(String::new, |kind| kind.id.clone()),
                channel: sum.channel.0,
                tickets: sum.tickets,
                amount: sum.amount,
            }
        };
        Ok(responses::Earnings {
            event_id: event_id.0,
            currency: last.list.currency.clone(),
            decimals: last.list.decimals,
            orders,
            orders_without_price: without_price,
            total,
            tax,
            earned: merge_rows(earned.into_iter().map(row)),
        })
    }
}

/// Refuses a price list or policy whose codes were redacted for its reader.
pub(crate) fn reject_redacted(source: &str) -> Result<(), Problem> {
    if onsale_prices::is_redacted(source) {
        let reason = "this file is a redacted copy, which lacks the original's codes and comments. \
             Download the original with an organiser's or operator's key, and edit that";
        return Err(Problem::bad_request(reason));
    }
    Ok(())
}

/// Merges the rows that differ only in the price list under which they were sold.
fn merge_rows(rows: impl Iterator<Item = Earned>) -> Vec<Earned> {
    let mut sums: Vec<Earned> = Vec::new();
    for row in rows {
        let is_same = |sum: &&mut Earned| {
            (&sum.category, &sum.ticket_type, sum.channel) == (&row.category, &row.ticket_type, row.channel)
        };
        match sums.iter_mut().find(is_same) {
            Some(sum) => {
                sum.tickets += row.tickets;
                sum.amount += row.amount;
            }
            None => sums.push(row),
        }
    }
    sums
}
