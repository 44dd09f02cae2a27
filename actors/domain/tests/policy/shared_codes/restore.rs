//! Restores the organiser and each event to a different point, and runs the resolver.

use onsale_core::promo_codes::{Target, TargetKind};
use onsale_domain::command::Service;
use onsale_domain::protocol::Finding;

use super::theatre::{ORGANISER, Theatre, id};

#[test]
fn every_cut_restates_the_use_and_reports_an_excess_by_order() {
    let mut theatre = Theatre::new();
    let mut history = vec![theatre.clone()];
    theatre.share("half", |terms| terms.uses = Some(1));
    let first = theatre.buy(0, 1, "A");
    history.push(theatre.clone());
    theatre.actors[0].refund(first, &[]).unwrap();
    history.push(theatre.clone());
    let second = theatre.buy(1, 1, "A");
    history.push(theatre.clone());

    for cut in 0..64 {
        let mut restored = theatre.clone();
        for (actor, point) in [(0, cut % 4), (1, cut / 4 % 4), (ORGANISER, cut / 16)] {
            restored.actors[actor].sale = history[point].actors[actor].sale.clone();
        }
        restored.resolve();
        let half = Target::new(TargetKind::Rule, "half");
        let uses: u32 = restored.actors.iter().map(|it| it.sale.code_uses(&half, "A")).sum();
        let found = restored.discrepancies();
        assert_eq!(found.is_empty(), uses < 2, "cut {cut}");
        for discrepancy in found {
            assert_eq!(discrepancy.finding, Finding::Overspent { excess: 1 });
            assert!(discrepancy.orders == [(id(0), first)] || discrepancy.orders == [(id(1), second)]);
        }
        assert_eq!(restored.totals("A"), [if uses == 0 { 50 } else { 100 }, 100, 100], "cut {cut}");
    }
}

#[test]
fn restore_keeps_a_lowered_limit_and_does_not_revive_an_ended_offer() {
    let theatre = &mut Theatre::sharing("half", |terms| terms.uses = Some(9));
    let before = theatre.clone();
    theatre.share("half", |terms| terms.uses = Some(1));
    theatre.wait(1);
    theatre.actors[ORGANISER].sale = before.actors[ORGANISER].sale.clone();
    theatre.resolve();
    assert_eq!(theatre.totals("A"), [50, 100, 100]);

    let offer = theatre.offer().unwrap();
    theatre.send(ORGANISER, Service::EndOffer { offer }).unwrap();
    theatre.actors[1].sale = before.actors[1].sale.clone();
    theatre.resolve();
    assert_eq!((theatre.offer(), theatre.totals("A")), (None, [50; 3]));
}
