//! Tests that snapshots round-trip in both formats, and that those of earlier releases stay readable.
//!
//! The log `level` selects the format: legacy `contents` at level 1, and `chapters` from level 2.

use std::sync::Arc;

use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{PartnerId, SeatRef, VisitorId};
use onsale_core::orders::PriceList;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::List;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan};
use onsale_domain::command::{Command, Request};
use onsale_map::level;
use proptest::prelude::*;
use prost::Message as _;

use super::*;

const START_MS: u64 = 1_795_000_000_000;

/// Two rows of six seats, and a standing area.
fn venue() -> Venue {
    let seat = |x, y| SeatPlan { x, y, category: 0, attributes: Attributes::default(), aisle_after: x == 2 };
    let row = |y| RowPlan { seats: (0..6).map(|x| seat(x, y)).collect() };
    Venue {
        sections: vec![
            SectionPlan::Seated { focal_x: 3, focal_y: -1, rows: vec![row(0), row(1)] },
            SectionPlan::General { capacity: 9, category: 1 },
        ],
    }
}

struct Fixture {
    sale: Sale,
    calls: u64,
}

impl Fixture {
    fn new() -> Fixture {
        let rules = SaleRules { test_mode: true, ..SaleRules::default() };
        Fixture { sale: Sale::new(&venue(), rules, 5, level::FIRST).expect("a venue"), calls: 0 }
    }

    /// Ignores the outcome: rejections are part of the snapshot too.
    fn apply(&mut self, command: Command<'_>) {
        self.calls += 1;
        let request = Request {
            partner: PartnerId(1 + self.calls as u32 % 2),
            channel: ChannelId(1),
            key: IdempotencyKey(u128::from(START_MS) << 80 | 7 << 76 | u128::from(self.calls)),
            hash: self.calls,
            command,
        };
        let at_ms = START_MS + self.calls * 1_000;
        self.sale.apply(at_ms, &request, &mut Vec::new());
    }

    fn hold(&mut self, hold: u128, section: u16, quantity: u16) {
        let lines = [match section {
            0 => HoldLine::BestAvailable {
                quantity,
                category: onsale_core::hold_request::CategoryChoice::Any,
                section_count: 0,
                accessible: false,
                split: true,
            },
            section => HoldLine::General { section, quantity },
        }];
        self.apply(Command::PlaceHold(PlaceHold {
            hold: HoldId(hold),
            buyer: BuyerId(hold % 3),
            ttl_ms: 0,
            lines: &lines,
            seats: &[],
            sections: &[],
            token: None,
            options: None,
        }));
    }

    /// Applies an arbitrary command. `kind` selects the command, and `number` its arguments.
    fn step(&mut self, kind: u8, number: u8) {
        let id = u128::from(number % 12);
        let seats = [SeatRef { section: 0, seat: u32::from(number % 12) }];
        let purpose = ["camera", "house seats"][usize::from(number % 2)];
        match kind % 15 {
            0..=2 => self.hold(id, u16::from(number / 128), 1 + u16::from(number % 3)),
            3 => self.apply(Command::ReleaseHold { hold: HoldId(id) }),
            4 | 5 => self.apply(Command::ConfirmHold {
                hold: HoldId(id),
                order: OrderId(id + 100),
                payment: PaymentReference::new(&[number; 3]).expect("short"),
            }),
            6 => self.apply(Command::CancelOrder { order: OrderId(id + 100) }),
            7 => self.apply(Command::BlockSeats { seats: &seats }),
            8 => self.apply(Command::UnblockSeats { seats: &seats }),
            9 => self.apply(Command::BlockSeatsFor { purpose, seats: &seats }),
            10 => self.apply(Command::UnblockPurpose { purpose }),
            13 => self.apply(Command::ReissueTicket { order: OrderId(id + 100), place: 0 }),
            14 => self.apply(Command::SetTicketSecret { secret: [number; 32] }),
            12 => {
                let list = List::plain(&[i64::from(number); 8]);
                let source = purpose.to_owned();
                self.apply(Command::SetPrices(Arc::new(PriceList { list, source })));
            }
            _ => self.apply(Command::SetNote { note: &"Doors at 18:30. ".repeat(usize::from(number % 3)) }),
        }
    }

    fn open_room(&mut self) {
        let lane = LaneRules { channel: None, class: None, weight: 1 };
        self.apply(Command::OpenRoom(Box::new(Plan {
            lobby_at_ms: START_MS,
            open_at_ms: START_MS + 6_000,
            seed: Seed([7; 32]),
            waits_for_beacon: false,
            pass_ttl_ms: 600_000,
            pass_tickets: 4,
            ceilings: AdmissionLimits::default(),
            lanes: vec![lane],
        })));
        for visitor in 1..=4 {
            self.apply(Command::JoinRoom { visitor: VisitorId(visitor), class: 0, party: 1 });
        }
        self.apply(Command::ReleaseVisitors { up_to: 2 });
    }
}

fn bytes(sale: &Sale, level: Level) -> Vec<u8> {
    write(&sale.export(), level).encode_to_vec()
}

