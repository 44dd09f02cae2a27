//! A random walk on a platform with two organisers, their own payment and bank accounts, tills and gift cards, and a
//! reseller.
//!
//! The walk never reads a ledger balance. It counts each party's *cash* where the money really goes, and its *share*
//! from the tickets. Everybody pays what Onsale tells them to, and after each settlement the two must be equal.

mod cash;
mod site;
mod steps;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use anyhow::{Context as _, Result};
use bytes::Bytes;
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use serde_json::Value;

use self::site::Site;

type Party = &'static str;

const OPERA: Party = "Opera";
const CLUB: Party = "Club";
const PLATFORM: Party = "platform";
const RESELLER: Party = "reseller";

/// What a ticket costs: 100.00, 7.00 of tax and the platform's fee of 3.00.
const TICKET: i64 = 11_000;
const GIFT_CARD: i64 = 15_000;

/// Indexes into `Walk::events`. Before them, each organiser has a pair of dates. Only `TOUR` changes its organiser.
const TOUR: usize = 4;
const GIFT_SHOPS: [usize; 2] = [5, 6];

/// An error skips the step, whereas a panic fails the test.
type Step = fn(&mut Walk<'_>) -> Result<()>;

/// Each step's name, weight and function.
const STEPS: [(&str, usize, Step); 17] = [
    ("card", 4, steps::by_card),
    ("basket", 2, steps::basket),
    ("transfer", 3, steps::by_transfer),
    ("transfer arrives", 3, steps::transfer_arrives),
    ("reseller", 3, steps::at_reseller),
    ("counter", 3, steps::at_counter),
    ("buy gift card", 2, steps::buy_gift_card),
    ("spend gift card", 3, steps::spend_gift_card),
    ("refund", 4, steps::refund),
    ("refund to gift card", 2, steps::refund_to_gift_card),
    ("dashboard refund", 1, steps::dashboard_refund),
    ("date exchange", 3, steps::exchange_date),
    ("provider payout", 1, cash::provider_payout),
    ("advance", 1, cash::advance),
    ("move", 1, cash::move_tour),
    ("close", 1, cash::close_period),
    ("settle", 1, cash::settle),
];

#[derive(Clone, Copy)]
struct Event {
    id: u64,
    organiser: Party,
    /// Who has the bank account that its policy names.
    bank: Party,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Seller {
    Shop,
    Reseller,
    Counter,
}

#[derive(Clone, Debug)]
struct Order {
    event: usize,
    id: Bytes,
    seller: Seller,
    /// The valid tickets. The last one is always removed first.
    tickets: u32,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct Amounts(BTreeMap<Party, i64>);

struct Walk<'a> {
    site: &'a Site,
    random: StdRng,
    events: Vec<Event>,
    orders: Vec<Order>,
    /// The orders of each transfer that is on its way.
    awaited: Vec<Vec<Order>>,
    /// Whose bank account each transfer was sent to, by order ID.
    payees: BTreeMap<String, Party>,
    /// Each card's organiser and code.
    gift_cards: Vec<(Party, String)>,
    /// The cards that were bought in the shop, each with its code.
    withdrawable: Vec<(Order, String)>,
    /// The cash outside payment providers and tills.
    banked: Amounts,
    in_tills: Amounts,
    /// The shares, without unspent gift cards and Stripe Connect's fee.
    earned: Amounts,
    /// The reports of closed periods: the caller, the route, the field and its value.
    closed: Vec<(Party, String, &'static str, Value)>,
}

impl Amounts {
    fn add(&mut self, party: Party, amount: i64) {
        *self.0.entry(party).or_default() += amount;
        self.0.retain(|_, amount| *amount != 0);
    }

    fn transfer(&mut self, from: Party, to: Party, amount: i64) {
        self.add(from, -amount);
        self.add(to, amount);
    }
}

impl Walk<'_> {
    fn pick<T: Clone>(&mut self, choices: &[T]) -> Result<T> {
        let choice = choices.choose(&mut self.random);
        choice.cloned().context("nothing to choose from")
    }

    /// Divides the price of some of an order's tickets. A negative number takes it back.
    fn share_out(&mut self, order: &Order, tickets: i64) {
        let commission = if order.seller == Seller::Reseller { 1_000 } else { 0 };
        let organiser = self.events[order.event].organiser;
        // The organiser has invoiced the tax, and keeps it.
        for (party, share) in [(organiser, 10_700 - commission), (RESELLER, commission), (PLATFORM, 300)] {
            self.earned.add(party, share * tickets);
        }
    }
}

/// To narrow a failure down, name steps to leave out in `ONSALE_WALK_SKIP`, separated by commas.
fn run(seeds: Range<u64>, length: usize) {
    let skipped = std::env::var("ONSALE_WALK_SKIP").unwrap_or_default();
    let all = STEPS.iter().filter(|step| !skipped.split(',').any(|it| it == step.0));
    let weighted = Vec::from_iter(all.flat_map(|step| vec![*step; step.1]));
    let mut untested = BTreeSet::from_iter(weighted.iter().map(|step| step.0));
    for seed in seeds {
        println!("seed {seed}");
        let site = Site::start();
        let mut walk = Walk {
            site: &site,
            random: StdRng::seed_from_u64(seed),
            events: site.open_events(),
            orders: Vec::new(),
            awaited: Vec::new(),
            payees: BTreeMap::new(),
            gift_cards: Vec::new(),
            withdrawable: Vec::new(),
            banked: Amounts::default(),
            in_tills: Amounts::default(),
            earned: Amounts::default(),
            closed: Vec::new(),
        };
        let mut sequence = Vec::from_iter(weighted.iter().copied().cycle().take(length));
        sequence.shuffle(&mut walk.random);
        for (number, (name, _, step)) in (1..).zip(sequence) {
            print!("{number} {name}: ");
            let outcome = step(&mut walk).map_err(|error| error.to_string());
            println!("{outcome:?}");
            if outcome.is_ok() {
                untested.remove(name);
            }
        }
        for step in [steps::withdraw as Step, cash::settle, steps::cancel_events, cash::settle] {
            step(&mut walk).unwrap();
        }
    }
    assert!(untested.is_empty(), "never succeeded: {untested:?}");
}

#[test]
fn everybody_has_their_share_after_a_short_walk() {
    run(1..2, 76);
}

#[test]
#[ignore = "slow: takes 2,000 steps"]
fn everybody_has_their_share_after_long_walks() {
    let (seeds, length) = super::long_walks(20);
    run(seeds, length);
}
