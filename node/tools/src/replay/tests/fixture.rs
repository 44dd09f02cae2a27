//! Generates the log of a sale from a seed. The simulated fans react to their responses, so the same seed with other
//! parameters shows what would really have happened.
//!
//! With a waiting room, `AdmissionPacer` decides how many visitors to admit (*release*), as on a real leader.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::fmt::Write as _;
use std::sync::Arc;

use bytes::Bytes;
use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::{record, rules, venue};
use onsale_api::price_list;
use onsale_backup::Item;
use onsale_cluster::machine::Committed;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::*;
use onsale_core::orders::{ChargeName, PriceList, Stage};
use onsale_core::outcome::Outcome;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_core::rules::SaleRules;
use onsale_core::waiting_room::pace::{AdmissionLimits, AdmissionPacer, LoadSample};
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};
use onsale_log::v1 as pb;
use onsale_log::v1::part::Body;
use onsale_map::{SaleEntry, SaleState};
use prost::Message as _;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::replay::shadow_replica::ShadowReplica;
use crate::replay::source::{self, Source};

const LOBBY_AT_MS: u64 = 1_800_000_000_000;
const OPEN_AT_MS: u64 = LOBBY_AT_MS + 60_000;
const PASS_TTL_MS: u32 = 300_000;
const PASS_TICKETS: u16 = 4;
pub const EVENT: u64 = 7;
const GROUP: u32 = 1;
pub const NAME: &str = "<script>alert(1)</script> \u{1b}[2J& friends";
pub const SHOP: &str = "Corner \"<b>\" shop";
/// The prefix of every buyer ID.
pub const BUYER: u128 = 0xb0b0_cafe << 96;

#[derive(Clone, Copy)]
pub struct Params {
    pub seed: u64,
    pub seats: u32,
    /// The admission rate, or `None` for a sale without a waiting room.
    pub per_minute: Option<u32>,
    pub hold_ttl_s: u32,
    /// The price of every seat in euros. If it is set, every second buyer pays through a provider.
    pub price: Option<u32>,
}

#[derive(Clone, Copy)]
struct Fan {
    shop: u16,
    party: u8,
    /// The time from admission to the first request, or `None` for a no-show.
    choosing_ms: Option<u64>,
    /// Tries the first seats of this section before the best available.
    favourite: Option<u16>,
    paying_ms: u64,
    /// A roll out of 100. Below 6, the fan releases the hold; below 16, abandons it; below 20, cancels the order later.
    roll: u32,
    holds: u8,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Action {
    Join(usize),
    Hold(usize),
    CheckOut(usize),
    Charge(usize),
    Cancel(usize),
    Tick,
}

pub struct Fixture {
    params: Params,
    pub sale: Sale,
    pub entries: Vec<Committed>,
    /// Requests that were rejected without a log entry.
    pub unlogged: u64,
    now_ms: u64,
    fans: Vec<Fan>,
    queue: BinaryHeap<Reverse<(u64, Action)>>,
    pace: AdmissionPacer,
    /// The fans in the order in which they joined.
    joined: Vec<usize>,
    admitted_ms: BTreeMap<usize, u64>,
    /// The admission times of the fans who placed a hold since the last tick.
    used_passes: Vec<u64>,
    holds_placed: u64,
    tickets_held: u64,
}

pub(crate) fn price_file(seats: u32, euros: u32) -> String {
    let mut text = "currency = \"EUR\"\n[[type]]\nid = \"adult\"\n[prices]\n".to_owned();
    for category in &hall(seats).seat_map.categories {
        writeln!(text, "{:?} = {euros}", category.name).unwrap();
    }
    text
}

fn hall(seats: u32) -> onsale_plan::Imported {
    let hall = crate::load::venue::plan("Hall", seats / 100, 100);
    onsale_plan::read(&hall, &onsale_plan::Options::default()).unwrap()
}

impl Fixture {
    pub fn run(params: Params) -> Fixture {
        let mut fixture = Fixture::prepare(params);
        while let Some(Reverse((at_ms, action))) = fixture.queue.pop() {
            fixture.now_ms = at_ms;
            match action {
                Action::Join(fan) => fixture.join(fan),
                Action::Hold(fan) => fixture.place_hold(fan),
                Action::CheckOut(fan) => fixture.check_out(fan),
                Action::Charge(fan) => fixture.charge(fan),
                Action::Cancel(fan) => {
                    let order = OrderId(fixture.id(fan));
                    fixture.as_fan(fan, Command::CancelOrder { order });
                }
                Action::Tick => fixture.tick(),
            }
        }
        fixture
    }

