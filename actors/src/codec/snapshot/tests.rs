//! Snapshots of sales in both formats: what is written is read back to the same bytes, and the bytes of
//! the past stay readable.

use std::sync::Arc;

use cluster::level;
use domain::PriceList;
use domain::command::{Command, HoldLine, PaymentReference, PlaceHold, Request};
use domain::ids::{PartnerId, SeatRef, VisitorId};
use domain::price::List;
use domain::rules::SaleRules;
use domain::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use domain::waiting_room::pace::Ceilings;
use domain::waiting_room::shuffle::Seed;
use domain::waiting_room::{LaneRules, Plan};
use proptest::prelude::*;
use prost::Message as _;

use super::*;

const START_MS: u64 = 1_795_000_000_000;

/// Two rows of six seats, and room to stand.
fn venue() -> Venue {
    let seat = |x, y| SeatPlan {
        x,
        y,
        category: 0,
        attributes: Attributes::default(),
        aisle_after: x == 2,
    };
    let row = |y| RowPlan {
        seats: (0..6).map(|x| seat(x, y)).collect(),
    };
    Venue {
        sections: vec![
            SectionPlan::Seated {
                focal_x: 3,
                focal_y: -1,
                rows: vec![row(0), row(1)],
            },
            SectionPlan::General {
                capacity: 9,
                category: 1,
            },
        ],
    }
}

struct Clerk {
    sale: Sale,
    asked: u64,
}

impl Clerk {
    fn new() -> Clerk {
        let rules = SaleRules {
            test_mode: true,
            ..SaleRules::default()
        };
        Clerk {
            sale: Sale::new(&venue(), rules, 5).expect("a venue"),
            asked: 0,
        }
    }

    /// Rejections are remembered too.
    fn ask(&mut self, command: Command<'_>) {
        self.asked += 1;
        let request = Request {
            partner: PartnerId(1 + self.asked as u32 % 2),
            channel: ChannelId(1),
            key: IdempotencyKey(u128::from(START_MS) << 80 | 7 << 76 | u128::from(self.asked)),
            hash: self.asked,
            command,
        };
        let at_ms = START_MS + self.asked * 1_000;
        self.sale.apply(at_ms, &request, &mut Vec::new());
    }

    fn hold(&mut self, hold: u128, section: u16, quantity: u16) {
        let lines = [match section {
            0 => HoldLine::BestAvailable {
                quantity,
                category: domain::command::CategoryChoice::Any,
                section_count: 0,
                accessible: false,
                split: true,
            },
            section => HoldLine::General { section, quantity },
        }];
        self.ask(Command::PlaceHold(PlaceHold {
            hold: HoldId(hold),
            buyer: BuyerId(hold % 3),
            ttl_ms: 0,
            lines: &lines,
            seats: &[],
            sections: &[],
            token: None,
            wishes: None,
        }));
    }

    /// One of all that a sale can be asked, chosen by two numbers.
    fn step(&mut self, what: u8, number: u8) {
        let id = u128::from(number % 12);
        let seats = [SeatRef {
            section: 0,
            seat: u32::from(number % 12),
        }];
        let purpose = ["camera", "house seats"][usize::from(number % 2)];
        match what % 15 {
            0..=2 => self.hold(id, u16::from(number / 128), 1 + u16::from(number % 3)),
            3 => self.ask(Command::ReleaseHold { hold: HoldId(id) }),
            4 | 5 => self.ask(Command::ConfirmHold {
                hold: HoldId(id),
                order: OrderId(id + 100),
                payment: PaymentReference::new(&[number; 3]).expect("short"),
            }),
            6 => self.ask(Command::CancelOrder {
                order: OrderId(id + 100),
            }),
            7 => self.ask(Command::BlockSeats { seats: &seats }),
            8 => self.ask(Command::UnblockSeats { seats: &seats }),
            9 => self.ask(Command::BlockSeatsFor {
                purpose,
                seats: &seats,
            }),
            10 => self.ask(Command::UnblockPurpose { purpose }),
            13 => self.ask(Command::ReissueTicket {
                order: OrderId(id + 100),
                place: 0,
            }),
            14 => self.ask(Command::SetTicketSecret {
                secret: [number; 32],
            }),
            12 => {
                let list = List::plain(&[i64::from(number); 8]);
                let source = purpose.to_owned();
                self.ask(Command::SetPrices(Arc::new(PriceList { list, source })));
            }
            _ => self.ask(Command::SetNote {
                note: &"Doors at 18:30. ".repeat(usize::from(number % 3)),
            }),
        }
    }

    fn room(&mut self) {
        let lane = LaneRules {
            channel: None,
            class: None,
            weight: 1,
        };
        self.ask(Command::OpenRoom(Box::new(Plan {
            lobby_at_ms: START_MS,
            open_at_ms: START_MS + 6_000,
            seed: Seed([7; 32]),
            waits_for_beacon: false,
            pass_life_ms: 600_000,
            pass_tickets: 4,
            ceilings: Ceilings::default(),
            lanes: vec![lane],
        })));
        for visitor in 1..=4 {
            self.ask(Command::JoinRoom {
                visitor: VisitorId(visitor),
                class: 0,
                party: 1,
            });
        }
        self.ask(Command::ReleaseVisitors { up_to: 2 });
    }
}

