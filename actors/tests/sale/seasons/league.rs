//! Three sales and the way between them, on which a leader can die at any command. The broker's steps, the records and the
//! snapshots are the real ones; nothing here depends on a clock or a scheduler.

use std::sync::{Arc, Mutex, MutexGuard};

use actors::codec::command::Scratch;
use actors::codec::record;
use actors::codec::snapshot::chapters;
use actors::season_coordinator::{Events, take_step};
use async_trait::async_trait;
use domain::command::{Command, HoldLine, PaymentReference, PlaceHold, Request, Service};
use domain::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SaleId};
use domain::order::OrderState;
use domain::outcome::Outcome;
use domain::price::List;
use domain::rejection::Rejection;
use domain::rules::SaleRules;
use domain::season::{Season, StepReply};
use domain::venue::{SectionPlan, Venue};
use domain::{PriceList, Sale};
use futures::FutureExt as _;

pub const START_MS: u64 = 1_795_000_000_000;
pub const TTL_MS: u64 = 10_000;
pub const EVENTS: usize = 3;
pub const HOLD: HoldId = HoldId(7);
pub const ORDER: OrderId = OrderId(8);
pub const PARTNER: PartnerId = PartnerId(1);

/// The moment at which a leader dies, counted from one command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Crash {
    /// The sender dies, and the command is lost.
    SenderBefore,
    /// The sender dies once the command is in the log.
    SenderAfter,
    /// The receiver dies, and the command is lost. The sender goes on without an answer.
    ReceiverBefore,
    ReceiverAfter,
}

pub const CRASHES: [Crash; 4] = [
    Crash::SenderBefore,
    Crash::SenderAfter,
    Crash::ReceiverBefore,
    Crash::ReceiverAfter,
];

#[derive(Clone)]
pub struct League {
    pub sales: Vec<Sale>,
    pub now_ms: u64,
    /// Every command that a broker has sent, whether it arrived or not.
    pub sent: Vec<(usize, Service)>,
    /// Keyed by the number of the command in `sent`.
    pub crashes: Vec<(usize, Crash)>,
    /// An event that answers nobody.
    pub down: Option<usize>,
    /// Something that happens just before the command of this number.
    pub meddling: Option<(usize, usize, Meddle)>,
    keys: u128,
}

/// Does something to one event.
pub type Meddle = fn(&mut League, usize);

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

impl League {
    /// Returns events on sale, each with the hold. The last has no price list.
    pub fn with_holds() -> League {
        let venue = Venue {
            sections: vec![SectionPlan::General {
                capacity: 10,
                category: 0,
            }],
        };
        let rules = SaleRules {
            test_mode: true,
            ..SaleRules::default()
        };
        let sale = |seed| Sale::new(&venue, rules.clone(), seed).expect("is sound");
        let mut league = League {
            sales: (0..EVENTS as u64).map(sale).collect(),
            now_ms: START_MS,
            sent: Vec::new(),
            crashes: Vec::new(),
            down: None,
            meddling: None,
            keys: 0,
        };
        for event in 0..EVENTS {
            league.sales[event].raise_level(2);
            if event + 1 < EVENTS {
                let list = PriceList {
                    list: List::plain(&[1_000]),
                    source: String::new(),
                };
                league.must(event, Command::SetPrices(Arc::new(list)));
            }
            league.must(event, Command::OpenSale);
            league.hold(event, HOLD);
        }
        league
    }

    pub fn hold(&mut self, event: usize, hold: HoldId) {
        let ask = PlaceHold {
            hold,
            buyer: BuyerId(5),
            ttl_ms: TTL_MS as u32,
            lines: &[HoldLine::General {
                section: 0,
                quantity: 2,
            }],
            seats: &[],
            sections: &[],
            token: None,
            wishes: None,
        };
        self.must(event, Command::PlaceHold(ask));
    }

    pub fn key(&mut self) -> IdempotencyKey {
        self.keys += 1;
        IdempotencyKey(u128::from(self.now_ms) << 80 | self.keys)
    }

