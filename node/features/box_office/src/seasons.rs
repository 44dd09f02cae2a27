//! Shows seasons and season tickets to staff. A *season* is an organiser's events with the same season name, and a
//! season ticket is one order with a *part* in each of them.

mod counter;
pub mod renewals;
mod seats;

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use onsale_admin::LocalNode;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::operations::box_office::seasons::{
    Date, GetSeason, GetSeasonOrder, OfferedPlace, OrderRenewal, RenewalProgress, SeasonEvent, SeasonOrder,
    SeasonOrderPart, SeasonSummary,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_domain::packages::seasons::queries::{GetOverview, GetRenewal, Overview};
use onsale_domain::protocol::EVENTS_MAX;
use onsale_map::SaleEntry;
use onsale_proto::channel::v1::SeatMap;
use onsale_units::text::same_in_order;
use onsale_units::{Message, message};

use crate::BoxOfficeAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::get_season);
    routes.add(BoxOfficeAdmin::get_season_order);
    counter::routes(routes);
    renewals::routes(routes);
}

impl BoxOfficeAdmin {
    async fn get_season(&self, _: &Call, GetSeason { event_id }: GetSeason) -> Answer<SeasonSummary> {
        let included = included_events(&self.node, event_id).await?;
        let (own, map) = (self.node.event_entry(event_id)?, self.node.map());
        let (mut events, mut first_plan) = (Vec::new(), None);
        for id in event_ids(&self.node, event_id, &own.details.season)? {
            let (is_included, mut differing_places) = (included.iter().any(|(other, _)| *other == id), 0);
            if is_included {
                let plan = seat_names(&self.node, id).await?;
                let first = Arc::clone(first_plan.get_or_insert_with(|| Arc::clone(&plan)));
                differing_places =
                    onsale_admin::type_erased::blocking(move || seats::differing(&first, &plan).len()).await?;
            }
            events.push(SeasonEvent { date: date(&self.node, id)?, is_included, differing_places });
        }
        let others = map.sales.values().filter(|it| (&it.organiser, it.test_mode) == (&own.organiser, own.test_mode));
        let mut other_seasons = BTreeSet::from_iter(others.map(|it| it.details.season.clone()));
        other_seasons.retain(|name| !name.is_empty() && *name != own.details.season);
        let overviews = || included.iter().map(|(_, overview)| overview);
        let fullest = overviews().filter(|it| it.offered > 0).max_by_key(|it| (it.offered, it.renewed));
        Ok(SeasonSummary {
            name: own.details.season.clone(),
            events,
            has_one_code: overviews().all(|it| it.shows_season_code),
            other_seasons,
            renewals: fullest.map(|it| RenewalProgress {
                previous_season: it.renewal.previous.clone(),
                until: time_text(it.renewal.until_ms),
                is_open: self.node.now_ms() < it.renewal.until_ms,
                is_complete: overviews()
                    .all(|other| other.renewal == it.renewal && other.offered >= it.offered - it.renewed),
                offered: it.offered,
                renewed: it.renewed,
            }),
        })
    }

    async fn get_season_order(
        &self,
        _: &Call,
        GetSeasonOrder { event_id, order_id: order }: GetSeasonOrder,
    ) -> Answer<SeasonOrder> {
        let read = self.node.query(event_id, move |sale, now_ms| {
            sale.order(order).map(|_| (sale.renewal_invitation(order, now_ms).cloned(), sale.email_changes(order)))
        });
        let (invitation, email_changes) = read.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?;
        let (mut parts, mut renewal) = (Vec::new(), None);
        for (id, part) in self.node.season_parts(event_id, order).await? {
            parts.push(SeasonOrderPart { date: date(&self.node, id)?, tickets: part.places.len(), total: part.total });
        }
        parts.sort_by(|a, b| a.date.starts_at.cmp(&b.date.starts_at));
        if let Some(invitation) = invitation.filter(|it| self.node.event_entry(it.event).is_ok()) {
            let code = invitation.period.code_after(order, email_changes);
            let offer = self.node.try_event_query(invitation.event, GetRenewal { code }).await?;
            let is_renewed = offer == Err(Rejection::HoldConfirmed);
            let places = offer.into_iter().flat_map(|(offer, _)| offer.places);
            renewal = Some(OrderRenewal {
                season: invitation.season.clone(),
                event_id: invitation.event.0,
                until: time_text(invitation.period.until_ms),
                renewal_code: id_text(code),
                is_renewed,
                places: Vec::from_iter(places.map(|(place, ticket_type)| OfferedPlace {
                    section: place.section,
                    seat: place.seat,
                    ticket_type,
                })),
            });
        }
        Ok(SeasonOrder { parts, renewal })
    }
}

