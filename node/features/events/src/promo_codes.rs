//! Generates, imports, removes and reports the promo codes that an event stores separately from its price list.
//!
//! Each code unlocks a price rule or a ticket type, which is its [`Target`].

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_admin::event_facts::PAGE_SIZE;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::{Answer, Caller};
use onsale_api::operation::Reply;
use onsale_api::operations::events::promo_codes::{GenerateCodes, ImportCodes, ListCodes, RemoveCodes};
use onsale_api::problem::{Problem, Reason};
use onsale_api::promo_codes::{CodeFile, display, generate, noun, read_file};
use onsale_api::requests::code_target;
use onsale_api::responses::{CodesAdded, CodesRemoved};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::orders::PriceList;
use onsale_core::price::List;
use onsale_core::promo_codes::{ADDED_MAX, AddedCodes, Target, TargetKind};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::promotions::shared_codes::offers::CODES_MAX;
use onsale_engine::shared_codes::allowances;
use onsale_reports::promo_codes::{CodeList, CodeReport, CodeUsage};
use onsale_units::text::{find, fold};
use onsale_units::{Message, message};
use tokio::sync::OwnedMutexGuard;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::list_codes);
    routes.add(EventAdmin::generate_codes);
    routes.add(EventAdmin::import_codes);
    routes.add(EventAdmin::remove_codes);
}

/// The codes of one rule or ticket type, locked for a change that the caller may make.
pub(crate) struct LockedCodes {
    event_id: SaleId,
    pub target: Target,
    pub prices: Arc<PriceList>,
    /// Includes the codes that the event shares with others.
    pub added: AddedCodes,
    guard: OwnedMutexGuard<()>,
}

impl EventAdmin {
    /// Reports each code's usage. It builds the rows in short reads, so that selling continues.
    async fn list_codes(&self, call: &Call, ListCodes { event_id, query }: ListCodes) -> Answer<Reply> {
        let (page, request) = (query.rows()?, self.node.admit_table(call, query.format)?);
        let (replica, event) = self.node.event_facts(event_id).await?;
        let (prices, added) = self.node.read(&replica, read_codes).await??;
        let list = self.code_list(event_id, prices, added).await?;
        let usage = self.node.summary(&replica, CodeUsage::default()).await?;
        let wanted = page.range();
        let mut report = blocking(move || CodeReport::new(list, usage, wanted)).await?;
        let queries;
        (queries, report) = self.node.read(&replica, move |sale, _| (report.allowance_queries(sale), report)).await?;
        report.set_allowances(allowances(&**self.node.router(), queries).await);
        let mut is_read = false;
        while !is_read {
            (is_read, report) = self.node.read(&replica, move |sale, _| (report.step(sale, PAGE_SIZE), report)).await?;
        }
        let (about, rows_in_all) = (self.node.report_header("code-usage", Some(&event)), report.rows_in_all());
        request.reply(page.of_table(report.into_table(about), rows_in_all))
    }

    /// Returns the sorted codes, which are kept until they change.
    async fn code_list(&self, event_id: SaleId, prices: Arc<PriceList>, added: AddedCodes) -> Answer<Arc<CodeList>> {
        let kept = self.node.summaries.get::<CodeList>(event_id);
        if let Some(list) = kept.filter(|list| list.is_made_from(&prices, &added)) {
            return Ok(list);
        }
        let list = Arc::new(blocking(move || CodeList::new(prices, added)).await?);
        self.node.summaries.put(event_id, Arc::clone(&list), list.size_bytes());
        Ok(list)
    }

    async fn generate_codes(
        &self,
        call: &Call,
        GenerateCodes { event_id, body: request }: GenerateCodes,
    ) -> Answer<CodesAdded> {
        let key = call.key;
        let (kind, typed_id) = code_target(&request.rule, &request.ticket_type)?;
        let locked = self.lock_target_codes(&call.caller, event_id, kind, typed_id).await?;
        // The codes must be unguessable, but a waiting room publishes the seed for its event's ID. So use the seed for
        // the bitwise inverse of that ID, which stays secret.
        let secret = self.node.seed(SaleId(!event_id.0), key).await?.0;
        let make = move || {
            let codes = generate(&secret, &request.prefix.unwrap_or_default(), request.count)?;
            Ok(CodeFile { codes, ..CodeFile::default() })
        };
        self.add_codes(locked, Some(key), make).await
    }

