//! Simulates one on-sale in virtual time, using the real sale, waiting room and admission controller.
//!
//! Visitors (`Entrant`s) are fans or touts (scalpers). The waiting room calls admitting them *releasing*.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use onsale_api::call::NewRoom;
use onsale_core::features::Feature;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, VisitorId};
use onsale_core::outcome::Outcome;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{SectionPlan, Venue};
use onsale_core::waiting_room::options::SLOW_CLASS;
use onsale_core::waiting_room::pace::{AdmissionPacer, LoadSample};
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{QueueState, WaitingRoom};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::holds::buyer_limits::BuyerCheck;
use onsale_domain::orders::vault::{Envelope, Tags};

use super::people::{Crowd, Entrant, Kind, LOBBY_MS};
use super::screening::{Admission, Entrance};
use super::setting::Setting;

const LOBBY_AT_MS: u64 = 1_800_000_000_000;
const OPEN_AT_MS: u64 = LOBBY_AT_MS + LOBBY_MS;
/// The admission actor's interval.
const TICK_MS: u64 = 250;
/// How long one purchase keeps the sale's actor busy.
const PURCHASE_US: u64 = 20;
const RUN_MAX_MS: u64 = 12 * 3_600_000;
const OPERATOR: PartnerId = PartnerId(0);

/// How the touts play.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tactic {
    /// Bots buy as soon as they are admitted.
    AtOnce,
    /// Bots pose as no-shows, so that more visitors are admitted, and buy once they can take all remaining tickets.
    LieLow,
    /// Scripts and farms have an email address for each fake visitor, and buy at once.
    FakeEmails,
}

/// Results, summed over several runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub runs: u64,
    /// Tickets bought, indexed by `Kind`.
    pub tickets: [u64; 5],
    pub newcomers: Fans,
    pub regulars: Fans,
    /// Fans who could not join.
    pub excluded: u64,
    /// Fans who waited in the slow lane.
    pub slowed: u64,
    /// Fans who got a pass and then found too few tickets.
    pub found_no_seats: u64,
    /// The time from the opening to the last purchase.
    pub selling_ms: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Fans {
    pub total: u64,
    pub bought: u64,
}

impl Tally {
    fn fan_group(&mut self, fan: &Entrant) -> &mut Fans {
        if fan.is_regular { &mut self.regulars } else { &mut self.newcomers }
    }
}

/// A purchase that the entrant with this index will make.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Purchase {
    at_ms: u64,
    index: usize,
    admitted_ms: u64,
}

struct Simulation<'a> {
    sale: Sale,
    now_ms: u64,
    requests: u64,
    entrants: Vec<Entrant>,
    /// The key under which each entrant joined, and buys.
    visitors: Vec<VisitorId>,
    /// The class with which each entrant joined.
    classes: Vec<u8>,
    /// The indexes of each lane's waiting visitors, in queue order.
    lanes: Vec<VecDeque<usize>>,
    /// Whether the guests of a purchase are named, which keeps them from joining again.
    is_high_demand: bool,
    pass_ttl_ms: u32,
    purchases: BinaryHeap<Reverse<Purchase>>,
    tactic: Tactic,
    /// Bots that lie low: when each got its pass, and its index.
    lying_low: VecDeque<(u64, usize)>,
    tickets_lying_low: u64,
    seats: u64,
    sold: u64,
    orders: u64,
    last_order_ms: u64,
    tally: &'a mut Tally,
}

