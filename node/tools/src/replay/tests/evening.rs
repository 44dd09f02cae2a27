//! Writes the log of a seeded night. Its people react to their answers, so the same seed under other terms is what
//! really would have happened.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::fmt::Write as _;
use std::sync::Arc;

use actors::codec::command::Scratch;
use actors::codec::{record, rules, venue};
use bytes::Bytes;
use cluster::machine::Committed;
use cluster::map::{SaleEntry, SaleState};
use domain::command::{CategoryChoice, Command, HoldLine, PaymentReference, PlaceHold, Request};
use domain::ids::*;
use domain::outcome::Outcome;
use domain::price::Word;
use domain::rules::SaleRules;
use domain::waiting_room::pace::{Ceilings, Look, Pace};
use domain::waiting_room::shuffle::Seed;
use domain::waiting_room::{LaneRules, Plan};
use domain::{ChargeName, PriceList, Sale, Stage};
use onsale_api::price_list;
use onsale_backup::Item;
use prost::Message as _;
use proto::log::v1 as pb;
use proto::log::v1::part::Body;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::replay::source::{self, Source};
use crate::replay::witness::Witness;

const LOBBY_AT_MS: u64 = 1_800_000_000_000;
const OPEN_AT_MS: u64 = LOBBY_AT_MS + 60_000;
const PASS_LIFE_MS: u32 = 300_000;
const PASS_TICKETS: u16 = 4;
pub const EVENT: u64 = 7;
const GROUP: u32 = 1;
pub const NAME: &str = "<script>alert(1)</script> \u{1b}[2J& friends";
pub const SHOP: &str = "Corner \"<b>\" shop";
/// Every key of a buyer begins so.
pub const BUYER: u128 = 0xb0b0_cafe << 96;

#[derive(Clone, Copy)]
pub struct Terms {
    pub seed: u64,
    pub seats: u32,
    /// The pace of a waiting room.
    pub per_minute: Option<u32>,
    pub hold_ttl_s: u32,
    /// Of all seats, in euros. With one, every other buyer pays through a provider.
    pub price: Option<u32>,
}

#[derive(Clone, Copy)]
struct Fan {
    shop: u16,
    party: u8,
    /// `None`: stays away.
    choosing_ms: Option<u64>,
    /// Tries the first seats of this section before the best available.
    fancies: Option<u16>,
    paying_ms: u64,
    /// Of 100: below 6 gives the hold up, below 16 vanishes, below 20 cancels the order later.
    whim: u32,
    holds: u8,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Act {
    Join(usize),
    Ask(usize),
    Check(usize),
    Money(usize),
    Cancel(usize),
    Look,
}

pub struct Evening {
    terms: Terms,
    pub sale: Sale,
    pub entries: Vec<Committed>,
    /// Requests that were refused without an entry.
    pub untraced: u64,
    now_ms: u64,
    fans: Vec<Fan>,
    agenda: BinaryHeap<Reverse<(u64, Act)>>,
    pace: Pace,
    /// The fans in the sequence of joining, and when each was let in.
    joined: Vec<usize>,
    admitted_ms: BTreeMap<usize, u64>,
    used: Vec<u64>,
    uses: (u64, u64),
}

pub fn price_file(seats: u32, euros: u32) -> String {
    let mut text = "currency = \"EUR\"\n[[type]]\nid = \"adult\"\n[prices]\n".to_owned();
    for category in &house(seats).seat_map.categories {
        writeln!(text, "{:?} = {euros}", category.name).unwrap();
    }
    text
}

fn house(seats: u32) -> plan::Imported {
    let hall = crate::load::venue::plan("Hall", seats / 100, 100);
    plan::read(&hall, &plan::Options::default()).unwrap()
}

impl Evening {
    pub fn pass(terms: Terms) -> Evening {
        let mut evening = Evening::prepare(terms);
        while let Some(Reverse((at_ms, act))) = evening.agenda.pop() {
            evening.now_ms = at_ms;
            match act {
                Act::Join(fan) => evening.join(fan),
                Act::Ask(fan) => evening.ask(fan),
                Act::Check(fan) => evening.check_out(fan),
                Act::Money(fan) => evening.money(fan),
                Act::Cancel(fan) => {
                    let order = OrderId(evening.id(fan));
                    evening.say(fan, Command::CancelOrder { order });
                }
                Act::Look => evening.look(),
            }
        }
        evening
    }

