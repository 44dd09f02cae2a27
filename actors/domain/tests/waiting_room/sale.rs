//! Tests a sale with a waiting room. The room opens the sale, and only admitted visitors may hold seats. Holds count
//! against the visitor's *pass*, which is credited again when they end unpaid.
//!
//! `visitor_counts().released` is the number of visitors admitted. A *beacon* is a public random value for which the
//! queue's shuffle can wait. The tests apply `ExpireHolds` to make the sale notice that time has passed.

use onsale_core::features::Feature;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, VisitorId};
use onsale_core::outcome::Outcome;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::rules::SaleRules;
use onsale_core::venue::{SectionPlan, Venue};
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan, QueueState};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};
use onsale_domain::holds::room::SetRoom;
use onsale_domain::sale::invariants;

const LOBBY_MS: u64 = 1_000_000;
const OPEN_MS: u64 = 1_600_000;
const MINUTE_MS: u64 = 60_000;

struct TestEvent {
    sale: Sale,
    now_ms: u64,
    calls: u64,
}

impl TestEvent {
    fn new() -> TestEvent {
        TestEvent::at_level(Feature::HIGHEST_LEVEL)
    }

    fn at_level(level: u32) -> TestEvent {
        let venue = Venue { sections: vec![SectionPlan::General { capacity: 100, category: 0 }] };
        TestEvent { sale: Sale::new(&venue, SaleRules::default(), 7, level).unwrap(), now_ms: 1, calls: 0 }
    }

    fn with_room() -> TestEvent {
        let mut event = TestEvent::new();
        event.apply(1, Command::OpenRoom(Box::new(plan()))).unwrap();
        event
    }

    /// Applies a command as `partner` (0 is the node itself), checks the invariants, and restores the sale from its
    /// export.
    fn apply(&mut self, partner: u32, command: Command<'_>) -> Result<(), Rejection> {
        self.calls += 1;
        let request = Request {
            partner: PartnerId(partner),
            channel: ChannelId(1),
            key: IdempotencyKey(u128::from(self.now_ms) << 80 | u128::from(self.calls)),
            hash: self.calls,
            command,
        };
        let outcome = self.sale.apply(self.now_ms, &request, &mut Vec::new());
        assert_eq!(invariants::check(&self.sale), []);
        let restored = Sale::restore(self.sale.export()).unwrap();
        assert_eq!(restored.full_hash(), self.sale.full_hash());
        self.sale = restored;
        match outcome {
            Outcome::Done(_) => Ok(()),
            Outcome::Rejected(rejection) => Err(rejection),
        }
    }

    fn join(&mut self, visitor: u128) -> Result<(), Rejection> {
        self.join_with(visitor, 1)
    }

    fn join_with(&mut self, visitor: u128, party: u8) -> Result<(), Rejection> {
        let visitor = VisitorId(visitor);
        let class = 0;
        let join = Command::JoinRoom { visitor, class, party };
        self.apply(1, join)
    }

    /// Admits visitors until `up_to` have been admitted in total.
    fn admit(&mut self, up_to: u64) {
        self.apply(0, Command::ReleaseVisitors { up_to }).unwrap();
    }

    /// Places a hold as partner 1. A buyer has the same ID as their visitor.
    fn hold(&mut self, hold: u128, buyer: u128, quantity: u16) -> Result<(), Rejection> {
        self.hold_by(1, hold, buyer, quantity)
    }

    fn hold_by(&mut self, partner: u32, hold: u128, buyer: u128, quantity: u16) -> Result<(), Rejection> {
        let section = 0;
        let lines = [HoldLine::General { section, quantity }];
        let place = PlaceHold {
            token: None,
            options: None,
            hold: HoldId(hold),
            buyer: BuyerId(buyer),
            ttl_ms: 0,
            lines: &lines,
            seats: &[],
            sections: &[],
        };
        self.apply(partner, Command::PlaceHold(place))
    }

    fn status(&self, visitor: u128) -> QueueState {
        let room = self.sale.room().unwrap();
        room.status(VisitorId(visitor), PartnerId(1)).unwrap().turn
    }
}

fn plan() -> Plan {
    Plan {
        lobby_at_ms: LOBBY_MS,
        open_at_ms: OPEN_MS,
        seed: Seed([1; 32]),
        waits_for_beacon: false,
        pass_ttl_ms: 600_000,
        pass_tickets: 4,
        ceilings: AdmissionLimits::default(),
        lanes: vec![LaneRules { channel: None, class: None, weight: 1 }],
    }
}

