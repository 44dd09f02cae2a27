//! Answers `GetInventory` and `GetGroup` from a sale, and names the trips of tickets.

use domain::after_sale::GroupStage;
use domain::ids::{ChannelId, PartnerId, SaleId};
use domain::inventory::{Inventory, Trip};
use domain::price::PurchaseOptions;
use domain::rejection::Rejection;
use domain::{Availability, Sale};
use onsale_engine::input::{Violations, read_trip};
use onsale_engine::routing::peer::passed_on;
use proto::channel::v1 as pb;
use proto::channel::v1::SectionKind;
use proto::channel::v1::seats_service_client::SeatsServiceClient;
use tonic::{Request, Response, Status};

use crate::reads::{self, Consistency, Location};
use crate::{Entrance, Lane, output, status};

pub(crate) async fn get(
    entrance: &Entrance,
    request: Request<pb::GetInventoryRequest>,
) -> Result<Response<pb::GetInventoryResponse>, Status> {
    let (reader, until) = reads::read(entrance, Lane::Selling, &request)?;
    let message = request.into_inner();
    let mut check = Violations::default();
    let wishes = PurchaseOptions {
        trip: read_trip(message.trip.as_ref(), &mut check),
        ..PurchaseOptions::default()
    };
    check.none(()).map_err(status::bad_request)?;
    let sale = SaleId(message.event_id);
    let replica = match reads::find(entrance, reader, sale, Consistency::Any, until).await? {
        Location::Here(replica) => replica,
        Location::There(channel) => {
            let request = passed_on(message, reader, Some(until));
            let mut client = SeatsServiceClient::new(channel);
            return reads::told_in_time(until, client.get_inventory(request)).await;
        }
    };
    let read = replica.read_with_options(wishes, move |sale, now_ms, wishes| {
        offers(sale, reader.channel, &wishes, now_ms)
    });
    let told = reads::in_time(until, read).await?;
    told.map(Response::new)
        .map_err(|why| status::rejected(why, 0))
}

fn offers(
    sale: &Sale,
    channel: ChannelId,
    wishes: &PurchaseOptions,
    now_ms: u64,
) -> Result<pb::GetInventoryResponse, Rejection> {
    let (inventory, trip) = (sale.inventory(), sale.trip(wishes)?);
    let line = inventory.line.as_ref();
    let offer = |one: Availability| pb::SectionOffer {
        section: one.section.into(),
        kind: SectionKind::Single.into(),
        tickets: one.tickets,
        is_on_sale: one.is_on_sale,
        next_batch_ms: one.next_batch_ms,
        ..Default::default()
    };
    let available = sale.availability(channel, trip, now_ms);
    let mut sections: Vec<pb::SectionOffer> = available.into_iter().map(offer).collect();
    describe(inventory, &mut sections);
    if let Some((line, trip)) = line.zip(trip) {
        for coach in &line.coaches {
            let legs = coach.iter().take(trip.to.into()).skip(trip.from.into());
            let legs: Vec<u32> = legs.copied().map(u32::from).collect();
            let first = legs.first().copied();
            if let Ok(at) = sections.binary_search_by_key(&first, |offer| Some(offer.section)) {
                sections[at].leg_sections = legs;
            }
        }
    }
    Ok(pb::GetInventoryResponse {
        sections,
        stops: line.map(|line| line.stops.clone()).unwrap_or_default(),
        stop_minutes: line.map(|line| line.minutes.clone()).unwrap_or_default(),
        fare: line
            .zip(trip)
            .map_or(0, |(line, trip)| line.fare(trip).into()),
        groups: sale.policy().groups.as_ref().map(|groups| pb::GroupTerms {
            ticket_types: groups.types.clone(),
            buyers: groups.buyers.into(),
            within_ms: groups.within_ms,
        }),
    })
}

/// Adds what the inventory says of sections, which are sorted.
fn describe(inventory: &Inventory, offers: &mut [pb::SectionOffer]) {
    let find = |offers: &[pb::SectionOffer], section: u16| {
        (offers.binary_search_by_key(&section.into(), |offer| offer.section)).ok()
    };
    let passes =
        (inventory.passes.iter()).map(|one| (one.section, SectionKind::Pass, &one.includes[..]));
    let additions =
        (inventory.additions.iter()).map(|one| (one.section, SectionKind::Addition, &one.with[..]));
    let tables = (inventory.tables.iter()).map(|one| (*one, SectionKind::Tables, &[][..]));
    let legs = inventory.line.iter().flat_map(|line| line.coaches.concat());
    let legs = legs.map(|one| (one, SectionKind::Leg, &[][..]));
    for (section, kind, related) in passes.chain(additions).chain(tables).chain(legs) {
        if let Some(at) = find(offers, section) {
            offers[at].kind = kind.into();
            offers[at].related = related.iter().map(|one| u32::from(*one)).collect();
        }
    }
    for slot in &inventory.slots {
        if let Some(at) = find(offers, slot.section) {
            (offers[at].starts_ms, offers[at].sold_until_ms) = (slot.starts_ms, slot.sold_until_ms);
        }
    }
}

pub(crate) fn group(
    sale: &Sale,
    asked: pb::GetGroupRequest,
    partner: PartnerId,
    now_ms: u64,
) -> Result<pb::GetGroupResponse, Status> {
    let mut check = Violations::default();
    let name = check.line("group", &asked.group);
    check.none(()).map_err(status::bad_request)?;
    let name = actors::spelling::group_name(sale, partner, &name).unwrap_or(name);
    let group = sale.group(partner, &name, now_ms);
    let group = group.ok_or_else(|| status::rejected(Rejection::UnknownGroup, now_ms))?;
    let state = match group.stage {
        GroupStage::Waiting => pb::GroupState::Waiting,
        GroupStage::Complete => pb::GroupState::Complete,
        GroupStage::LetGo => pb::GroupState::LetGo,
    };
    Ok(pb::GetGroupResponse {
        state: state.into(),
        until_ms: group.until_ms,
        buyers_needed: group.buyers_needed.into(),
        order_ids: group
            .orders
            .iter()
            .map(|order| output::id(order.0))
            .collect(),
    })
}

pub(crate) fn entry_period(
    sale: &Sale,
    section: u16,
    ticket_type: &str,
) -> Option<proto::channel::v1::EntryPeriod> {
    let rules = sale.policy().entry.ways.iter().filter(|rule| {
        (rule.sections.is_empty() || rule.sections.contains(&section))
            && (rule.types.is_empty()
                || rule
                    .types
                    .iter()
                    .any(|it| it.eq_ignore_ascii_case(ticket_type)))
    });
    let from_ms = rules.clone().map(|rule| rule.from_ms).min().unwrap_or(0);
    let ends = rules.map(|rule| rule.until_ms);
    let until_ms = ends.max_by_key(|at_ms| (*at_ms == 0, *at_ms)).unwrap_or(0);
    let is_add_on = sale
        .inventory()
        .additions
        .iter()
        .any(|it| it.section == section);
    (from_ms > 0 || until_ms > 0 || !is_add_on)
        .then_some(proto::channel::v1::EntryPeriod { from_ms, until_ms })
}

/// Returns a trip by the names of its stops.
pub(crate) fn trip_message(sale: &Sale, Trip { from, to }: Trip) -> Option<pb::Trip> {
    let stop = |at: u16| {
        sale.inventory()
            .line
            .as_ref()?
            .stops
            .get(usize::from(at))
            .cloned()
    };
    Some(pb::Trip {
        from_stop: stop(from)?,
        to_stop: stop(to)?,
    })
}