/// Simulates one on-sale, and adds its results to `tally`.
pub fn run(crowd: &Crowd, setting: &Setting, tactic: Tactic, seed: u64, tally: &mut Tally) -> anyhow::Result<()> {
    let sections = vec![SectionPlan::General { capacity: crowd.seats, category: 0 }];
    let sale = Sale::new(&Venue { sections }, SaleRules::default(), seed, Feature::HIGHEST_LEVEL)?;
    let room = setting.room(LOBBY_AT_MS, OPEN_AT_MS)?;
    let entrants = crowd.generate(setting, room.pass_tickets.try_into()?, tactic == Tactic::FakeEmails, seed);
    for fan in entrants.iter().filter(|entrant| entrant.kind == Kind::Fan) {
        tally.fan_group(fan).total += 1;
    }
    let mut sim = Simulation {
        sale,
        now_ms: LOBBY_AT_MS,
        requests: 0,
        visitors: entrants.iter().map(|entrant| VisitorId(entrant.browser)).collect(),
        classes: vec![0; entrants.len()],
        lanes: Vec::new(),
        is_high_demand: setting.is_high_demand,
        entrants,
        pass_ttl_ms: room.pass_ttl_ms,
        purchases: BinaryHeap::new(),
        tactic: if setting.has_room { tactic } else { Tactic::AtOnce },
        lying_low: VecDeque::new(),
        tickets_lying_low: 0,
        seats: crowd.seats.into(),
        sold: 0,
        orders: 0,
        last_order_ms: OPEN_AT_MS,
        tally,
    };
    if setting.has_room {
        sim.lanes = sim.fill_lobby(setting, &room, seed)?;
        sim.admit()?;
    } else {
        sim.rush();
    }
    let violations = onsale_domain::sale::invariants::check(&sim.sale);
    ensure!(violations.is_empty(), "the sale violates its invariants: {violations:?}");
    sim.tally.runs += 1;
    sim.tally.selling_ms += sim.last_order_ms - OPEN_AT_MS;
    Ok(())
}

