//! One night in virtual time: a real sale with its waiting room, admitted at the real pace.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use anyhow::{Context as _, ensure};
use domain::command::{Command, HoldLine, PaymentReference, PlaceHold, Request};
use domain::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, VisitorId};
use domain::outcome::Outcome;
use domain::rules::SaleRules;
use domain::venue::{SectionPlan, Venue};
use domain::waiting_room::pace::{Ceilings, Look, Pace};
use domain::waiting_room::shuffle::Seed;
use domain::waiting_room::{Plan, Turn};
use domain::{Feature, Sale};

use super::door::Door;
use super::people::{Crowd, Entrant, Kind, LOBBY_MS};
use super::setting::Setting;

const LOBBY_AT_MS: u64 = 1_800_000_000_000;
const OPEN_AT_MS: u64 = LOBBY_AT_MS + LOBBY_MS;
/// The admission actor's interval.
const LOOK_MS: u64 = 250;
/// How long one purchase keeps the sale's actor busy.
const PURCHASE_US: u64 = 20;
const PASS_LIFE_MS: u32 = 600_000;
const NIGHT_MAX_MS: u64 = 12 * 3_600_000;
const OPERATOR: PartnerId = PartnerId(0);

/// When bots use their passes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tactic {
    AtOnce,
    /// They look like visitors who have gone away, so that more are let in, and buy when they can take all that is left.
    LieLow,
}

/// Sums over nights.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub nights: u64,
    /// By `Kind`.
    pub tickets: [u64; 5],
    pub newcomers: Fans,
    pub regulars: Fans,
    /// Fans who failed a challenge or had no account.
    pub shut_out: u64,
    /// Fans who got a pass and then found too few tickets.
    pub let_in_for_nothing: u64,
    /// From the opening to the last purchase.
    pub selling_ms: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Fans {
    pub came: u64,
    pub bought: u64,
}

impl Tally {
    fn fans_like(&mut self, fan: &Entrant) -> &mut Fans {
        if fan.is_regular {
            &mut self.regulars
        } else {
            &mut self.newcomers
        }
    }
}

struct Night<'a> {
    sale: Sale,
    now_ms: u64,
    asked: u64,
    entrants: Vec<Entrant>,
    /// When each admitted visitor will ask for tickets, the visitor's index, and when the pass was given.
    coming: BinaryHeap<Reverse<(u64, usize, u64)>>,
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

/// Simulates one night and adds it to the tally.
pub fn run(
    crowd: &Crowd,
    setting: &Setting,
    tactic: Tactic,
    seed: u64,
    tally: &mut Tally,
) -> anyhow::Result<()> {
    let sections = vec![SectionPlan::General {
        capacity: crowd.seats,
        category: 0,
    }];
    let rules = SaleRules {
        buyer_limit: setting.pass_tickets.into(),
        shared_buyers: setting.shares_buyers,
        ..SaleRules::default()
    };
    let mut sale = Sale::new(&Venue { sections }, rules, seed)?;
    sale.raise_level(Feature::BuyersPerPartner.level());
    let entrants = crowd.draw(setting, seed);
    for fan in entrants.iter().filter(|entrant| entrant.kind == Kind::Fan) {
        tally.fans_like(fan).came += 1;
    }
    let mut night = Night {
        sale,
        now_ms: LOBBY_AT_MS,
        asked: 0,
        entrants,
        coming: BinaryHeap::new(),
        tactic: if setting.has_room {
            tactic
        } else {
            Tactic::AtOnce
        },
        lying_low: VecDeque::new(),
        tickets_lying_low: 0,
        seats: crowd.seats.into(),
        sold: 0,
        orders: 0,
        last_order_ms: OPEN_AT_MS,
        tally,
    };
    if setting.has_room {
        let lanes = night.gather(setting, seed)?;
        night.admit(setting, lanes)?;
    } else {
        night.rush();
    }
    let violations = domain::invariants::check(&night.sale);
    ensure!(
        violations.is_empty(),
        "the sale violates its invariants: {violations:?}"
    );
    night.tally.nights += 1;
    night.tally.selling_ms += night.last_order_ms - OPEN_AT_MS;
    Ok(())
}

