//! Invites partners to an event or a series. The cluster map stores the invitation, the event's policy the
//! commission, and its rules the allotment (the partner's quota of seats). A new performance copies the last two.

use std::sync::Arc;

use onsale_admin::commands::step;
use onsale_admin::refusals::map_change_failed;
use onsale_admin::routes::{Call, Routes};
use onsale_api::agents::{EventSeller, EventSellers, SellerEdit, SellerTerms};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::events::agents::{InviteSeller, ListSellers, RestrictSellers, WithdrawSeller};
use onsale_api::operations::events::lifecycle::SetRules;
use onsale_api::problem::Problem;
use onsale_api::requests::Rules;
use onsale_api::responses::Applied;
use onsale_api::series::PerformanceOutcome::{Changed, Unchanged};
use onsale_api::series::edits::{EditSeries, SeriesEdit};
use onsale_api::terms::{ChangeTerms, FileEdit, Saved};
use onsale_cluster::node::MapFailure;
use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId, SaleId};
use onsale_core::rules::{ChannelRules, SaleRules};
use onsale_engine::sellers::SellerRule;
use onsale_log::v1::change_sellers::Action;
use onsale_log::v1::{AgentGrant, RestrictEvents};
use onsale_map::{MapRejection, Partner};
use onsale_units::message;
use serde_json::{Value, json};

use crate::series::edits::SeriesTask;
use crate::{EventAdmin, POLICY_STEP, RULES_STEP};

/// Stands for the partner in a change that concerns all of them.
const NO_PARTNER: u32 = 0;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    Event,
    Series,
}

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::list_sellers);
    routes.add(EventAdmin::choose_sellers);
    routes.add(EventAdmin::invite_seller);
    routes.add(EventAdmin::withdraw_seller);
    routes.add(EventAdmin::change_rules);
}

impl EventAdmin {
    async fn choose_sellers(&self, _: &Call, RestrictSellers { event_id, query, body }: RestrictSellers) -> Answer<()> {
        let organiser = self.organiser_of(event_id)?;
        let event_ids = self.node.events_in_scope(event_id, &organiser, query.series);
        if !body.invited_only {
            return self.admit_all_partners(event_id, event_ids).await;
        }
        self.team.change_sellers(&organiser, NO_PARTNER, restriction(&event_ids, true)).await
    }

    async fn list_sellers(&self, _: &Call, ListSellers { event_id }: ListSellers) -> Answer<EventSellers> {
        let (event, map) = (self.node.event_entry(event_id)?, self.node.map());
        let rule = SellerRule::new(Arc::clone(&map), self.node.now_ms());
        let read = self.node.query(event_id, move |sale, _| {
            let currency = sale.price_list().and_then(|(_, it)| onsale_prices::Currency::from_code(&it.list.currency));
            let view = |partner: &Partner| {
                let (seller, channel) = (sale.policy().seller(PartnerId(partner.id)), ChannelId(partner.channel));
                let quota = sale.rules().channels.iter().find(|it| it.channel == channel);
                let is_series =
                    map.grants(&event, partner.id).filter(|it| !it.is_withdrawn).map(|it| it.is_series).max();
                let fixed = seller.filter(|it| it.per_ticket > 0).zip(currency.as_ref());
                EventSeller {
                    partner_id: partner.id,
                    name: partner.name.clone(),
                    may_sell: rule.admits(&event, partner.id),
                    invited_to: is_series.map(|it| if it { "series" } else { "event" }),
                    channel: partner.channel,
                    allotment: quota.map(|it| it.cap).filter(|cap| *cap != u32::MAX),
                    used: sale.channel_used(channel),
                    percent: seller
                        .filter(|it| it.share_ppm > 0)
                        .map(|it| (f64::from(it.share_ppm) / 10_000.0).to_string()),
                    per_ticket: fixed.map(|(it, currency)| currency.format_amount(it.per_ticket)),
                }
            };
            let known = map
                .partners
                .values()
                .filter(|it| map.sellers.is_known_to(&event.organiser, it.id) && !rule.is_built_in(it.id));
            EventSellers {
                invited_only: map.sellers.restricted.contains(&event_id.0),
                sellers: known.map(view).collect(),
            }
        });
        read.await
    }

    /// Lets every partner sell `event_ids`. The audit log names `event_id` in the unsafe choice.
    pub(crate) async fn admit_all_partners(&self, event_id: SaleId, event_ids: Vec<SaleId>) -> Answer<()> {
        let organiser = self.organiser_of(event_id)?;
        let action = restriction(&event_ids, false);
        self.node.require_owner()?;
        let choice = format!("all partners may sell event {event_id}");
        self.node
            .choose_unsafely(&organiser, &[&choice], self.team.change_sellers(&organiser, NO_PARTNER, action))
            .await
    }

    /// Decides whether only invited partners sell a new event. The creation has its own audit record.
    pub(crate) async fn set_invited_only(&self, event_id: SaleId, is_restricted: bool) -> Answer<()> {
        let organiser = self.organiser_of(event_id)?;
        let action = restriction(&[event_id], is_restricted);
        onsale_cluster::author::scope(None, self.team.change_sellers(&organiser, NO_PARTNER, action)).await
    }

