//! A sample venue, sale and command of every kind, from which several fuzz targets start.

use std::sync::LazyLock;

use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef, VisitorId};
use onsale_core::orders::Money;
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{PurchaseOptions, ShortString, TicketChoice};
use onsale_core::rules::{ChannelRules, SaleRules};
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan, Token};
use onsale_domain::Sale;
use onsale_domain::command::{Command, CommandKind, Request, Retry};
use onsale_domain::holds::room::SetRoom;

use crate::layer1::prices;

mod seasons;
pub(crate) mod services;

/// The log time of the first command, in Unix milliseconds.
pub const START_MS: u64 = 1_795_000_000_000;

/// Returns a UUIDv7 key with the timestamp `START_MS`.
pub fn key(number: u64) -> IdempotencyKey {
    let version_7: u128 = 7 << 76 | 2 << 62;
    IdempotencyKey(u128::from(START_MS) << 80 | version_7 | u128::from(number))
}

/// Returns a venue with a standing area and two rows, each with an aisle and a wheelchair space.
pub fn venue() -> Venue {
    let seat = |x: i32, y: i32| SeatPlan {
        x: x * 10,
        y: y * 10,
        category: (y % 2) as u16,
        attributes: if x == 7 { Attributes::ACCESSIBLE } else { Attributes::default() },
        aisle_after: x == 3,
    };
    let row = |y| RowPlan { seats: (0..8).map(|x| seat(x, y)).collect() };
    Venue {
        sections: vec![
            SectionPlan::Seated { focal_x: 40, focal_y: -20, rows: vec![row(0), row(1)] },
            SectionPlan::General { capacity: 20, category: 1 },
        ],
    }
}

pub fn rules() -> SaleRules {
    SaleRules {
        hold_ttl_ms: 600_000,
        buyer_limit: 6,
        test_mode: true,
        channels: vec![ChannelRules { channel: ChannelId(2), floor: 2, cap: 20, hold_ttl_ms: 0 }],
        ..SaleRules::default()
    }
}

/// Returns a sale of the sample venue that has not opened yet.
pub fn sale(level: u32) -> Sale {
    Sale::new(&venue(), rules(), 7, level).expect("the sample venue and rules are valid")
}

const CHOSEN: &[SeatRef] = &[seat(1), seat(2)];
const BLOCKED: &[SeatRef] = &[seat(12)];
const LINES: &[HoldLine] = &[HoldLine::Seats { count: 2 }, HoldLine::General { section: 1, quantity: 2 }];
const BEST: &[HoldLine] = &[HoldLine::BestAvailable {
    quantity: 3,
    category: CategoryChoice::AtMost(0),
    section_count: 1,
    accessible: false,
    split: true,
}];

const fn seat(seat: u32) -> SeatRef {
    SeatRef { section: 0, seat }
}

/// Returns a hold command. Hold 1 has chosen seats and standing places; all others take the best available seats.
fn place_hold(hold: u128, token: Option<Token>) -> Command<'static> {
    let (lines, seats, sections): (_, &[_], &[_]) = match hold {
        1 => (LINES, CHOSEN, &[]),
        _ => (BEST, &[], &[0]),
    };
    Command::PlaceHold(PlaceHold {
        token,
        options: None,
        hold: HoldId(hold),
        buyer: BuyerId(hold),
        ttl_ms: 60_000,
        lines,
        seats,
        sections,
    })
}

/// Returns a hold with ticket types, a promo code, a membership and a maximum total.
fn hold_with_options() -> Command<'static> {
    static OPTIONS: LazyLock<PurchaseOptions> = LazyLock::new(|| {
        let word = |text| ShortString::new(text).unwrap_or_default();
        let choice = |kind, count| TicketChoice { kind: word(kind), count };
        PurchaseOptions {
            trip: None,
            tickets: vec![choice("adult", 2), choice("", 1)],
            amounts: Vec::new(),
            codes: vec![word("FRIENDS")],
            member: word("gold"),
            total_max: Some(9_000),
        }
    });
    match place_hold(6, None) {
        Command::PlaceHold(place) => Command::PlaceHold(PlaceHold { options: Some(&OPTIONS), ..place }),
        other => other,
    }
}

fn confirm(hold: u128) -> Command<'static> {
    Command::ConfirmHold {
        hold: HoldId(hold),
        order: OrderId(10 + hold),
        payment: PaymentReference::new(b"pay-1").expect("a short reference"),
    }
}

