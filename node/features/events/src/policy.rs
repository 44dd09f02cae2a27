//! Reads and sets an event's policy, and cancels events.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_actors::SaleHandle;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::{Answer, Caller};
use onsale_api::debt_kind::DebtKind;
use onsale_api::operations::events::after_sale::{CancelEvent, GetPolicy, GetReturns, SetPolicy};
use onsale_api::problem::Problem;
use onsale_api::responses::{Applied, PolicyFile, Returns};
use onsale_api::{policy_file, price_list, stored_policy, timestamp};
use onsale_core::features::Feature;
use onsale_core::ids::{IdempotencyKey, PartnerId, SaleId};
use onsale_core::price::List;
use onsale_delivery::dispatcher::mail_servers::STORED_SERVER;
use onsale_delivery::dispatcher::serves;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::event::options::EventOptions;
use onsale_domain::event::policy::Policy;
use onsale_domain::sale::after_sale::EventStatus;
use onsale_map::SaleEntry;
use onsale_money::bank_transfers::qr_iban_problem;
use onsale_money::ledger::debts::DebtTotals;
use onsale_post::DestinationConfig;
use onsale_prices::Currency;
use onsale_prices::policy::{EntryChange, PolicyContext};
use onsale_proto::channel::v1::SeatMap;
use onsale_units::{Message, message};

use crate::EventAdmin;
use crate::prices::reject_redacted;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::get_policy);
    routes.add(EventAdmin::upload_policy);
    routes.add(EventAdmin::cancel_event);
    routes.add(EventAdmin::get_returns);
}

/// Whether a new policy is a whole file, or an edit of the current one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    File,
    Edit,
}

/// Refuses to add a destination that would get every partner's orders by omission. An event keeps those that it has.
fn check_scopes(configured: &[DestinationConfig], before: &[String], after: &[String]) -> Result<(), Problem> {
    let is_added = |name: &String| after.contains(name) && !before.contains(name);
    match configured.iter().find(|it| it.lacks_scope() && is_added(&it.name)) {
        Some(DestinationConfig { name, .. }) => Err(Problem::bad_request(format!(
            "notifications: the destination {name:?} would receive the orders of all partners. Ask an operator to set \
             its partner, organiser or all_partners"
        ))),
        None => Ok(()),
    }
}

fn policy_and_options(sale: &Sale, _now_ms: u64) -> (Arc<Policy>, EventOptions) {
    (Arc::clone(sale.policy()), sale.options().clone())
}

/// Returns a section whose sold tickets a new policy locks out, and the event's start.
fn locked_out_section(sale: &Sale, new: &Policy, is_file: bool, now_ms: u64) -> Option<(u16, u64)> {
    let (starts_ms, ends_ms) = (sale.event_starts_ms()?, sale.event_ends_ms());
    let history = &Vec::from_iter(sale.after_sale_header().policies.iter().map(|(_, policy)| Arc::clone(policy)));
    let change = EntryChange { old: sale.policy(), new, history, is_file, starts_ms, ends_ms, now_ms };
    if !change.is_relevant() {
        return None;
    }
    let tickets = sale.orders().flat_map(|order| sale.tickets(order.id).unwrap_or_default());
    let classes = BTreeSet::from_iter(tickets.map(|ticket| (sale.ticket_class(&ticket).kind, ticket.place.section)));
    classes.into_iter().find(|class| change.locks_out(*class)).map(|(_, section)| (section, starts_ms))
}

impl EventAdmin {
    async fn get_returns(&self, _: &Call, GetReturns { event_id }: GetReturns) -> Answer<Returns> {
        self.returns(event_id).await
    }

    pub(crate) async fn current_policy(&self, event_id: SaleId) -> Answer<Arc<Policy>> {
        self.node.query(event_id, |sale, _| Arc::clone(sale.policy())).await
    }

    /// The referral codes are redacted unless the caller may read them.
    async fn get_policy(&self, call: &Call, GetPolicy { event_id }: GetPolicy) -> Answer<PolicyFile> {
        let policy = self.current_policy(event_id).await?;
        let mut source = stored_policy::convert_text(&policy.source);
        if !call.caller.reads_codes() {
            source = self.node.parse(event_id, move || onsale_prices::redact(&source)).await?;
        }
        Ok(PolicyFile { source })
    }