    fn prepare(params: Params) -> Fixture {
        let hall = hall(params.seats);
        let rules = SaleRules { hold_ttl_ms: params.hold_ttl_s * 1000, ..SaleRules::default() };
        let ceilings = AdmissionLimits { per_minute: params.per_minute, ..AdmissionLimits::default() };
        let mut fixture = Fixture {
            params,
            sale: Sale::new(&hall.venue, rules.clone(), params.seed, onsale_core::bounds::FIRST_LEVEL).unwrap(),
            entries: Vec::new(),
            unlogged: 0,
            now_ms: LOBBY_AT_MS,
            fans: Vec::new(),
            queue: BinaryHeap::from([Reverse((OPEN_AT_MS, Action::Tick))]),
            pace: AdmissionPacer::new(ceilings),
            joined: Vec::new(),
            admitted_ms: BTreeMap::new(),
            used_passes: Vec::new(),
            holds_placed: 0,
            tickets_held: 0,
        };
        let create = Body::CreateSale(pb::CreateSale {
            layout: onsale_plan::layout_bytes(&hall.seat_map).unwrap().1,
            venue: Some(venue::to_proto(&hall.venue)),
            rules: Some(rules::to_proto(&rules)),
            hash_seed: params.seed,
        });
        // The group also has another event, which the replay must ignore. It runs version (level) 2 of the log's rules.
        fixture.write(EVENT + 1, create.clone());
        fixture.write(EVENT, create);
        fixture.write(0, Body::RaiseLevel(onsale_map::level::to_proto(2).unwrap()));
        fixture.sale.raise_level(2);
        if let Some(euros) = params.price {
            let source = price_file(params.seats, euros);
            let parsed = price_list::read(&source).unwrap();
            let list = price_list::for_event(&parsed, &hall.seat_map, 0).unwrap();
            fixture.as_operator(Command::SetPrices(Arc::new(PriceList { list, source })));
        }
        if params.per_minute.is_some() {
            fixture.as_operator(Command::OpenRoom(Box::new(Plan {
                lobby_at_ms: LOBBY_AT_MS,
                open_at_ms: OPEN_AT_MS,
                seed: Seed([params.seed as u8; 32]),
                waits_for_beacon: false,
                pass_ttl_ms: PASS_TTL_MS,
                pass_tickets: PASS_TICKETS,
                ceilings,
                lanes: vec![LaneRules { channel: None, class: None, weight: 1 }],
            })));
        } else {
            fixture.now_ms = OPEN_AT_MS;
            fixture.as_operator(Command::OpenSale);
        }
        fixture.generate_fans(hall.venue.sections.len() as u16);
        fixture
    }

    fn generate_fans(&mut self, sections: u16) {
        let mut rng = StdRng::seed_from_u64(self.params.seed);
        for number in 0..self.params.seats as usize * 2 {
            self.fans.push(Fan {
                shop: 1 + u16::from(rng.random_bool(0.3)),
                party: rng.random_range(1..=PASS_TICKETS as u8),
                choosing_ms: rng.random_bool(0.9).then(|| rng.random_range(2_000..40_000)),
                favourite: rng.random_bool(0.15).then(|| rng.random_range(0..sections)),
                paying_ms: rng.random_range(5_000..140_000),
                roll: rng.random_range(0..100),
                holds: 0,
            });
            // Round to tenths of a second, so that many commands have the same timestamp.
            let arrival_ms = rng.random_range(0..6_000) * 100;
            self.queue.push(Reverse(match self.params.per_minute {
                // The ten minutes of arrivals shrink to 75 s, so most fans join in the minute before the sale opens.
                Some(_) => (LOBBY_AT_MS + arrival_ms / 8, Action::Join(number)),
                None => (OPEN_AT_MS + arrival_ms, Action::Hold(number)),
            }));
        }
    }

