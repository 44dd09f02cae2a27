//! A deterministic simulation of buying a season ticket across three events' sales. A coordinator sends commands
//! between the sales in a *round*, and a leader can crash at any of them. Its steps, the records and the snapshots are
//! real. There is no clock or scheduler.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use futures::FutureExt as _;
use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record;
use onsale_actors::codec::snapshot::chapters;
use onsale_actors::relay::SaleClient;
use onsale_actors::relay::legacy::take_season_step;
use onsale_core::features::Feature;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_core::order::OrderState;
use onsale_core::orders::PriceList;
use onsale_core::outcome::Outcome;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::List;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::orders::season_part::Season;
use onsale_domain::packages::seasons::StepReply;

pub const START_MS: u64 = 1_795_000_000_000;
pub const TTL_MS: u64 = 10_000;
pub const EVENTS: usize = 3;
pub const HOLD: HoldId = HoldId(7);
pub const ORDER: OrderId = OrderId(8);
pub const PARTNER: PartnerId = PartnerId(1);

/// Which leader crashes, and when, relative to one command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Crash {
    /// The sender dies, and the command is lost.
    SenderBefore,
    /// The sender dies once the command is in the log.
    SenderAfter,
    /// The receiver dies, and the command is lost. The sender goes on without an answer.
    ReceiverBefore,
    /// The receiver dies once the command is in its log, and the answer is lost.
    ReceiverAfter,
}

pub const CRASHES: [Crash; 4] = [Crash::SenderBefore, Crash::SenderAfter, Crash::ReceiverBefore, Crash::ReceiverAfter];

#[derive(Clone)]
pub struct Simulation {
    pub sales: Vec<Sale>,
    pub now_ms: u64,
    /// Every command that a coordinator has sent, with its target event, whether it arrived or not.
    pub sent: Vec<(usize, Service)>,
    /// Keyed by the number of the command in `sent`.
    pub crashes: Vec<(usize, Crash)>,
    /// An event that does not respond.
    pub down: Option<usize>,
    /// A command number, an event, and an action to run on that event just before the command.
    pub interference: Option<(usize, usize, Interference)>,
    keys_issued: u128,
}

/// An action on one event, concurrent with a round.
pub type Interference = fn(&mut Simulation, usize);

pub fn payment() -> PaymentReference {
    PaymentReference::new(b"cash").expect("is short")
}

pub fn buy() -> Service {
    Service::BuySeason {
        hold: HOLD,
        order: ORDER,
        events: (0..EVENTS as u64).map(SaleId).collect(),
        payment: payment(),
    }
}

impl Simulation {
    /// Returns events on sale, each with the hold. The last has no price list.
    pub fn with_holds(level: u32) -> Simulation {
        let venue = Venue { sections: vec![SectionPlan::General { capacity: 10, category: 0 }] };
        let rules = SaleRules { test_mode: true, ..SaleRules::default() };
        let sale = |seed| Sale::new(&venue, rules.clone(), seed, onsale_core::bounds::FIRST_LEVEL).unwrap();
        let mut sim = Simulation {
            sales: (0..EVENTS as u64).map(sale).collect(),
            now_ms: START_MS,
            sent: Vec::new(),
            crashes: Vec::new(),
            down: None,
            interference: None,
            keys_issued: 0,
        };
        for event in 0..EVENTS {
            sim.sales[event].raise_level(level);
            if event + 1 < EVENTS {
                let list = PriceList { list: List::plain(&[1_000]), source: String::new() };
                sim.apply_ok(event, Command::SetPrices(Arc::new(list)));
            }
            sim.apply_ok(event, Command::OpenSale);
            sim.hold(event, HOLD);
        }
        sim
    }

    pub fn hold(&mut self, event: usize, hold: HoldId) {
        let request = PlaceHold {
            hold,
            buyer: BuyerId(5),
            ttl_ms: TTL_MS as u32,
            lines: &[HoldLine::General { section: 0, quantity: 2 }],
            seats: &[],
            sections: &[],
            token: None,
            options: None,
        };
        self.apply_ok(event, Command::PlaceHold(request));
    }

    pub fn key(&mut self) -> IdempotencyKey {
        self.keys_issued += 1;
        IdempotencyKey(u128::from(self.now_ms) << 80 | self.keys_issued)
    }

