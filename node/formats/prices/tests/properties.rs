//! Property tests of bundle and group rules: adding a free ticket never raises the total, and neither does merging two
//! orders. A list with both properties is called *fair* here.

use onsale_core::ids::ChannelId;
use onsale_core::price::{Basket, List, PriceLocation, PurchaseOptions, Scratch, ShortString, TicketChoice};
use onsale_prices::PriceList;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::arithmetic::rules;

/// In the lists from which `pick` draws, a repeated value is more likely.
const TYPES: [&str; 5] = ["adult", "adult", "child", "child", "baby"];
/// The category of free tickets.
const FREE: u16 = 3;

/// A category and a type.
type Ticket = (u16, &'static str);

fn pick<T: Copy>(rng: &mut StdRng, values: &[T]) -> T {
    values[rng.random_range(0..values.len())]
}

fn bundle(rng: &mut StdRng) -> String {
    let (adults, children): (u32, u32) = (rng.random_range(1..4), rng.random_range(0..3));
    let price = (adults + children) * rng.random_range(10..50);
    let children = if children > 0 { format!(", child = {children}") } else { String::new() };
    let babies = pick(rng, &["", "", "", ", baby = 1"]);
    format!("kind = 'bundle', of = {{ adult = {adults}{children}{babies} }}, price = {price}")
}

fn group_rule(rng: &mut StdRng) -> String {
    let (size, number): (u32, u32) = (pick(rng, &[2, 3, 4, 5, 6, 10]), rng.random_range(5..60));
    let types = pick(rng, &["", "", ", types = 'adult'", ", types = 'child'"]);
    let rule = match rng.random_range(0..7) {
        0 => format!("kind = 'percent', off = {number}, min_count = {size}{types}"),
        1 => format!("kind = 'set', price = {number}, min_count = {size}{types}"),
        2 => format!("kind = 'amount', off = {number}, min_count = {size}{types}"),
        3 => format!("kind = 'cheapest', group = {size}{types}"),
        4 => format!("kind = 'cheapest', group = {size}, take = 2, off = {number}{types}"),
        _ => bundle(rng),
    };
    rule + pick(rng, &["", "", "", ", sections = 'Stalls'"])
}

/// Prices a basket, and asserts that each ticket respects the list price, the rounding step and the floor.
fn total(list: &List, tickets: &[Ticket]) -> i64 {
    let choice = |(_, kind): &Ticket| TicketChoice { kind: ShortString::new(kind).unwrap(), count: 1 };
    let spot = |&(category, _): &Ticket| PriceLocation { category, section: Some(u16::from(category == 1)) };
    let basket = Basket {
        now_ms: 1,
        date_ms: 1,
        channel: ChannelId(0),
        options: &PurchaseOptions { tickets: tickets.iter().map(choice).collect(), ..PurchaseOptions::default() },
        spots: &tickets.iter().map(spot).collect::<Vec<_>>(),
        fares: &[],
        add_ons: &[],
        stock: &[],
    };
    let price = list.price(&basket, &mut Scratch::default(), |_| {}).unwrap();
    for ((paid, listed), (category, _)) in price.tickets.iter().zip(price.list_prices()).zip(tickets) {
        assert_eq!(Some(listed), list.list_price(*category, paid.kind));
        assert_eq!(paid.price % list.terms.step(), 0);
        assert!(paid.price >= listed.min(list.terms.floor()));
    }
    price.total
}

/// Checks both properties on pairs of random baskets of up to `size` tickets each. Each list's minimum ticket price is
/// drawn from `floors`.
fn assert_fair(size: usize, floors: &[u32], draw_rules: impl Fn(&mut StdRng) -> Vec<String>) {
    let seeds = std::env::var("PRICE_SEEDS").map_or(500, |seeds| seeds.parse().unwrap());
    let first = std::env::var("PRICE_FIRST_SEED").map_or(0, |seed| seed.parse().unwrap());
    for seed in first..first + seeds {
        let rng = &mut StdRng::seed_from_u64(seed);
        let (step, floor) = (pick(rng, &["0.01", "0.05", "1"]), pick(rng, floors));
        let mut text = format!("currency = 'EUR'\nstep = {step}\nfloor = {floor}\n");
        text += &rules(&draw_rules(rng));
        text += "type = [{ id = 'adult' }, { id = 'child' }, { id = 'baby' }]\n[prices]\n";
        for category in 0..FREE {
            let (adult, child): (u32, u32) = (rng.random_range(20..100), rng.random_range(1..50));
            text += &format!("{category} = {{ adult = {adult}, child = {child}, baby = 0 }}\n");
        }
        text += "free = 0";
        let list = PriceList::read(&text, |_| None).unwrap().list;
        let [left, right] = [(); 2].map(|()| {
            let tickets = 0..rng.random_range(1..=size);
            tickets.map(|_| (rng.random_range(0..=FREE), pick(rng, &TYPES))).collect::<Vec<_>>()
        });
        // Merge three kinds of pairs: an order and a free ticket, the two baskets, and a large and a small part.
        let both = [&left[..], &right].concat();
        let (few, most) = both.split_at(rng.random_range(1..both.len().min(7)));
        let free = [(FREE, "adult"), (FREE, "child"), (0, "baby")];
        let pairs = free.chunks(1).map(|free| (&both[..], free));
        for (left, right) in pairs.chain([(&left[..], &right[..]), (most, few)]) {
            let apart = total(&list, left) + total(&list, right);
            let together = total(&list, &[left, right].concat());
            // Allow one step of the currency for rounding.
            assert!(
                together <= apart + list.terms.step(),
                "seed {seed}: {left:?} and {right:?} cost {together} together and {apart} apart\n{text}"
            );
        }
        // The order of the tickets must not matter.
        let swapped = [right, left].concat();
        assert_eq!(total(&list, &both), total(&list, &swapped), "seed {seed}");
    }
}

#[test]
fn one_rule_is_fair_to_orders_of_any_size() {
    assert_fair(100, &[0, 10], |rng| vec![group_rule(rng)]);
}

/// Generates up to four group offers, and sometimes a general discount. Some of them may share a `best_of` group.
fn mix(rng: &mut StdRng) -> Vec<String> {
    let mut rules: Vec<_> = (0..rng.random_range(1..5)).map(|_| group_rule(rng)).collect();
    if rng.random_bool(0.4) {
        let at = rng.random_range(0..=rules.len());
        rules.insert(at, "kind = 'percent', off = 15".into());
    }
    let (from, until) = (pick(rng, &[0, 0, 1, 2]), rng.random_range(0..7));
    for rule in rules.iter_mut().take(until).skip(from) {
        *rule += ", best_of = 'x'";
    }
    rules
}

#[test]
fn any_mix_of_rules_is_fair_to_twelve_tickets() {
    assert_fair(6, &[0, 0, 10, 30], mix);
}

#[test]
fn any_mix_of_rules_is_fair_to_a_hundred_tickets() {
    assert_fair(50, &[0, 0, 10, 30], mix);
}

#[test]
fn bundles_with_a_group_percentage_are_fair_to_large_orders() {
    assert_fair(50, &[0], |rng| {
        let mut rules: Vec<_> = (0..rng.random_range(1..4)).map(|_| bundle(rng)).collect();
        let at = pick(rng, &[0, rules.len()]);
        rules.insert(at, "kind = 'percent', off = 15, min_count = 10".into());
        rules
    });
}
