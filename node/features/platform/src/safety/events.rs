//! Lists the unsafe settings of an event, with the request that fixes each.

use std::sync::Arc;

use onsale_api::call::Answer;
use onsale_api::listing::{DraftAccess, Listing};
use onsale_api::members::MembershipTerms;
use onsale_api::safety::{SafetyFix, UnsafeSetting};
use onsale_api::terms::TermsDefaults;
use onsale_api::{defaults, price_list, timestamp};
use onsale_core::ids::SaleId;
use onsale_core::orders::PriceList;
use onsale_core::price::Kind;
use onsale_core::rejection::Phase;
use onsale_domain::Sale;
use onsale_domain::event::options::EventOptions;
use onsale_domain::event::policy::{Policy, TransferPolicy};
use onsale_engine::archive::ArchiveSummary;
use onsale_events::unsafe_terms::Term;
use onsale_map::{SaleEntry, SaleState};
use onsale_units::message;
use serde_json::{Value, json};

use super::setting;
use crate::PlatformAdmin;

/// What the checks need to know of a sale that has not closed.
struct Facts {
    policy: Arc<Policy>,
    options: EventOptions,
    has_unfair_room: bool,
    prices: Option<Arc<PriceList>>,
    has_opened: bool,
    has_room: bool,
    /// The terms of a membership plan whose cards enter beyond an event's capacity.
    uncounted_cards: Option<MembershipTerms>,
}

impl Facts {
    fn read(sale: &Sale, now_ms: u64) -> Option<Facts> {
        (sale.phase_at(now_ms) != Phase::Closed).then(|| Facts {
            policy: Arc::clone(sale.policy()),
            options: sale.options().clone(),
            has_unfair_room: sale.room().is_some()
                && !sale.after_sale_header().room_options.is_fair
                && !sale.is_high_demand(),
            prices: sale.price_list().map(|(_, it)| it),
            has_room: sale.room().is_some(),
            has_opened: sale.phase_at(now_ms) != Phase::Announced,
            uncounted_cards: sale
                .membership_plan()
                .filter(|plan| plan.enters_events() && !plan.needs_place)
                .map(|plan| MembershipTerms::from(&**plan)),
        })
    }
}