/// Refuses a season name that only unrelated events use. `joins` overrides the guess whether they are related.
pub fn check_name(node: &LocalNode, event: &SaleEntry, joins: Option<bool>) -> Answer<()> {
    let map = node.map();
    let mut others = onsale_engine::season::events(&map, event, &event.details.season);
    others.retain(|it| it.sale_id != event.sale_id);
    let is_related = |other: &&SaleEntry| match map.series_of(event.sale_id) {
        Some(series) => map.series_of(other.sale_id).unwrap_or(other.sale_id) == series,
        None => event.venue.is_empty() || other.venue.is_empty() || same_in_order(&other.venue, &event.venue),
    };
    if others.is_empty() || joins.unwrap_or_else(|| others.iter().any(is_related)) {
        return Ok(());
    }
    Err(conflict(message!("season.taken", event.details.season)))
}

fn date(node: &LocalNode, event_id: SaleId) -> Answer<Date> {
    let entry = node.event_entry(event_id)?;
    Ok(Date {
        event_id: event_id.0,
        name: entry.name.clone(),
        starts_at: (entry.starts_at_ms > 0).then(|| time_text(entry.starts_at_ms as u64)),
    })
}

/// Lists a season of this event's organiser, by date.
fn event_ids(node: &LocalNode, event_id: SaleId, name: &str) -> Answer<Vec<SaleId>> {
    let (own, map) = (node.event_entry(event_id)?, node.map());
    Ok(Vec::from_iter(onsale_engine::season::events(&map, &own, name).iter().map(|it| SaleId(it.sale_id))))
}

/// Returns the events that a season ticket includes if it is sold now.
async fn included_events(node: &LocalNode, event_id: SaleId) -> Answer<Vec<(SaleId, Overview)>> {
    let (own, mut events) = (node.event_entry(event_id)?, Vec::new());
    for id in event_ids(node, event_id, &own.details.season)? {
        if node.event_entry(id)?.starts_at_ms > node.confirmed_ms() as i64 {
            events.push((id, node.event_query(id, GetOverview).await?));
        }
    }
    events.retain(|(_, overview)| !overview.is_over);
    Ok(events)
}

/// Works like `included_events`, and refuses if no season ticket can be sold.
async fn events_to_sell(node: &LocalNode, event_id: SaleId) -> Answer<Vec<(SaleId, Overview)>> {
    let events = included_events(node, event_id).await?;
    if !(2..=EVENTS_MAX).contains(&events.len()) {
        return Err(conflict(message!("season.size", EVENTS_MAX)));
    }
    Ok(events)
}

async fn layout(node: &LocalNode, event_id: SaleId) -> Answer<Bytes> {
    Ok(node.organiser_client().layout(event_id).await.map_err(|reason| Problem::failed(reason, 0))?)
}

pub async fn seat_names(node: &LocalNode, event_id: SaleId) -> Answer<Arc<SeatMap>> {
    let layout = layout(node, event_id).await?;
    Ok(node.seat_name_cache.map(&layout).map_err(internal)?)
}

fn conflict(reason: impl Into<Message>) -> Refusal {
    Problem::new(Reason::Conflict, reason).permanent().into()
}
