//! Answers `GetInventory` and `GetGroup` from a sale, and converts tickets' trips and entry periods to messages.
//!
//! A *line* is a transport route. Each of its coaches has one section for each *leg* between adjacent stops, and a
//! *trip* covers consecutive legs. A *group* is a set of buyers whose orders stand only if enough of them join in time.

use onsale_api::time_zone::Zone;
use onsale_core::ids::{ChannelId, PartnerId, SaleId};
use onsale_core::inventory::{StopTime, Trip};
use onsale_core::price::PurchaseOptions;
use onsale_core::product::ProductKind;
use onsale_core::rejection::Rejection;
use onsale_core::seating::Availability;
use onsale_domain::Sale;
use onsale_domain::orders::GroupStage;
use onsale_engine::input::{Violations, read_trip};
use onsale_engine::performance::Performance;
use onsale_engine::slots::{Date, sections_for_day};
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::SectionKind;
use tonic::{Request, Status};

use crate::reads::{self, Consistency, Location};
use crate::{CallCategory, Port, output, peer, status};

pub(crate) async fn get(
    port: &Port,
    names: &onsale_engine::seat_names::SeatNames,
    request: Request<pb::GetInventoryRequest>,
) -> Result<pb::GetInventoryResponse, Status> {
    let (reader, deadline) = reads::admit(port, CallCategory::Selling, &request)?;
    let message = request.into_inner();
    let mut violations = Violations::default();
    let options =
        PurchaseOptions { trip: read_trip(message.trip.as_ref(), &mut violations), ..PurchaseOptions::default() };
    violations.finish(()).map_err(status::bad_request)?;
    let sale = SaleId(message.event_id);
    let replica = match reads::find_offer(port, reader, sale, Consistency::Any, deadline).await? {
        Location::Local(replica) => replica,
        Location::Remote(channel) => return peer::forward(channel, message, reader, deadline).await,
    };
    let day = SlotDay::read(port, sale, message.slot_day.as_deref())?;
    let read = replica.read_with_options(options, move |sale, now_ms, options| {
        let listed = day.and_then(|day| day.sections(sale, reader.channel, now_ms));
        offers(sale, listed.as_deref(), reader.channel, &options, now_ms)
    });
    let mut response = reads::await_local(deadline, read).await?.map_err(status::refused)?;
    // Time slots and legs repeat one product in many sections, so they also get that product's name.
    let is_repeated = |it: &pb::SectionOffer| it.starts_ms > 0 || it.kind() == SectionKind::Leg;
    if response.sections.iter().any(is_repeated) {
        let layout = reads::layout(&replica, deadline).await?;
        let unreadable = |_| status::internal("cannot read the event's seat map");
        let map = names.map(&layout).map_err(unreadable)?;
        for offer in response.sections.iter_mut().filter(|it| is_repeated(it)) {
            let Some(section) = map.sections.get(offer.section as usize) else { continue };
            onsale_api::products::shared_name(section).clone_into(&mut offer.product_name);
            if let Some(id) = onsale_plan::products::stored_id(section) {
                offer.product_id = id.into();
            }
        }
    }
    Ok(response)
}

/// A request's `slot_day`, which limits the listed time slots to one local day.
pub(crate) struct SlotDay {
    zone: Zone,
    /// `None` if the field is empty.
    day: Option<Date>,
}

impl SlotDay {
    pub(crate) fn read(port: &Port, sale: SaleId, text: Option<&str>) -> Result<Option<SlotDay>, Status> {
        let Some(text) = text else {
            return Ok(None);
        };
        let day = text.parse().ok();
        if day.is_none() && !text.is_empty() {
            return Err(status::bad_field("slot_day", "must be a date, such as 2027-03-02"));
        }
        let entry = port.router().event(sale);
        Ok(entry.map(|entry| SlotDay { zone: Performance::of(&entry).zone, day }))
    }

    /// Returns the sorted sections to list, or `None` for all.
    pub(crate) fn sections(&self, sale: &Sale, channel: ChannelId, now_ms: u64) -> Option<Vec<u16>> {
        sections_for_day(sale, &self.zone, self.day, channel, now_ms)
    }
}

