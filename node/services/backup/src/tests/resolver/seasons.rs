//! Tests the reinstatement of a purchase in several events that began after the restore point, and whose payment is
//! still open at the end of the backup. Event 1 takes the payment.

use onsale_core::ids::{HoldId, SaleId};
use onsale_core::price::ShortString;
use onsale_domain::command::Service;
use onsale_map::Placement;

use super::baskets::{self, ORDER, PRICE, priced_sales, record_charge};
use super::{NOW_MS, Sales, deliver_all, discrepancies, hold, pack, paid, resolve_online, run, unpack_all};
use crate::carry_over::prepare;
use crate::converge::settle_restore_point;
use crate::cut::RestoreState;
use crate::reapply::{Choices, Recording};

const PROVIDER: &str = "card";

fn start_season_payment(sales: &mut Sales, provider: &str) {
    for sale in sales.values_mut() {
        run(sale, hold(1, 0));
    }
    let command = Service::PaySeason {
        hold: HoldId(1),
        order: ORDER,
        parts: sales.keys().map(|event| (*event, PRICE)).collect(),
        provider: ShortString::new(provider).unwrap(),
    };
    run(sales.get_mut(&SaleId(1)).unwrap(), command);
}

fn finish_seasons(sales: &mut Sales) {
    while let Some(sale) = sales.values_mut().find(|it| it.can_advance_seasons()) {
        run(sale, Service::AdvanceSeasons);
        deliver_all(sales);
    }
}

#[test]
fn paid_purchase_is_reinstated_even_if_its_payment_is_still_open() {
    for start_payment in [start_season_payment, baskets::start_payment] {
        for is_open in [false, true] {
            let mut last = priced_sales();
            let groups = pack(&last);
            start_payment(&mut last, PROVIDER);
            record_charge(&mut last, PROVIDER, is_open);
            finish_seasons(&mut last);
            assert_eq!(paid(&last), [1; 3]);

            let mut restore = RestoreState { groups, later_groups: pack(&last), ..Default::default() };
            for group in restore.groups.keys() {
                let (replicas, epoch) = (vec![1], 1);
                restore.map.groups.insert(*group, Placement { replicas, epoch });
            }
            let report = prepare(&mut restore).unwrap();
            assert_eq!(settle_restore_point(&mut restore).unwrap(), [""; 0]);
            let mut sales = unpack_all(restore.groups.values());
            for recorded in &report.recordings {
                let id = SaleId(recorded.event_id);
                let (merged, report) = Recording::decode(&recorded.recording)
                    .unwrap()
                    .merge(&sales[&id].export(), &Choices::default(), NOW_MS)
                    .unwrap();
                assert!(report.unfit.is_empty(), "{report:?}");
                sales.insert(id, merged);
            }
            resolve_online(&mut sales, 0, NOW_MS + 600_000);
            assert_eq!((paid(&sales), discrepancies(&sales)), (vec![1; 3], 0));
        }
    }
}