#[test]
fn room_opens_the_sale_and_only_admitted_visitors_may_hold() {
    let mut event = TestEvent::with_room();
    assert_eq!(event.sale.next_deadline_ms(), Some(OPEN_MS));
    let lobby_at_ms = LOBBY_MS;
    assert_eq!(event.join(1), Err(Rejection::LobbyNotOpen { lobby_at_ms }));
    event.now_ms = LOBBY_MS;
    (1..=5).for_each(|visitor| event.join(visitor).unwrap());
    event.join(3).unwrap();
    let phase = Phase::Announced;
    assert_eq!(event.hold(1, 1, 1), Err(Rejection::NotOnSale { phase }));
    let result = event.apply(0, Command::ReleaseVisitors { up_to: 5 });
    assert_eq!(result, Err(Rejection::NotOnSale { phase }));
    event.now_ms = OPEN_MS;
    event.apply(0, Command::ExpireHolds).unwrap();
    assert_eq!(event.sale.phase(), Phase::Open);
    assert_eq!(event.hold(1, 1, 1), Err(Rejection::QueueRequired));
    assert_eq!(event.hold(1, 99, 1), Err(Rejection::QueueRequired));
    for _ in 0..2 {
        event.admit(2);
    }
    assert_eq!(event.sale.room().unwrap().visitor_counts().released, 2);
    event.admit(9);
    event.hold(1, 1, 1).unwrap();
}

#[test]
fn pass_is_spent_by_holds_and_credited_on_release() {
    let mut event = TestEvent::with_room();
    event.now_ms = LOBBY_MS;
    event.join(1).unwrap();
    event.now_ms = OPEN_MS;
    event.apply(0, Command::ExpireHolds).unwrap();
    event.admit(1);
    event.hold(1, 1, 3).unwrap();
    assert_eq!(event.hold(2, 1, 2), Err(Rejection::PassSpent { left: 1 }));
    let release = Command::ReleaseHold { hold: HoldId(1) };
    event.apply(1, release).unwrap();
    event.hold(3, 1, 4).unwrap();
    assert_eq!(event.hold(4, 1, 1), Err(Rejection::PassSpent { left: 0 }));
    let (hold, order) = (HoldId(3), OrderId(1));
    let payment = PaymentReference::new(b"paid").unwrap();
    let confirm = Command::ConfirmHold { hold, order, payment };
    event.apply(1, confirm).unwrap();
    assert_eq!(event.hold(4, 1, 1), Err(Rejection::PassSpent { left: 0 }));
    event.now_ms += 10 * MINUTE_MS;
    assert_eq!(event.hold(5, 1, 1), Err(Rejection::PassExpired));
    assert_eq!(event.status(1), QueueState::Served);
}

#[test]
fn expired_hold_is_credited_to_a_valid_pass() {
    let mut event = TestEvent::new();
    let pass_ttl_ms = 60 * 60_000;
    let plan = Plan { pass_ttl_ms, ..plan() };
    event.apply(1, Command::OpenRoom(Box::new(plan))).unwrap();
    event.now_ms = LOBBY_MS;
    event.join(1).unwrap();
    event.now_ms = OPEN_MS;
    event.apply(0, Command::ExpireHolds).unwrap();
    event.admit(1);
    event.hold(1, 1, 4).unwrap();
    event.now_ms += 30 * MINUTE_MS;
    event.hold(2, 1, 4).unwrap();
}

#[test]
fn visitor_belongs_to_one_partner_at_level_1() {
    let mut event = TestEvent::at_level(onsale_core::bounds::FIRST_LEVEL);
    event.apply(1, Command::OpenRoom(Box::new(plan()))).unwrap();
    event.now_ms = LOBBY_MS;
    (1..=3).for_each(|visitor| event.join(visitor).unwrap());
    let visitor = VisitorId(1);
    let join = Command::JoinRoom { visitor, class: 0, party: 1 };
    let result = event.apply(2, join);
    assert_eq!(result, Err(Rejection::VisitorOfAnotherPartner));
    let result = event.apply(2, Command::LeaveRoom { visitor });
    assert_eq!(result, Err(Rejection::VisitorOfAnotherPartner));
}

#[test]
fn visitor_cannot_hold_after_removal() {
    let mut event = TestEvent::with_room();
    event.now_ms = LOBBY_MS;
    (1..=3).for_each(|visitor| event.join(visitor).unwrap());
    let visitor = VisitorId(1);
    event.now_ms = OPEN_MS;
    event.apply(0, Command::ExpireHolds).unwrap();
    event.admit(3);
    let reason = 12;
    let remove = Command::RemoveVisitor { visitor, partner: None, reason };
    event.apply(0, remove).unwrap();
    let removed = Rejection::VisitorRemoved { reason };
    assert_eq!(event.hold(1, 1, 1), Err(removed));
    assert_eq!(event.join(1), Err(removed));
    let visitor = VisitorId(9);
    let unknown = event.apply(1, Command::LeaveRoom { visitor });
    assert_eq!(unknown, Err(Rejection::UnknownVisitor));
}

