//! Generators for an event's settings, its life cycle and its waiting room.

use onsale_core::hold_request::PlaceHold;
use onsale_core::ids::{BuyerId, ChannelId, HoldId, SeatRef, VisitorId};
use onsale_core::promo_codes::{Target, TargetKind};
use onsale_core::rejection::Phase;
use onsale_core::rules::{ChannelRules, SaleRules};
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan, Token};
use onsale_domain::command::{Command, Service};
use onsale_domain::event::online::OnlineChange;
use onsale_domain::event::schedule::Schedule;
use onsale_domain::holds::room::SetRoom;
use onsale_domain::money::ledger::holders::{Holding, PlatformFee};

use super::Generator;
use crate::product::draw::{Draw, cart, provider, standing};
use crate::product::fixture::{self, PARTNER, REHEARSAL, STARTS_MS};

pub(crate) const GENERATORS: &[Generator] = &[
    (6, change_settings),
    (2, block_seat),
    (1, ask_question),
    (2, record_holder),
    (1, exclude_partner),
    (1, add_buyer_email),
    (2, change_phase),
    (8, |d| rehearse(&d.at(REHEARSAL)?)),
];

const LIMITS: AdmissionLimits = AdmissionLimits { per_minute: Some(600), max_active: None, hold_ms: 60_000 };

#[rustfmt::skip] // A table.
fn change_settings(d: &Draw<'_>) -> Option<()> {
    let target = Target::new(TargetKind::Rule, "local");
    let schedule = Schedule { starts_at_ms: Some(STARTS_MS), ..Schedule::default() };
    match d.below(12) {
        0 => d.send(Command::SetRules(Box::new(fixture::rules(d.event)))),
        1 => d.send(Command::SetPrices(fixture::prices(d.below(3)))),
        2 => d.send(Service::SetPolicy { policy: fixture::policy_of(d.event, d.pick([80, 100, 100])?) }),
        3 => change_online_access(d).or_else(|| d.send(Command::SetNote { note: "Doors open at seven." })),
        4 => d.send(Command::SetTicketSecret { secret: [5; 32] }),
        5 => d.send(Service::AddCodes { target, codes: [("extra".into(), "EXTRA".into())].into() }),
        6 => d.send(Service::RemoveCodes { target, keys: None }),
        7 => d.send(Service::ClosePeriod { until_ms: 0 }),
        8 => d.send(Service::ReviewUnusual { up_to: 0 }),
        9 => d.send(Service::SetSchedule { schedule }),
        10 => d.send(Service::SetClockOffset { last_ms: d.now_ms, offset_ms: d.pick([0, 100])? }),
        _ => d.send(Service::SkipGap { since_ms: d.now_ms - 1_000, to_ms: d.now_ms + 100 }),
    }
}

/// Excludes the partner for a moment, while its other work is under way.
fn exclude_partner(d: &Draw<'_>) -> Option<()> {
    let sellers = std::sync::Arc::new(onsale_domain::event::sellers::Sellers {
        exceptions: [PARTNER].into(),
        ..Default::default()
    });
    d.send(Service::SetSellers { sellers })?;
    d.send(Service::AdmitLostHold { hold_key: 5 })?;
    d.send(Service::SetSellers { sellers: Default::default() })
}

/// Acts only after an odd number of orders, which also chooses the change: a draw would shift all pinned seeds. It
/// leaves the gates open, because the other generators need their scans.
fn change_online_access(d: &Draw<'_>) -> Option<()> {
    let turn = d.sale.orders_placed() % 6;
    if turn.is_multiple_of(2) {
        return None;
    }
    let change = OnlineChange {
        url: Some(format!("https://stream.example/{}", d.now_ms)),
        sections: (turn == 3).then(|| [0].into()),
        admits_at_venue: Some(true),
        ..OnlineChange::default()
    };
    d.send(Service::SetOnlineAccess { change: (turn != 5).then(|| Box::new(change)) })
}

fn add_buyer_email(d: &Draw<'_>) -> Option<()> {
    let options = onsale_domain::event::options::EventOptions { awaits_mail_server: true, ..d.sale.options().clone() };
    let mut policy = std::sync::Arc::clone(d.sale.policy());
    let destination = std::sync::Arc::make_mut(&mut policy).destinations.pop()?;
    d.send(Service::for_policy(policy, options))?;
    d.send(Service::AddBuyerEmail { destination, next: 0 })
}

fn record_holder(d: &Draw<'_>) -> Option<()> {
    let holdings = vec![Holding {
        provider: provider(),
        organiser: d.pick(["", "Opera", "Club"])?.into(),
        fee: d.one_in(2).then_some(PlatformFee { basis_points: 250, fixed: 30, step: 1 }),
        is_override: d.one_in(4),
        ..Holding::default()
    }];
    d.send(Service::RecordHolders { holdings })
}

fn ask_question(d: &Draw<'_>) -> Option<()> {
    let mut options = d.sale.options().clone();
    options.questions = vec![Default::default()];
    d.send(Service::for_policy(d.sale.policy().clone(), options))
}