    pub fn must<'a>(&mut self, event: usize, command: impl Into<Command<'a>>) {
        assert_eq!(self.ask(event, command), Ok(()));
    }

    pub fn ask<'a>(
        &mut self,
        event: usize,
        command: impl Into<Command<'a>>,
    ) -> Result<(), Rejection> {
        let key = self.key();
        self.ask_as(event, (PARTNER, key), command.into())
    }

    /// Takes a command through its record into a sale, and checks the sale's invariants.
    pub fn ask_as(
        &mut self,
        event: usize,
        (partner, key): (PartnerId, IdempotencyKey),
        command: Command<'_>,
    ) -> Result<(), Rejection> {
        let request = Request {
            partner,
            channel: ChannelId(1),
            key,
            hash: 0,
            command,
        };
        let (mut bytes, mut scratch) = (Vec::new(), Scratch::default());
        record::encode(&request, &mut bytes).expect("is short");
        let request = record::decode(&bytes, &mut scratch).expect("is sound");
        let sale = &mut self.sales[event];
        let outcome = sale.apply(self.now_ms, &request, &mut Vec::new());
        assert_eq!(domain::invariants::check(sale), [], "after {request:?}");
        match outcome {
            Outcome::Done(_) => Ok(()),
            Outcome::Rejected(why) => Err(why),
        }
    }

    pub fn deliver(&mut self, event: usize, command: &Service) -> Result<(), Rejection> {
        self.ask_as(
            event,
            (PartnerId(0), IdempotencyKey(0)),
            command.clone().into(),
        )
    }

    /// Replaces an event's leader by a replica that has only its snapshot.
    pub fn replace(&mut self, event: usize) {
        let state = self.sales[event].export();
        let read = chapters::read(&chapters::write(&state)).expect("is readable");
        assert_eq!(read, state);
        self.sales[event] = Sale::restore(read).expect("is sound");
        assert_eq!(self.sales[event].full_hash(), state.hash());
    }

    pub fn pass(&mut self, time_ms: u64) {
        self.now_ms += time_ms;
        (0..EVENTS).for_each(|event| self.must(event, Command::ExpireHolds));
    }

    /// Has the first leader that has an errand take one step. Returns whether one was due.
    pub fn step(&mut self) -> bool {
        let due = |sale: &Sale| {
            let order = sale.seasons_due(OrderId(0)).next()?;
            Some(sale.season_errand(order).expect("is due"))
        };
        let (Some(errand), now_ms) = (self.sales.iter().find_map(due), self.now_ms) else {
            return false;
        };
        let way = Way(Mutex::new((self, false)), errand.home.0 as usize);
        let _has_ended = take_step(&way, &errand, now_ms).now_or_never();
        true
    }

    pub fn finish(&mut self) {
        assert!((0..10).any(|_| !self.step()), "the round does not end");
    }

    pub fn season(&self) -> &Season {
        self.sales[0].season(ORDER).expect("was begun")
    }

    /// Returns the state of the season ticket's order in each event.
    pub fn orders(&self) -> Vec<Option<OrderState>> {
        let orders = self.sales.iter().map(|sale| sale.order(ORDER));
        orders.map(|order| Some(order?.state)).collect()
    }

    /// Delivers all that was ever sent once more, the oldest last, and checks that it changes nothing.
    pub fn echo(&mut self) {
        let view = |league: &League| {
            let sales = league.sales.iter().map(Sale::export);
            let parts =
                sales.map(|state| (state.holds, state.orders, state.seasons, state.payments));
            parts.collect::<Vec<_>>()
        };
        let (before, sent) = (view(self), self.sent.clone());
        for (event, command) in sent.iter().rev() {
            let _any = self.deliver(*event, command);
            assert_eq!(view(self), before, "{command:?} came late to {event}");
        }
    }
}

/// The league, whether the sender has died, and the sender's event.
struct Way<'a>(Mutex<(&'a mut League, bool)>, usize);

impl<'a> Way<'a> {
    /// Returns `None` once the sender is dead.
    fn carry(&self, event: usize, command: &Service) -> Option<StepReply> {
        let mut guard: MutexGuard<'_, (&'a mut League, bool)> = self.0.lock().unwrap();
        let (league, is_dead) = &mut *guard;
        if *is_dead {
            return None;
        }
        let number = league.sent.len();
        league.sent.push((event, command.clone()));
        if let Some((_, event, meddle)) = league.meddling.take_if(|(at, ..)| *at == number) {
            meddle(league, event);
        }
        if league.down == Some(event) {
            return Some(StepReply::Nothing);
        }
        let crash = league.crashes.iter().find(|(at, _)| *at == number);
        let Some((_, crash)) = crash.copied() else {
            let answer = league.deliver(event, command);
            return Some(answer.map_or_else(StepReply::Refused, |()| StepReply::Done));
        };
        if matches!(crash, Crash::SenderAfter | Crash::ReceiverAfter) {
            let _lost = league.deliver(event, command);
        }
        *is_dead = matches!(crash, Crash::SenderBefore | Crash::SenderAfter);
        league.replace(if *is_dead { self.1 } else { event });
        (!*is_dead).then_some(StepReply::Nothing)
    }
}

#[async_trait]
impl Events for Way<'_> {
    async fn ask(&self, event: SaleId, command: &Service) -> StepReply {
        match self.carry(event.0 as usize, command) {
            Some(heard) => heard,
            None => std::future::pending().await,
        }
    }
}
