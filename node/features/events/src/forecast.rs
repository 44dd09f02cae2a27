//! Serves sales forecasts, the price proposals that follow from them, and recommendations of related events.

use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::events::forecast::{DecidePrices, GetForecast, ListRecommendations, ProposePrices};
use onsale_api::problem::{Problem, Reason};
use onsale_api::rejection::phase_name;
use onsale_api::text::id_text;
use onsale_api::{responses, timestamp};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_engine::forecast::price::{NoProposal, OneStepPricer, Pricer as _, PricingInputs, Proposal, Suggestion};
use onsale_engine::forecast::{PredictionInterval, State};
use onsale_engine::query::Share;
use onsale_engine::recommend::{Purchases, ReadPurchases};
use onsale_prices::{Change, PriceList};

use crate::EventAdmin;

const RECOMMENDED_MAX: usize = 10;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::get_forecast);
    routes.add(EventAdmin::propose_prices);
    routes.add(EventAdmin::decide_prices);
    routes.add(EventAdmin::list_recommendations);
    routes.add_query(EventAdmin::read_purchases);
}

impl EventAdmin {
    fn forecast_state(&self, event_id: SaleId) -> Answer<State> {
        self.node.leading_replica(event_id)?;
        let state = self.node.parts.forecasts.state(event_id);
        state.ok_or_else(|| {
            let reason = "this node has just become the sale's leader and has no statistics for it \
                 yet. Try again shortly";
            Problem::new(Reason::NotReady, reason).into()
        })
    }

    async fn get_forecast(&self, _: &Call, GetForecast { event_id }: GetForecast) -> Answer<responses::Forecast> {
        Ok(forecast(event_id, &self.forecast_state(event_id)?))
    }

    async fn propose_prices(
        &self,
        call: &Call,
        ProposePrices { event_id, body }: ProposePrices,
    ) -> Answer<responses::PriceProposal> {
        let categories = body.into_categories()?;
        let state = self.forecast_state(event_id)?;
        let proposed = PricingInputs::of(&state).and_then(|inputs| OneStepPricer.propose(&inputs, &categories));
        let (reason, suggestions) = match proposed {
            Ok(proposed) => proposed,
            Err(error @ NoProposal::Unusable(_)) => return Err(Problem::bad_request(error.to_string()).into()),
            Err(reason) => {
                return Ok(responses::PriceProposal {
                    event_id: event_id.0,
                    proposal_id: None,
                    why: reason.to_string(),
                    categories: Vec::new(),
                });
            }
        };
        let categories = suggestions.iter().map(suggestion).collect();
        let proposal = Proposal { id: call.key.0, made_at_ms: self.node.now_ms(), why: reason, suggestions };
        self.proposals.put(event_id, proposal);
        Ok(responses::PriceProposal {
            event_id: event_id.0,
            proposal_id: Some(id_text(call.key.0)),
            why: reason.text().into(),
            categories,
        })
    }

    /// Logs an operator's decision on a proposal. An approval also updates the event's price list, if it has one.
    async fn decide_prices(
        &self,
        call: &Call,
        DecidePrices { event_id, body }: DecidePrices,
    ) -> Answer<responses::PriceDecision> {
        let (proposal, approve) = (body.parse_id()?, body.approve);
        self.node.leading_replica(event_id)?;
        let pending = self.proposals.decide(event_id, proposal, self.node.now_ms());
        let pending = pending.map_err(|error| Problem::new(Reason::Conflict, error.to_string()))?;
        let mut version = None;
        if approve {
            let changed = self.change_prices(&call.caller, event_id, call.key, &pending.suggestions).await;
            // After an error no price has changed, so the proposal can be decided again.
            version = changed.inspect_err(|_| {
                self.proposals.put(event_id, pending.clone());
            })?;
        }
        let key_id = call.caller.key_id.clone();
        let prices: Vec<(&str, i64, i64)> = (pending.suggestions.iter())
            .map(|it| (it.category.name.as_str(), it.category.price, it.proposed))
            .collect();
        tracing::info!(
            event_id = event_id.0,
            operator = key_id,
            proposal = id_text(proposal),
            approved = approve,
            why = pending.why.text(),
            ?prices,
            "prices decided"
        );
        Ok(responses::PriceDecision {
            event_id: event_id.0,
            proposal_id: id_text(proposal),
            approved: approve,
            by: key_id,
            note: match version {
                Some(version) => format!("the event now uses price list {version}"),
                None if approve => "written to this node's log; no price was changed: the event has no \
                     price list, so the shops must change their own prices"
                    .into(),
                None => "written to this node's log; no price was changed".into(),
            },
        })
    }

