//! Tests which tickets get the link of an online event, and which the gates refuse.

use onsale_core::check_in::Reason;
use onsale_core::ids::OrderId;
use onsale_core::orders::{Deal, Dispute, DisputeStage};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::event::online::{Attendance, OnlineChange};

use crate::policy::festival::festival;
use crate::policy::plan::cancel;
use crate::policy::shop::{Shop, charge};

const URL: &str = "https://stream.example/secret";

fn set(change: OnlineChange) -> Service {
    Service::SetOnlineAccess { change: Some(Box::new(change)) }
}

fn link_for(sections: &[u16]) -> Service {
    let sections = Some(sections.iter().copied().collect());
    set(OnlineChange { url: Some(URL.into()), sections, ..OnlineChange::default() })
}

fn link(sale: &Sale, order: OrderId) -> Option<&str> {
    let ticket = *sale.tickets(order).ok()?.first()?;
    sale.online_access_of(&ticket).map(|it| it.url.as_str())
}

#[test]
fn link_is_only_for_valid_tickets_of_its_sections() {
    let mut shop = Shop::new("");
    let order = shop.buy(1, "");
    let ticket = shop.sale.tickets(order).unwrap()[0];
    let state = |sale: &Sale| (sale.attendance(), link(sale, order).is_some(), sale.entry_block_reason(&ticket));
    assert_eq!(state(&shop.sale), (Attendance::InPerson, false, None));
    shop.run(link_for(&[]));
    assert_eq!(state(&shop.sale), (Attendance::Online, true, None));
    shop.run(link_for(&[1]));
    assert_eq!(state(&shop.sale), (Attendance::Mixed, false, None));
    shop.run(link_for(&[0]));
    assert_eq!(state(&shop.sale), (Attendance::Mixed, true, Some(Reason::Blocked)));
    shop.run(set(OnlineChange { admits_at_venue: Some(true), ..OnlineChange::default() }));
    assert_eq!((state(&shop.sale), link(&shop.sale, order)), ((Attendance::Mixed, true, None), Some(URL)));
    assert!(!format!("{:?} {:?}", shop.sale.extensions(), link_for(&[])).contains(URL));

    assert_eq!(shop.apply(link_for(&[3])), Err(Rejection::UnknownSection { section: 3 }));
    let script = OnlineChange { url: Some("javascript:alert(1)".into()), ..OnlineChange::default() };
    assert_eq!(shop.apply(set(script)), Err(Rejection::RulesInvalid));

    let dispute = Dispute { stage: DisputeStage::Open, amount: 1, fee: 0 };
    shop.run(Service::RecordDispute { order, charge: *charge(), dispute });
    assert_eq!(link(&shop.sale, order), None);
    shop.run(Service::SetOnlineAccess { change: None });
    assert_eq!(shop.sale.attendance(), Attendance::InPerson);
}

#[test]
fn link_follows_a_resale_once_it_is_paid() {
    let mut shop = Shop::new("transfer = 'free'");
    shop.run(link_for(&[]));
    let sold = shop.buy(1, "");
    let ticket = shop.sale.tickets(sold).unwrap()[0].number;
    shop.run(Service::OfferTicket { order: sold, place: 0, price: Some(5_000) });
    let bought = shop.deal(Deal::Resale { ticket, price: 5_000 }, 0).unwrap();
    assert_eq!([sold, bought].map(|it| link(&shop.sale, it)), [None, None]);
    shop.pay(bought);
    assert_eq!([sold, bought].map(|it| link(&shop.sale, it)), [None, Some(URL)]);
}

#[test]
fn pass_has_the_link_of_its_days_and_an_add_on_has_none() {
    use Attendance::{InPerson, Mixed, Online};
    let mut event = festival(SaleRules::default());
    let sections = ["Friday", "Sunday", "Weekend", "Camping"].map(|name| event.section(name));
    let attendance = |sale: &Sale| sections.map(|it| sale.section_attendance(it));
    event.run(link_for(&[]));
    assert_eq!(attendance(&event.sale), [Online, Online, Online, InPerson]);
    event.run(link_for(&sections[..1]));
    assert_eq!(attendance(&event.sale), [Online, InPerson, Mixed, InPerson]);

    let order = event.buy(&[event.standing("Friday", 1)]).unwrap();
    assert_eq!(link(&event.sale, order), Some(URL));
    event.run(cancel(sections[0]));
    assert_eq!((link(&event.sale, order), event.sale.section_attendance(sections[2])), (None, InPerson));
}