    /// Works like `set_policy` for an uploaded file, which must not end refunds by omitting their tiers.
    async fn upload_policy(&self, call: &Call, SetPolicy { event_id, query, file }: SetPolicy) -> Answer<Applied> {
        let upload = file.clone();
        blocking(move || price_list::check_uploaded_policy(&upload)).await??;
        let text = price_list::policy_text(&file)?;
        let has_returns_key = |name| onsale_prices::policy::has_key(&text, &["returns", name]);
        let has_refunds =
            |sale: &Sale, _: u64| sale.policy().returns.as_ref().is_none_or(|it| !it.refund_tiers.is_empty());
        if has_returns_key("exchange")
            && !has_returns_key("refund_tiers")
            && self.node.query(event_id, has_refunds).await?
        {
            let reason = "returns: has `exchange` but no `refund_tiers`, which would end all refunds. Add the tiers, or \
                 `refund_tiers = []` for none";
            return Err(Problem::bad_request(reason).into());
        }
        let _guard = self.lock_at_leader(event_id).await?;
        let source = self.complete_policy(event_id, text, query.reset).await?;
        self.write_policy(&call.caller, event_id, call.key, source, Origin::File).await
    }

    /// Adds the terms of invited partners to a file that leaves them out. Refuses an empty file that would remove a
    /// policy, unless the caller `resets` it.
    pub(crate) async fn complete_policy(&self, event_id: SaleId, text: String, resets: bool) -> Answer<String> {
        let stored = self.current_policy(event_id).await?;
        let invited = Vec::from_iter(self.invited_partners(event_id)?.into_iter().map(|it| (it.id, it.name)));
        let complete = move || {
            let stored = stored_policy::convert_text(&stored.source);
            let source = policy_file::keep_sellers(&text, &stored, &invited);
            if !resets && source != stored && policy_file::is_empty(&text) && !policy_file::is_empty(&stored) {
                return Err(Problem::bad_request(message!("terms.empty_policy")));
            }
            Ok(source)
        };
        Ok(self.node.parse(event_id, complete).await??)
    }

    pub(crate) async fn set_policy(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        file: &[u8],
    ) -> Answer<Applied> {
        let source = price_list::policy_text(file)?;
        let _guard = self.lock_at_leader(event_id).await?;
        self.write_policy(caller, event_id, key, source, Origin::File).await
    }

    /// Sets an edit of the current policy. The caller holds the event's lock.
    pub(crate) async fn put_policy(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        source: String,
    ) -> Answer<Applied> {
        self.write_policy(caller, event_id, key, source, Origin::Edit).await
    }

    async fn write_policy(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        source: String,
        origin: Origin,
    ) -> Answer<Applied> {
        reject_redacted(&source)?;
        self.flush_schedule(event_id).await?;
        let replica = self.node.fresh_replica(event_id).await?;
        // Notifications contain barcodes, so the event needs its ticket secret.
        let venue = self.box_office.venue(&replica, key).await?;
        let prices = self.node.read(&replica, |sale, _| sale.price_list()).await?;
        let list = prices.as_ref().map(|(_, prices)| &prices.list);
        let (policy, options, warnings) = self.compile_policy(caller, &replica, &venue.map, list, source).await?;
        let lost_entry = self.check_sold_tickets(&replica, &venue.map, Arc::clone(&policy), origin).await?;
        let organiser = self.organiser_of(event_id)?;
        let (old_policy, old_options) = self.node.read(&replica, policy_and_options).await?;
        let mut choices = self.unsafe_choices(&organiser, (&old_policy, &old_options), (&policy, &options));
        choices.extend(lost_entry);
        let command = Service::SetPolicyWithOptions { policy, options: Arc::new(options) };
        let set = self.node.run_service(event_id, key, command);
        let mut applied = self.node.choose_unsafely(&organiser, &choices, set).await?;
        // A further IBAN may have another holder than the first, so its money must be kept apart from the start.
        let has_iban =
            self.node.read(&replica, |sale, _| sale.extensions().holders.records.iter().any(|it| !it.iban.is_empty()));
        if has_iban.await? {
            self.money.record_holders(event_id).await?;
        }
        applied.warnings.extend(warnings);
        Ok(self.with_file_warnings(applied).await)
    }