    /// Applies the suggestions to the event's price list. Returns its new version, or `None` if there is no list.
    async fn change_prices(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        suggestions: &[Suggestion],
    ) -> Answer<Option<u32>> {
        let handle = self.node.leading_replica(event_id)?;
        let read = || self.node.read(&handle, |sale, _| sale.price_list());
        let Some((_, stored)) = read().await? else { return Ok(None) };
        let suggestions = suggestions.to_vec();
        let changed = self.node.parse(event_id, move || {
            let parsed = PriceList::read_stored(&stored.source, timestamp::parse).map_err(internal)?;
            let changes = suggestions.iter().map(|item| Change {
                category: &item.category.name,
                from: item.category.price,
                to: item.proposed,
            });
            let changes: Vec<Change<'_>> = changes.collect();
            parsed.change(&stored.source, &changes).map_err(|reason| Problem::new(Reason::Conflict, reason.to_string()))
        });
        let changed = changed.await??;
        self.set_prices(caller, event_id, key, changed.as_bytes()).await?;
        Ok(read().await?.map(|(version, _)| version))
    }

    async fn read_purchases(&self, query: &ReadPurchases, share: &Share) -> Answer<Purchases> {
        let read = Purchases::read(self.box_office.index()?, share.ids(), &query.pseudonym_key).await;
        Ok(read.map_err(onsale_box_office::search::query_problem)?)
    }

    async fn list_recommendations(
        &self,
        call: &Call,
        ListRecommendations { event_id }: ListRecommendations,
    ) -> Answer<responses::RecommendationList> {
        // A model lasts for minutes, so those of two nodes would differ.
        self.node.leading_replica(event_id)?;
        let purchases = Box::pin(Purchases::gather(self.node.queries(), self.node.visible_event_ids(&call.caller)));
        let found = self.recommendations.of(call.caller.tenant(), event_id, usize::MAX, purchases).await?;
        let map = self.node.map();
        let visible = found.recommendations.iter().filter_map(|item| {
            let event = map.sales.get(&item.event.0)?;
            call.caller.can_access(&event.organiser).then(|| responses::Recommended {
                event_id: item.event.0,
                name: event.name.clone(),
                starts_at: self.node.view(event).starts_at_local,
                likeness: item.likeness,
            })
        });
        Ok(responses::RecommendationList {
            event_id: event_id.0,
            recommendations: visible.take(RECOMMENDED_MAX).collect(),
            orders: found.orders,
            age_s: found.age.as_secs(),
            events_missing: found.sales_missing,
        })
    }
}

fn suggestion(item: &Suggestion) -> responses::PriceSuggestion {
    responses::PriceSuggestion {
        name: item.category.name.clone(),
        price: item.category.price,
        proposed: item.proposed,
        break_even: (item.break_even * 1000.0).round() / 1000.0,
    }
}

/// Converts a forecast that was made `age_s` ago to its API form. `outlook` is the model's prediction, if it has one,
/// and a `Band` is a low, a likely and a high estimate.
fn forecast(event_id: SaleId, state: &State) -> responses::Forecast {
    let State { size, phase, now, outlook, age_s, closes_in_s, sold_by_close } = state;
    let remaining_s = |seconds: f64| (seconds - age_s).max(0.0).round() as u64;
    // More seats may have been sold since the forecast was made.
    let seats = |band: PredictionInterval<f64>| {
        let sold = u64::from(now.sold);
        responses::Band {
            low: sold.max(band.low.floor() as u64),
            likely: sold.max(band.likely.round() as u64),
            high: sold.max(band.high.ceil() as u64),
        }
    };
    let sold_in = |horizon_index: usize| {
        let outlook = outlook.as_ref()?;
        outlook.sold_at.get(horizon_index).copied().flatten().map(seats)
    };
    let note = match outlook {
        Some(_) => format!("made {age_s:.0} s ago"),
        None if now.sold == now.capacity => "sold out".into(),
        None if state.is_selling() => "there is not enough sales history yet".into(),
        None => "it is not selling".into(),
    };
    responses::Forecast {
        event_id: event_id.0,
        size: size.name().into(),
        phase: phase_name(*phase).into(),
        seats: now.capacity,
        sold: now.sold,
        held: now.taken.saturating_sub(now.sold),
        model: outlook.as_ref().map(|outlook| outlook.model.name().into()),
        note,
        sell_out_in_s: outlook.as_ref().map(|outlook| responses::Band {
            low: outlook.sell_out_s.low.map(remaining_s),
            likely: outlook.sell_out_s.likely.map(remaining_s),
            high: outlook.sell_out_s.high.map(remaining_s),
        }),
        sold_in_1m: sold_in(0),
        sold_in_10m: sold_in(1),
        closes_in_s: closes_in_s.map(remaining_s),
        sold_by_close: sold_by_close.map(seats),
    }
}
