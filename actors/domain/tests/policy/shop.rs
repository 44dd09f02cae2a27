//! A fixture with a sale of three standing sections, and a partner that sells them.
//!
//! After each command, it checks all invariants and restores the sale from its exported state, as after a crash.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId};
use onsale_core::orders::{ChargeName, Deal};
use onsale_core::outcome::Outcome;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{PurchaseOptions, ShortString};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::exchanges::make_deal::{MakeDeal, Payer};
use onsale_domain::sale::invariants;
use onsale_prices::policy::PolicyContext;

/// The log level of a new cluster.
pub const NEWEST_LEVEL: u32 = Feature::HIGHEST_LEVEL;
pub const DAY_MS: u64 = 86_400_000;
/// 4 September 2026, 18:00 UTC.
pub const START_MS: u64 = 1_788_544_800_000;
pub const PARTNER: PartnerId = PartnerId(1);

pub const PRICES: &str = r#"currency = "EUR"
tax = 7
type = { id = "adult" }
prices = { A = "107.00", B = "160.50", C = "53.50" }
fee = { name = "Booking", amount = 3, tax = 19 }
rule = [
  { id = "coupon", kind = "percent", off = 10, codes = ["TEN"] },
  { id = "four", kind = "bundle", of = { adult = 4 }, price = 400, uses = 1, reopens = false },
  { id = "trio", kind = "bundle", of = { adult = 3 }, price = 101, codes = ["TRIO"] },
]
"#;

pub fn parse_policy(policy: &str) -> Result<onsale_domain::event::policy::Policy, onsale_prices::ParseErrors> {
    onsale_prices::policy::read(policy, &context(), &[], parse_time).map(|(policy, ..)| policy)
}

/// Returns the facts about the event that a policy may refer to.
pub fn context() -> PolicyContext {
    let names = |names: &str| names.split(',').map(String::from).collect();
    PolicyContext {
        currency: onsale_prices::Currency::from_code("EUR"),
        types: names("adult,child,press,1,2,9"),
        rules: names("coupon,friends"),
        sections: names("A,B,C"),
        seats: vec![None; 3],
        partners: vec![(PARTNER, "Shop".into()), (PartnerId(2), "Radio".into())],
        destinations: names("mail"),
        starts_at_ms: START_MS,
        time_zone: String::new(),
        defaults: Default::default(),
    }
}

pub fn parse_time(text: &str) -> Option<i64> {
    Some(text.parse::<jiff::Timestamp>().ok()?.as_millisecond())
}

/// Returns the provider and reference that identify every test payment.
pub fn charge() -> Box<ChargeName> {
    Box::new(ChargeName {
        provider: ShortString::new("bank").unwrap(),
        reference: PaymentReference::new(b"ch").unwrap(),
    })
}

pub struct Rng(pub u64);

impl Rng {
    pub fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.0 >> 33) as usize % bound
    }
}

#[derive(Clone)]
pub struct Shop {
    pub sale: Sale,
    pub now_ms: u64,
    last_id: u64,
}

impl Shop {
    /// Opens a sale 60 days before its event.
    pub fn new(policy: &str) -> Shop {
        Shop::at_level(NEWEST_LEVEL, PRICES, policy)
    }

    /// Like `new`, with a given log level (the version of the sale's rules) and price list.
    pub fn at_level(level: u32, prices: &str, policy: &str) -> Shop {
        let sections = (0..3).map(|category| SectionPlan::General { capacity: 400, category }).collect();
        let rules = SaleRules { test_mode: true, ..SaleRules::default() };
        let sale = Sale::new(&Venue { sections }, rules, 1, level).unwrap();
        let mut shop = Shop { sale, now_ms: START_MS - 60 * DAY_MS, last_id: 0 };
        let mut parsed = onsale_prices::PriceList::read(prices, parse_time).unwrap();
        parsed.allow_corrected(shop.sale.has(Feature::CorrectedPrices));
        shop.run(Command::SetPrices(Arc::new(onsale_core::orders::PriceList {
            list: parsed.list,
            source: String::new(),
        })));
        shop.run(Command::OpenSale);
        shop.set_policy(policy);
        shop
    }

