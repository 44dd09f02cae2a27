//! A fixture with three events and their organiser. It delivers their messages, and repeats pending commands.

use std::sync::Arc;

use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, OrderId, SaleId};
use onsale_core::orders::PriceList;
use onsale_core::price::{List, PurchaseOptions, ShortString};
use onsale_core::promo_codes::shared::Terms;
use onsale_core::promo_codes::{Target, TargetKind};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::promotions::shared_codes::check;
use onsale_domain::protocol::{Discrepancy, Serial};

use crate::policy::shop::{NEWEST_LEVEL, Shop, charge, parse_time};

pub const LIST: &str = "currency = 'EUR'
type = { id = 'adult' }
prices = { A = 100, B = 200, C = 40 }
rule = [
  { id = 'group', kind = 'percent', off = 60, min_count = 5, best_of = 'x' },
  { id = 'half', kind = 'percent', off = 50, codes = ['A', 'B', 'C'], best_of = 'x' },
  { id = 'rest', kind = 'amount', off = 30, codes = 'R', give_rest = true },
  { id = 'coupon', kind = 'percent', off = 10, uses_per_code = 1 },
]";
const POLICY: &str = "[returns]\nrefund_tiers = [{ before = '0' }]\nexchange = { before = '0' }";
pub const ORGANISER: usize = 3;

#[derive(Clone)]
pub struct Theatre {
    pub actors: Vec<Shop>,
    /// No message is delivered.
    pub is_cut_off: bool,
    pub deleted: Option<usize>,
}

pub fn id(actor: usize) -> SaleId {
    SaleId(actor as u64 + 1)
}

pub fn options(codes: &str) -> PurchaseOptions {
    PurchaseOptions { codes: codes.split(' ').filter_map(ShortString::new).collect(), ..PurchaseOptions::default() }
}

pub fn place<'a>(hold: HoldId, lines: &'a [HoldLine], options: &'a PurchaseOptions) -> PlaceHold<'a> {
    PlaceHold {
        hold,
        buyer: BuyerId(hold.0),
        ttl_ms: 0,
        lines,
        seats: &[],
        sections: &[],
        token: None,
        options: Some(options),
    }
}

fn parse(text: &str) -> List {
    onsale_prices::PriceList::read(text, parse_time).unwrap().list
}

impl Theatre {
    pub fn in_test_mode() -> Theatre {
        let mut actors = vec![Shop::at_level(NEWEST_LEVEL, LIST, POLICY); 4];
        actors[ORGANISER].sale = Sale::named_organiser("Theatre", 1).unwrap();
        let mut theatre = Theatre { actors, is_cut_off: false, deleted: None };
        theatre.list(&[0, 1, 2]);
        theatre
    }

    pub fn new() -> Theatre {
        let mut theatre = Theatre::in_test_mode();
        (0..ORGANISER).for_each(|event| theatre.go_live(event));
        theatre
    }

    pub fn sharing(rule: &str, limit: impl FnOnce(&mut Terms)) -> Theatre {
        let mut theatre = Theatre::new();
        theatre.share(rule, limit);
        theatre
    }

    pub fn go_live(&mut self, event: usize) {
        self.actors[event].run(Service::LeaveTestMode { secret: [1; 32] });
        self.actors[event].run(Command::OpenSale);
    }

    pub fn set_prices(&mut self, event: usize, text: &str) {
        let list = PriceList { list: parse(text), source: String::new() };
        self.actors[event].run(Command::SetPrices(Arc::new(list)));
    }

    pub fn list(&mut self, events: &[usize]) {
        let events = events.iter().map(|event| (id(*event), 1)).collect();
        self.send(ORGANISER, Service::ListOfferEvents { map_version: 1, events }).unwrap();
    }

    pub fn offer(&self) -> Option<Serial> {
        self.actors[ORGANISER].sale.organiser()?.offers.all.keys().next().copied()
    }