impl PlatformAdmin {
    pub(crate) async fn unsafe_event_settings(&self, event_id: SaleId) -> Answer<Vec<UnsafeSetting>> {
        let event = self.node.event_entry(event_id)?;
        if event.state != SaleState::Opened {
            return Ok(Vec::new());
        }
        let replica = self.node.replica(event_id)?;
        let facts = replica.read_or_cached(Facts::read, |_: &ArchiveSummary| Some(None)).await;
        let Some(facts) = facts.map_err(|failure| self.node.read_failed(failure))? else { return Ok(Vec::new()) };
        let (subject, path) = (self.node.performance(event_id)?.label(), format!("/v1/events/{event_id}"));
        let mut found = Vec::new();
        let mut add = |kind: &str, risk, remedy, fix| {
            found.push(UnsafeSetting { event_id: Some(event_id.0), fix, ..setting(kind, &subject, risk, remedy) });
        };
        let request =
            |method: &str, tail: &str, body: Value| Some(SafetyFix::new(method, format!("{path}{tail}"), body));

        if defaults::is_invited_only(&event.organiser) && !self.node.map().sellers.restricted.contains(&event_id.0) {
            let fix = request("PUT", "/sellers", json!({ "invited_only": true }));
            add("all_partners", message!("unsafe.partners"), message!("unsafe.partners_fix"), fix);
        }
        if self.node.draft_access(event_id) == Some(DraftAccess::AnyLink) {
            let listing = Listing { draft_access: Some(defaults::DRAFT_ACCESS), ..self.events.read_listing(event_id)? };
            let fix = request("PUT", "/listing", json!(listing));
            add("open_draft", message!("unsafe.draft"), message!("unsafe.draft_fix"), fix);
        }
        if lacks_end(&event, &facts.policy) {
            let ends_at = timestamp::format(event.starts_at_ms + defaults::EVENT_DURATION_MS as i64);
            let fix = request("PATCH", "", json!({ "ends_at": ends_at }));
            add("no_end", message!("unsafe.end"), message!("unsafe.end_fix"), fix);
        }
        if facts.has_unfair_room {
            let fix = request("PUT", "/queue/options", json!({ "fair": true }));
            add("unfair_room", message!("unsafe.room"), message!("unsafe.room_fix"), fix);
        }
        if let Some(terms) = facts.uncounted_cards {
            let fix = request("PUT", "/membership-plan", json!(MembershipTerms { needs_place: Some(true), ..terms }));
            add("cards_beyond_capacity", message!("unsafe.cards"), message!("unsafe.cards_fix"), fix);
        }
        if let Some(body) = facts.prices.as_deref().and_then(limit_personal_codes) {
            let fix = request("PATCH", "/terms", body);
            add("unlimited_codes", message!("unsafe.codes"), message!("unsafe.codes_fix"), fix);
        }
        let edit = |base: &str, values: Value| {
            let policy = json!({ "base": base, "values": values });
            request("PATCH", "/terms", json!({ "policy": policy, "on_conflict": "overwrite" }))
        };
        let has_date = event.starts_at_ms > 0;
        for term in self.events.unsafe_terms(&event.organiser, &facts.policy, &facts.options) {
            match term {
                Term::LateRefunds if has_date => {
                    let fix = edit("", json!({ "returns": { "until": "start" } }));
                    add("late_refunds", message!("unsafe.refunds"), message!("unsafe.refunds_fix"), fix);
                }
                Term::NoReservations if has_date => {
                    let values = json!({ "waiting_list": { "reserve_for": TermsDefaults::usual_reserve_for() } });
                    let fix = edit("waiting_list = { notify_only = true }", values);
                    add(
                        "waiting_list_only_notifies",
                        message!("unsafe.waitlist"),
                        message!("unsafe.waitlist_fix"),
                        fix,
                    );
                }
                Term::NoEmail => {
                    let fix = edit("", json!({ "buyer_email": true }));
                    add("no_buyer_email", message!("unsafe.email"), message!("unsafe.email_fix"), fix);
                }
                Term::ReturnableGroups => {
                    let fix = edit("", json!({ "groups": { "returnable": false } }));
                    add("returnable_groups", message!("unsafe.groups"), message!("unsafe.groups_fix"), fix);
                }
                Term::GiverSeesCodes if facts.policy.transfer > TransferPolicy::None => {
                    let fix = edit("", json!({ "giver_sees_codes": false }));
                    add("giver_sees_codes", message!("unsafe.gifts"), message!("unsafe.gifts_fix"), fix);
                }
                // `no_prices` lists it once it matters.
                Term::LateRefunds | Term::NoReservations | Term::GiverSeesCodes | Term::OpensWithoutPrices => {}
            }
        }
        if !onsale_prices::policy::entry_faults(&facts.policy).is_empty() {
            add("entry_rules", message!("unsafe.entry"), message!("unsafe.entry_fix"), None);
        }
        let sells = facts.has_opened || facts.has_room || event.details.sale_opens_at_ms > 0;
        if sells && facts.prices.is_none() && !event.test_mode && !event.organiser.is_empty() {
            let waits = facts.options.opening_needs_prices && !facts.has_opened;
            let risk = if waits { message!("unsafe.opening") } else { message!("unsafe.prices") };
            add("no_prices", risk, message!("unsafe.prices_fix"), None);
        }
        if facts.prices.iter().any(|it| !onsale_prices::revealing_types(&it.list).is_empty()) {
            add("visible_code", message!("unsafe.code"), message!("unsafe.code_fix"), None);
        }
        // Only its author knows what an empty condition should allow, so no request fixes it.
        if onsale_prices::check_policy_conditions(&facts.policy.source).is_err() {
            add("empty_condition", message!("unsafe.empty"), message!("unsafe.empty_fix"), None);
        }
        Ok(found)
    }
}

/// Returns whether an event sells for a day or longer after its start only because nothing says when it ends.
fn lacks_end(event: &SaleEntry, policy: &Policy) -> bool {
    let details = &event.details;
    event.starts_at_ms > 0
        && (details.ends_at_ms, details.sale_closes_at_ms, details.default_duration_ms) == (0, 0, None)
        && policy.entry.rules.iter().all(|rule| rule.until_ms == 0 && rule.from_ms <= event.starts_at_ms as u64)
}

/// Returns the edit that gives each unlimited single-use code the size of a new one, if there are any.
fn limit_personal_codes(prices: &PriceList) -> Option<Value> {
    let (mut base, mut rules) = (String::new(), Vec::new());
    for (id, rule, size) in price_list::unlimited_codes(&prices.list) {
        let kind = match rule.kind {
            Kind::Percent { .. } => "percent",
            Kind::Amount { .. } => "amount",
            Kind::Cheapest { .. } => "cheapest",
            Kind::First { .. } => "first",
            Kind::Bundle { .. } => "bundle",
            Kind::Set { .. } => "set",
        };
        base += &format!("[[rule]]\nid = {}\nkind = '{kind}'\n", json!(id));
        rules.push(json!({ "id": id, "kind": kind, "tickets_per_use": size.to_string() }));
    }
    (!rules.is_empty())
        .then(|| json!({ "prices": { "base": base, "values": { "rule": rules } }, "on_conflict": "overwrite" }))
}
