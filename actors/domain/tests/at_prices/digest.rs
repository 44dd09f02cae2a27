//! Replica digests cover the ledger.

use domain::Feature;
use domain::after_sale::AfterSaleState;
use domain::command::Service;
use domain::ledger::{Account, Cause, Leg};
use domain::vault::Envelope;

use super::*;

const WITH_LEDGER: u32 = Feature::LedgerDigest.level();
const WITHOUT_LEDGER: u32 = WITH_LEDGER - 1;

/// Sells two equal orders. The second takes its posting from the cache.
fn sold(level: u32, fee_tax_ppm: u32) -> House {
    let mut house = House::new(Vec::new());
    house.sale.raise_level(level);
    let mut prices = list(Vec::new());
    prices.taxes.included = true;
    prices.fees[0].tax_ppm = fee_tax_ppm;
    house.put(prices).expect("fits");
    for seat in [1, 2] {
        house.hold(seat.into(), &[seat], &plain()).expect("is held");
        house.confirm(seat.into());
    }
    house
}

fn restored(sale: &Sale) -> Sale {
    Sale::restore(sale.export()).expect("is restored")
}

fn digest_after_a_command(mut sale: Sale, level: u32) -> u64 {
    sale.raise_level(level);
    let request = Request {
        partner: PartnerId(1),
        channel: ChannelId(3),
        key: IdempotencyKey(0),
        hash: 0,
        command: Command::ExpireHolds,
    };
    sale.apply(0, &request, &mut Vec::new());
    sale.digest()
}

#[test]
fn replicas_that_post_differently_disagree_from_level_4() {
    for (level, agree) in [(WITHOUT_LEDGER, true), (WITH_LEDGER, false)] {
        let [one, other] = [70_000, 190_000].map(|tax_ppm| sold(level, tax_ppm).sale);
        assert_ne!(one.books().posting(0), other.books().posting(0));
        assert_eq!(one.digest() == other.digest(), agree, "level {level}");
    }
}

#[test]
fn ledger_that_differed_before_the_upgrade_changes_the_digest_after_it() {
    fn legs(state: &mut AfterSaleState) -> &mut [Leg] {
        Arc::make_mut(&mut state.postings[0].legs)
    }
    let damages: [fn(&mut AfterSaleState); _] = [
        |state| state.postings[0].at_ms -= 1,
        |state| state.postings[0].cause = Cause::Exchange,
        |state| state.postings[0].order.0 ^= 1 << 100,
        |state| state.postings.swap(0, 1),
        |state| state.postings.push(state.postings[1].clone()),
        |state| state.providers.extend(Word::new("stripe")),
        |state| legs(state)[0].account = Account::Bank,
        |state| {
            legs(state)
                .iter_mut()
                .for_each(|leg| leg.currency = *b"CHF")
        },
        |state| legs(state).iter_mut().for_each(|leg| leg.amount *= 2),
    ];
    let sale = sold(WITHOUT_LEDGER, 0).sale;
    for (case, damage) in damages.into_iter().enumerate() {
        let mut state = sale.export();
        damage(state.office.as_mut().expect("has a ledger"));
        let damaged = Sale::restore(state).expect("is restored");
        for (level, agree) in [(WITHOUT_LEDGER, true), (WITH_LEDGER, false)] {
            let [one, other] =
                [&sale, &damaged].map(|sale| digest_after_a_command(sale.clone(), level));
            assert_eq!(one == other, agree, "case {case} at level {level}");
        }
    }
}

#[test]
fn digest_is_the_same_by_every_route_to_level_4() {
    let raised = |mut sale: Sale, level| {
        sale.raise_level(level);
        sale
    };
    let sale = sold(Feature::Prices.level(), 0).sale;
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
    let (mut house, order) = (sold(WITH_LEDGER, 0), OrderId(1));
    let contact = Some(Arc::new(Envelope {
        master: 1,
        key: vec![1],
        sealed: vec![2],
        print: 3,
        ..Envelope::default()
    }));
    for command in [
        Service::DescribeOrder {
            order,
            contact,
            referral: String::new(),
        }
        .into(),
        Service::EraseEnvelopes { numbers: vec![0] }.into(),
        Command::CancelOrder { order },
        Command::ReopenSale,
    ] {
        house.done(command);
        let replicas = [house.sale.clone(), restored(&house.sale)];
        let [one, other] = replicas.map(|sale| digest_after_a_command(sale, WITH_LEDGER));
        assert_eq!(one, other);
    }
}
