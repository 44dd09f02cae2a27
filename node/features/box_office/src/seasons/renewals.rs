//! Opens a season's renewals: keeps the seats of the previous season's holders in every event, and then invites them.
//!
//! Every step can be repeated. A repeat completes an interrupted request, covers new events and holders, or moves the
//! deadline, and emails nobody twice.

mod late;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_admin::LocalNode;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::Answer;
use onsale_api::operations::box_office::seasons::{OfferRenewals, OpenRenewals, RenewalReport, UnavailableSeat};
use onsale_api::problem::Problem;
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::{IdempotencyKey, OrderId, SaleId, SeatRef};
use onsale_domain::command::Service;
use onsale_domain::packages::seasons::queries::{FindUnavailable, ListHolders};
use onsale_domain::packages::seasons::renewal::{BATCH_MAX, Invitation, Offer, Period};
use onsale_engine::seat_names::place_name;
use onsale_proto::channel::v1::SeatMap;
use onsale_units::message;

use super::{conflict, event_ids, events_to_sell, included_events, layout, seat_names, seats};
use crate::BoxOfficeAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::offer_renewals);
}

impl BoxOfficeAdmin {
    async fn offer_renewals(&self, _: &Call, OfferRenewals { event_id, body }: OfferRenewals) -> Answer<RenewalReport> {
        open(&self.node, event_id, body).await
    }
}

/// An old order, with its places in the new plan.
struct Holder {
    /// The last event in which it has tickets. It sends the invitation.
    event_id: SaleId,
    has_email: bool,
    offer: Offer,
    /// The names of its places that cannot be offered.
    unavailable: Vec<String>,
}

async fn open(node: &LocalNode, event_id: SaleId, request: OpenRenewals) -> Answer<RenewalReport> {
    let (season, previous) = (node.event_entry(event_id)?.details.season, request.previous_season);
    let (new_ids, overviews): (Vec<_>, Vec<_>) = events_to_sell(node, event_id).await?.into_iter().unzip();
    let until_ms = (node.zone(event_id).parse_time(request.until.trim()))
        .and_then(|ms| u64::try_from(ms).ok())
        .ok_or_else(|| Problem::bad_request("until: must be a time such as 2027-06-30T23:59"))?;
    let (old_ids, now_ms) = (event_ids(node, event_id, &previous)?, node.now_ms());
    let periods = || overviews.iter().map(|it| &it.renewal);
    let secret = periods().find(|it| it.previous == previous && it.until_ms > 0).map(|it| it.secret);
    let is_new = secret.is_none();
    if let Some(open) = periods().find(|it| it.previous != previous && now_ms < it.until_ms) {
        return Err(conflict(message!("season.renewing", open.previous)));
    } else if is_new && (old_ids.is_empty() || previous == season) {
        return Err(Problem::bad_request(message!("season.unknown", previous)).into());
    } else if is_new && until_ms <= now_ms {
        return Err(Problem::bad_request(message!("season.deadline")).into());
    }
    // The holders would be invited to a season that they cannot buy.
    if is_new && node.query(event_id, |sale, _| sale.price_list().is_none()).await? {
        return Err(conflict(message!("season.unpriced")));
    }
    let (mut holders, mut withdrawn) = (Vec::new(), Vec::new());
    if now_ms < until_ms {
        (holders, withdrawn) = find_holders(node, &old_ids, new_ids[0]).await?;
        drop_unavailable(node, &new_ids, &mut holders).await?;
    }
    let report = report_on(&holders);
    holders.retain(|it| !it.offer.places.is_empty());
    if request.preview {
        return Ok(report);
    } else if is_new && holders.is_empty() {
        return Err(conflict(message!("season.no_holders", previous)));
    }
    let secret = secret.unwrap_or(u128::from_le_bytes(onsale_auth::secret::random().map_err(internal)?));
    let period = Period { previous, until_ms, secret };
    for &id in &new_ids {
        // Withdrawals come last, so that a seat with a new holder is never released.
        let mut all = Vec::from_iter(holders.iter().map(|it| it.offer.clone()));
        all.extend_from_slice(&withdrawn);
        keep_seats(node, id, &period, all).await?;
    }
    invite(node, period, &new_ids, &old_ids, &holders).await?;
    Ok(report)
}

async fn keep_seats(node: &LocalNode, event_id: SaleId, period: &Period, all: Vec<Offer>) -> Answer<()> {
    for offers in batches(all.into_iter()) {
        let command = Service::OfferRenewals { period: period.clone(), offers };
        node.run_for_actor(event_id, IdempotencyKey::NONE, command).await?;
    }
    Ok(())
}

async fn invite(
    node: &LocalNode,
    period: Period,
    new_ids: &[SaleId],
    old_ids: &[SaleId],
    holders: &[Holder],
) -> Answer<()> {
    let season = node.event_entry(new_ids[0])?.details.season;
    let invitation = Arc::new(Invitation {
        period,
        season,
        event: new_ids[new_ids.len() - 1],
        events: new_ids.to_vec(),
        shop_url: node.shop_links.get().map(|it| it.url.clone()).unwrap_or_default(),
    });
    for &id in old_ids {
        for orders in batches(holders.iter().filter(|it| it.event_id == id).map(|it| it.offer.order)) {
            let command = Service::InviteRenewals { invitation: Arc::clone(&invitation), orders };
            node.run_for_actor(id, IdempotencyKey::NONE, command).await?;
        }
    }
    Ok(())
}