    pub fn share(&mut self, rule: &str, limit: impl FnOnce(&mut Terms)) {
        let mut terms = Terms::from_list(&parse(LIST), Target::new(TargetKind::Rule, rule), Some(1)).unwrap();
        limit(&mut terms);
        self.send(ORGANISER, Service::ShareOffer { offer: self.offer(), terms }).unwrap();
    }

    /// Delivers messages until none is left, and checks the invariants across actors.
    fn deliver(&mut self) {
        if self.is_cut_off {
            return;
        }
        while let Some((from, batch)) =
            (0..4).find_map(|at| Some((at, self.actors[at].sale.protocol().deliveries(id(at)).next()?)))
        {
            let to = batch.to.0 as usize - 1;
            let is_gone = self.deleted == Some(to);
            if !is_gone {
                self.actors[to].run(batch.delivery());
            }
            self.actors[from].run(batch.acknowledgement(is_gone));
        }
        assert_eq!(check(&(0..4).map(|at| (id(at), &self.actors[at].sale)).collect()), [""; 0]);
    }

    pub fn wait(&mut self, duration_ms: u64) {
        for actor in &mut self.actors {
            actor.now_ms += duration_ms;
            actor.run(Command::ExpireHolds);
        }
        self.deliver();
    }

    /// Repeats a command while it is pending.
    pub fn send<'a>(&mut self, actor: usize, command: impl Into<Command<'a>>) -> Result<(), Rejection> {
        let command = command.into();
        loop {
            let result = self.actors[actor].apply(command.clone());
            self.deliver();
            if !result.is_err_and(Rejection::is_pending) {
                return result;
            }
            self.actors.iter_mut().for_each(|it| it.now_ms += 100);
        }
    }

    pub fn resolve(&mut self) {
        for actor in &mut self.actors {
            actor.now_ms += 1;
            actor.run(Service::Resolve { epoch: actor.now_ms, since_ms: 0 });
        }
        self.deliver();
        self.list(&[0, 1, 2]);
    }

    pub fn discrepancies(&self) -> Vec<Discrepancy> {
        self.actors.iter().flat_map(|it| it.sale.protocol().discrepancies.clone()).collect()
    }

    pub fn hold(&mut self, event: usize, section: u16, quantity: u16, codes: &str) -> Result<HoldId, Rejection> {
        let (hold, lines) = (HoldId(self.actors[event].next_id()), &[HoldLine::General { section, quantity }]);
        self.send(event, Command::PlaceHold(place(hold, lines, &options(codes))))?;
        Ok(hold)
    }

    /// Returns a hold's price in euros.
    pub fn price(&self, event: usize, hold: HoldId) -> i64 {
        self.actors[event].sale.price_of_hold(hold).unwrap().price.total / 100
    }

    /// Holds one ticket, and returns its price.
    pub fn total(&mut self, event: usize, section: u16, codes: &str) -> Result<i64, Rejection> {
        self.hold(event, section, 1, codes).map(|hold| self.price(event, hold))
    }

    /// Holds one ticket of each event, and returns their prices.
    pub fn totals(&mut self, code: &str) -> [i64; 3] {
        [0, 1, 2].map(|event| self.total(event, 0, code).unwrap())
    }

    pub fn check_out(&mut self, event: usize, quantity: u16, code: &str) -> OrderId {
        let hold = self.hold(event, 0, quantity, code).unwrap();
        let (order, provider) = (OrderId(hold.0), charge().provider);
        self.actors[event].run(Command::StartPayment { hold, order, provider });
        order
    }

    pub fn pay(&mut self, event: usize, order: OrderId) {
        let money = self.actors[event].sale.payment(order).unwrap().money;
        self.send(event, Command::RecordCharge { order, charge: charge(), money, is_open: false }).unwrap();
    }

    pub fn buy(&mut self, event: usize, quantity: u16, code: &str) -> OrderId {
        let order = self.check_out(event, quantity, code);
        self.pay(event, order);
        order
    }
}