fn bytes(sale: &Sale, level: Level) -> Vec<u8> {
    write(&sale.export(), level).encode_to_vec()
}

fn again(bytes: &[u8]) -> Sale {
    let snapshot = log::SaleSnapshot::decode(bytes).expect("a snapshot");
    read(snapshot.contents.as_ref(), &snapshot.chapters).expect("its own snapshot")
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn what_is_written_is_read_back_to_the_same_bytes(
        steps in proptest::collection::vec((any::<u8>(), any::<u8>()), 0..60),
        has_room in any::<bool>(),
    ) {
        let mut clerk = Clerk::new();
        match has_room {
            true => clerk.room(),
            false => clerk.ask(Command::OpenSale),
        }
        for (what, number) in steps {
            clerk.step(what, number);
        }
        // The first release knows neither notes nor purposes, and nothing gives a sale any at level 1.
        let first = write(&clerk.sale.export(), level::FIRST);
        let sale = restore(first.contents.as_ref().expect("contents")).expect("reads");
        prop_assert_eq!(&bytes(&sale, level::FIRST), &first.encode_to_vec());
        prop_assert_eq!(sale.export().released_hash(), clerk.sale.export().released_hash());

        clerk.sale.raise_level(level::HIGHEST);
        let written = bytes(&clerk.sale, level::HIGHEST);
        let sale = again(&written);
        prop_assert_eq!(&bytes(&sale, level::HIGHEST), &written);
        prop_assert!(sale.export() == clerk.sale.export());
    }
}

/// A sale in which each field has something to say.
fn eventful() -> Clerk {
    let mut clerk = Clerk::new();
    clerk.ask(Command::OpenSale);
    (1..=4).for_each(|hold| clerk.hold(hold, 0, 1));
    clerk.hold(5, 1, 2);
    clerk.hold(6, 0, 200);
    clerk.step(4, 2);
    clerk.step(4, 3);
    clerk.step(6, 3);
    clerk.step(3, 1);
    clerk.step(7, 11);
    clerk
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn check_golden(sale: &Sale, level: Level, golden: &str) {
    let written = hex(&bytes(sale, level));
    assert_eq!(written, golden.trim(), "level {level} is written otherwise");
    let past: Vec<u8> = (0..written.len() / 2)
        .map(|at| u8::from_str_radix(&written[2 * at..2 * at + 2], 16).expect("hex"))
        .collect();
    assert!(again(&past).export() == sale.export());
}

/// Snapshots are readable for ever: these bytes are as the first release writes them.
#[test]
fn golden_contents_of_the_first_release() {
    let golden = include_str!("golden/level_1.hex");
    check_golden(&eventful().sale, level::FIRST, golden);
}

#[test]
fn golden_chapters_of_level_2() {
    let mut clerk = eventful();
    clerk.sale.raise_level(2);
    clerk.step(9, 10);
    clerk.step(11, 1);
    check_golden(&clerk.sale, 2, include_str!("golden/level_2.hex"));
}

#[test]
fn promo_codes_and_their_uses_are_restored() {
    use domain::price::{PurchaseOptions, Word};
    use domain::promo_codes::{Target, TargetKind};

    let (mut clerk, mut list) = (Clerk::new(), List::plain(&[10, 10]));
    list.types[0].who.uses_per_code = Some(1);
    clerk.sale.raise_level(3);
    clerk.ask(Command::SetPrices(Arc::new(PriceList {
        list,
        source: String::new(),
    })));
    let target = || Target::new(TargetKind::TicketType, "adult");
    let codes = [("a1".into(), "A-1".into())].into();
    clerk.ask(
        domain::command::Service::AddCodes {
            target: target(),
            codes,
        }
        .into(),
    );
    clerk.ask(Command::OpenSale);
    clerk.ask(Command::PlaceHold(PlaceHold {
        hold: HoldId(1),
        buyer: BuyerId(1),
        ttl_ms: 0,
        lines: &[HoldLine::General {
            section: 1,
            quantity: 1,
        }],
        seats: &[],
        sections: &[],
        token: None,
        wishes: Some(&PurchaseOptions {
            codes: Vec::from_iter(Word::new("a1")),
            ..PurchaseOptions::default()
        }),
    }));
    let sale = again(&bytes(&clerk.sale, 3));
    assert!(sale.export() == clerk.sale.export());
    assert_eq!(sale.code_uses(&target(), "A-1"), 1);
}

/// Dumps keep the first release's format at every level.
#[test]
fn dump_is_readable_when_a_confirmation_follows_a_release() {
    let mut clerk = Clerk::new();
    clerk.sale.raise_level(3);
    clerk.ask(Command::OpenSale);
    // The clerk alternates between two partners, and each can end only its own hold.
    for (step, hold) in [(0, 1), (0, 2), (3, 1), (4, 2)] {
        clerk.step(step, hold);
    }
    let state = clerk.sale.export();
    assert_ne!(state.ended, state.released_endings());
    let dumped = restore(&to_proto(&state)).expect("reads");
    assert_eq!(dumped.export().released_hash(), state.released_hash());
    assert!(again(&bytes(&clerk.sale, 3)).export() == state);
}
