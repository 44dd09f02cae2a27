//! Summarises a sale for the catalogue: its phase, seat counts, prices and popularity.

use onsale_core::ids::ChannelId;
use onsale_core::rejection::Phase;
use onsale_domain::Sale;
use onsale_domain::sale::after_sale::EventStatus;
use onsale_proto::channel::v1::{Attendance, Event, EventPhase, PriceRange, SeatCounts, WaitingRoom};

use crate::offer::{Offer, opens_at_ms};

const DAY_MS: u64 = 86_400_000;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct SaleSummary {
    pub phase: EventPhase,
    pub seats: SeatCounts,
    pub waiting_room: Option<WaitingRoom>,
    pub prices: Option<PriceRange>,
    pub popularity: u64,
    pub sale_opens_at_ms: u64,
    pub sale_closes_at_ms: u64,
    pub takes_reminders: bool,
    pub cancelled: bool,
    pub sold_out: bool,
    pub tickets_available: u32,
    pub stops: Vec<String>,
    pub attendance: Attendance,
}

impl SaleSummary {
    /// Summarises the sale across all channels.
    pub fn of(sale: &Sale, now_ms: u64) -> SaleSummary {
        SaleSummary::for_channel(sale, None, now_ms)
    }

    pub fn for_channel(sale: &Sale, channel: Option<ChannelId>, now_ms: u64) -> SaleSummary {
        // Ignore the channel once the sale is closed, so that one archived summary can serve all channels.
        let is_closed = sale.phase_at(now_ms) == Phase::Closed;
        let channel = channel.filter(|_| !is_closed);
        // A channel's sale may close before that of the counter.
        let (phase, closes_ms) = match channel {
            Some(_) => (sale.online_phase_at(now_ms), sale.online_sale_closes_ms()),
            None => (sale.phase_at(now_ms), sale.sale_closes_ms()),
        };
        let offer = Offer::of(sale, Some(&[]), channel.unwrap_or(ChannelId(0)), now_ms);
        let (available_now, available_later) =
            channel.map_or_else(|| crate::slots::tickets_left(sale, now_ms), |_| (offer.tickets, offer.later));
        let (counts, room, policy) = (sale.counts(), sale.room(), sale.policy());
        let cancelled = sale.after_sale_header().status == EventStatus::Cancelled;
        let reminder_times = sale.reminder_times();
        let is_before_opening = reminder_times.is_some_and(|(_, opens_ms)| now_ms < opens_ms);
        let transport_line = policy.inventory.line.as_ref();
        SaleSummary {
            phase: match phase {
                Phase::Announced => EventPhase::Announced,
                Phase::Open => EventPhase::Open,
                Phase::Paused => EventPhase::Paused,
                Phase::Closed => EventPhase::Closed,
            },
            seats: SeatCounts {
                total: counts.free + counts.held + counts.sold + counts.blocked,
                free: counts.free,
                held: counts.held,
                sold: counts.sold,
                blocked: counts.blocked,
            },
            waiting_room: room.map(|room| WaitingRoom {
                lobby_at_ms: room.plan().lobby_at_ms,
                opens_at_ms: room.plan().open_at_ms,
                closed: room.is_closed(),
            }),
            prices: prices(sale, &offer, now_ms),
            // The last day's orders, plus the visitors in the queue.
            popularity: u64::from(orders_since(sale, now_ms.saturating_sub(DAY_MS)))
                + room.map_or(0, |room| room.visitor_counts().waiting),
            sale_opens_at_ms: opens_at_ms(sale),
            sale_closes_at_ms: closes_ms.unwrap_or(0),
            takes_reminders: is_before_opening && !cancelled,
            cancelled,
            // Held tickets may yet be released.
            sold_out: counts.held == 0 && available_now == 0 && available_later == 0,
            tickets_available: if phase == Phase::Closed { 0 } else { available_now },
            stops: transport_line.map_or_else(Vec::new, |line| line.stops.clone()),
            attendance: onsale_api::online::to_proto(sale.attendance()),
        }
    }

    pub fn add_to(self, event: Event) -> Event {
        let SaleSummary {
            phase,
            seats,
            waiting_room,
            prices,
            popularity,
            sale_opens_at_ms,
            sale_closes_at_ms,
            takes_reminders,
            cancelled,
            sold_out,
            tickets_available,
            stops,
            attendance,
        } = self;
        Event {
            phase: phase.into(),
            seats: Some(seats),
            waiting_room,
            prices,
            popularity,
            sale_opens_at_ms,
            sale_closes_at_ms,
            takes_reminders,
            cancelled,
            sold_out,
            tickets_available,
            stops,
            attendance: attendance.into(),
            ..event
        }
    }
}

impl From<Event> for SaleSummary {
    fn from(event: Event) -> SaleSummary {
        SaleSummary {
            phase: event.phase(),
            attendance: event.attendance(),
            seats: event.seats.unwrap_or_default(),
            waiting_room: event.waiting_room,
            prices: event.prices,
            popularity: event.popularity,
            sale_opens_at_ms: event.sale_opens_at_ms,
            sale_closes_at_ms: event.sale_closes_at_ms,
            takes_reminders: event.takes_reminders,
            cancelled: event.cancelled,
            sold_out: event.sold_out,
            tickets_available: event.tickets_available,
            stops: event.stops,
        }
    }
}

/// Returns the ranges of list prices and of all-in prices, which include fees. If one is missing, the other replaces
/// it.
fn prices(sale: &Sale, offer: &Offer, now_ms: u64) -> Option<PriceRange> {
    let (list, listed, all_in) = (offer.list()?, list_prices(sale, offer, now_ms), offer.range());
    let ((least, most), (all_in_least, all_in_most)) = (listed.or(all_in)?, all_in.or(listed)?);
    Some(PriceRange {
        currency: list.currency.clone(),
        decimals: list.decimals.into(),
        least,
        most,
        all_in_least,
        all_in_most,
    })
}

/// Returns the range of list prices, without add-ons, expired types, and types that need a code or membership.
fn list_prices(sale: &Sale, offer: &Offer, now_ms: u64) -> Option<(i64, i64)> {
    let (_, current) = sale.price_list()?;
    let list = &current.list;
    let add_ons = offer.add_on_categories();
    let rows = (0..=u16::MAX).zip(&list.prices);
    let rows = rows.filter(|(category, _)| !add_ons.contains(category));
    let ranges = rows.filter_map(|(category, row)| {
        let offered = list.types.iter().zip(row).filter(|(kind, _)| {
            // An `until_ms` of 0 means that it never expires.
            kind.audience == Default::default() && !(1..=now_ms).contains(&kind.until_ms)
        });
        let prices = offered.filter_map(|(_, price)| *price);
        // On a transport line, the price is multiplied by the fare between the trip's stops.
        let (fare_min, fare_max) = offer.fares_in(category);
        Some((prices.clone().min()?.saturating_mul(fare_min.into()), prices.max()?.saturating_mul(fare_max.into())))
    });
    ranges.reduce(|(low, high), (next_low, next_high)| (low.min(next_low), high.max(next_high)))
}

/// Counts by binary search, since orders are sorted by log time.
fn orders_since(sale: &Sale, from_ms: u64) -> u32 {
    let (mut low, mut high) = (0, sale.orders_placed());
    while low < high {
        let middle = low + (high - low) / 2;
        let order = sale.nth_order(middle).and_then(|id| sale.order(id));
        if order.is_some_and(|order| order.placed_at_ms < from_ms) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    sale.orders_placed() - low
}