fn offers(
    sale: &Sale,
    listed: Option<&[u16]>,
    channel: ChannelId,
    options: &PurchaseOptions,
    now_ms: u64,
) -> Result<pb::GetInventoryResponse, Rejection> {
    let (inventory, trip) = (sale.inventory(), sale.trip(options)?);
    let line = inventory.line.as_ref();
    let offer = |stock: Availability| pb::SectionOffer {
        section: stock.section.into(),
        kind: SectionKind::Single.into(),
        tickets: stock.tickets,
        is_on_sale: stock.is_on_sale,
        next_batch_ms: stock.next_batch_ms,
        ..Default::default()
    };
    let available = match listed.filter(|_| trip.is_none()) {
        Some(listed) => sale.availability_of(listed, channel, now_ms),
        None => sale.availability(channel, trip, now_ms),
    };
    let mut sections: Vec<pb::SectionOffer> = available.into_iter().map(offer).collect();
    describe_products(sale, &mut sections);
    // An add-on may go with thousands of slots. It keeps at least one, because an empty list means any section.
    if let Some(listed) = listed {
        for offer in sections.iter_mut().filter(|it| it.kind() == SectionKind::Addition) {
            if offer.related.len() > listed.len() {
                // A policy file's list is sorted.
                let (first, rest) = offer.related.split_at(1);
                let kept = listed.iter().copied().map(u32::from).filter(|it| rest.binary_search(it).is_ok());
                offer.related = first.iter().copied().chain(kept).collect();
            }
        }
    }
    // A coach is offered under the section of the trip's first leg, which lists the sections of all its legs.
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
        stop_times: (0..).map_while(|stop| sale.stop_time(stop)).map(stop_time_message).collect(),
        fare: line.zip(trip).map_or(0, |(line, trip)| line.fare(trip).into()),
        groups: sale.policy().groups.as_ref().map(|groups| pb::GroupTerms {
            ticket_types: groups.types.clone(),
            buyers: groups.buyers.into(),
            within_ms: groups.within_ms,
        }),
    })
}

fn describe_products(sale: &Sale, offers: &mut [pb::SectionOffer]) {
    for offer in offers {
        let product = sale.product(offer.section as u16);
        offer.set_kind(match product.kind {
            ProductKind::Pass => SectionKind::Pass,
            ProductKind::AddOn => SectionKind::Addition,
            ProductKind::Tables => SectionKind::Tables,
            ProductKind::Trip => SectionKind::Leg,
            ProductKind::Seats
            | ProductKind::Admission
            | ProductKind::TimedEntry
            | ProductKind::Membership
            | ProductKind::GiftCard
            | ProductKind::Donation
            | ProductKind::Goods => SectionKind::Single,
        });
        offer.product_id = offer.section;
        if product.kind == ProductKind::Trip {
            offer.product_id = product.related.first().map_or(offer.section, |first| u32::from(*first));
        } else {
            offer.related = product.related.iter().copied().map(u32::from).collect();
        }
        if let Some(slot) = product.slot {
            (offer.starts_ms, offer.sold_until_ms) = (slot.starts_ms, slot.sold_until_ms);
        }
        (offer.valid_from_ms, offer.valid_until_ms) = product.validity();
    }
}

pub(crate) fn group(
    sale: &Sale,
    message: pb::GetGroupRequest,
    partner: PartnerId,
    now_ms: u64,
) -> Result<pb::GetGroupResponse, Status> {
    let mut violations = Violations::default();
    let name = violations.text_line("group", &message.group);
    violations.finish(()).map_err(status::bad_request)?;
    let name = onsale_actors::normalization::group_name(sale, partner, &name).unwrap_or(name);
    let group = sale.group(partner, &name, now_ms).ok_or_else(|| status::rejected(Rejection::UnknownGroup, now_ms))?;
    let state = match group.stage {
        GroupStage::Waiting => pb::GroupState::Waiting,
        GroupStage::Complete => pb::GroupState::Complete,
        // The group did not fill up in time.
        GroupStage::LetGo => pb::GroupState::LetGo,
    };
    Ok(pb::GetGroupResponse {
        state: state.into(),
        until_ms: group.until_ms,
        buyers_needed: group.buyers_needed.into(),
        order_ids: Vec::from_iter(group.orders.iter().map(|order| output::id(order.0))),
    })
}

/// Returns the period in which some entry rule admits the ticket, or `None` for an add-on without time limits.
pub(crate) fn entry_period(kind: ProductKind, (from_ms, until_ms): (u64, u64)) -> Option<pb::EntryPeriod> {
    let is_add_on = kind == ProductKind::AddOn;
    (from_ms > 0 || until_ms > 0 || !is_add_on).then_some(pb::EntryPeriod { from_ms, until_ms })
}

/// Converts a trip's stop indexes to names.
pub(crate) fn trip_message(sale: &Sale, Trip { from, to }: Trip) -> Option<pb::Trip> {
    let stops = &sale.inventory().line.as_ref()?.stops;
    Some(pb::Trip { from_stop: stops.get(usize::from(from))?.clone(), to_stop: stops.get(usize::from(to))?.clone() })
}

pub(crate) fn stop_time_message(StopTime { at_ms, zone }: StopTime) -> pb::StopTime {
    pb::StopTime { at_ms, time_zone: zone.unwrap_or_default() }
}
