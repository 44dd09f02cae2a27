//! A seeded random walk over the public API of a real node and the sandbox provider.
//!
//! The walk keeps its own record of what each buyer paid and got back, and compares it with the orders, reports,
//! ledger, settlement and provider. It ends by cancelling its events and refunding all *kept* money: the part of a
//! cancelled ticket's price that the organiser retained. A *place* is a ticket's position in its order, from 1.
//!
//! `platform` is a second walk, which follows the money between organisers, a reseller and the platform.
//! `ONSALE_SEED`, `ONSALE_WALKS` and `ONSALE_WALK_STEPS` set the first seed, the number and the length of the long walks.

mod audit;
mod changes;
mod dates;
mod people;
mod platform;
mod purchases;
mod site;

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use bytes::Bytes;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use self::site::Site;

const PRICES: &str = r#"
currency = "EUR"
type = [{ id = "adult" }, { id = "child" }, { id = "infant" }]
prices = { Any = { adult = "47.35", child = "19.90", infant = 0 } }
fee = [
  { name = "Service", amount = "4.5%", tax = 19 },
  { name = "Upkeep", amount = "0.85", types = ["adult"] },
  { name = "Handling", amount = "1.25", per = "order", tax = 19 },
]
rule = [
  { id = "family", kind = "bundle", of = { adult = 2, child = 2 }, price = 99 },
  { id = "group", kind = "percent", off = 22, min_count = 5 },
  { id = "coupon", kind = "amount", off = "7.70", codes = ["COUPON"] },
]
"#;

/// Partner 1 is the shop. Only partner 2 earns commission, so the shop's account is exactly the cash that it holds.
const POLICY: &str = r#"
transfer = "free"
slow_payments = { keep_seats = "14 days" }
bank_transfer = { account_holder = "Hall", iban = "GB82WEST12345698765432", pay_within = "7 days" }
platform_pays = ["family"]
referrals = [{ code = "RADIO", partner = 2, percent = 7 }]
suppliers = [{ partner = 2, sections = ["Section 1"], percent = 33 }]
"#;

const TERMS_WITH_FEES: &str = r#"
[returns]
refund_tiers = [{ before = "1 d", percent = 70, fee = "1.15" }]
exchange = { before = "1 d", fee = "2.50" }
"#;

type Step = fn(&mut Walk<'_>) -> anyhow::Result<()>;

/// Each step's name, weight and function. An error is a refusal, after which all balances must be unchanged.
const STEPS: [(&str, usize, Step); 24] = [
    ("buy", 4, purchases::buy),
    ("voucher", 1, purchases::with_voucher),
    ("season", 1, purchases::season),
    ("exchange", 2, purchases::exchange),
    ("resale", 2, purchases::resale),
    ("return", 3, changes::return_tickets),
    ("staff refund", 1, changes::staff_refund),
    ("void", 1, changes::void),
    ("goodwill", 1, changes::goodwill),
    ("referral", 1, changes::referral),
    ("dispute", 1, changes::dispute),
    ("partial dispute", 2, changes::partial_dispute),
    ("partial outside refund", 2, |walk| changes::outside_refund(walk, false)),
    ("full outside refund", 2, |walk| changes::outside_refund(walk, true)),
    ("debit", 1, |walk| purchases::debit(walk, true)),
    ("failed debit", 1, |walk| purchases::debit(walk, false)),
    ("rate limit", 1, purchases::rate_limited_refund),
    ("cancel season", 1, changes::cancel_season),
    ("basket", 2, dates::basket),
    ("order by transfer", 2, dates::order_by_transfer),
    ("transfer arrives", 2, dates::transfer_arrives),
    ("date exchange", 4, dates::exchange),
    ("gift", 2, people::gift),
    ("erasure", 2, people::erasure),
];

#[derive(Clone)]
struct Order {
    event: u64,
    id: Bytes,
    /// An index into `Walk::paid`. An exchange and the parts of a season ticket stay with one buyer.
    buyer: usize,
    /// The tickets that must be valid. `None` after money was taken back, until the audit has seen what is left.
    places: Option<Vec<u32>>,
}

struct Walk<'a> {
    site: &'a Site,
    random: StdRng,
    events: [u64; 2],
    /// Every price and refund must be a multiple of this many cents.
    price_step: i64,
    orders: Vec<Order>,
    /// What each buyer has paid by any means, less what the buyer's bank has taken back.
    paid: Vec<i64>,
    /// The part of all payments that the shop collected.
    cash: i64,
    /// The bank transfers received, less those sent back.
    bank: Cell<i64>,
    awaited: Vec<dates::Checkout>,
    /// The buyers who gave a contact, and have not been erased.
    named: BTreeSet<usize>,
    vouchers_sold: i64,
    vouchers_paid_out: i64,
    /// The order IDs of season tickets.
    seasons: Vec<Bytes>,
    /// The provider's IDs of the payments that were ever disputed.
    disputed: BTreeSet<String>,
    next_seat: u32,
}

