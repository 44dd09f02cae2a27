//! Tests plan revisions with prices and passes, and closing and cancelling sections. The reference model covers seats.

use std::sync::Arc;

use onsale_core::check_in::Reason;
use onsale_core::rejection::Rejection::*;
use onsale_core::rules::SaleRules;
use onsale_core::stored::Stored as _;
use onsale_core::venue::SectionPlan;
use onsale_domain::Sale;
use onsale_domain::administration::plan::{NewPolicy, NewPrices, PlanRevision};
use onsale_domain::command::Service;
use onsale_domain::event::policy::Policy;
use onsale_domain::event::sections::SectionStatus;

use crate::policy::festival::festival;
use crate::policy::railway::train;
use crate::policy::shop::Shop;
use crate::policy::test_event::{BasketItem, TestEvent, file};

fn set(section: u16, status: SectionStatus, keeps_passes: bool) -> Service {
    Service::SetSectionStatus { sections: vec![section], status, keeps_passes }
}

pub fn cancel(section: u16) -> Service {
    set(section, SectionStatus::Cancelled, false)
}

/// Returns a revision that replaces or appends a standing section.
fn with_standing(sale: &Sale, section: usize, capacity: u32, category: u16) -> PlanRevision {
    let (mut venue, plan) = (sale.venue().clone(), SectionPlan::General { capacity, category });
    venue.sections.resize(venue.sections.len().max(section + 1), plan.clone());
    venue.sections[section] = plan;
    PlanRevision { replaces: sale.plan_version(), venue, ..PlanRevision::default() }
}

fn revise(revision: &PlanRevision) -> Service {
    let revision = Arc::new(PlanRevision::from_bytes(&revision.to_bytes()).filter(|it| it == revision).unwrap());
    Service::RevisePlan { revision }
}

#[test]
fn smaller_capacity_names_the_orders_and_holds_in_the_way() {
    let mut shop = Shop::new("");
    let (order, hold) = (shop.buy(2, ""), shop.hold(0, 1, ""));
    shop.hold(1, 1, "");
    let revision = with_standing(&shop.sale, 0, 2, 0);
    let conflicts = shop.sale.check_revision(&revision).unwrap();
    assert_eq!((conflicts.orders, conflicts.holds, conflicts.overfull), (vec![order], vec![hold], vec![(0, 3)]));
    assert_eq!(shop.apply(revise(&revision)), Err(InventoryInUse));
    shop.run(revise(&with_standing(&shop.sale, 0, 3, 0)));
    assert_eq!(shop.apply(revise(&revision)), Err(PlanChanged));
}

#[test]
fn new_category_needs_a_price_and_spares_old_orders() {
    let mut shop = Shop::new("");
    let old = shop.buy(1, "");
    let mut revision = with_standing(&shop.sale, 0, 400, 3);
    assert_eq!(shop.apply(revise(&revision)), Err(PricesInvalid));
    let (replaces, mut list) = shop.sale.price_list().unwrap();
    Arc::make_mut(&mut list).list.prices.push(vec![Some(20_000)]);
    revision.prices = Some(NewPrices { replaces, list });
    shop.run(revise(&revision));
    shop.now_ms += 1;
    shop.buy(1, "");
    let earned = shop.sale.image().earnings().earned;
    assert_eq!(Vec::from_iter(earned.iter().map(|it| (it.category, it.amount))), [(0, 10_700), (3, 20_000)]);
    assert_eq!(shop.refund(old, &[]), Ok(11_000));
}

