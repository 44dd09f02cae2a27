//! A sale of three standing areas, and a partner that sells them. Every command is followed by a check of all invariants.

use std::sync::Arc;

use domain::after_sale::Deal;
use domain::command::{
    Command, HoldLine, MakeDeal, Payer, PaymentReference, PlaceHold, Request, Service,
};
use domain::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId};
use domain::outcome::Outcome;
use domain::price::{PurchaseOptions, Word};
use domain::rejection::Rejection;
use domain::rules::SaleRules;
use domain::venue::{SectionPlan, Venue};
use domain::{ChargeName, Feature, Sale, invariants};
use prices::policy::Known;

/// The log level of a new cluster.
pub const NEWEST: u32 = Feature::HIGHEST_LEVEL;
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

pub fn read(policy: &str) -> Result<domain::policy::Policy, prices::Faults> {
    prices::policy::read(policy, &known(), moment)
}

pub fn known() -> Known {
    let names = |names: &str| names.split(',').map(String::from).collect();
    Known {
        currency: prices::Currency::of("EUR"),
        types: names("adult,child,press,1,2,9"),
        rules: names("coupon,friends"),
        sections: names("A,B,C"),
        seats: vec![None; 3],
        partners: vec![(PARTNER, "Shop".into()), (PartnerId(2), "Radio".into())],
        destinations: names("mail"),
        starts_at_ms: START_MS,
    }
}

pub fn moment(text: &str) -> Option<i64> {
    text.parse::<jiff::Timestamp>()
        .ok()
        .map(|at| at.as_millisecond())
}

pub fn charge() -> Box<ChargeName> {
    Box::new(ChargeName {
        provider: Word::new("bank").unwrap(),
        reference: PaymentReference::new(b"ch").unwrap(),
    })
}

pub struct Dice(pub u64);

impl Dice {
    pub fn below(&mut self, bound: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (self.0 >> 33) as usize % bound
    }
}

#[derive(Clone)]
pub struct Shop {
    pub sale: Sale,
    pub now_ms: u64,
    asked: u64,
}

impl Shop {
    /// Opens 60 days before the event.
    pub fn new(policy: &str) -> Shop {
        Shop::at_level(NEWEST, PRICES, policy)
    }

    pub fn at_level(level: u32, prices: &str, policy: &str) -> Shop {
        let sections = (0..3)
            .map(|category| SectionPlan::General {
                capacity: 400,
                category,
            })
            .collect();
        let rules = SaleRules {
            test_mode: true,
            ..SaleRules::default()
        };
        let mut sale = Sale::new(&Venue { sections }, rules, 1).unwrap();
        sale.raise_level(level);
        let mut shop = Shop {
            sale,
            now_ms: START_MS - 60 * DAY_MS,
            asked: 0,
        };
        let mut read = prices::PriceList::read(prices, moment).unwrap();
        read.allow_corrected(shop.sale.has(Feature::CorrectedPrices));
        shop.ask(Command::SetPrices(Arc::new(domain::PriceList {
            list: read.list,
            source: String::new(),
        })))
        .unwrap();
        shop.ask(Command::OpenSale).unwrap();
        shop.set_policy(policy);
        shop
    }

    pub fn set_policy(&mut self, policy: &str) {
        self.serve(Service::SetPolicy {
            policy: Arc::new(read(policy).unwrap()),
        })
        .unwrap();
    }

    pub fn fresh(&mut self) -> u128 {
        self.asked += 1;
        self.asked.into()
    }

    /// The sale is restored from its state after each command, as if its leader had been killed.
    pub fn ask(&mut self, command: Command<'_>) -> Result<(), Rejection> {
        let key = IdempotencyKey(u128::from(self.now_ms) << 80 | 7 << 76 | self.fresh());
        let request = Request {
            partner: PARTNER,
            channel: ChannelId(1),
            key,
            hash: 0,
            command,
        };
        let outcome = self.sale.apply(self.now_ms, &request, &mut Vec::new());
        assert_eq!(invariants::check(&self.sale), []);
        self.sale = Sale::restore(self.sale.export()).unwrap();
        match outcome {
            Outcome::Done(_) => Ok(()),
            Outcome::Rejected(why) => Err(why),
        }
    }

    pub fn serve(&mut self, service: Service) -> Result<(), Rejection> {
        self.ask(service.into())
    }

    pub fn hold(&mut self, section: u16, quantity: u16, code: &str) -> HoldId {
        let (hold, wishes) = (
            HoldId(self.fresh()),
            PurchaseOptions {
                codes: vec![Word::new(code).unwrap()],
                ..PurchaseOptions::default()
            },
        );
        let lines = &[HoldLine::General { section, quantity }];
        let ask = PlaceHold {
            hold,
            buyer: BuyerId(1),
            ttl_ms: 0,
            lines,
            seats: &[],
            sections: &[],
            token: None,
            wishes: Some(&wishes),
        };
        self.ask(Command::PlaceHold(ask)).unwrap();
        hold
    }

    pub fn begin(&mut self, quantity: u16, code: &str) -> OrderId {
        let (hold, order) = (self.hold(0, quantity, code), OrderId(self.fresh()));
        self.ask(Command::StartPayment {
            hold,
            order,
            provider: charge().provider,
        })
        .unwrap();
        order
    }

    pub fn pay(&mut self, order: OrderId) -> OrderId {
        let money = self.sale.payment(order).unwrap().money;
        self.ask(Command::RecordCharge {
            order,
            charge: charge(),
            money,
            is_open: false,
        })
        .unwrap();
        order
    }

    /// Buys tickets of 107.00 by card.
    pub fn buy(&mut self, quantity: u16, code: &str) -> OrderId {
        let order = self.begin(quantity, code);
        self.pay(order)
    }

    /// Makes a deal, with a hold of one place in a section if the deal needs one.
    pub fn deal(&mut self, deal: Deal, section: u16) -> Result<OrderId, Rejection> {
        let hold = if deal.has_hold() {
            self.hold(section, 1, "")
        } else {
            HoldId(self.fresh())
        };
        let (order, payer) = (
            OrderId(self.fresh()),
            Payer::Provider {
                provider: charge().provider,
            },
        );
        self.serve(Service::MakeDeal {
            ask: MakeDeal {
                order,
                hold,
                buyer: BuyerId(2),
                deal,
                payer,
            },
        })
        .map(|()| order)
    }

    /// Returns tickets, and answers with the refund.
    pub fn give_back(&mut self, order: OrderId, places: &[u16]) -> Result<i64, Rejection> {
        let before = self.owed(order);
        self.serve(Service::ReturnTickets {
            order,
            places: places.to_vec(),
            refund_least: 0,
        })?;
        Ok(self.owed(order) - before)
    }

    pub fn owed(&self, order: OrderId) -> i64 {
        self.sale
            .payment(order)
            .map_or(0, |payment| payment.charges[0].owed())
    }
}