impl Simulation<'_> {
    /// Opens the sale to everyone at once, without a waiting room.
    fn rush(&mut self) {
        self.now_ms = OPEN_AT_MS;
        self.apply(OPERATOR, Command::OpenSale);
        for index in 0..self.entrants.len() {
            self.on_admitted(index);
        }
        self.buy_until(u64::MAX);
    }

    /// Fills and shuffles the lobby. Returns the indexes of each lane's visitors, in queue order.
    fn fill_lobby(&mut self, setting: &Setting, new: &NewRoom, seed: u64) -> anyhow::Result<Vec<VecDeque<usize>>> {
        let open = Command::OpenRoom(Box::new(new.plan(Seed([seed as u8; 32]))));
        let is_enabled = self.apply(OPERATOR, open) && self.apply(OPERATOR, new.fairness([1; 32]));
        ensure!(is_enabled, "cannot enable the waiting room");
        let (mut entrance, mut joined) = (Entrance::new(setting, new.is_fair), Vec::new());
        for index in 0..self.entrants.len() {
            let entrant = self.entrants[index];
            let is_fan = entrant.kind == Kind::Fan;
            let Some(Admission { visitor, class }) = entrance.screen(&entrant) else {
                self.tally.excluded += u64::from(is_fan);
                continue;
            };
            self.tally.slowed += u64::from(is_fan && class == SLOW_CLASS && new.is_fair);
            self.now_ms = LOBBY_AT_MS + entrant.arrival_ms;
            // Touts join as a party of one, which is never skipped for lack of seats.
            let party = if is_fan { entrant.tickets.min(self.pass_tickets()?) } else { 1 };
            self.apply(entrant.shop, Command::JoinRoom { visitor, class, party });
            // A person who joins again keeps their place.
            if self.room()?.visitor_counts().joined > joined.len() as u64 {
                (self.visitors[index], self.classes[index]) = (visitor, class);
                joined.push(index);
            }
        }
        let limit = self.pass_tickets()?;
        for entrant in &mut self.entrants {
            entrant.tickets = entrant.tickets.min(limit);
        }
        self.now_ms = OPEN_AT_MS;
        // This command only advances the sale's clock, which triggers the shuffle. `lines` then has one entry for each
        // visitor, in join order, with their lane and queue position (`place`).
        self.apply(OPERATOR, Command::ExpireHolds);
        let room = self.room()?;
        let (lines, mut lanes) = (room.evidence_entries(), vec![VecDeque::new(); room.plan().lanes.len()]);
        ensure!(lines.len() == joined.len(), "the waiting room contains unexpected visitors");
        let mut places: Vec<_> = lines.iter().zip(joined).collect();
        places.sort_by_key(|(line, _)| line.place);
        for (line, index) in places {
            lanes[usize::from(line.lane)].push_back(index);
        }
        Ok(lanes)
    }

    fn room(&self) -> anyhow::Result<&WaitingRoom> {
        self.sale.room().context("the waiting room no longer exists")
    }

    /// Returns the tickets that a pass allows now.
    fn pass_tickets(&self) -> anyhow::Result<u8> {
        Ok(self.room()?.plan().pass_tickets.try_into()?)
    }

    /// Admits visitors as the admission actor would, until the event sells out or the queue is empty.
    fn admit(&mut self) -> anyhow::Result<()> {
        let mut pace = AdmissionPacer::new(self.room()?.plan().ceilings);
        while self.sold < self.seats && self.now_ms < OPEN_AT_MS + RUN_MAX_MS {
            // Bots buy just before their passes expire, or at once if they can take every remaining ticket.
            let can_take_all = self.tickets_lying_low >= self.seats - self.sold;
            self.wake_bots(if can_take_all { u64::MAX } else { self.now_ms + 1_000 });
            let used = self.buy_until(self.now_ms + TICK_MS);
            self.apply(OPERATOR, Command::ExpireHolds);
            let room = self.room()?;
            let counts = room.visitor_counts();
            if counts.waiting == 0 {
                // A tout who has yet to buy will join again.
                self.wake_bots(u64::MAX);
                if self.purchases.is_empty() {
                    break;
                }
                continue;
            }
            // The controller returns how many visitors should have been admitted in total. `active` counts those with
            // an unused pass, `used` has the admission times of this tick's buyers, and `busy` is in thousandths.
            let up_to = pace.sample(&LoadSample {
                at_ms: self.now_ms,
                waiting: counts.waiting,
                released: counts.released,
                active: counts.active,
                used: &used,
                uses: self.orders,
                tickets: self.sold,
                free: self.seats - self.sold,
                busy: used.len() as u64 * PURCHASE_US / TICK_MS,
                hold_p99_ms: 10,
                pass_ttl_ms: self.pass_ttl_ms,
                pass_tickets: room.plan().pass_tickets,
                let_in_lately: room.recently_admitted(self.now_ms),
            });
            if up_to > counts.released {
                self.apply(OPERATOR, Command::ReleaseVisitors { up_to });
                let mut lanes = std::mem::take(&mut self.lanes);
                lanes.iter_mut().for_each(|lane| self.find_admitted(lane));
                self.lanes = lanes;
            }
        }
        self.wake_bots(u64::MAX);
        self.buy_until(u64::MAX);
        Ok(())
    }

    /// Schedules the purchases of the bots that lie low and whose passes expire by `until_ms`.
    fn wake_bots(&mut self, until_ms: u64) {
        while let Some(&(admitted_ms, index)) = self.lying_low.front()
            && admitted_ms + u64::from(self.pass_ttl_ms) <= until_ms
        {
            self.lying_low.pop_front();
            self.tickets_lying_low -= u64::from(self.entrants[index].tickets);
            self.purchases.push(Reverse(Purchase { at_ms: self.now_ms, index, admitted_ms }));
        }
    }

    /// Takes the visitors who now have a pass from the front of a lane.
    fn find_admitted(&mut self, lane: &mut VecDeque<usize>) {
        let mut skipped = Vec::new();
        while let Some(&index) = lane.front() {
            let room = self.sale.room();
            let status = room.and_then(|room| room.status(self.visitors[index], self.entrants[index].shop));
            match status.map(|status| status.turn) {
                Some(QueueState::Admitted { .. }) => self.on_admitted(index),
                // This party was passed over for lack of seats. It keeps its position, but later visitors may have
                // passes.
                Some(QueueState::Waiting { passed_with: Some(_), .. }) => skipped.push(index),
                _ => break,
            }
            lane.pop_front();
        }
        for index in skipped.into_iter().rev() {
            lane.push_front(index);
        }
    }

    fn on_admitted(&mut self, index: usize) {
        let entrant = self.entrants[index];
        let is_bot = !matches!(entrant.kind, Kind::Fan | Kind::Reseller);
        if is_bot && self.tactic == Tactic::LieLow {
            self.lying_low.push_back((self.now_ms, index));
            self.tickets_lying_low += u64::from(entrant.tickets);
        } else if let Some(delay_ms) = entrant.delay_ms {
            self.purchases.push(Reverse(Purchase { at_ms: self.now_ms + delay_ms, index, admitted_ms: self.now_ms }));
        }
    }

    /// Advances time and makes the purchases that are due. Returns the admission time of each successful buyer.
    fn buy_until(&mut self, until_ms: u64) -> Vec<u64> {
        let mut used = Vec::new();
        while let Some(&Reverse(Purchase { at_ms, index, admitted_ms })) = self.purchases.peek()
            && at_ms <= until_ms
        {
            self.purchases.pop();
            self.now_ms = at_ms;
            let entrant = self.entrants[index];
            let has_bought = self.buy(&entrant, self.visitors[index]);
            if has_bought {
                used.push(admitted_ms);
            }
            if has_bought && matches!(entrant.kind, Kind::Bought | Kind::Reseller) && !self.is_high_demand {
                self.join_again(index);
            }
            if entrant.kind == Kind::Fan {
                self.tally.fan_group(&entrant).bought += u64::from(has_bought);
                self.tally.found_no_seats += u64::from(!has_bought);
            }
        }
        self.now_ms = until_ms;
        used
    }

    /// Gives up a used pass, and takes a new place at the back of the queue.
    fn join_again(&mut self, index: usize) {
        let (shop, visitor, class) = (self.entrants[index].shop, self.visitors[index], self.classes[index]);
        if self.apply(shop, Command::LeaveRoom { visitor })
            && self.apply(shop, Command::JoinRoom { visitor, class, party: 1 })
            && let Some(status) = self.sale.room().and_then(|room| room.status(visitor, shop))
        {
            self.lanes[usize::from(status.lane)].push_back(index);
        }
    }

    /// Checks out as the shop does, under the visitor's key and any address. A tout makes up a new one each time.
    fn buy(&mut self, entrant: &Entrant, visitor: VisitorId) -> bool {
        let mut tickets = u64::from(entrant.tickets);
        // A fan needs tickets for the whole party, but a tout takes whatever is left.
        if entrant.kind != Kind::Fan {
            tickets = tickets.min(self.seats - self.sold).max(1);
        }
        // As in a UUIDv7, the top 48 bits are the time.
        let id = u128::from(self.now_ms) << 80 | u128::from(self.requests);
        let place = PlaceHold {
            token: None,
            options: None,
            hold: HoldId(id),
            buyer: BuyerId(visitor.0),
            ttl_ms: 0,
            lines: &[HoldLine::General { section: 0, quantity: tickets as u16 }],
            seats: &[],
            sections: &[],
        };
        let confirm = Command::ConfirmHold {
            hold: HoldId(id),
            order: OrderId(id),
            payment: PaymentReference::new(b"paid").expect("a short reference"),
        };
        let email = if entrant.kind == Kind::Fan { entrant.email } else { id };
        let tags = Tags { mail: email, mailbox: email, ..Tags::default() };
        let contact = Arc::new(Envelope { master: 1, key: vec![1], sealed: vec![1], fingerprint: email, tags });
        let checkout = Service::DescribeBuyer {
            order: OrderId(id),
            hold: Some(HoldId(id)),
            contact: Arc::clone(&contact),
            holders: Vec::new(),
            group: 0,
            check: BuyerCheck::Unverified,
            is_transfer: false,
        };
        if !self.apply(entrant.shop, Command::PlaceHold(place)) {
            return false;
        }
        if !self.apply(entrant.shop, checkout.into()) || !self.apply(entrant.shop, confirm) {
            self.apply(entrant.shop, Command::ReleaseHold { hold: HoldId(id) });
            return false;
        }
        let describe = Service::DescribeOrder { order: OrderId(id), contact: Some(contact), referral: String::new() };
        self.apply(entrant.shop, describe.into());
        self.sold += tickets;
        self.orders += 1;
        self.last_order_ms = self.now_ms;
        self.tally.tickets[entrant.kind as usize] += tickets;
        true
    }

    /// Applies a command, and returns whether it succeeded.
    fn apply(&mut self, partner: PartnerId, command: Command<'_>) -> bool {
        self.requests += 1;
        let request = Request {
            partner,
            channel: ChannelId(partner.0 as u16),
            key: IdempotencyKey(u128::from(self.now_ms) << 80 | u128::from(self.requests)),
            hash: self.requests,
            command,
        };
        let outcome = self.sale.apply(self.now_ms, &request, &mut Vec::new());
        matches!(outcome, Outcome::Done(_))
    }
}