#[test]
fn sold_passes_gain_a_day_only_if_it_has_room_and_never_lose_one() {
    let mut event = festival(SaleRules::default());
    let order = event.buy(&[event.standing("Weekend", 2), event.standing("Friday", 1)]).unwrap();
    let hold = event.hold(&[event.standing("Weekend", 1)]).unwrap();
    let (tickets, monday) = (event.sale.tickets(order), event.sale.venue().sections.len());
    let with_days = |sale: &Sale, capacity, days: &[u16]| {
        let mut policy = Policy::clone(sale.policy());
        policy.inventory.passes.iter_mut().for_each(|pass| pass.includes = days.to_vec());
        let policy =
            NewPolicy { replaces: sale.policy_fingerprint(), policy: Arc::new(policy), options: Arc::default() };
        revise(&PlanRevision { policy: Some(policy), ..with_standing(sale, monday, capacity, 0) })
    };
    let days = [&event.sale.inventory().passes[0].includes[..], &[monday as u16]].concat();
    assert_eq!(event.apply(with_days(&event.sale, 2, &days)), Err(InventoryInUse));
    assert_eq!(event.apply(with_days(&event.sale, 9, &days[1..])), Err(InventoryInUse));
    event.run(with_days(&event.sale, 3, &days));
    assert_eq!((event.sale.tickets(order), event.left("Weekend")), (tickets, 0));
    event.confirm(hold).unwrap();
    event.refund(order, &[0]).unwrap();
    assert_eq!(event.left("Weekend"), 1);
}

#[test]
fn passes_and_add_ons_can_be_defined_after_other_sales() {
    let mut event = festival(SaleRules::default());
    event.set_policy("").unwrap();
    event.buy(&[event.standing("Friday", 1)]).unwrap();
    let alone = event.buy(&[event.standing("Camping", 1)]).unwrap();
    let policy = file("policies", "festival");
    assert_eq!(event.set_policy(&policy), Err(InventoryInUse));
    event.refund(alone, &[]).unwrap();
    event.set_policy(&policy).unwrap();
}

#[test]
fn closed_section_honours_its_holds_and_can_be_reopened() {
    for policy in [String::new(), file("policies", "festival")] {
        let mut event = festival(SaleRules::default());
        event.set_policy(&policy).unwrap();
        for (name, item) in [("Friday", event.standing("Friday", 1)), ("Terrace", BasketItem::Best(6, Vec::new()))] {
            let (section, items) = (event.section(name), [item]);
            let hold = event.hold(&items).unwrap();
            event.run(set(section, SectionStatus::Closed, false));
            assert_eq!(event.hold(&items), Err(SectionNotOnSale { section, from_ms: 0 }));
            event.confirm(hold).unwrap();
            event.buy(&[event.standing("Weekend", 1)]).unwrap();
            event.run(set(section, SectionStatus::Open, false));
            event.hold(&items).unwrap();
        }
    }
}

fn sections_of(event: &TestEvent, order: onsale_core::ids::OrderId) -> Vec<u16> {
    let tickets = event.sale.tickets(order).unwrap_or_default();
    tickets.iter().map(|it| it.place.section).collect()
}

#[test]
fn cancelled_day_refunds_its_tickets_and_optionally_passes_with_their_add_ons() {
    let cases = [(false, &["Friday"][..], 182 + 82 + 37), (true, &["Weekend", "Friday", "Camping"][..], 82)];
    for (keeps_passes, remaining, euros) in cases {
        let mut event = festival(SaleRules::default());
        let sunday = event.section("Sunday");
        let order = event.buy(&["Weekend", "Friday", "Sunday", "Camping"].map(|it| event.standing(it, 1))).unwrap();
        let holds = ["Friday", "Sunday"].map(|it| event.hold(&[event.standing(it, 1)]).unwrap());
        let preview = event.sale.preview_section_status(&[sunday], SectionStatus::Cancelled, keeps_passes).unwrap();
        assert_eq!((preview.orders[0].refund, preview.holds), (euros * 100, vec![holds[1]]));
        event.run(set(sunday, SectionStatus::Cancelled, keeps_passes));
        assert_eq!(holds.map(|it| event.sale.hold(it).is_some()), [true, false]);
        let ticket = event.sale.tickets(order).unwrap()[2];
        assert_eq!(event.sale.valid_ticket(ticket.number, 0), Err(Reason::Canceled));
        assert_eq!(event.refund(order, &[2]), Err(EventCancelled));
        assert!(event.sale.is_sweep_due(event.now_ms));
        event.run(Service::SweepOrders);
        assert!(!event.sale.is_sweep_due(event.now_ms));
        assert_eq!(sections_of(&event, order), Vec::from_iter(remaining.iter().map(|it| event.section(it))));
        assert_eq!(event.sale.after_sale_record(order).unwrap().returned, euros * 100);
        event.run(set(sunday, SectionStatus::Open, false));
        assert_eq!(["Sunday", "Weekend"].map(|it| event.left(it)), [0, 0]);
    }
}

