//! The figures that only an event's sale knows: phase, seats, prices, popularity.

use domain::Sale;
use domain::office::Fate;
use domain::rejection::Phase;
use proto::channel::v1::{Event, EventPhase, PriceRange, SeatCounts, WaitingRoom};

const DAY_MS: u64 = 86_400_000;

#[derive(Clone, Debug, Default)]
pub struct Figures {
    pub phase: EventPhase,
    pub seats: SeatCounts,
    pub waiting_room: Option<WaitingRoom>,
    pub prices: Option<PriceRange>,
    pub popularity: u64,
    pub sale_opens_at_ms: u64,
    pub takes_reminders: bool,
    pub cancelled: bool,
}

impl Figures {
    pub fn of(sale: &Sale, now_ms: u64) -> Figures {
        let (counts, room, policy) = (sale.counts(), sale.room(), sale.policy());
        let cancelled = sale.desk().fate == Fate::Cancelled;
        Figures {
            phase: match sale.phase() {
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
            prices: prices(sale, now_ms),
            popularity: u64::from(orders_since(sale, now_ms.saturating_sub(DAY_MS)))
                + room.map_or(0, |room| room.census().waiting),
            sale_opens_at_ms: room.map_or(policy.opens_at_ms, |room| room.plan().open_at_ms),
            takes_reminders: policy.remind_at_ms != 0 && now_ms < policy.opens_at_ms && !cancelled,
            cancelled,
        }
    }

    pub fn add_to(self, event: Event) -> Event {
        let Figures {
            phase,
            seats,
            waiting_room,
            prices,
            popularity,
            sale_opens_at_ms,
            takes_reminders,
            cancelled,
        } = self;
        Event {
            phase: phase.into(),
            seats: Some(seats),
            waiting_room,
            prices,
            popularity,
            sale_opens_at_ms,
            takes_reminders,
            cancelled,
            ..event
        }
    }
}

impl From<Event> for Figures {
    fn from(event: Event) -> Figures {
        Figures {
            phase: event.phase(),
            seats: event.seats.unwrap_or_default(),
            waiting_room: event.waiting_room,
            prices: event.prices,
            popularity: event.popularity,
            sale_opens_at_ms: event.sale_opens_at_ms,
            takes_reminders: event.takes_reminders,
            cancelled: event.cancelled,
        }
    }
}

/// Leaves out the types that need a code or a membership, and those whose time is over.
fn prices(sale: &Sale, now_ms: u64) -> Option<PriceRange> {
    let (_, known) = sale.price_list()?;
    let list = &known.list;
    let offered = list
        .prices
        .iter()
        .flat_map(|row| list.types.iter().zip(row));
    let offered = offered.filter(|(kind, _)| {
        kind.who == Default::default() && !(1..=now_ms).contains(&kind.until_ms)
    });
    let prices = offered.filter_map(|(_, price)| *price);
    Some(PriceRange {
        currency: list.currency.clone(),
        decimals: list.decimals.into(),
        least: prices.clone().min()?,
        most: prices.max()?,
    })
}

/// Counts by bisection: orders stand in the sequence of log time.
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