    fn schedule(&mut self, after_ms: u64, action: Action) {
        self.queue.push(Reverse((self.now_ms + after_ms, action)));
    }

    /// Returns the ID of a fan's current hold, which is also the order ID.
    fn id(&self, fan: usize) -> u128 {
        (fan as u128 + 1) << 8 | u128::from(self.fans[fan].holds)
    }

    fn join(&mut self, fan: usize) {
        let join = Command::JoinRoom { visitor: VisitorId(BUYER + fan as u128), class: 0, party: self.fans[fan].party };
        self.joined.push(fan);
        self.as_fan(fan, join);
    }

    fn place_hold(&mut self, number: usize) {
        self.fans[number].holds += 1;
        let fan = self.fans[number];
        let quantity = u16::from(fan.party);
        let chosen = (0..u32::from(quantity)).filter_map(|seat| {
            let section = fan.favourite?;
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
        let tries = [(HoldLine::Seats { count: quantity }, &chosen[..]), (best, &[])];
        // A fan without a favourite section skips the first attempt.
        for (line, seats) in tries.into_iter().skip(usize::from(chosen.is_empty())) {
            let command = Command::PlaceHold(PlaceHold {
                hold: HoldId(self.id(number)),
                buyer: BuyerId(BUYER + number as u128),
                ttl_ms: 0,
                lines: &[line],
                seats,
                sections: &[],
                token: None,
                options: None,
            });
            if self.as_fan(number, command) {
                self.used_passes.extend(self.admitted_ms.get(&number));
                self.holds_placed += 1;
                self.tickets_held += u64::from(quantity);
                return self.schedule(fan.paying_ms, Action::CheckOut(number));
            }
        }
    }

    fn check_out(&mut self, number: usize) {
        let (fan, id) = (self.fans[number], self.id(number));
        let (hold, order) = (HoldId(id), OrderId(id));
        let uses_provider = self.params.price.is_some() && number.is_multiple_of(2);
        let command = match fan.roll {
            0..6 => Command::ReleaseHold { hold },
            6..16 => return,
            _ if uses_provider => Command::StartPayment { hold, order, provider: ShortString::new("sandbox").unwrap() },
            _ => Command::ConfirmHold { hold, order, payment: PaymentReference::default() },
        };
        let is_done = self.as_fan(number, command);
        if is_done && uses_provider && fan.roll >= 16 {
            self.schedule(3_000, Action::Charge(number));
        }
        if is_done && (16..20).contains(&fan.roll) {
            self.schedule(60_000, Action::Cancel(number));
        }
        // A fifth of the fans whose first hold expired try once more, and pay quickly.
        if !is_done && fan.holds == 1 && fan.roll >= 80 {
            self.fans[number].paying_ms = 5_000;
            self.schedule(4_000, Action::Hold(number));
        }
    }

    /// Delivers the provider's webhook twice. Some payments whose hold has expired are closed before the buyer pays.
    fn charge(&mut self, fan: usize) {
        let order = OrderId(self.id(fan));
        self.as_operator(Command::ExpireHolds);
        let payment = self.sale.payment(order).unwrap().clone();
        let provider = payment.provider;
        if payment.stage == Stage::Over && fan.is_multiple_of(4) {
            return self.as_operator(Command::ClosePayment { order, provider });
        }
        let charge = Command::RecordCharge {
            order,
            charge: Box::new(ChargeName { provider, reference: PaymentReference::new(b"ch_1").unwrap() }),
            money: payment.money,
            is_open: false,
        };
        self.as_operator(charge.clone());
        self.as_operator(charge);
    }

    /// Acts as the leader: expires holds and admits visitors.
    fn tick(&mut self) {
        if (self.sale.next_deadline_ms()).is_some_and(|due_ms| due_ms <= self.now_ms) {
            self.as_operator(Command::ExpireHolds);
        }
        let free = self.sale.counts().free;
        let mut is_active = !self.queue.is_empty() || self.sale.counts().holds > 0;
        if let Some(room) = self.sale.room() {
            let (counts, has_seats) = (room.visitor_counts(), room.can_admit(free));
            is_active |= has_seats && counts.waiting > 0;
            let up_to = self.pace.sample(&LoadSample {
                at_ms: self.now_ms,
                waiting: counts.waiting,
                released: counts.released,
                // The number of admitted visitors with an unused pass.
                active: counts.active,
                used: &std::mem::take(&mut self.used_passes),
                uses: self.holds_placed,
                tickets: self.tickets_held,
                free: if has_seats { free.into() } else { 0 },
                busy: 50,
                hold_p99_ms: 20,
                pass_ttl_ms: PASS_TTL_MS,
                pass_tickets: PASS_TICKETS,
                let_in_lately: room.recently_admitted(self.now_ms),
            });
            if up_to > counts.released {
                self.as_operator(Command::ReleaseVisitors { up_to });
                self.on_admitted(counts.released as usize);
            }
        }
        if is_active {
            self.schedule(250, Action::Tick);
        }
    }

    fn on_admitted(&mut self, first: usize) {
        let released = self.sale.room().unwrap().admitted_visitors()[first..].to_vec();
        for number in released {
            let fan = self.joined[number as usize];
            self.admitted_ms.insert(fan, self.now_ms);
            if let Some(choosing_ms) = self.fans[fan].choosing_ms {
                self.schedule(choosing_ms, Action::Hold(fan));
            }
        }
    }

    fn as_operator(&mut self, command: Command<'_>) {
        assert!(self.send(0, command));
    }

    fn as_fan(&mut self, fan: usize, command: Command<'_>) -> bool {
        self.send(self.fans[fan].shop, command)
    }

    /// Applies and logs a command, and returns whether it succeeded. Shop 0 is the operator. Some of the shops' calls
    /// are logged twice, like retries.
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
        // Like a real leader, reject a request that cannot succeed after the sell-out without logging it.
        if self.sale.available_admissions() == 0 && self.sale.early_rejection(&request, self.now_ms).is_some() {
            self.unlogged += 1;
            return false;
        }
        // A shop's call is duplicated in every ninth entry. Both copies are applied, and the last outcome counts.
        let count = 1 + u32::from(shop > 0 && number.is_multiple_of(9));
        let outcomes = (0..count).map(|_| self.sale.apply(self.now_ms, &request, &mut Vec::new()));
        let is_done = outcomes.fold(false, |_, outcome| matches!(outcome, Outcome::Done(_)));
        let records = bytes.repeat(count as usize).into();
        self.write(EVENT, Body::Commands(pb::Commands { count, records }));
        is_done
    }

    fn write(&mut self, sale_id: u64, body: Body) {
        let part = pb::Part { sale_id, at_ms: self.now_ms, body: Some(body), ..pb::Part::default() };
        self.entries.push(Committed {
            group: GROUP,
            term: 1,
            index: self.entries.len() as u64 + 1,
            payload: pb::Entry { parts: vec![part] }.encode_to_vec().into(),
        });
    }

    /// Returns the entries, interleaved with a replica's digests.
    pub fn items(&self) -> Vec<Item> {
        let (replica, mut items) = (ShadowReplica::start(GROUP).unwrap(), Vec::new());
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

/// A group's initial snapshot, if any, and the items that follow it.
pub(crate) type GroupBackup = (Option<Bytes>, Vec<Item>);

pub(crate) fn source_of(items: Vec<Item>) -> anyhow::Result<Source> {
    source_in(GROUP, &[(None, items)])
}

/// Reads the event from the backups of groups 1, 2 and so on. `group` is the one that currently owns it.
pub(crate) fn source_in(group: u32, backup: &[GroupBackup]) -> anyhow::Result<Source> {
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
        kind: Default::default(),
    };
    let (log, proof) = source::assemble(&event, (0..=backup.len() as u32).collect(), |group| {
        let (snapshot, items) = backup[group as usize - 1].clone();
        Ok((snapshot, items.into_iter().map(Ok)))
    })?;
    let channels = [(1, "Web"), (2, SHOP)].map(|(id, name)| (id, vec![name.to_owned()]));
    Ok(Source { event, channels: channels.into(), log, proof })
}
