//! Tests a season ticket from the counter whose parts are lost in some events.

use super::*;

#[test]
fn whole_price_is_owed_whichever_parts_are_lost() {
    for lost in [&[0][..], &[1], &[0, 1], &[0, 2], &[1, 2]] {
        let mut dates = Dates::new(vec![open(); 3]);
        let hold = [0, 1, 2].map(|event| cart(&mut dates.shops[event], 1, 1, false))[0];
        let price = dates.shops[0].sale.price_of_hold(hold).unwrap().price.total;
        dates.shops[0].run(Service::SellSeasonAtCounter {
            hold,
            order: NEW_ORDER,
            events: [0, 1, 2].map(id).into(),
            payment: charge().reference,
            tender: Tender { seller: PARTNER, ..Tender::default() },
            prices: vec![price; 3],
        });
        dates.settle();
        assert_eq!((dates.sold(), dates.money()), (vec![1; 3], [3 * price, 0]));

        for &event in lost {
            dates.shops[event] = dates.history[event][0].clone();
        }
        // A second run of the resolver owes nothing more.
        for _ in 0..2 {
            dates.shops.iter_mut().for_each(|it| it.now_ms += 1_000);
            dates.resolve(&[0, 1, 2]);
            let owed: i64 = (0..3).map(|event| dates.debt(event, NEW_ORDER)).sum();
            assert_eq!((dates.sold(), dates.money(), owed), (vec![0; 3], [3 * price, 0], 3 * price), "{lost:?}");
        }
    }
}
