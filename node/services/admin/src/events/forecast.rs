//! What is foreseen of a sale that this node leads, what prices follow, and what goes with an event.

use domain::ids::{IdempotencyKey, SaleId};
use onsale_api::forecast::Category;
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::rejection::phase_name;
use onsale_api::text::id_text;
use onsale_api::{responses, timestamp};
use onsale_auth::secret::random;
use onsale_engine::forecast::price::{
    NoProposal, OneStep, Pricer as _, Proposal, Prospect, Suggestion,
};
use onsale_engine::forecast::{Band, State};
use prices::{Change, PriceList};

use crate::Admin;

const LOG_TARGET: &str = "onsale::serve::admin::forecast";

/// Events that are recommended at most.
const RECOMMENDED_MAX: usize = 10;

impl Admin {
    fn foreseen(&self, event_id: u64) -> Answer<State> {
        self.leading_replica(event_id)?;
        let state = self.parts.forecasts.state(SaleId(event_id));
        let state = state.ok_or_else(|| {
            Problem::new(
                Reason::NotReady,
                "this node has just become the sale's leader and has no statistics for it \
                 yet. Try again shortly",
            )
        })?;
        Ok(state)
    }

    pub fn read_forecast(&self, event_id: u64) -> Answer<responses::Forecast> {
        Ok(forecast(event_id, &self.foreseen(event_id)?))
    }

    pub fn make_proposal(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        categories: &[Category],
    ) -> Answer<responses::PriceProposal> {
        let state = self.foreseen(event_id)?;
        let proposed =
            Prospect::of(&state).and_then(|prospect| OneStep.propose(&prospect, categories));
        let (why, suggestions) = match proposed {
            Ok(proposed) => proposed,
            Err(unusable @ NoProposal::Unusable(_)) => {
                return Err(Problem::bad_request(unusable.to_string()).into());
            }
            Err(nothing) => {
                return Ok(responses::PriceProposal {
                    event_id,
                    proposal_id: None,
                    why: nothing.to_string(),
                    categories: Vec::new(),
                });
            }
        };
        let categories = suggestions.iter().map(suggestion).collect();
        let proposal = Proposal {
            id: key.0,
            made_at_ms: self.parts.components.wall.now_ms(),
            why,
            suggestions,
        };
        self.desk.put(SaleId(event_id), proposal);
        Ok(responses::PriceProposal {
            event_id,
            proposal_id: Some(id_text(key.0)),
            why: why.text().into(),
            categories,
        })
    }

    /// Writes an operator's decision to the log. An approval makes the event's next price list, if it has one.
    pub async fn decide_prices(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        proposal: u128,
        approve: bool,
        by: Operator,
    ) -> Answer<responses::PriceDecision> {
        self.leading_replica(event_id)?;
        let now_ms = self.parts.components.wall.now_ms();
        let decided = self.desk.decide(SaleId(event_id), proposal, now_ms);
        let decided =
            decided.map_err(|undecided| Problem::new(Reason::Conflict, undecided.to_string()))?;
        let changed = match approve {
            true => {
                self.change_prices(&by, event_id, key, &decided.suggestions)
                    .await
            }
            false => Ok(None),
        };
        let version = changed.inspect_err(|_| {
            // Nothing came of it: it can be decided on again.
            self.desk.put(SaleId(event_id), decided.clone());
        })?;
        let by = by.key_id;
        let prices: Vec<(&str, i64, i64)> = decided
            .suggestions
            .iter()
            .map(|of| (of.category.name.as_str(), of.category.price, of.proposed))
            .collect();
        tracing::info!(
            target: LOG_TARGET,
            event_id,
            operator = by,
            proposal = id_text(proposal),
            approved = approve,
            why = decided.why.text(),
            ?prices,
            "prices decided"
        );
        Ok(responses::PriceDecision {
            event_id,
            proposal_id: id_text(proposal),
            approved: approve,
            by,
            note: match version {
                Some(version) => format!("the event now uses price list {version}"),
                None if approve => {
                    "written to this node's log; no price was changed: the event has no \
                     price list, so the shops must change their own prices"
                        .into()
                }
                None => "written to this node's log; no price was changed".into(),
            },
        })
    }