fn restored(bytes: &[u8]) -> Sale {
    let snapshot = log::SaleSnapshot::decode(bytes).expect("a snapshot");
    read(snapshot.contents.as_ref(), &snapshot.chapters).expect("its own snapshot")
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn snapshots_round_trip(
        steps in proptest::collection::vec((any::<u8>(), any::<u8>()), 0..60),
        has_room in any::<bool>(),
    ) {
        let mut fixture = Fixture::new();
        if has_room {
            fixture.open_room()
        } else {
            fixture.apply(Command::OpenSale)
        }
        for (kind, number) in steps {
            fixture.step(kind, number);
        }
        // The legacy format drops notes and purposes, which a real sale cannot have at level 1.
        let first = write(&fixture.sale.export(), level::FIRST);
        let sale = restore(first.contents.as_ref().expect("contents")).expect("reads");
        prop_assert_eq!(&bytes(&sale, level::FIRST), &first.encode_to_vec());
        prop_assert_eq!(sale.export().legacy_hash(), fixture.sale.export().legacy_hash());

        fixture.sale.raise_level(level::HIGHEST);
        let written = bytes(&fixture.sale, level::HIGHEST);
        let sale = restored(&written);
        prop_assert_eq!(&bytes(&sale, level::HIGHEST), &written);
        prop_assert!(sale.export() == fixture.sale.export());
    }
}

/// Returns a sale that populates every field of the snapshot.
fn populated() -> Fixture {
    let mut fixture = Fixture::new();
    fixture.apply(Command::OpenSale);
    (1..=4).for_each(|hold| fixture.hold(hold, 0, 1));
    fixture.hold(5, 1, 2);
    fixture.hold(6, 0, 200);
    // Try to confirm holds 2 and 3, cancel the order of hold 3, release hold 1, and block seat 11.
    fixture.step(4, 2);
    fixture.step(4, 3);
    fixture.step(6, 3);
    fixture.step(3, 1);
    fixture.step(7, 11);
    fixture
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn check_golden(sale: &Sale, level: Level, golden: &str) {
    let written = hex(&bytes(sale, level));
    assert_eq!(written, golden.trim(), "the format of level {level} changed");
    let stored: Vec<u8> =
        (0..written.len() / 2).map(|at| u8::from_str_radix(&written[2 * at..2 * at + 2], 16).expect("hex")).collect();
    assert!(restored(&stored).export() == sale.export());
}

/// Old snapshots must stay readable. These are the bytes that the first release writes.
#[test]
fn golden_contents_of_the_first_release() {
    let golden = include_str!("golden/level_1.hex");
    check_golden(&populated().sale, level::FIRST, golden);
}

#[test]
fn golden_chapters_of_level_2() {
    let mut fixture = populated();
    fixture.sale.raise_level(2);
    // Block a seat for a purpose, and set a note.
    fixture.step(9, 10);
    fixture.step(11, 1);
    check_golden(&fixture.sale, 2, include_str!("golden/level_2.hex"));
}

#[test]
fn promo_codes_and_their_uses_are_restored() {
    use onsale_core::price::{PurchaseOptions, ShortString};
    use onsale_core::promo_codes::{Target, TargetKind};

    let (mut fixture, mut list) = (Fixture::new(), List::plain(&[10, 10]));
    list.types[0].audience.uses_per_code = Some(1);
    fixture.sale.raise_level(3);
    fixture.apply(Command::SetPrices(Arc::new(PriceList { list, source: String::new() })));
    let target = || Target::new(TargetKind::TicketType, "adult");
    let codes = [("a1".into(), "A-1".into())].into();
    fixture.apply(onsale_domain::command::Service::AddCodes { target: target(), codes }.into());
    fixture.apply(Command::OpenSale);
    fixture.apply(Command::PlaceHold(PlaceHold {
        hold: HoldId(1),
        buyer: BuyerId(1),
        ttl_ms: 0,
        lines: &[HoldLine::General { section: 1, quantity: 1 }],
        seats: &[],
        sections: &[],
        token: None,
        options: Some(&PurchaseOptions { codes: Vec::from_iter(ShortString::new("a1")), ..PurchaseOptions::default() }),
    }));
    let sale = restored(&bytes(&fixture.sale, 3));
    assert!(sale.export() == fixture.sale.export());
    assert_eq!(sale.code_uses(&target(), "A-1"), 1);
}

/// Dumps keep the first release's format at every level.
#[test]
fn dump_is_readable_when_a_confirmation_follows_a_release() {
    let mut fixture = Fixture::new();
    fixture.sale.raise_level(3);
    fixture.apply(Command::OpenSale);
    // Place two holds, release the first and confirm the second. The fixture alternates between two partners, and each
    // can end only its own hold.
    for (step, hold) in [(0, 1), (0, 2), (3, 1), (4, 2)] {
        fixture.step(step, hold);
    }
    let state = fixture.sale.export();
    assert_ne!(state.ended, state.legacy_ended_holds());
    let dumped = restore(&to_proto(&state)).expect("reads");
    assert_eq!(dumped.export().legacy_hash(), state.legacy_hash());
    assert!(restored(&bytes(&fixture.sale, 3)).export() == state);
}