    async fn import_codes(
        &self,
        call: &Call,
        ImportCodes { event_id, query: request, file }: ImportCodes,
    ) -> Answer<CodesAdded> {
        let (kind, typed_id) = code_target(&request.rule, &request.ticket_type)?;
        let locked = self.lock_target_codes(&call.caller, event_id, kind, typed_id).await?;
        let key = (!request.dry_run).then_some(call.key);
        let organiser = self.organiser_of(event_id)?;
        let mappings = self.node.mappings(&organiser, None).await?;
        let today = self.node.zone(event_id).civil(self.node.now_ms() as i64).date();
        let target = locked.target.clone();
        let read = move || {
            let found = read_file(&file, &request)?;
            onsale_imports::screen_codes(&file, request.sheet, &target, &mappings, today, found)
        };
        self.add_codes(locked, key, read).await
    }

    /// Adds the codes that `make` returns. Without an idempotency key, this is a dry run.
    pub(crate) async fn add_codes(
        &self,
        locked: LockedCodes,
        key: Option<IdempotencyKey>,
        make: impl FnOnce() -> Result<CodeFile, Problem> + Send + 'static,
    ) -> Answer<CodesAdded> {
        let LockedCodes { event_id, target, prices, added, guard: _guard } = locked;
        let owner = self.owner_of_codes(event_id, &target).await?;
        // `added` moves into the closure, so that it is dropped before the command runs. It shares the sale's codes,
        // which the sale would otherwise have to copy to add one.
        let prepare = move || {
            // The audience is the target's conditions on buyers. It is `None` if the price list omits the target, or
            // offers it without a code.
            let audience = target.audience_in(&prices.list).ok_or_else(|| {
                conflict(format!(
                    "{} needs no promo code. Add `uses_per_code = 1` to it in the price list, and set the list first",
                    describe(&target)
                ))
            })?;
            let CodeFile { codes, duplicates, notes } = make()?;
            let existing = added.0.get(&target);
            let new = codes.keys().filter(|key| existing.is_none_or(|it| !it.contains_key(*key))).count();
            if added.count() + new > ADDED_MAX {
                return Err(conflict(format!(
                    "an event can have {ADDED_MAX} generated and imported codes, and this one has {}. Remove some first",
                    added.count()
                )));
            }
            let count = existing.map_or(0, |it| it.len()) + new;
            if owner.is_some() && count > CODES_MAX {
                return Err(conflict(message!("shared.many", CODES_MAX, count)));
            }
            let response = CodesAdded {
                codes: codes.values().map(|code| display(code)).collect(),
                added: new,
                duplicates,
                uses_per_code: audience.code_limit(),
                notes,
            };
            Ok((target, codes, response))
        };
        let (target, codes, response) = self.node.parse(event_id, prepare).await??;
        if let Some((key, offer)) = key.zip(owner) {
            let remove_none = Some(Vec::new());
            Box::pin(self.change_shared_codes(event_id, key, offer, Arc::new(codes), remove_none)).await?;
        } else if let Some(key) = key {
            self.node.run_service(event_id, key, Service::AddCodes { target, codes }).await?;
        }
        Ok(response)
    }