#[test]
fn kept_pass_is_notified_once_of_each_cancelled_day() {
    let mut event = festival(SaleRules::default());
    let mut policy = Policy::clone(event.sale.policy());
    policy.destinations.push("mail".into());
    event.run(Service::for_policy(Arc::new(policy), Default::default()));
    for name in ["Friday", "Weekend"] {
        event.buy(&[event.standing(name, 2)]).unwrap();
    }
    // Without its last day, the pass is refunded instead.
    for (day, notices, days) in [("Sunday", 1, 1), ("Sunday", 1, 1), ("Saturday", 2, 2), ("Friday", 2, 0)] {
        event.run(set(event.section(day), SectionStatus::Cancelled, true));
        let outbox = event.sale.export().after_sale.unwrap().outbox;
        let sent = outbox.iter().filter(|it| it.topic == onsale_domain::orders::outbox::OutboxTopic::PassShortened);
        assert_eq!(Vec::from_iter(sent.map(|it| it.subject)), vec![1; notices]);
        assert_eq!(event.sale.cancelled_days(event.section("Weekend")).count(), days);
        assert!(event.sale.closed_sections().any(|it| it == event.section(day)));
    }
}

#[test]
fn cancelled_leg_refunds_the_trips_that_use_it() {
    let (mut event, items) = (train(1, 2, 2), [BasketItem::Best(1, Vec::new())]);
    let orders = ["Hannover", "Frankfurt"].map(|to| {
        event.trip = Some(("Hamburg", to));
        event.buy(&items).unwrap()
    });
    event.run(cancel(1));
    event.run(Service::SweepOrders);
    assert_eq!(orders.map(|it| sections_of(&event, it).len()), [1, 0]);
    assert!(event.hold(&items).is_err());
}

#[test]
fn payment_that_arrives_after_the_cancellation_is_refunded() {
    let mut shop = Shop::new("");
    let order = shop.check_out(1, "");
    shop.run(cancel(0));
    shop.pay(order);
    assert_eq!((shop.sale.counts().sold, shop.owed(order)), (0, 11_000));
}

#[test]
fn only_orders_whose_tickets_change_are_notified() {
    use onsale_domain::administration::plan::NewNames;
    use onsale_domain::orders::outbox::OutboxTopic;

    fn edit(event: &mut TestEvent, change: impl FnOnce(&mut Policy)) {
        let mut policy = Policy::clone(event.sale.policy());
        change(&mut policy);
        event.run(Service::for_policy(Arc::new(policy), Default::default()));
    }
    let notified = |event: &TestEvent| {
        let entries = (0..).map_while(|at| event.sale.outbox_entry(at));
        let orders = entries.filter(|it| it.topic == OutboxTopic::TicketsChanged).map(|it| it.subject);
        (Vec::from_iter(orders), event.sale.description_revision())
    };
    let mut event = festival(SaleRules::default());
    edit(&mut event, |policy| policy.destinations.push("mail".into()));
    let [friday, sunday] = ["Friday", "Sunday"].map(|name| event.section(name));
    for name in ["Friday", "Sunday"] {
        event.buy(&[event.standing(name, 2)]).unwrap();
    }
    edit(&mut event, |policy| policy.destinations.push("orders".into()));
    assert_eq!(notified(&event), (vec![], 0));

    edit(&mut event, |policy| {
        let rules = policy.entry.rules.iter_mut().filter(|rule| rule.sections.contains(&sunday));
        rules.for_each(|rule| rule.from_ms += 60_000);
    });
    assert_eq!(notified(&event), (vec![1], 1));

    let new_names = NewNames { sections: [friday].into(), ..NewNames::default() };
    let (replaces, venue) = (event.sale.plan_version(), event.sale.venue().clone());
    let revision = PlanRevision { replaces, venue, new_names, ..PlanRevision::default() };
    assert_eq!(PlanRevision::from_bytes(&revision.to_bytes()).as_ref(), Some(&revision));
    event.run(Service::RevisePlan { revision: Arc::new(revision) });
    assert_eq!(notified(&event), (vec![1, 0], 2));
}
