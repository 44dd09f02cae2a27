//! Generators for add-ons that are bought after their tickets. The sale's invariants check that each keeps a ticket.

use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::outcome::SeatRun;
use onsale_domain::command::{Command, Service};

use super::Generator;
use crate::product::draw::{Draw, cart, provider, standing};
use crate::product::fixture::{ADD_ON, DATES};

pub(crate) const GENERATORS: &[Generator] = &[(4, buy_later)];

fn buy_later(d: &Draw<'_>) -> Option<()> {
    let d = &d.at(DATES[2])?;
    let (order, hold) = (d.order()?, HoldId(d.id()));
    let cart = Box::new(cart(SeatRun { section: ADD_ON, ..standing(d.pick([1, 1, 2])?) }));
    d.send(if d.one_in(2) {
        Service::HoldForOrder { order, hold, cart }
    } else {
        Service::HoldAddOns { order, hold, buyer: BuyerId(hold.0), lines: cart.lines, options: Box::new(d.options()) }
    })?;
    if d.one_in(3) {
        d.send(Command::StartPayment { hold, order: OrderId(d.id()), provider: provider() })?;
    } else {
        d.confirm(hold)?;
    }
    if d.one_in(3) {
        d.send(Service::TakeBack { order, places: d.places() })?;
    }
    Some(())
}