    async fn remove_codes(
        &self,
        call: &Call,
        RemoveCodes { event_id, body: request }: RemoveCodes,
    ) -> Answer<CodesRemoved> {
        // A valid request has either `all` or codes.
        if request.all != request.codes.is_empty() {
            return Err(Problem::bad_request("set either `codes` or `all`").into());
        }
        let (kind, typed_id) = code_target(&request.rule, &request.ticket_type)?;
        let locked = self.lock_target_codes(&call.caller, event_id, kind, typed_id).await?;
        let LockedCodes { target, prices, added, guard: _guard, .. } = locked;
        let prepare = move || {
            // Codes are stored under their normalised text, which `fold` returns.
            let keys: BTreeSet<String> = request.codes.iter().map(|code| fold(code)).collect();
            let audience = target.audience_in(&prices.list);
            let mut listed = audience.into_iter().flat_map(|it| &it.codes);
            if let Some(code) = listed.find(|code| keys.contains(&fold(code))) {
                return Err(conflict(format!(
                    "the code {:?} is written in the price list. Remove it there, and set the list again",
                    display(code)
                )));
            }
            let existing = added.0.get(&target).cloned().unwrap_or_default();
            let found = keys.iter().filter(|it| existing.contains_key(*it)).count();
            let response = CodesRemoved {
                removed: if request.all { existing.len() } else { found },
                unknown: request.codes.into_iter().filter(|code| !existing.contains_key(&fold(code))).collect(),
            };
            let keys = (!request.all).then(|| Vec::from_iter(keys));
            Ok((target, keys, response))
        };
        let (target, keys, response) = self.node.parse(event_id, prepare).await??;
        if let Some(offer) = self.owner_of_codes(event_id, &target).await? {
            self.change_shared_codes(event_id, call.key, offer, Arc::default(), keys.clone()).await?;
        }
        self.node.run_service(event_id, call.key, Service::RemoveCodes { target, keys }).await?;
        Ok(response)
    }

    /// Finds the rule or ticket type with this ID, checks that the caller may change its codes, and locks them.
    pub(crate) async fn lock_target_codes(
        &self,
        caller: &Caller,
        event_id: SaleId,
        kind: TargetKind,
        typed_id: &str,
    ) -> Answer<LockedCodes> {
        let (prices, added) = self.node.query(event_id, read_codes).await??;
        let mut ids: Vec<&str> = match kind {
            TargetKind::Rule => prices.list.limits.iter().map(|it| &*it.id).collect(),
            TargetKind::TicketType => prices.list.types.iter().map(|it| &*it.id).collect(),
        };
        // Also accept targets that have codes but are no longer in the price list, so that those can be removed. This
        // can happen if the leader changes while codes are being added.
        let targets = added.0.keys().filter(|it| it.kind == kind);
        let orphans = targets.filter(|it| it.audience_in(&prices.list).is_none());
        ids.extend(orphans.map(|it| &*it.id));
        let at = find(ids.iter().copied(), typed_id).ok_or_else(|| {
            Problem::bad_request(format!(
                "the price list has no {} {typed_id:?}. Add it, or use one of {ids:?}",
                noun(kind)
            ))
        })?;
        let target = Target::new(kind, ids[at]);
        let guard = self.lock_codes(caller, event_id, ids[at]).await?;
        // Read again, because the codes may have changed before the lock was taken.
        let (prices, added) = self.node.query(event_id, read_codes).await??;
        Ok(LockedCodes { event_id, target, prices, added, guard })
    }

    /// Refuses a price list under which added codes would stop working. The caller holds the event's lock.
    pub(crate) async fn check_codes_preserved(&self, event_id: SaleId, new: &List) -> Answer<()> {
        let added = self.node.query(event_id, |sale, _| sale.added_codes()).await?;
        match added.0.iter().find(|(target, _)| target.audience_in(new).is_none()) {
            None => Ok(()),
            Some((target, codes)) => Err(conflict(format!(
                "{} has generated or imported promo codes ({}), but the new price list omits it or offers it without a \
                 code. Keep it with its `uses_per_code`, or first run `onsale ctl codes remove {event_id} --{} {:?} --all`",
                describe(target),
                codes.len(),
                noun(target.kind).replace(' ', "-"),
                target.id
            )).into()),
        }
    }
}

fn read_codes(sale: &Sale, _now_ms: u64) -> Result<(Arc<PriceList>, AddedCodes), Problem> {
    let (_, prices) = sale.price_list().ok_or_else(|| Problem::rejected(Rejection::NoPrices))?;
    Ok((prices, sale.added_and_shared_codes()))
}

fn describe(target: &Target) -> String {
    format!("the {} {:?}", noun(target.kind), target.id)
}

pub(crate) fn conflict(reason: impl Into<Message>) -> Problem {
    Problem::new(Reason::Conflict, reason).permanent()
}