/// Returns a waiting room with one lane, which opens a second after `START_MS`.
fn room_plan() -> Plan {
    Plan {
        lobby_at_ms: START_MS,
        open_at_ms: START_MS + 1000,
        seed: Seed([3; 32]),
        waits_for_beacon: true,
        pass_ttl_ms: 600_000,
        pass_tickets: 4,
        ceilings: AdmissionLimits {
            per_minute: Some(600),
            // No limit on the number of visitors who are checking out at once.
            max_active: None,
            hold_ms: 60_000,
        },
        lanes: vec![LaneRules { channel: None, class: None, weight: 1 }],
    }
}

/// Returns the samples of one kind, each with a rank. Most samples succeed when all are applied in order of rank.
fn samples_of_kind(kind: CommandKind) -> Vec<(u8, Command<'static>)> {
    let visitor = VisitorId(5);
    let purpose = "sponsor";
    let provider = services::charge().provider;
    match kind {
        CommandKind::OpenSale => vec![(0, Command::OpenSale)],
        CommandKind::BlockSeats => vec![(1, Command::BlockSeats { seats: BLOCKED })],
        CommandKind::PlaceHold => vec![
            (2, place_hold(1, None)),
            (3, place_hold(2, None)),
            (4, place_hold(3, None)),
            (16, place_hold(4, None)),
            (31, hold_with_options()),
        ],
        CommandKind::ChangeHold => {
            let change = onsale_domain::holds::ChangeHold {
                hold: HoldId(2),
                lines: &[HoldLine::Seats { count: 1 }],
                seats: const { &[seat(9)] },
                sections: &[],
                options: None,
                by_post: true,
            };
            vec![(7, Command::ChangeHold(change))]
        }
        CommandKind::ExtendHold => {
            let (hold, ttl_ms) = (HoldId(2), 90_000);
            vec![(5, Command::ExtendHold { hold, ttl_ms })]
        }
        CommandKind::ConfirmHold => vec![(6, confirm(1)), (7, confirm(3))],
        CommandKind::ReleaseHold => vec![(8, Command::ReleaseHold { hold: HoldId(2) })],
        CommandKind::ReleaseSeats => {
            let (hold, count) = (HoldId(4), 1);
            let seats = SeatRuns::One(SeatRun { section: 0, count, first: 0 });
            vec![(17, Command::ReleaseSeats { hold, seats })]
        }
        CommandKind::CancelOrder => vec![(9, Command::CancelOrder { order: OrderId(13) })],
        CommandKind::ReissueTicket => {
            let (order, place) = (OrderId(11), 1);
            vec![(8, Command::ReissueTicket { order, place })]
        }
        CommandKind::SetTicketSecret => {
            let secret = [5; 32];
            vec![(8, Command::SetTicketSecret { secret })]
        }
        CommandKind::StartPayment => {
            let (hold, order) = (HoldId(4), OrderId(14));
            let start = Command::StartPayment { hold, order, provider };
            vec![(18, start)]
        }
        CommandKind::RecordCharge => {
            let charge = |order, amount| Command::RecordCharge {
                order: OrderId(order),
                charge: Box::new(services::charge()),
                money: Money::new("EUR", amount),
                is_open: true,
            };
            vec![(19, charge(14, 9)), (19, charge(15, 9))]
        }
        CommandKind::RefundCharge => {
            let (order, reference) = (OrderId(15), services::charge().reference);
            vec![(20, Command::RefundCharge { order, reference })]
        }
        CommandKind::RecordRefund => {
            let refund = Command::RecordRefund {
                order: OrderId(15),
                charge: Box::new(services::charge()),
                number: 0,
                is_done: true,
            };
            vec![(21, refund)]
        }
        CommandKind::ClosePayment => {
            let order = OrderId(14);
            vec![(21, Command::ClosePayment { order, provider })]
        }
        CommandKind::UnblockSeats => vec![(10, Command::UnblockSeats { seats: BLOCKED })],
        CommandKind::SetRules => {
            let rules = SaleRules { buyer_limit: 0, ..rules() };
            vec![(11, Command::SetRules(Box::new(rules)))]
        }
        CommandKind::ExpireHolds => vec![(12, Command::ExpireHolds)],
        CommandKind::PauseSale => vec![(13, Command::PauseSale)],
        CommandKind::ResumeSale => vec![(14, Command::ResumeSale)],
        CommandKind::ReopenSale => vec![(15, Command::ReopenSale)],
        CommandKind::BlockSeatsFor => {
            let seats = BLOCKED;
            vec![(17, Command::BlockSeatsFor { purpose, seats })]
        }
        CommandKind::SetPrices => vec![(1, Command::SetPrices(prices::list(1, 2)))],
        CommandKind::SetNote => vec![(18, Command::SetNote { note: purpose })],
        CommandKind::UnblockPurpose => vec![(19, Command::UnblockPurpose { purpose })],
        CommandKind::CloseSale => vec![(20, Command::CloseSale)],
        // This has the same body as `PlaceHold`.
        CommandKind::PlaceHoldWithPass => vec![],
        // The sale has no waiting room, so the following samples only exercise the encoding.
        CommandKind::PlaceHoldWithToken => {
            let (ends_ms, tickets) = (START_MS + 60_000, 4);
            vec![(21, place_hold(5, Some(Token { ends_ms, tickets })))]
        }
        CommandKind::OpenRoom => vec![(22, Command::OpenRoom(Box::new(room_plan())))],
        CommandKind::MoveRoom => {
            let (lobby_at_ms, open_at_ms) = (START_MS, START_MS + 5000);
            let times = Command::MoveRoom { lobby_at_ms, open_at_ms };
            vec![(23, times)]
        }
        CommandKind::SetRoom => {
            let set = SetRoom { is_paused: true, is_closed: false, ceilings: room_plan().ceilings, weights: &[2] };
            vec![(24, Command::SetRoom(set))]
        }
        CommandKind::SetBeacon => vec![(25, Command::SetBeacon { beacon: [7; 32] })],
        CommandKind::JoinRoom => {
            let join = |party| Command::JoinRoom { visitor, class: 1, party };
            vec![(26, join(1)), (27, join(3))]
        }
        CommandKind::RemoveVisitor => {
            let (partner, reason) = (None, 3);
            let removal = Command::RemoveVisitor { visitor, partner, reason };
            vec![(28, removal)]
        }
        CommandKind::RemoveVisitorOf => {
            let (partner, reason) = (Some(PartnerId(2)), 3);
            let removal = Command::RemoveVisitor { visitor, partner, reason };
            vec![(28, removal)]
        }
        onsale_domain::service_kinds!() => {
            // The after-sale commands follow all others, in the order of these lists.
            let all = (31..).zip(
                services::all()
                    .into_iter()
                    .chain(seasons::all())
                    .chain(services::refunds())
                    .chain([services::pay_out()])
                    .chain(services::promo_codes())
                    .chain(services::contacts())
                    .chain(services::imports())
                    .chain(services::waiting())
                    .chain(services::counter_refunds())
                    .chain(services::attendance())
                    .chain(services::holders())
                    .chain(services::late_transfer())
                    .chain(services::memberships())
                    .chain(services::invoices())
                    .chain([onsale_domain::command::Service::LeaveTestMode { secret: [8; 32] }])
                    .chain(services::counter_sales())
                    .chain(services::gift_cards())
                    .chain(services::plan())
                    .chain(services::payments()),
            );
            all.filter(|(_, service)| service.kind() == kind).map(|(rank, service)| (rank, service.into())).collect()
        }
        CommandKind::LeaveRoom => vec![(29, Command::LeaveRoom { visitor })],
        CommandKind::ReleaseVisitors => vec![(30, Command::ReleaseVisitors { up_to: 9 })],
    }
}