impl Night<'_> {
    /// Opens the sale for everybody at once.
    fn rush(&mut self) {
        self.now_ms = OPEN_AT_MS;
        self.ask(OPERATOR, Command::OpenSale);
        for index in 0..self.entrants.len() {
            self.let_in(index);
        }
        self.buy_until(u64::MAX);
    }

    /// Fills and shuffles the lobby. Returns the indexes of each lane's visitors by place.
    fn gather(&mut self, setting: &Setting, seed: u64) -> anyhow::Result<Vec<VecDeque<usize>>> {
        let plan = Plan {
            lobby_at_ms: LOBBY_AT_MS,
            open_at_ms: OPEN_AT_MS,
            seed: Seed([seed as u8; 32]),
            waits_for_beacon: false,
            pass_life_ms: PASS_LIFE_MS,
            pass_tickets: setting.pass_tickets.into(),
            ceilings: Ceilings::default(),
            lanes: setting.lanes(),
        };
        let mut lanes = vec![VecDeque::new(); plan.lanes.len()];
        ensure!(
            self.ask(OPERATOR, Command::OpenRoom(Box::new(plan))),
            "cannot enable the waiting room"
        );
        let (mut door, mut joined) = (Door::new(), Vec::new());
        for index in 0..self.entrants.len() {
            let entrant = self.entrants[index];
            let is_fan = entrant.kind == Kind::Fan;
            let Some(class) = door.class_of(&entrant, setting) else {
                self.tally.shut_out += u64::from(is_fan);
                continue;
            };
            self.now_ms = LOBBY_AT_MS + entrant.comes_ms;
            let join = Command::JoinRoom {
                visitor: VisitorId(entrant.key),
                class,
                // A party of one is never passed over.
                party: if is_fan { entrant.tickets } else { 1 },
            };
            if self.ask(entrant.shop, join) {
                joined.push(index);
            }
        }
        self.now_ms = OPEN_AT_MS;
        self.ask(OPERATOR, Command::ExpireHolds);
        let lines = self
            .sale
            .room()
            .context("the waiting room no longer exists")?
            .lines();
        ensure!(
            lines.len() == joined.len(),
            "the waiting room contains unexpected visitors"
        );
        let mut places: Vec<_> = lines.iter().zip(joined).collect();
        places.sort_by_key(|(line, _)| line.place);
        for (line, index) in places {
            lanes[usize::from(line.lane)].push_back(index);
        }
        Ok(lanes)
    }

    /// Does what the admission actor does, until nothing is left or nobody.
    fn admit(&mut self, setting: &Setting, mut lanes: Vec<VecDeque<usize>>) -> anyhow::Result<()> {
        let mut pace = Pace::new(Ceilings::default());
        while self.sold < self.seats && self.now_ms < OPEN_AT_MS + NIGHT_MAX_MS {
            self.wake_bots(false);
            let used = self.buy_until(self.now_ms + LOOK_MS);
            self.ask(OPERATOR, Command::ExpireHolds);
            let room = self
                .sale
                .room()
                .context("the waiting room no longer exists")?;
            let census = room.census();
            if census.waiting == 0 {
                break;
            }
            let up_to = pace.look(&Look {
                at_ms: self.now_ms,
                waiting: census.waiting,
                released: census.released,
                at_the_desk: census.at_the_desk,
                used: &used,
                uses: self.orders,
                tickets: self.sold,
                free: self.seats - self.sold,
                busy: used.len() as u64 * PURCHASE_US / LOOK_MS,
                hold_p99_ms: 10,
                pass_life_ms: PASS_LIFE_MS,
                pass_tickets: setting.pass_tickets.into(),
                let_in_lately: room.let_in_lately(self.now_ms),
            });
            if up_to > census.released {
                self.ask(OPERATOR, Command::ReleaseVisitors { up_to });
                lanes.iter_mut().for_each(|lane| self.find_admitted(lane));
            }
        }
        self.wake_bots(true);
        self.buy_until(u64::MAX);
        Ok(())
    }

    /// Sends bots that lie low to buy: all when the time has come, else those whose passes are about to end.
    fn wake_bots(&mut self, is_last_chance: bool) {
        let wakes_all = is_last_chance || self.tickets_lying_low >= self.seats - self.sold;
        while let Some(&(admitted_ms, index)) = self.lying_low.front()
            && (wakes_all || self.now_ms + 1_000 >= admitted_ms + u64::from(PASS_LIFE_MS))
        {
            self.lying_low.pop_front();
            self.tickets_lying_low -= u64::from(self.entrants[index].tickets);
            self.coming.push(Reverse((self.now_ms, index, admitted_ms)));
        }
    }

    /// Takes the visitors who now have a pass from the front of a lane.
    fn find_admitted(&mut self, lane: &mut VecDeque<usize>) {
        let mut passed_over = Vec::new();
        while let Some(&index) = lane.front() {
            let Entrant { key, shop, .. } = self.entrants[index];
            let room = self.sale.room();
            let status = room.and_then(|room| room.status(VisitorId(key), shop));
            match status.map(|status| status.turn) {
                Some(Turn::Admitted { .. }) => self.let_in(index),
                Some(Turn::Waiting {
                    passed_with: Some(_),
                    ..
                }) => passed_over.push(index),
                _ => break,
            }
            lane.pop_front();
        }
        for index in passed_over.into_iter().rev() {
            lane.push_front(index);
        }
    }

    fn let_in(&mut self, index: usize) {
        let entrant = self.entrants[index];
        let is_bot = !matches!(entrant.kind, Kind::Fan | Kind::Reseller);
        if is_bot && self.tactic == Tactic::LieLow {
            self.lying_low.push_back((self.now_ms, index));
            self.tickets_lying_low += u64::from(entrant.tickets);
        } else if let Some(delay_ms) = entrant.delay_ms {
            let visit = (self.now_ms + delay_ms, index, self.now_ms);
            self.coming.push(Reverse(visit));
        }
    }

    /// Lets time pass and visitors buy. Returns when each buyer had been admitted.
    fn buy_until(&mut self, until_ms: u64) -> Vec<u64> {
        let mut used = Vec::new();
        while let Some(&Reverse((at_ms, index, admitted_ms))) = self.coming.peek()
            && at_ms <= until_ms
        {
            self.coming.pop();
            self.now_ms = at_ms;
            let entrant = self.entrants[index];
            let has_bought = self.buy(&entrant);
            if has_bought {
                used.push(admitted_ms);
            }
            if entrant.kind == Kind::Fan {
                self.tally.fans_like(&entrant).bought += u64::from(has_bought);
                self.tally.let_in_for_nothing += u64::from(!has_bought);
            }
        }
        self.now_ms = until_ms;
        used
    }

    fn buy(&mut self, entrant: &Entrant) -> bool {
        let mut tickets = u64::from(entrant.tickets);
        if entrant.kind != Kind::Fan {
            tickets = tickets.min(self.seats - self.sold).max(1);
        }
        let id = u128::from(self.now_ms) << 80 | u128::from(self.asked);
        let place = PlaceHold {
            token: None,
            wishes: None,
            hold: HoldId(id),
            buyer: BuyerId(entrant.key),
            ttl_ms: 0,
            lines: &[HoldLine::General {
                section: 0,
                quantity: tickets as u16,
            }],
            seats: &[],
            sections: &[],
        };
        let confirm = Command::ConfirmHold {
            hold: HoldId(id),
            order: OrderId(id),
            payment: PaymentReference::new(b"paid").expect("a short reference"),
        };
        if !self.ask(entrant.shop, Command::PlaceHold(place)) || !self.ask(entrant.shop, confirm) {
            return false;
        }
        self.sold += tickets;
        self.orders += 1;
        self.last_order_ms = self.now_ms;
        self.tally.tickets[entrant.kind as usize] += tickets;
        true
    }

    /// Returns whether the sale carried the command out.
    fn ask(&mut self, partner: PartnerId, command: Command<'_>) -> bool {
        self.asked += 1;
        let request = Request {
            partner,
            channel: ChannelId(partner.0 as u16),
            key: IdempotencyKey(u128::from(self.now_ms) << 80 | u128::from(self.asked)),
            hash: self.asked,
            command,
        };
        let outcome = self.sale.apply(self.now_ms, &request, &mut Vec::new());
        matches!(outcome, Outcome::Done(_))
    }
}
