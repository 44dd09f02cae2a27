//! Requests that own their data, so that a test can store them, retry them and apply them to several sales.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use onsale_core::outcome::Outcome;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::administration::plan::PlanRevision;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::sale::invariants;

#[derive(Clone, Debug)]
pub enum Action {
    Open,
    Pause,
    Resume,
    Close,
    Reopen,
    SetRules(SaleRules),
    Block(Vec<SeatRef>),
    Unblock(Vec<SeatRef>),
    Place { hold: u128, buyer: u128, ttl_ms: u32, lines: Vec<HoldLine>, seats: Vec<SeatRef>, sections: Vec<u16> },
    Extend { hold: u128, ttl_ms: u32 },
    Release { hold: u128 },
    Confirm { hold: u128, order: u128 },
    Cancel { order: u128 },
    Expire,
    Revise(Arc<PlanRevision>),
}

#[derive(Clone, Debug)]
pub struct Step {
    pub partner: u32,
    pub channel: u16,
    pub key: u128,
    pub hash: u64,
    pub action: Action,
}

impl Step {
    pub fn request(&self) -> Request<'_> {
        Request {
            partner: PartnerId(self.partner),
            channel: ChannelId(self.channel),
            key: IdempotencyKey(self.key),
            hash: self.hash,
            command: self.action.command(),
        }
    }
}

impl Action {
    /// Holds `quantity` places in a `standing_sale`.
    pub fn hold_standing(hold: u128, buyer: u128, ttl_ms: u32, quantity: u16) -> Action {
        Action::Place {
            hold,
            buyer,
            ttl_ms,
            lines: vec![HoldLine::General { section: 0, quantity }],
            seats: Vec::new(),
            sections: Vec::new(),
        }
    }

    fn command(&self) -> Command<'_> {
        match self {
            Action::Open => Command::OpenSale,
            Action::Pause => Command::PauseSale,
            Action::Resume => Command::ResumeSale,
            Action::Close => Command::CloseSale,
            Action::Reopen => Command::ReopenSale,
            Action::SetRules(rules) => Command::SetRules(Box::new(rules.clone())),
            Action::Block(seats) => Command::BlockSeats { seats },
            Action::Unblock(seats) => Command::UnblockSeats { seats },
            Action::Place { hold, buyer, ttl_ms, lines, seats, sections } => Command::PlaceHold(PlaceHold {
                token: None,
                options: None,
                hold: HoldId(*hold),
                buyer: BuyerId(*buyer),
                ttl_ms: *ttl_ms,
                lines,
                seats,
                sections,
            }),
            Action::Extend { hold, ttl_ms } => Command::ExtendHold { hold: HoldId(*hold), ttl_ms: *ttl_ms },
            Action::Release { hold } => Command::ReleaseHold { hold: HoldId(*hold) },
            Action::Confirm { hold, order } => Command::ConfirmHold {
                hold: HoldId(*hold),
                order: OrderId(*order),
                payment: PaymentReference::new(b"paid").unwrap(),
            },
            Action::Cancel { order } => Command::CancelOrder { order: OrderId(*order) },
            Action::Expire => Command::ExpireHolds,
            Action::Revise(revision) => Service::RevisePlan { revision: Arc::clone(revision) }.into(),
        }
    }
}

/// Returns a sale with one general-admission section.
pub fn standing_sale(capacity: u32, rules: SaleRules, level: u32) -> Sale {
    let sections = vec![SectionPlan::General { capacity, category: 0 }];
    Sale::new(&Venue { sections }, rules, 5, level).unwrap()
}

pub fn best_line(n: u16, category: CategoryChoice, sections: usize, accessible: bool, split: bool) -> HoldLine {
    HoldLine::BestAvailable { quantity: n, category, section_count: sections as u16, accessible, split }
}

/// Builds an idempotency key with its creation time in the top 48 bits, as in a UUIDv7.
pub fn key(at_ms: u64, n: u64) -> u128 {
    u128::from(at_ms) << 80 | u128::from(n)
}

/// Applies actions to a sale, each with a new idempotency key.
pub struct Client {
    pub sale: Sale,
    pub changes: Vec<Change>,
    calls: u64,
}

impl Client {
    pub fn new(sale: Sale) -> Client {
        Client { sale, changes: Vec::new(), calls: 0 }
    }

    pub fn apply(&mut self, at_ms: u64, action: Action) -> Outcome {
        self.calls += 1;
        let step = Step { partner: 1, channel: 1, key: key(at_ms, self.calls), hash: self.calls, action };
        self.sale.apply(at_ms, &step.request(), &mut self.changes)
    }

    pub fn open(&mut self) {
        self.apply(1_000, Action::Open);
    }

    pub fn block(&mut self, seats: &[SeatRef]) {
        let outcome = self.apply(1_000, Action::Block(seats.to_vec()));
        assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    }

    pub fn place(&mut self, lines: &[HoldLine], seats: &[SeatRef], sections: &[u16]) -> Outcome {
        let place = Action::Place {
            hold: u128::from(self.calls) + 1,
            buyer: 1,
            ttl_ms: 0,
            lines: lines.to_vec(),
            seats: seats.to_vec(),
            sections: sections.to_vec(),
        };
        self.apply(1_000, place)
    }

    pub fn held_seats(&self) -> Vec<SeatRef> {
        let mut seats: Vec<SeatRef> = Vec::new();
        for run in self.sale.holds().flat_map(|hold| hold.seats.as_slice()) {
            let section = run.section;
            seats.extend((run.first..run.first + u32::from(run.count)).map(|seat| SeatRef { section, seat }));
        }
        seats.sort();
        seats
    }

    pub fn check(&self) {
        assert_eq!(invariants::check(&self.sale), []);
    }
}