    pub fn apply_ok<'a>(&mut self, event: usize, command: impl Into<Command<'a>>) {
        assert_eq!(self.apply(event, command), Ok(()));
    }

    pub fn apply<'a>(&mut self, event: usize, command: impl Into<Command<'a>>) -> Result<(), Rejection> {
        let key = self.key();
        self.apply_as(event, PARTNER, key, command.into())
    }

    /// Encodes, decodes and applies a command, and checks the sale's invariants.
    pub fn apply_as(
        &mut self,
        event: usize,
        partner: PartnerId,
        key: IdempotencyKey,
        command: Command<'_>,
    ) -> Result<(), Rejection> {
        let request = Request { partner, channel: ChannelId(1), key, hash: 0, command };
        let (mut bytes, mut scratch) = (Vec::new(), Scratch::default());
        record::encode(&request, &mut bytes).unwrap();
        let request = record::decode(&bytes, &mut scratch).unwrap();
        let sale = &mut self.sales[event];
        let outcome = sale.apply(self.now_ms, &request, &mut Vec::new());
        assert_eq!(onsale_domain::sale::invariants::check(sale), [], "after {request:?}");
        match outcome {
            Outcome::Done(_) => Ok(()),
            Outcome::Rejected(rejection) => Err(rejection),
        }
    }

    /// Applies a coordinator's command, which has neither a partner nor an idempotency key.
    pub fn deliver(&mut self, event: usize, command: &Service) -> Result<(), Rejection> {
        let command = command.clone().into();
        self.apply_as(event, PartnerId(0), IdempotencyKey::NONE, command)
    }

    /// Schedules crashes, numbered from the coordinator's next command.
    pub fn schedule_crashes(&mut self, crashes: &[(usize, Crash)]) {
        let sent = self.sent.len();
        self.crashes = (crashes.iter().map(|(at, crash)| (sent + at, *crash))).collect();
    }

    /// Replaces an event's leader by a replica that has only its snapshot.
    pub fn fail_over(&mut self, event: usize) {
        let state = self.sales[event].export();
        let read = chapters::read(&chapters::write(&state)).expect("is readable");
        assert_eq!(read, state);
        self.sales[event] = Sale::restore(read).unwrap();
        assert_eq!(self.sales[event].export().hash(), state.hash());
    }

    pub fn advance(&mut self, time_ms: u64) {
        self.now_ms += time_ms;
        (0..EVENTS).for_each(|event| self.apply_ok(event, Command::ExpireHolds));
    }

    /// Lets the leaders do the work that is due. Returns whether there was any.
    pub fn step(&mut self) -> bool {
        let sent = self.sent.len();
        self.run_legacy_step();
        (0..EVENTS).for_each(|event| _ = self.run_relay(event));
        self.sent.len() > sent
    }

    /// Returns `None` if the leader crashes. Acknowledgements are not numbered, because `SenderAfter` loses them.
    fn run_relay(&mut self, sender: usize) -> Option<()> {
        let send = |sim: &mut Simulation, event, command: Service| {
            let sim = Mutex::new(Some(sim));
            Network { sim, sender }.send(event, &command)
        };
        if self.sales[sender].can_advance_seasons() {
            send(self, sender, Service::AdvanceSeasons)?;
        }
        if self.sales[sender].protocol().overdue(self.now_ms).count() > 0 {
            send(self, sender, Service::ExpireTransactions)?;
        }
        for batch in Vec::from_iter(self.sales[sender].protocol().deliveries(SaleId(sender as u64))) {
            if send(self, batch.to.0 as usize, batch.delivery())? == StepReply::Done {
                self.deliver(sender, &batch.acknowledgement(false)).unwrap();
            }
        }
        Some(())
    }

    fn run_legacy_step(&mut self) {
        let legacy = |sale: &&Sale| !sale.has(Feature::Protocol);
        let due = |sale: &Sale| {
            let order = sale.seasons_due(OrderId(0)).next()?;
            Some(sale.next_season_step(order).expect("is due"))
        };
        let (Some(step), now_ms) = (self.sales.iter().filter(legacy).find_map(due), self.now_ms) else {
            return;
        };
        let network = Network { sim: Mutex::new(Some(self)), sender: step.home.0 as usize };
        // The step completes at once, unless its sender crashes. It is then dropped half-way.
        let _has_ended = take_season_step(&network, &step, now_ms).now_or_never();
    }

    pub fn finish(&mut self) {
        assert!((0..20).any(|_| !self.step()), "the round does not end");
    }

    pub fn season(&self) -> &Season {
        self.sales[0].season(ORDER).unwrap()
    }

    /// Returns the state of the season ticket's order in each event.
    pub fn orders(&self) -> Vec<Option<OrderState>> {
        let orders = self.sales.iter().map(|sale| sale.order(ORDER));
        orders.map(|order| Some(order?.state)).collect()
    }

    /// Redelivers every command in reverse order, and checks that nothing changes.
    pub fn assert_replay_is_harmless(&mut self) {
        let view = |sim: &Simulation| {
            let sales = sim.sales.iter().map(Sale::export);
            let parts = sales.map(|state| (state.holds, state.orders, state.seasons, state.payments));
            parts.collect::<Vec<_>>()
        };
        let (before, sent) = (view(self), self.sent.clone());
        for (event, command) in sent.iter().rev() {
            let _result = self.deliver(*event, command);
            assert_eq!(view(self), before, "{command:?} came late to {event}");
        }
    }
}

/// Delivers the commands of one step, and injects the planned faults.
struct Network<'a> {
    /// `None` once the sender has crashed.
    sim: Mutex<Option<&'a mut Simulation>>,
    sender: usize,
}

impl Network<'_> {
    /// Returns `None` once the sender has crashed.
    fn send(&self, event: usize, command: &Service) -> Option<StepReply> {
        let mut guard = self.sim.lock().unwrap();
        let sim = guard.as_deref_mut()?;
        let number = sim.sent.len();
        sim.sent.push((event, command.clone()));
        if let Some((_, event, interfere)) = sim.interference.take_if(|(at, ..)| *at == number) {
            interfere(sim, event);
        }
        if sim.down == Some(event) || sim.sales[event].level() < command.kind().about().level {
            return Some(StepReply::Nothing);
        }
        let crash = sim.crashes.iter().find(|(at, _)| *at == number);
        let Some((_, crash)) = crash.copied() else {
            let answer = sim.deliver(event, command);
            return Some(answer.map_or_else(StepReply::Refused, |()| StepReply::Done));
        };
        if matches!(crash, Crash::SenderAfter | Crash::ReceiverAfter) {
            let _lost = sim.deliver(event, command);
        }
        if matches!(crash, Crash::SenderBefore | Crash::SenderAfter) {
            sim.fail_over(self.sender);
            *guard = None;
            return None;
        }
        sim.fail_over(event);
        Some(StepReply::Nothing)
    }
}

#[async_trait]
impl SaleClient for Network<'_> {
    async fn ask(&self, event: SaleId, command: &Service) -> StepReply {
        match self.send(event.0 as usize, command) {
            Some(reply) => reply,
            None => std::future::pending().await,
        }
    }
}