    fn prepare(terms: Terms) -> Evening {
        let house = house(terms.seats);
        let rules = SaleRules {
            hold_ttl_ms: terms.hold_ttl_s * 1000,
            ..SaleRules::default()
        };
        let ceilings = Ceilings {
            per_minute: terms.per_minute,
            ..Ceilings::default()
        };
        let mut evening = Evening {
            terms,
            sale: Sale::new(&house.venue, rules.clone(), terms.seed).unwrap(),
            entries: Vec::new(),
            untraced: 0,
            now_ms: LOBBY_AT_MS,
            fans: Vec::new(),
            agenda: BinaryHeap::from([Reverse((OPEN_AT_MS, Act::Look))]),
            pace: Pace::new(ceilings),
            joined: Vec::new(),
            admitted_ms: BTreeMap::new(),
            used: Vec::new(),
            uses: (0, 0),
        };
        let create = Body::CreateSale(pb::CreateSale {
            layout: plan::layout_bytes(&house.seat_map).unwrap().1,
            venue: Some(venue::to_proto(&house.venue)),
            rules: Some(rules::to_proto(&rules)),
            hash_seed: terms.seed,
        });
        evening.write(EVENT + 1, create.clone());
        evening.write(EVENT, create);
        evening.write(0, Body::RaiseLevel(cluster::level::write(2).unwrap()));
        evening.sale.raise_level(2);
        if let Some(euros) = terms.price {
            let source = price_file(terms.seats, euros);
            let written = price_list::read(&source).unwrap();
            let list = price_list::for_event(&written, &house.seat_map, 0).unwrap();
            evening.order(Command::SetPrices(Arc::new(PriceList { list, source })));
        }
        if terms.per_minute.is_some() {
            evening.order(Command::OpenRoom(Box::new(Plan {
                lobby_at_ms: LOBBY_AT_MS,
                open_at_ms: OPEN_AT_MS,
                seed: Seed([terms.seed as u8; 32]),
                waits_for_beacon: false,
                pass_life_ms: PASS_LIFE_MS,
                pass_tickets: PASS_TICKETS,
                ceilings,
                lanes: vec![LaneRules {
                    channel: None,
                    class: None,
                    weight: 1,
                }],
            })));
        } else {
            evening.now_ms = OPEN_AT_MS;
            evening.order(Command::OpenSale);
        }
        evening.draw_fans(house.venue.sections.len() as u16);
        evening
    }

    fn draw_fans(&mut self, sections: u16) {
        let mut rng = StdRng::seed_from_u64(self.terms.seed);
        for number in 0..self.terms.seats as usize * 2 {
            self.fans.push(Fan {
                shop: 1 + u16::from(rng.random_bool(0.3)),
                party: rng.random_range(1..=PASS_TICKETS as u8),
                choosing_ms: Some(rng.random_range(2_000..40_000)).filter(|_| rng.random_bool(0.9)),
                fancies: Some(rng.random_range(0..sections)).filter(|_| rng.random_bool(0.15)),
                paying_ms: rng.random_range(5_000..140_000),
                whim: rng.random_range(0..100),
                holds: 0,
            });
            // Whole tenths of a second, so that many commands share their time.
            let comes_ms = rng.random_range(0..6_000) * 100;
            self.agenda.push(Reverse(match self.terms.per_minute {
                Some(_) => (LOBBY_AT_MS + comes_ms / 8, Act::Join(number)),
                None => (OPEN_AT_MS + comes_ms, Act::Ask(number)),
            }));
        }
    }

    fn later(&mut self, after_ms: u64, act: Act) {
        self.agenda.push(Reverse((self.now_ms + after_ms, act)));
    }

    /// Returns the id of a fan's present hold, and of its order.
    fn id(&self, fan: usize) -> u128 {
        (fan as u128 + 1) << 8 | u128::from(self.fans[fan].holds)
    }

    fn join(&mut self, fan: usize) {
        let join = Command::JoinRoom {
            visitor: VisitorId(BUYER + fan as u128),
            class: 0,
            party: self.fans[fan].party,
        };
        self.joined.push(fan);
        self.say(fan, join);
    }