fn block_seat(d: &Draw<'_>) -> Option<()> {
    let (section, seat, purpose) = (0, d.below(fixture::SEATS), "press");
    let seats = &[SeatRef { section, seat }];
    if d.one_in(2) {
        d.send(Command::BlockSeats { seats })?;
        d.send(Command::UnblockSeats { seats })
    } else {
        d.send(Command::BlockSeatsFor { purpose, seats })?;
        d.send(Command::UnblockPurpose { purpose })
    }
}

/// Closing and cancelling are rare, because they end most work in the event.
fn change_phase(d: &Draw<'_>) -> Option<()> {
    match d.below(12) {
        0 => d.send(Command::CloseSale),
        1 => d.send(Service::CancelEvent),
        2..5 => d.send(Service::PostponeEvent { starts_at_ms: STARTS_MS + 1_000, answer_until_ms: STARTS_MS }),
        _ => d.send(Command::PauseSale).and(d.send(Command::ResumeSale)),
    }
}

/// Takes the event in test mode through an on-sale with a waiting room, a reset, and the end of test mode.
#[rustfmt::skip] // A table.
fn rehearse(d: &Draw<'_>) -> Option<()> {
    if d.sale.phase() == Phase::Announced && d.sale.room().is_none() {
        return open_room(d);
    }
    if d.sale.room().is_some_and(|room| room.visitor_counts().joined == 0) && d.one_in(4) {
        d.send(Service::SetRoomOptions { high_demand: Some(true), message: None, alias_secret: [6; 32] })?;
    }
    // A few visitors come back after their turn, and so reach their limit.
    let visitor = VisitorId(if d.one_in(2) { u128::from(1 + d.below(2)) } else { d.id() });
    if d.sale.room().is_some_and(|room| room.status(visitor, PARTNER).is_some()) {
        d.send(Command::LeaveRoom { visitor })?;
    }
    if d.one_in(3) || d.sale.is_high_demand() && !d.one_in(4) {
        d.send(Service::JoinWithNames { visitor, class: 0, holders: vec![d.person()] })?;
    } else {
        d.send(Command::JoinRoom { visitor, class: 0, party: 1 })?;
    }
    match d.below(10) {
        0 => d.send(Command::LeaveRoom { visitor }),
        1 => d.send(Command::RemoveVisitor { visitor, partner: d.one_in(2).then_some(PARTNER), reason: 1 }),
        2 => d.send(Service::DescribeVisitor { visitor, contact: d.person() }),
        3 => d.send(Command::SetRoom(SetRoom { is_paused: false, is_closed: false, ceilings: LIMITS, weights: &[2] })),
        4 => d.send(Service::SetRoomOptions { high_demand: None, message: Some(Vec::new()), alias_secret: [6; 32] }),
        5 => d.send(Command::ReopenSale),
        7 => d.send(Service::SetRoomFairness { is_fair: !d.one_in(4), scarce_pass_tickets: Some(2), alias_secret: [7; 32] }),
        6 => d.send(Service::LeaveTestMode { secret: [8; 32] }),
        8 if d.one_in(2) => buy_within_quota(d, visitor),
        _ => buy_after_waiting(d, visitor),
    }
}

fn open_room(d: &Draw<'_>) -> Option<()> {
    let (lobby_at_ms, open_at_ms) = (d.now_ms, d.now_ms + 1_500);
    d.send(Command::OpenRoom(Box::new(Plan {
        lobby_at_ms,
        open_at_ms: open_at_ms + 500,
        seed: Seed([3; 32]),
        waits_for_beacon: true,
        pass_ttl_ms: 600_000,
        pass_tickets: 4,
        ceilings: LIMITS,
        lanes: vec![LaneRules { channel: None, class: None, weight: 1 }],
    })))?;
    d.send(Command::MoveRoom { lobby_at_ms, open_at_ms })
}

/// Lets a visitor wait while their channel has little or no quota left.
fn buy_within_quota(d: &Draw<'_>, visitor: VisitorId) -> Option<()> {
    let channels = vec![ChannelRules { channel: ChannelId(1), floor: 0, cap: d.below(3), hold_ttl_ms: 0 }];
    d.send(Command::SetRules(Box::new(SaleRules { channels, ..d.sale.rules().clone() })))?;
    d.send(Command::JoinRoom { visitor: VisitorId(d.id()), class: 0, party: 2 })?;
    buy_after_waiting(d, visitor)?;
    d.send(Command::SetRules(Box::new(SaleRules { channels: Vec::new(), ..d.sale.rules().clone() })))
}

fn buy_after_waiting(d: &Draw<'_>, visitor: VisitorId) -> Option<()> {
    let room = d.sale.room()?;
    if !room.is_open() {
        d.send(Command::SetBeacon { beacon: [7; 32] })?;
    }
    let (hold, up_to) = (HoldId(d.id()), room.visitor_counts().joined + 1);
    d.send(Command::ReleaseVisitors { up_to })?;
    d.send(Service::KeepPasses { for_ms: 300_000 })?;
    let token = d.one_in(2).then_some(Token { ends_ms: d.now_ms + 60_000, tickets: 4 });
    d.send(Command::PlaceHold(PlaceHold {
        hold,
        buyer: BuyerId(token.map_or(visitor.0, |_| hold.0)),
        ttl_ms: 0,
        lines: &cart(standing(1)).lines,
        seats: &[],
        sections: &[],
        token,
        options: None,
    }))?;
    d.confirm(hold)?;
    d.send(Service::EndTurn { visitor })
}