/// Keeps the holders' seats in an event whose season has open renewals, unless it keeps them already.
pub fn extend_to(node: &LocalNode, event_id: SaleId) -> BoxFuture<'_, Answer<()>> {
    Box::pin(async move {
        let (events, now_ms) = (included_events(node, event_id).await?, node.now_ms());
        let own = events.iter().find(|(id, _)| *id == event_id).map(|(_, it)| &it.renewal);
        let mut periods = events.iter().map(|(_, it)| &it.renewal);
        if let Some(period) = periods.find(|it| now_ms < it.until_ms && own.is_some_and(|own| own != *it)) {
            let (previous_season, until) = (period.previous.clone(), time_text(period.until_ms));
            open(node, event_id, OpenRenewals { previous_season, until, preview: false }).await?;
        }
        Ok(())
    })
}

/// Returns at least one batch, because an empty command still sets the deadline.
fn batches<T>(items: impl Iterator<Item = T>) -> Vec<Vec<T>> {
    let (mut items, mut batches) = (items.peekable(), Vec::new());
    while batches.is_empty() || items.peek().is_some() {
        batches.push(Vec::from_iter(items.by_ref().take(BATCH_MAX)));
    }
    batches
}

/// Gives each old order its places in the event where most of them match the new plan. So an event that was refunded,
/// or held in another hall, costs nobody a seat. Also returns an empty offer for each order without tickets.
async fn find_holders(node: &LocalNode, old_ids: &[SaleId], new_id: SaleId) -> Answer<(Vec<Holder>, Vec<Offer>)> {
    let (new_plan, mut holders) = (Arc::new(full_plan(node, new_id).await?), BTreeMap::<OrderId, Holder>::new());
    let mut owners = BTreeMap::<SeatRef, OrderId>::new();
    let mut returned = BTreeMap::<OrderId, Offer>::new();
    for &event_id in old_ids.iter().rev() {
        let (old_plan, new) = (full_plan(node, event_id).await?, Arc::clone(&new_plan));
        let (matches, old_plan) = blocking(move || (seats::matching(&old_plan, &new), old_plan)).await?;
        let mut next = Some(0);
        while let Some(from) = next {
            let (page, after) = node.event_query(event_id, ListHolders { from }).await?;
            next = after;
            for found in page {
                if found.offer.places.is_empty() {
                    returned.insert(found.offer.order, found.offer);
                    continue;
                }
                let (order, mut places, mut unavailable) = (found.offer.order, Vec::new(), Vec::new());
                for (old, ticket_type) in found.offer.places {
                    let Some(&new) = matches.get(&old) else {
                        unavailable.push(place_name(&old_plan, old));
                        continue;
                    };
                    // A seat that changed hands during the season belongs to its last holder.
                    let is_standing = new_plan.sections[usize::from(new.section)].rows.is_empty();
                    if is_standing || *owners.entry(new).or_insert(order) == order {
                        places.push((new, ticket_type));
                    }
                }
                let holder =
                    Holder { event_id, has_email: found.has_email, offer: Offer { order, places }, unavailable };
                match holders.get_mut(&order) {
                    Some(known) if known.offer.places.len() >= holder.offer.places.len() => {}
                    Some(known) => (known.offer, known.unavailable) = (holder.offer, holder.unavailable),
                    None => drop(holders.insert(order, holder)),
                }
            }
        }
    }
    returned.retain(|order, _| !holders.contains_key(order));
    Ok((holders.into_values().collect(), returned.into_values().collect()))
}

async fn drop_unavailable(node: &LocalNode, new_ids: &[SaleId], holders: &mut [Holder]) -> Answer<()> {
    let (plan, mut unavailable) = (seat_names(node, new_ids[0]).await?, BTreeSet::new());
    for &id in new_ids {
        let (first, other) = (Arc::clone(&plan), seat_names(node, id).await?);
        unavailable.extend(blocking(move || seats::differing(&first, &other)).await?);
        for offers in batches(holders.iter().map(|it| it.offer.clone())) {
            unavailable.extend(node.event_query(id, FindUnavailable { offers }).await?);
        }
    }
    for holder in holders {
        let lost = holder.offer.places.extract_if(.., |(place, _)| unavailable.contains(place));
        holder.unavailable.extend(lost.map(|(place, _)| place_name(&plan, place)));
    }
    Ok(())
}

/// Returns a plan with its GUIDs, which the cache of seat names drops.
async fn full_plan(node: &LocalNode, event_id: SaleId) -> Answer<SeatMap> {
    let layout = layout(node, event_id).await?;
    let (_, map) = blocking(move || onsale_plan::layout_from_bytes(&layout)).await?.map_err(internal)?;
    Ok(map)
}

fn report_on(holders: &[Holder]) -> RenewalReport {
    let offered = || holders.iter().filter(|it| !it.offer.places.is_empty());
    let unavailable = holders.iter().flat_map(|holder| {
        holder.unavailable.iter().map(|place| UnavailableSeat {
            event_id: holder.event_id.0,
            order_id: id_text(holder.offer.order.0),
            place: place.clone(),
        })
    });
    RenewalReport {
        orders: offered().count(),
        places: offered().map(|it| it.offer.places.len()).sum(),
        without_email: offered().filter(|it| !it.has_email).count(),
        unavailable: unavailable.collect(),
    }
}