    fn ask(&mut self, number: usize) {
        self.fans[number].holds += 1;
        let fan = self.fans[number];
        let quantity = u16::from(fan.party);
        let chosen = (0..u32::from(quantity)).filter_map(|seat| {
            let section = fan.fancies?;
            Some(SeatRef { section, seat })
        });
        let chosen: Vec<SeatRef> = chosen.collect();
        let best = HoldLine::BestAvailable {
            quantity,
            category: CategoryChoice::Any,
            section_count: 0,
            accessible: false,
            split: true,
        };
        let tries = [
            (HoldLine::Seats { count: quantity }, &chosen[..]),
            (best, &[]),
        ];
        for (line, seats) in tries.into_iter().skip(usize::from(chosen.is_empty())) {
            let ask = Command::PlaceHold(PlaceHold {
                hold: HoldId(self.id(number)),
                buyer: BuyerId(BUYER + number as u128),
                ttl_ms: 0,
                lines: &[line],
                seats,
                sections: &[],
                token: None,
                wishes: None,
            });
            if self.say(number, ask) {
                self.used.extend(self.admitted_ms.get(&number));
                self.uses = (self.uses.0 + 1, self.uses.1 + u64::from(quantity));
                return self.later(fan.paying_ms, Act::Check(number));
            }
        }
    }

    fn check_out(&mut self, number: usize) {
        let (fan, id) = (self.fans[number], self.id(number));
        let (hold, order) = (HoldId(id), OrderId(id));
        let uses_provider = self.terms.price.is_some() && number.is_multiple_of(2);
        let command = match fan.whim {
            0..6 => Command::ReleaseHold { hold },
            6..16 => return,
            _ if uses_provider => Command::StartPayment {
                hold,
                order,
                provider: Word::new("sandbox").unwrap(),
            },
            _ => Command::ConfirmHold {
                hold,
                order,
                payment: PaymentReference::default(),
            },
        };
        let is_done = self.say(number, command);
        if is_done && uses_provider && fan.whim >= 16 {
            self.later(3_000, Act::Money(number));
        }
        if is_done && (16..20).contains(&fan.whim) {
            self.later(60_000, Act::Cancel(number));
        }
        if !is_done && fan.holds == 1 && fan.whim >= 80 {
            self.fans[number].paying_ms = 5_000;
            self.later(4_000, Act::Ask(number));
        }
    }

    /// The provider's news come twice. A payment whose hold has lapsed is closed, unless the buyer was quicker.
    fn money(&mut self, fan: usize) {
        let order = OrderId(self.id(fan));
        self.order(Command::ExpireHolds);
        let payment = self.sale.payment(order).unwrap().clone();
        let provider = payment.provider;
        if payment.stage == Stage::Over && fan.is_multiple_of(4) {
            return self.order(Command::ClosePayment { order, provider });
        }
        let charge = Command::RecordCharge {
            order,
            charge: Box::new(ChargeName {
                provider,
                reference: PaymentReference::new(b"ch_1").unwrap(),
            }),
            money: payment.money,
            is_open: false,
        };
        self.order(charge.clone());
        self.order(charge);
    }

    /// Does what a leader does: sweeps, and lets visitors in.
    fn look(&mut self) {
        if (self.sale.next_deadline_ms()).is_some_and(|due_ms| due_ms <= self.now_ms) {
            self.order(Command::ExpireHolds);
        }
        let free = self.sale.counts().free;
        let mut goes_on = !self.agenda.is_empty() || self.sale.counts().holds > 0;
        if let Some(room) = self.sale.room() {
            let (census, finds_enough) = (room.census(), room.may_let_in(free));
            goes_on |= finds_enough && census.waiting > 0;
            let up_to = self.pace.look(&Look {
                at_ms: self.now_ms,
                waiting: census.waiting,
                released: census.released,
                at_the_desk: census.at_the_desk,
                used: &std::mem::take(&mut self.used),
                uses: self.uses.0,
                tickets: self.uses.1,
                free: if finds_enough { free.into() } else { 0 },
                busy: 50,
                hold_p99_ms: 20,
                pass_life_ms: PASS_LIFE_MS,
                pass_tickets: PASS_TICKETS,
                let_in_lately: room.let_in_lately(self.now_ms),
            });
            if up_to > census.released {
                self.order(Command::ReleaseVisitors { up_to });
                self.welcome(census.released as usize);
            }
        }
        if goes_on {
            self.later(250, Act::Look);
        }
    }