impl<'a> Walk<'a> {
    /// The seed's lowest bits choose the refund terms, the kind of tax and the price step.
    fn new(site: &'a Site, seed: u64) -> Self {
        let terms = if seed & 1 == 0 { "" } else { TERMS_WITH_FEES };
        let (included, price_step) = (seed & 2 == 0, if seed & 4 == 0 { 1 } else { 5 });
        let prices = format!("step = \"0.0{price_step}\"\ntax = {{ rate = 7, included = {included} }}{PRICES}");
        Walk {
            site,
            random: StdRng::seed_from_u64(seed),
            events: [(); 2].map(|()| site.open_event(&prices, &format!("{POLICY}{terms}"))),
            price_step,
            orders: Vec::new(),
            paid: Vec::new(),
            cash: 0,
            bank: Cell::new(0),
            awaited: Vec::new(),
            named: BTreeSet::new(),
            vouchers_sold: 0,
            vouchers_paid_out: 0,
            seasons: Vec::new(),
            disputed: BTreeSet::new(),
            next_seat: 0,
        }
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> anyhow::Result<T> {
        anyhow::ensure!(!choices.is_empty(), "nothing to choose from");
        Ok(choices[self.random.random_range(0..choices.len())].clone())
    }

    /// Picks some tickets of a recent order, so that changes pile up on the same orders.
    fn pick_tickets(&mut self) -> anyhow::Result<(Order, Vec<u32>)> {
        let has_tickets = |order: &&Order| order.places.as_ref().is_some_and(|all| !all.is_empty());
        let newest_first = self.orders.iter().rev();
        let recent: Vec<_> = newest_first.filter(has_tickets).take(4).cloned().collect();
        let order = self.pick(&recent)?;
        let mut places = order.places.clone().unwrap();
        // Take one ticket for certain, and each other one with probability `share`.
        let (required, share) = (self.pick(&places)?, self.pick(&[0.0, 0.0, 0.5, 1.0])?);
        places.retain(|place| *place == required || self.random.random_bool(share));
        print!("buyer {}, {places:?} of {}: ", order.buyer, order.route());
        Ok((order, places))
    }

    fn remove_tickets(&mut self, from: &Order, places: &[u32]) {
        let is_same = |order: &&mut Order| (order.event, &order.id) == (from.event, &from.id);
        let left = &mut self.orders.iter_mut().find(is_same).unwrap().places;
        left.as_mut().unwrap().retain(|place| !places.contains(place));
    }
}

impl Order {
    fn route(&self) -> String {
        format!("orders/{}", uuid::Uuid::from_slice(&self.id).unwrap())
    }
}

/// Returns the seeds and the length of the long walks.
fn long_walks(default_count: u64) -> (Range<u64>, usize) {
    let setting = |name: &str, default: u64| std::env::var(name).map_or(default, |it| it.parse().unwrap());
    let (first, count) = (setting("ONSALE_SEED", 8), setting("ONSALE_WALKS", default_count));
    (first..first + count, setting("ONSALE_WALK_STEPS", 100) as usize)
}

fn run(seeds: Range<u64>, steps: usize) {
    let site = Site::start();
    // Repeat each step as often as its weight says.
    let weighted = STEPS.iter().flat_map(|step| vec![*step; step.1]);
    let weighted: Vec<_> = weighted.collect();
    let mut successes = BTreeMap::<&str, u32>::new();
    for seed in seeds {
        println!("seed {seed}");
        let mut walk = Walk::new(&site, seed);
        // Shuffling, unlike drawing, tries every step even in a short walk.
        let mut sequence = Vec::from_iter(weighted.iter().copied().cycle().take(steps));
        sequence.shuffle(&mut walk.random);
        for (number, (name, _, step)) in (1..).zip(sequence) {
            print!("{number} {name}: ");
            let outcome = step(&mut walk).map_err(|error| error.to_string());
            println!("{outcome:?}");
            if outcome.is_ok() {
                *successes.entry(name).or_default() += 1;
            }
            if number % 25 == 0 {
                walk.audit();
            }
        }
        walk.reconcile();
        walk.cancel_and_settle();
    }
    println!("{successes:?}");
    assert_eq!(successes.len(), STEPS.len(), "some step never succeeded");
}

#[test]
fn accounts_agree_after_short_walks() {
    run(203..205, 100);
}

#[test]
#[ignore = "slow: takes 4,000 steps"]
fn accounts_agree_after_long_walks() {
    let (seeds, steps) = long_walks(40);
    run(seeds, steps);
}