/// Visitors with the same ID at different partners join, buy, leave and are removed independently.
#[test]
fn visitor_ids_are_scoped_to_their_partner() {
    let mut event = TestEvent::new();
    event.apply(1, Command::OpenRoom(Box::new(plan()))).unwrap();
    event.now_ms = LOBBY_MS;
    let visitor = VisitorId(1);
    let join = Command::JoinRoom { visitor, class: 0, party: 1 };
    for partner in [1, 2, 3, 2] {
        event.apply(partner, join.clone()).unwrap();
    }
    let number_and_partner = |event: &TestEvent, partner| {
        let room = event.sale.room().unwrap();
        let status = room.status(visitor, PartnerId(partner));
        status.map(|status| (status.number, status.partner.0))
    };
    assert_eq!(number_and_partner(&event, 2), Some((1, 2)));
    assert_eq!(number_and_partner(&event, 4), None);
    event.apply(3, Command::LeaveRoom { visitor }).unwrap();
    event.now_ms = OPEN_MS;
    event.apply(0, Command::ExpireHolds).unwrap();
    event.admit(2);
    event.hold(1, 1, 4).unwrap();
    assert_eq!(event.hold(2, 1, 1), Err(Rejection::PassSpent { left: 0 }));
    event.hold_by(2, 3, 1, 4).unwrap();
    let remove = |partner: Option<u32>| Command::RemoveVisitor { visitor, partner: partner.map(PartnerId), reason: 5 };
    let ambiguous = event.apply(0, remove(None));
    assert_eq!(ambiguous, Err(Rejection::SeveralVisitors));
    let result = event.apply(0, remove(Some(4)));
    assert_eq!(result, Err(Rejection::UnknownVisitor));
    event.apply(0, remove(Some(2))).unwrap();
    let removed = Rejection::VisitorRemoved { reason: 5 };
    assert_eq!(event.apply(2, join.clone()), Err(removed));
    event.apply(1, join).unwrap();
    assert_eq!(number_and_partner(&event, 1), Some((0, 1)));
}

/// With `shared_buyers`, an ID has one position in the queue across all partners.
#[test]
fn shared_buyer_id_is_one_visitor() {
    let mut event = TestEvent::new();
    let rules = SaleRules { shared_buyers: true, ..SaleRules::default() };
    event.apply(1, Command::SetRules(Box::new(rules))).unwrap();
    event.apply(1, Command::OpenRoom(Box::new(plan()))).unwrap();
    event.now_ms = LOBBY_MS;
    event.join(1).unwrap();
    let join = Command::JoinRoom { visitor: VisitorId(1), class: 0, party: 1 };
    let result = event.apply(2, join);
    assert_eq!(result, Err(Rejection::VisitorOfAnotherPartner));
}

#[test]
fn room_is_created_rescheduled_paused_and_closed_with_its_sale() {
    let mut event = TestEvent::new();
    assert_eq!(event.join(1), Err(Rejection::NoRoom));
    let past = Plan { lobby_at_ms: 0, open_at_ms: 1, ..plan() };
    let past = event.apply(1, Command::OpenRoom(Box::new(past)));
    assert_eq!(past, Err(Rejection::RoomPlanInvalid));
    event.apply(1, Command::OpenRoom(Box::new(plan()))).unwrap();
    let again = event.apply(1, Command::OpenRoom(Box::new(plan())));
    assert_eq!(again, Err(Rejection::RoomExists));
    let later = OPEN_MS + MINUTE_MS;
    let (lobby_at_ms, open_at_ms) = (LOBBY_MS, later);
    let reschedule = Command::MoveRoom { lobby_at_ms, open_at_ms };
    event.apply(1, reschedule).unwrap();
    event.now_ms = LOBBY_MS;
    (1..=3).for_each(|visitor| event.join(visitor).unwrap());
    event.now_ms = later;
    event.apply(0, Command::ExpireHolds).unwrap();
    let set = |is_paused, is_closed| {
        Command::SetRoom(SetRoom {
            is_paused,
            is_closed,
            ceilings: AdmissionLimits { per_minute: Some(60), ..AdmissionLimits::default() },
            weights: &[5],
        })
    };
    event.apply(1, set(true, true)).unwrap();
    assert_eq!(event.join(8), Err(Rejection::RoomClosed));
    assert_eq!(event.join(1), Ok(()), "the visitor has joined already");
    event.admit(1);
    assert_eq!(event.sale.room().unwrap().visitor_counts().released, 0);
    event.apply(1, set(false, false)).unwrap();
    let ceilings = event.sale.room().unwrap().plan().ceilings;
    assert_eq!(ceilings.per_minute, Some(60));
    event.admit(1);
    assert_eq!(event.sale.room().unwrap().visitor_counts().released, 1);
    event.apply(1, Command::CloseSale).unwrap();
    let phase = Phase::Closed;
    assert_eq!(event.join(9), Err(Rejection::NotOnSale { phase }));
    let result = event.apply(0, Command::ReleaseVisitors { up_to: 3 });
    assert_eq!(result, Err(Rejection::NotOnSale { phase }));
    assert_eq!(event.sale.room().unwrap().visitor_counts().waiting, 2);
}

