//! Tests that the digest, which replicas compare to detect divergence, covers the ledger.
//!
//! A `level` is the version of the log's rules; older levels keep their old results so that old logs replay. The ledger
//! is part of the after-sale state.

use onsale_core::features::Feature;
use onsale_domain::command::Service;
use onsale_domain::money::ledger::{Account, Cause, Leg};
use onsale_domain::orders::vault::Envelope;
use onsale_domain::sale::after_sale::AfterSaleState;

use super::*;

const WITH_LEDGER: u32 = Feature::LedgerDigest.level();
const WITHOUT_LEDGER: u32 = WITH_LEDGER - 1;

/// Sells two equal orders. The second takes its posting from the cache.
fn sell_two(level: u32, fee_tax_ppm: u32) -> TestEvent {
    let mut event = TestEvent::at_level(level);
    let mut prices = list(Vec::new());
    prices.taxes.included = true;
    prices.fees[0].tax_ppm = fee_tax_ppm;
    event.set_prices(prices).unwrap();
    for seat in [1, 2] {
        event.hold(seat.into(), &[seat], &no_options()).unwrap();
        event.confirm(seat.into());
    }
    event
}

fn restored(sale: &Sale) -> Sale {
    Sale::restore(sale.export()).unwrap()
}

fn digest_after_a_command(mut sale: Sale, level: u32) -> u64 {
    sale.raise_level(level);
    let request = Request {
        partner: PartnerId(1),
        channel: ChannelId(3),
        key: IdempotencyKey::NONE,
        hash: 0,
        command: Command::ExpireHolds,
    };
    sale.apply(0, &request, &mut Vec::new());
    sale.digest()
}

#[test]
fn replicas_that_post_differently_disagree_from_level_4() {
    for (level, agree) in [(WITHOUT_LEDGER, true), (WITH_LEDGER, false)] {
        let [left, right] = [70_000, 190_000].map(|tax_ppm| sell_two(level, tax_ppm).sale);
        assert_ne!(left.ledger().posting(0), right.ledger().posting(0));
        assert_eq!(left.digest() == right.digest(), agree, "level {level}");
    }
}

#[test]
fn ledger_that_differed_before_the_upgrade_changes_the_digest_after_it() {
    fn legs(state: &mut AfterSaleState) -> &mut [Leg] {
        Arc::make_mut(&mut state.postings[0].legs)
    }
    let corruptions: [fn(&mut AfterSaleState); _] = [
        |state| state.postings[0].at_ms -= 1,
        |state| state.postings[0].cause = Cause::Exchange,
        |state| state.postings[0].order.0 ^= 1 << 100,
        |state| state.postings.swap(0, 1),
        |state| state.postings.push(state.postings[1].clone()),
        |state| {
            state
                .custodians
                .push(onsale_domain::money::ledger::Custodian::Provider(ShortString::new("stripe").unwrap()))
        },
        |state| legs(state)[0].account = Account::Bank,
        |state| legs(state).iter_mut().for_each(|leg| leg.currency = *b"CHF"),
        |state| legs(state).iter_mut().for_each(|leg| leg.amount *= 2),
    ];
    let sale = sell_two(WITHOUT_LEDGER, 0).sale;
    for (case, corrupt) in corruptions.into_iter().enumerate() {
        let mut state = sale.export();
        corrupt(state.after_sale.as_mut().unwrap());
        let damaged = Sale::restore(state).unwrap();
        for (level, agree) in [(WITHOUT_LEDGER, true), (WITH_LEDGER, false)] {
            let [left, right] = [&sale, &damaged].map(|sale| digest_after_a_command(sale.clone(), level));
            assert_eq!(left == right, agree, "case {case} at level {level}");
        }
    }
}

#[test]
fn digest_is_the_same_by_every_route_to_level_4() {
    let raised = |mut sale: Sale, level| {
        sale.raise_level(level);
        sale
    };
    let sale = sell_two(Feature::Prices.level(), 0).sale;
    let expected = digest_after_a_command(sale.clone(), WITH_LEDGER);
    for replica in [
        restored(&sale),
        raised(sale.clone(), WITHOUT_LEDGER),
        raised(restored(&sale), WITH_LEDGER),
        restored(&raised(sale.clone(), WITH_LEDGER)),
    ] {
        assert_eq!(replica.digest(), sale.digest(), "while the sale is idle");
        assert_eq!(digest_after_a_command(replica, WITH_LEDGER), expected);
    }
}

#[test]
fn restored_replica_agrees_after_an_erasure_a_refund_and_a_reopening() {
    let (mut event, order) = (sell_two(WITH_LEDGER, 0), OrderId(1));
    let contact =
        Some(Arc::new(Envelope { master: 1, key: vec![1], sealed: vec![2], fingerprint: 3, ..Envelope::default() }));
    for command in [
        Service::DescribeOrder { order, contact, referral: String::new() }.into(),
        Service::EraseEnvelopes { numbers: vec![0] }.into(),
        Command::CancelOrder { order },
        Command::ReopenSale,
    ] {
        event.run(command);
        let replicas = [event.sale.clone(), restored(&event.sale)];
        let [left, right] = replicas.map(|sale| digest_after_a_command(sale, WITH_LEDGER));
        assert_eq!(left, right);
    }
}