    /// The invitation comes last, so that the partner never sells without its allotment and commission.
    async fn invite_seller(
        &self,
        call: &Call,
        InviteSeller { event_id, partner_id, query, body }: InviteSeller,
    ) -> Answer<()> {
        let (is_series, edit) = (query.series, SellerEdit { partner_id, terms: body });
        // A partner collects buyers' money, even without a commission.
        self.node.require_owner()?;
        let (organiser, partner) = (self.organiser_of(event_id)?, edit.partner_id);
        let event_ids = self.node.events_in_scope(event_id, &organiser, is_series);
        if event_ids.len() > 1 {
            self.edit_performances(&call.caller, event_id, event_ids, call.key, json!({ "seller": edit })).await?;
        } else {
            Box::pin(self.set_seller_terms(&call.caller, event_id, call.key, edit)).await?;
        }
        let grant = self.grant_for(event_id, if is_series { Scope::Series } else { Scope::Event });
        // Other terms for one performance must not outlast the invitation to its series.
        if !is_series && self.is_invited(event_id, partner, Scope::Series)? {
            return Ok(());
        }
        self.team.change_sellers(&organiser, partner, Action::Grant(grant)).await
    }

    /// Withdraws an invitation. The terms stay, because they apply to the partner's open holds.
    async fn withdraw_seller(
        &self,
        _: &Call,
        WithdrawSeller { event_id, partner_id: partner, query }: WithdrawSeller,
    ) -> Answer<()> {
        let is_series = query.series;
        let organiser = self.organiser_of(event_id)?;
        if !is_series && self.is_invited(event_id, partner, Scope::Series)? {
            return Err(Problem::bad_request(message!("agents.series")).into());
        }
        let event_ids = self.node.events_in_scope(event_id, &organiser, is_series);
        let mut scopes = Vec::from_iter(event_ids.into_iter().map(|id| (id, Scope::Event)));
        scopes.push((event_id, Scope::Series));
        // A partner whose key is bound to the organiser may sell without an invitation, and is stopped in the same way.
        let rule = SellerRule::new(self.node.map(), self.node.now_ms());
        for (id, scope) in scopes {
            let is_bound = scope == Scope::Event && rule.needs_no_invitation(&self.node.event_entry(id)?, partner);
            if is_bound || self.is_invited(id, partner, scope)? {
                let grant = AgentGrant { is_withdrawn: true, ..self.grant_for(id, scope) };
                self.team.change_sellers(&organiser, partner, Action::Grant(grant)).await?;
            }
        }
        Ok(())
    }

    /// Writes a partner's terms into one event, at its leader. Returns whether they differed.
    pub(crate) async fn set_seller_terms(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        edit: SellerEdit,
    ) -> Answer<bool> {
        let (id, terms) = (edit.partner_id, edit.terms);
        let has_commission = terms.percent.is_some() || terms.per_ticket.is_some();
        if (terms.keep_allotment && terms.allotment.is_some_and(|it| it.0.is_some()))
            || (terms.keep_commission && has_commission)
        {
            let reason = "an allotment or a commission cannot be both set and kept. Omit one of the two";
            return Err(Problem::bad_request(reason).into());
        }
        let _guard = self.lock_at_leader(event_id).await?;
        let is_known = self.node.map().partners.contains_key(&id);
        if !is_known {
            self.await_latest_map().await?;
        }
        let (map, organiser) = (self.node.map(), self.organiser_of(event_id)?);
        let partner = map.partners.get(&id).filter(|_| map.sellers.is_known_to(&organiser, id));
        let channel =
            partner.ok_or_else(|| map_change_failed(MapFailure::Rejected(MapRejection::UnknownPartner)))?.channel;
        if SellerRule::new(self.node.map(), self.node.now_ms()).is_built_in(id) {
            let reason = "the shop and the counter need no invitation. Choose another partner";
            return Err(Problem::bad_request(reason).into());
        }
        let old = self.node.query(event_id, |sale, _| sale.rules().clone()).await?;
        let cap = terms.allotment.filter(|_| !terms.keep_allotment).map(|it| it.0.unwrap_or(u32::MAX));
        let rules = cap.map_or_else(|| old.clone(), |cap| with_cap(&old, ChannelId(channel), cap));
        let sets_rules = rules != old;
        let is_shared = channel == onsale_admin::commands::NO_CHANNEL.0
            || map.partners.values().any(|it| it.channel == channel && it.id != id);
        if sets_rules && is_shared {
            return Err(Problem::bad_request(message!("agents.channel")).into());
        }
        // A point of sale may print tickets even where buyers get only rotating codes.
        let kind = if map.sellers.owner(id).is_some() { "point of sale" } else { "reseller" };
        let saved = self.saved_terms(event_id).await?;
        let draft = self.node.parse(event_id, move || saved.draft(&with_commission(&saved, id, kind, terms))).await??;
        draft.check()?;
        if draft.sets_policy {
            self.put_policy(caller, event_id, step(key, POLICY_STEP), draft.policy.text).await?;
        }
        if sets_rules {
            self.set_rules(event_id, step(key, RULES_STEP), rules).await?;
        }
        Ok(draft.sets_policy || sets_rules)
    }