    pub fn set_policy(&mut self, policy: &str) {
        let (policy, options, _) = onsale_prices::policy::read(policy, &context(), &[], parse_time).unwrap();
        self.run(Service::for_policy(Arc::new(policy), options));
    }

    pub fn next_id(&mut self) -> u128 {
        self.last_id += 1;
        self.last_id.into()
    }

    pub fn apply<'a>(&mut self, command: impl Into<Command<'a>>) -> Result<(), Rejection> {
        // The key has the layout of a UUIDv7: time, version, unique bits.
        let key = IdempotencyKey(u128::from(self.now_ms) << 80 | 7 << 76 | self.next_id());
        let request = Request { partner: PARTNER, channel: ChannelId(1), key, hash: 0, command: command.into() };
        let outcome = self.sale.apply(self.now_ms, &request, &mut Vec::new());
        assert_eq!(invariants::check(&self.sale), []);
        self.sale = Sale::restore(self.sale.export()).unwrap();
        match outcome {
            Outcome::Done(_) => Ok(()),
            Outcome::Rejected(reason) => Err(reason),
        }
    }

    /// Applies a command that must succeed.
    #[track_caller]
    pub fn run<'a>(&mut self, command: impl Into<Command<'a>>) {
        self.apply(command).unwrap();
    }

    pub fn hold(&mut self, section: u16, quantity: u16, code: &str) -> HoldId {
        let hold = HoldId(self.next_id());
        let options = PurchaseOptions { codes: vec![ShortString::new(code).unwrap()], ..PurchaseOptions::default() };
        let lines = &[HoldLine::General { section, quantity }];
        let place = PlaceHold {
            hold,
            buyer: BuyerId(1),
            ttl_ms: 0,
            lines,
            seats: &[],
            sections: &[],
            token: None,
            options: Some(&options),
        };
        self.run(Command::PlaceHold(place));
        hold
    }

    /// Holds tickets in the first section, and starts a card payment for them.
    pub fn check_out(&mut self, quantity: u16, code: &str) -> OrderId {
        let (hold, order) = (self.hold(0, quantity, code), OrderId(self.next_id()));
        self.run(Command::StartPayment { hold, order, provider: charge().provider });
        order
    }

    pub fn pay(&mut self, order: OrderId) -> OrderId {
        let money = self.sale.payment(order).unwrap().money;
        self.run(Command::RecordCharge { order, charge: charge(), money, is_open: false });
        order
    }

    /// Buys tickets in the first section by card.
    pub fn buy(&mut self, quantity: u16, code: &str) -> OrderId {
        let order = self.check_out(quantity, code);
        self.pay(order)
    }

    /// Starts an exchange, resale or voucher purchase by card. If the deal needs a hold, first holds one ticket in
    /// `section`.
    pub fn deal(&mut self, deal: Deal, section: u16) -> Result<OrderId, Rejection> {
        let hold = if deal.has_hold() { self.hold(section, 1, "") } else { HoldId(self.next_id()) };
        let order = OrderId(self.next_id());
        let payer = Payer::Provider { provider: charge().provider };
        self.apply(Service::MakeDeal { params: MakeDeal { order, hold, buyer: BuyerId(2), deal, payer } })
            .map(|()| order)
    }

    /// Returns the tickets at `places` (all, if empty) under the policy. The result is the amount refunded.
    pub fn refund(&mut self, order: OrderId, places: &[u16]) -> Result<i64, Rejection> {
        let before = self.owed(order);
        self.apply(Service::ReturnTickets { order, places: places.to_vec(), refund_least: 0 })?;
        Ok(self.owed(order) - before)
    }

    /// Returns the amount that is still to be refunded to an order's card.
    pub fn owed(&self, order: OrderId) -> i64 {
        self.sale.payment(order).map_or(0, |payment| payment.charges[0].owed())
    }
}