    fn welcome(&mut self, first: usize) {
        let released = self.sale.room().unwrap().released()[first..].to_vec();
        for number in released {
            let fan = self.joined[number as usize];
            self.admitted_ms.insert(fan, self.now_ms);
            if let Some(choosing_ms) = self.fans[fan].choosing_ms {
                self.later(choosing_ms, Act::Ask(fan));
            }
        }
    }

    fn order(&mut self, command: Command<'_>) {
        assert!(self.send(0, command));
    }

    fn say(&mut self, fan: usize, command: Command<'_>) -> bool {
        self.send(self.fans[fan].shop, command)
    }

    /// Returns whether it was done. Some of the shops' calls reach the log twice.
    fn send(&mut self, shop: u16, command: Command<'_>) -> bool {
        let number = self.entries.len();
        let request = Request {
            partner: PartnerId(shop.into()),
            channel: ChannelId(shop),
            key: IdempotencyKey(u128::from(self.now_ms) << 80 | number as u128),
            hash: 0,
            command,
        };
        let (mut bytes, mut scratch) = (Vec::new(), Scratch::default());
        record::encode(&request, &mut bytes).unwrap();
        let request = record::decode(&bytes, &mut scratch).unwrap();
        if self.sale.free_to_admit() == 0 && self.sale.hopeless(&request, self.now_ms).is_some() {
            self.untraced += 1;
            return false;
        }
        let count = if shop > 0 && number.is_multiple_of(9) {
            2
        } else {
            1
        };
        let outcomes = (0..count).map(|_| self.sale.apply(self.now_ms, &request, &mut Vec::new()));
        let is_done = outcomes.fold(false, |_, outcome| matches!(outcome, Outcome::Done(_)));
        let records = bytes.repeat(count as usize).into();
        self.write(EVENT, Body::Commands(pb::Commands { count, records }));
        is_done
    }

    fn write(&mut self, sale_id: u64, body: Body) {
        let part = pb::Part {
            sale_id,
            at_ms: self.now_ms,
            body: Some(body),
            ..pb::Part::default()
        };
        self.entries.push(Committed {
            group: GROUP,
            term: 1,
            index: self.entries.len() as u64 + 1,
            payload: pb::Entry { parts: vec![part] }.encode_to_vec().into(),
        });
    }

    /// Returns the entries with the digests of a replica among them.
    pub fn items(&self) -> Vec<Item> {
        let (replica, mut items) = (Witness::start(GROUP).unwrap(), Vec::new());
        for entry in self.entries.iter().cloned() {
            let (index, written_ms) = (entry.index, 0);
            replica.deliver(entry.clone()).unwrap();
            items.push(Item::Entry { entry, written_ms });
            if index.is_multiple_of(256) || index == self.entries.len() as u64 {
                let digest = replica.digest().unwrap();
                items.push(Item::Digest { index, digest });
            }
        }
        items
    }

    pub fn source(&self) -> Source {
        source_of(self.items()).unwrap()
    }
}

/// A group's backup: the snapshot with which it begins, if any, and what follows.
pub type Shipped = (Option<Bytes>, Vec<Item>);

pub fn source_of(items: Vec<Item>) -> anyhow::Result<Source> {
    source_in(GROUP, &[(None, items)])
}

/// Reads the event from the backups of the groups from 1 on, of which the map names one.
pub fn source_in(group: u32, backup: &[Shipped]) -> anyhow::Result<Source> {
    let event = SaleEntry {
        sale_id: EVENT,
        group,
        name: NAME.to_owned(),
        venue: "Hall".to_owned(),
        organiser: String::new(),
        starts_at_ms: 0,
        details: Default::default(),
        test_mode: false,
        state: SaleState::Opened,
    };
    let (log, proof) = source::follow(&event, (0..=backup.len() as u32).collect(), |group| {
        let (snapshot, items) = backup[group as usize - 1].clone();
        Ok((snapshot, items.into_iter().map(Ok)))
    })?;
    let channels = [(1, "Web"), (2, SHOP)].map(|(id, name)| (id, vec![name.to_owned()]));
    Ok(Source {
        event,
        channels: channels.into(),
        log,
        proof,
    })
}