    /// Changes the rules. A list of quotas that leaves out an invited partner does not lift its allotment.
    async fn change_rules(&self, call: &Call, SetRules { event_id, body: change }: SetRules) -> Answer<Applied> {
        let _guard = self.lock_at_leader(event_id).await?;
        let current = self.node.query(event_id, |sale, _| Rules::from(sale.rules())).await?;
        let invited = self.invited_partners(event_id)?;
        let rules = change.apply_to(&current, |channel| invited.iter().any(|it| it.channel == channel));
        let test_mode = false; // `set_rules` keeps the event's own mode.
        self.set_rules(event_id, call.key, rules.into_domain(test_mode)?).await
    }

    pub(crate) fn invited_partners(&self, event_id: SaleId) -> Result<Vec<Partner>, Problem> {
        let (map, event) = (self.node.map(), self.node.event_entry(event_id)?);
        let invited = map.partners.values().filter(|it| map.grants(&event, it.id).any(|grant| !grant.is_withdrawn));
        Ok(invited.cloned().collect())
    }

    /// Applies an `EventEdit` to some performances of an event's series, and reports the first that fails.
    pub(crate) async fn edit_performances(
        &self,
        caller: &Caller,
        event_id: SaleId,
        event_ids: Vec<SaleId>,
        key: IdempotencyKey,
        edit: Value,
    ) -> Answer<()> {
        let edits = vec![SeriesEdit { events: Some(event_ids.iter().map(|id| id.0).collect()), edit }];
        let task = SeriesTask::Edit(EditSeries { edits });
        let (_, rows) = Box::pin(self.change_series(caller, event_id, key, task)).await?;
        if let Some(row) = rows.into_iter().find(|it| !matches!(it.outcome, Changed | Unchanged)) {
            let problem = row.error.unwrap_or_else(Problem::unknown_outcome);
            return Err(problem.with("event_id", row.event_id.unwrap_or(event_id.0)).into());
        }
        Ok(())
    }

    fn grant_for(&self, event_id: SaleId, scope: Scope) -> AgentGrant {
        let is_series = scope == Scope::Series;
        let id = self.node.map().series_of(event_id.0).filter(|_| is_series).unwrap_or(event_id.0);
        AgentGrant { id, is_series, is_withdrawn: false }
    }

    fn is_invited(&self, event_id: SaleId, partner: u32, scope: Scope) -> Result<bool, Problem> {
        let (map, event) = (self.node.map(), self.node.event_entry(event_id)?);
        Ok(map.grants(&event, partner).any(|it| !it.is_withdrawn && it.is_series == (scope == Scope::Series)))
    }
}

fn restriction(event_ids: &[SaleId], is_restricted: bool) -> Action {
    Action::Restrict(RestrictEvents { event_ids: event_ids.iter().map(|id| id.0).collect(), is_restricted })
}

fn with_cap(rules: &SaleRules, channel: ChannelId, cap: u32) -> SaleRules {
    let mut rules = rules.clone();
    match rules.channels.binary_search_by_key(&channel, |it| it.channel) {
        Ok(at) => {
            let quota = &mut rules.channels[at];
            (quota.floor, quota.cap) = (quota.floor.min(cap), cap);
        }
        Err(_) if cap == u32::MAX => {}
        Err(at) => rules.channels.insert(at, ChannelRules { channel, floor: 0, cap, hold_ttl_ms: 0 }),
    }
    rules
}

/// Returns the edit of a policy's `sellers`. A partner that is listed already keeps its kind.
fn with_commission(saved: &Saved, partner: u32, kind: &str, terms: SellerTerms) -> ChangeTerms {
    let file = saved.terms().policy;
    let mut values = file.values.as_object().cloned().unwrap_or_default();
    let mut rows = match values.get("sellers").cloned() {
        Some(Value::Array(rows)) => rows,
        single => Vec::from_iter(single),
    };
    let listed = saved.policy.sellers.iter().position(|it| it.partner.0 == partner);
    let at = listed.unwrap_or_else(|| {
        rows.push(json!({ "partner": partner.to_string(), "kind": kind }));
        rows.len() - 1
    });
    if let Some(Value::Object(row)) = rows.get_mut(at) {
        for (name, value) in [("percent", terms.percent), ("per_ticket", terms.per_ticket)] {
            match value.as_deref().map(str::trim) {
                Some("" | "0") => _ = row.remove(name),
                Some(value) => _ = row.insert(name.into(), value.into()),
                None => {}
            }
        }
    }
    values.insert("sellers".into(), rows.into());
    ChangeTerms {
        policy: Some(FileEdit { base: file.text, text: None, values: Some(values) }),
        ..ChangeTerms::default()
    }
}