    /// Refuses entry times that belong to another date, because they also apply to the tickets that were sold. Returns
    /// an unsafe choice for the audit log if the policy confirms the times.
    pub(crate) async fn check_sold_tickets(
        &self,
        replica: &SaleHandle,
        map: &SeatMap,
        policy: Arc<Policy>,
        origin: Origin,
    ) -> Answer<Option<&'static str>> {
        let (new, is_file) = (Arc::clone(&policy), origin == Origin::File);
        let found = self.node.read(replica, move |sale, now_ms| locked_out_section(sale, &new, is_file, now_ms));
        let Some((section, starts_ms)) = found.await? else { return Ok(None) };
        if onsale_prices::policy::confirmed_start(&policy.source, timestamp::parse) == Some(starts_ms) {
            return Ok(Some("sold tickets lose entry time"));
        }
        let section = map.sections.get(usize::from(section)).map_or("", |it| it.name.as_str());
        let start = timestamp::format(starts_ms as i64);
        Err(Problem::bad_request(message!("terms.locked_out", section, start).prefixed("entry")).into())
    }

    /// Compiles and checks a policy for a plan and a price list. Also returns its warnings.
    pub(crate) async fn compile_policy(
        &self,
        caller: &Caller,
        replica: &SaleHandle,
        map: &SeatMap,
        list: Option<&List>,
        source: String,
    ) -> Answer<(Arc<Policy>, EventOptions, Vec<Message>)> {
        let event_id = replica.id();
        let event = self.node.event_entry(event_id)?;
        let (before, options) = self.node.read(replica, policy_and_options).await?;
        let defaults = self.node.kept_defaults(&event.organiser, &before, &options);
        let names = PolicyContext { defaults, ..self.policy_names(&event, map, list, &before) };
        let starts = onsale_plan::slots::starts(map);
        let parse = move || onsale_prices::policy::read(&source, &names, &starts, timestamp::parse);
        let parsed = self.node.parse(event_id, parse).await?;
        let (mut policy, options, warnings) = parsed.map_err(|errors| Problem::bad_request(errors.join("; ")))?;
        if options.opening_needs_prices || options.hides_given_codes {
            self.node.require_level(onsale_map::level::SAFE_DEFAULTS)?;
        }
        if policy.inventory.line.as_ref().is_some_and(|line| !line.zones.is_empty()) {
            self.node.require_level(Feature::LocalStopTimes.level())?;
        }
        check_scopes(&self.node.parts.settings.destinations, &before.destinations, &policy.destinations)?;
        // A policy that already has such an account can still be edited.
        let qr_iban = qr_iban_problem(&policy);
        if let Some(problem) = &qr_iban
            && qr_iban != qr_iban_problem(&before)
        {
            return Err(Problem::bad_request(problem.clone()).into());
        }
        // `is_silent` turns off the default email, which the oldest events lack.
        let has_default = self.node.read(replica, |sale, _| !sale.after_sale_header().default_email.is_empty()).await?;
        policy.is_silent &= has_default;
        let policy = Arc::new(policy);
        if let Some(funding) = self.funding(caller, event_id).await? {
            funding.check_policy(&policy)?;
        }
        let warnings = warnings.iter().map(|warning| Message::quoting(format!("policy, {warning}"), warning.ids()));
        Ok((policy, options, warnings.chain(qr_iban).collect()))
    }

    /// Returns the names that an event's next policy may use.
    pub(crate) fn policy_names(
        &self,
        event: &SaleEntry,
        map: &SeatMap,
        list: Option<&List>,
        before: &Policy,
    ) -> PolicyContext {
        let (cluster_map, sections) = (self.node.map(), &map.sections);
        // An event that was handed over may still name an agent of its former organiser.
        let partners = cluster_map.partners.values().filter(|it| {
            cluster_map.sellers.is_known_to(&event.organiser, it.id) || before.seller(PartnerId(it.id)).is_some()
        });
        let types = list.iter().flat_map(|list| &list.types);
        let rules = list.iter().flat_map(|list| &list.limits);
        let destinations = self.node.parts.settings.destinations.iter();
        let mail_server = self.node.dispatcher().stored_server(&event.organiser);
        let mut names = PolicyContext {
            currency: list.and_then(|list| Currency::from_code(&list.currency)),
            types: types.map(|kind| kind.id.clone()).collect(),
            rules: rules.map(|rule| rule.id.clone()).collect(),
            sections: onsale_plan::revision::section_names(map),
            seats: (sections.iter())
                .map(|section| section.rows.iter().map(|row| row.seats.len() as u32).sum())
                .map(|seats: u32| (seats > 0).then_some(seats))
                .collect(),
            partners: partners.map(|it| (PartnerId(it.id), it.name.clone())).collect(),
            destinations: destinations
                .filter(|it| serves(it, &event.organiser))
                .map(|it| it.name.clone())
                .chain(mail_server.map(|_| STORED_SERVER.to_owned()))
                .collect(),
            starts_at_ms: u64::try_from(event.starts_at_ms).unwrap_or(0),
            time_zone: self.node.zone_of(event).unwrap_or_default().name().to_owned(),
            defaults: self.node.policy_defaults(&event.organiser),
        };
        // Keep accepting the discount rules that the platform pays for, even if they have left the price list, because
        // an organiser may not remove them from the policy.
        for id in &before.platform_pays {
            if !names.rules.iter().any(|rule| rule.eq_ignore_ascii_case(id)) {
                names.rules.push(id.clone());
            }
        }
        names
    }

    /// Cancels an event. This cannot be undone, so the caller has to confirm the event's name.
    async fn cancel_event(&self, call: &Call, CancelEvent { event_id, body }: CancelEvent) -> Answer<Returns> {
        self.node.leading_replica(event_id)?;
        let expected = self.node.event_entry(event_id)?.name;
        if !onsale_units::text::same_in_order(&expected, &body.name) {
            return Err(Problem::bad_request(message!("input.name", expected, event_id)).into());
        }
        self.node.run_service(event_id, call.key, Service::CancelEvent).await?;
        self.returns(event_id).await
    }

    pub(crate) async fn returns(&self, event_id: SaleId) -> Answer<Returns> {
        let report = self.node.query(event_id, |sale, _| {
            let (status, answer_until) = match sale.after_sale_header().status {
                EventStatus::AsPlanned => ("as planned", None),
                EventStatus::Postponed { answer_until_ms, .. } => {
                    ("postponed", Some(timestamp::format(answer_until_ms as i64)))
                }
                EventStatus::Cancelled => ("cancelled", None),
            };
            let (tally, debts) = (sale.after_sale_header().tally, DebtTotals::read(sale));
            Returns {
                fate: status.into(),
                answer_until,
                orders: sale.orders_placed(),
                orders_to_go: sale.orders_to_sweep(),
                refunds_under_way: sale.payment_counts().owing + sale.refunds_due_elsewhere(),
                unpaid_refunds: debts.count(DebtKind::Refund),
                unpaid_vouchers: debts.count(DebtKind::Voucher),
                unpaid_resale_profits: debts.count(DebtKind::ResaleProfit),
                returned_tickets: tally.returned,
                exchanged: tally.exchanged,
                resold: tally.resold,
            }
        });
        report.await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn event_gets_no_new_webhook_for_all_partners_by_omission() {
        let hook = DestinationConfig { name: "shop".into(), to: "https://shop.example".into(), ..Default::default() };
        let named = ["shop".to_owned()];
        let is_accepted = |hook: DestinationConfig, before: &[String]| check_scopes(&[hook], before, &named).is_ok();
        assert!(!is_accepted(hook.clone(), &[]));
        assert!(is_accepted(hook.clone(), &named));
        for scoped in [
            DestinationConfig { partner: "1".into(), ..hook.clone() },
            DestinationConfig { organiser: "Opera".into(), ..hook.clone() },
            DestinationConfig { all_partners: true, ..hook.clone() },
            DestinationConfig { to: "http://127.0.0.1:8080".into(), ..hook.clone() },
            DestinationConfig { to: "file:orders".into(), ..hook },
        ] {
            assert!(is_accepted(scoped, &[]));
        }
    }
}
