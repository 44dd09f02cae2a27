//! Makes one date take donations, so that the other generators put them into baskets, and refund and dispute them.

use std::sync::Arc;

use onsale_core::orders::PriceList;
use onsale_core::price::List;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::donations::DonationTerms;

use super::draw::Draw;
use super::fixture::{self, DATES};

pub(crate) fn start_accepting(d: &Draw<'_>) -> Option<()> {
    let (d, usual) = (d.at(DATES[1])?, fixture::prices(1));
    let mut list = List { currency: usual.list.currency.clone(), ..List::plain(&[500]) };
    list.types[0].pay_up_to = Some(100_000);
    d.send(Command::SetPrices(Arc::new(PriceList { list, source: String::new() })))?;
    let terms = DonationTerms { suggested: vec![1_000], declaration: "I pay tax.".into() };
    d.send(Service::SetDonationTerms { terms: Arc::new(terms) })
}