    /// Puts the event's price list with these prices. Returns its number; `None`: the event has none.
    async fn change_prices(
        &self,
        by: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        suggestions: &[Suggestion],
    ) -> Answer<Option<u32>> {
        let handle = self.leading_replica(event_id)?;
        let known = handle.read(|sale| sale.price_list()).await;
        let Some((_, known)) = known.map_err(|failure| self.read_failed(failure))? else {
            return Ok(None);
        };
        let suggestions = suggestions.to_vec();
        let changed = self.parse(event_id, move || {
            let written = PriceList::read_stored(&known.source, timestamp::read)
                .map_err(|faults| Problem::new(Reason::Internal, faults.to_string()))?;
            let changes = suggestions.iter().map(|of| Change {
                category: &of.category.name,
                from: of.category.price,
                to: of.proposed,
            });
            let changes: Vec<Change<'_>> = changes.collect();
            let changed = written.change(&known.source, &changes);
            changed.map_err(|why| Problem::new(Reason::Conflict, why.to_string()))
        });
        let changed = changed.await??;
        self.set_prices(by, event_id, key, changed.as_bytes())
            .await?;
        let present = handle.read(|sale| sale.price_list()).await;
        let present = present.map_err(|failure| self.read_failed(failure))?;
        Ok(present.map(|(version, _)| version))
    }

    pub async fn recommend(
        &self,
        event_id: u64,
        by: &Operator,
    ) -> Answer<responses::RecommendationList> {
        // A sale without a replica here is in another node's index.
        self.replica(event_id)?;
        let index = self.index()?;
        let key = random().map_err(|error| Problem::new(Reason::Internal, error.to_string()))?;
        let sale = SaleId(event_id);
        let scope = (by.tenant(), self.events_of(by));
        let found = self
            .recommendations
            .within(scope, sale, usize::MAX, index, &key);
        let found = found.await.map_err(crate::box_office::search::failed)?;
        let map = self.parts.cluster.map();
        let named = found.recommendations.iter().filter_map(|of| {
            let event = map.sales.get(&of.event.0)?;
            by.knows(&event.organiser).then(|| responses::Recommended {
                event_id: of.event.0,
                name: event.name.clone(),
                starts_at: self.view(event).starts_at_local,
                likeness: of.likeness,
            })
        });
        Ok(responses::RecommendationList {
            event_id,
            recommendations: named.take(RECOMMENDED_MAX).collect(),
            orders: found.orders,
            age_s: found.age.as_secs(),
            events_missing: found.sales_missing,
        })
    }
}

fn suggestion(of: &Suggestion) -> responses::PriceSuggestion {
    responses::PriceSuggestion {
        name: of.category.name.clone(),
        price: of.category.price,
        proposed: of.proposed,
        break_even: (of.break_even * 1000.0).round() / 1000.0,
    }
}

fn forecast(event_id: u64, state: &State) -> responses::Forecast {
    let State {
        size,
        phase,
        now,
        outlook,
        age_s,
        closes_in_s,
        sold_by_close,
    } = state;
    let left = |seconds: f64| (seconds - age_s).max(0.0).round() as u64;
    // More may have been sold since it was made.
    let seats = |band: Band<f64>| {
        let sold = u64::from(now.sold);
        responses::Band {
            low: sold.max(band.low.floor() as u64),
            likely: sold.max(band.likely.round() as u64),
            high: sold.max(band.high.ceil() as u64),
        }
    };
    let sold_in = |ahead: usize| {
        let outlook = outlook.as_ref()?;
        outlook.sold_at.get(ahead).copied().flatten().map(seats)
    };
    let note = match outlook {
        Some(_) => format!("made {age_s:.0} s ago"),
        None if now.sold == now.capacity => "sold out".into(),
        None if state.is_selling() => "there is not enough sales history yet".into(),
        None => "it is not selling".into(),
    };
    responses::Forecast {
        event_id,
        size: size.name().into(),
        phase: phase_name(*phase).into(),
        seats: now.capacity,
        sold: now.sold,
        held: now.taken.saturating_sub(now.sold),
        model: outlook.as_ref().map(|outlook| outlook.model.name().into()),
        note,
        sell_out_in_s: outlook.as_ref().map(|outlook| responses::Band {
            low: outlook.sell_out_s.low.map(left),
            likely: outlook.sell_out_s.likely.map(left),
            high: outlook.sell_out_s.high.map(left),
        }),
        sold_in_1m: sold_in(0),
        sold_in_10m: sold_in(1),
        closes_in_s: closes_in_s.map(left),
        sold_by_close: sold_by_close.map(seats),
    }
}