#[test]
fn a_beacon_opens_the_sale() {
    let mut event = TestEvent::new();
    let waits_for_beacon = true;
    let plan = Plan { waits_for_beacon, ..plan() };
    event.apply(1, Command::OpenRoom(Box::new(plan))).unwrap();
    event.now_ms = LOBBY_MS;
    (1..=3).for_each(|visitor| event.join(visitor).unwrap());
    let beacon = Command::SetBeacon { beacon: [4; 32] };
    let early = event.apply(1, beacon.clone());
    assert_eq!(early, Err(Rejection::NoBeaconAwaited));
    event.now_ms = OPEN_MS;
    event.apply(0, Command::ExpireHolds).unwrap();
    assert_eq!(event.sale.phase(), Phase::Announced);
    assert_eq!(event.status(1), QueueState::Lobby);
    event.apply(1, beacon).unwrap();
    assert_eq!(event.sale.phase(), Phase::Open);
    assert!(matches!(event.status(1), QueueState::Waiting { .. }));
}

#[test]
fn seats_released_after_a_sell_out_go_to_the_first_party_that_fits() {
    let mut event = TestEvent::with_room();
    event.now_ms = LOBBY_MS;
    (1..=26).for_each(|visitor| event.join(visitor).unwrap());
    let left = 4;
    assert_eq!(event.join_with(27, 5), Err(Rejection::PassSpent { left }));
    event.now_ms = OPEN_MS;
    event.apply(0, Command::ExpireHolds).unwrap();
    event.admit(26);
    // These holds take all 100 tickets.
    for visitor in 1..=26 {
        let quantity = if visitor <= 24 { 4 } else { 2 };
        event.hold(visitor, visitor, quantity).unwrap();
    }
    for (visitor, party) in [(30, 4), (31, 2), (32, 1)] {
        event.join_with(visitor, party).unwrap();
    }
    event.admit(29);
    assert_eq!(event.sale.room().unwrap().visitor_counts().released, 26);
    let hold = HoldId(26);
    event.apply(1, Command::ReleaseHold { hold }).unwrap();
    event.admit(27);
    // Visitor 30's party of four does not fit the two free tickets. It is skipped, but stays first in line.
    let place = match event.status(30) {
        QueueState::Waiting { ahead, passed_with, .. } => Some((ahead, passed_with)),
        _ => None,
    };
    assert_eq!(place, Some((0, Some(2))), "skipped with 2 left");
    event.hold(31, 31, 2).unwrap();
    // With no tickets left, no party is admitted or marked as skipped.
    event.admit(28);
    let passed_with = None;
    assert!(matches!(event.status(32), QueueState::Waiting { passed_with: found, .. } if found == passed_with));
    let hold = HoldId(1);
    event.apply(1, Command::ReleaseHold { hold }).unwrap();
    event.admit(28);
    assert!(matches!(event.status(30), QueueState::Admitted { .. }));
    event.hold(30, 30, 4).unwrap();
}

#[test]
fn changed_hold_needs_the_pass_only_for_additional_tickets() {
    let mut event = TestEvent::with_room();
    event.now_ms = OPEN_MS;
    event.join(1).unwrap();
    event.admit(1);
    event.hold(1, 1, 2).unwrap();
    for (minutes, quantity, expected) in [
        (0, 4, Ok(())),
        (0, 3, Ok(())),
        (0, 5, Err(Rejection::PassSpent { left: 1 })),
        (11, 3, Ok(())),
        (11, 4, Err(Rejection::PassExpired)),
    ] {
        event.now_ms = OPEN_MS + minutes * MINUTE_MS;
        let change = onsale_domain::holds::ChangeHold {
            hold: HoldId(1),
            lines: &[HoldLine::General { section: 0, quantity }],
            seats: &[],
            sections: &[],
            options: None,
            by_post: false,
        };
        assert_eq!(event.apply(1, Command::ChangeHold(change)), expected);
    }
}