/// Calls `visit` with every kind of command, in an order in which most of them succeed.
pub fn commands(visit: &mut dyn FnMut(Request<'_>)) {
    let kinds = CommandKind::ALL.iter();
    let mut samples: Vec<_> = kinds.flat_map(|kind| samples_of_kind(*kind)).collect();
    samples.sort_by_key(|(rank, _)| *rank);
    for (number, (_, command)) in (1..).zip(samples) {
        let needs_key = command.kind().about().retry == Retry::Remembered;
        visit(Request {
            partner: PartnerId(1),
            channel: ChannelId(1),
            key: if needs_key { key(number) } else { IdempotencyKey::NONE },
            hash: number,
            command,
        });
    }
}

/// Returns the sample commands as concatenated records.
pub fn records() -> Vec<u8> {
    let mut records = Vec::new();
    commands(&mut |request| {
        onsale_actors::codec::record::encode(&request, &mut records).expect("a short command");
    });
    records
}

/// Returns the sale after the first twelve sample commands, when it has holds and orders.
pub(crate) fn sale_with_orders() -> Sale {
    let mut sale = sale(onsale_core::bounds::FIRST_LEVEL);
    let mut remaining = 12;
    commands(&mut |request| {
        if remaining > 0 {
            remaining -= 1;
            sale.apply(START_MS, &request, &mut Vec::new());
        }
    });
    sale
}

#[cfg(test)]
mod tests;
