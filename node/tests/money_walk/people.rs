//! The steps of the random walk that concern people: gifts and erasure. None of them may move money or end a ticket.

use anyhow::Result;
use onsale_proto::channel::v1 as pb;

use super::{Order, Walk};
use crate::support::partner::rpc;

impl Walk<'_> {
    pub fn contact(&self, role: &str, buyer: usize) -> pb::Contact {
        pb::Contact {
            name: format!("{role} {buyer}"),
            mail: format!("{role}{buyer}@event{}.example.org", self.events[0]),
            ..Default::default()
        }
    }

    fn details(&self, order: &Order) -> pb::GetOrderDetailsResponse {
        let request =
            pb::GetOrderDetailsRequest { event_id: order.event, order_id: order.id.clone(), with_actions: true };
        rpc!(self.site, AfterSale.get_order_details, request).unwrap()
    }
}

/// Offers a ticket, which then stays on offer, or is recalled, accepted or given back.
pub fn gift(walk: &mut Walk<'_>) -> Result<()> {
    let (site, (order, places)) = (walk.site, walk.pick_tickets()?);
    macro_rules! send {
        ($method:ident, $request:ident { $($fields:tt)* }) => {
            rpc!(site, AfterSale.$method, pb::$request {
                event_id: order.event,
                idempotency_key: site.shop.next_key(),
                order_id: order.id.clone(),
                place: places[0],
                $($fields)*
            })
        };
    }
    let recipient = Some(walk.contact("friend", order.buyer));
    send!(offer_gift, OfferGiftRequest { recipient, ..Default::default() })?;
    let gifts = walk.details(&order).tickets.into_iter().filter_map(|ticket| ticket.gift);
    let gift_id = gifts.map(|gift| gift.id).max().unwrap();
    let ending = walk.pick(&["pending", "recalled", "accepted", "given back"])?;
    print!("{ending}: ");
    if ending == "recalled" {
        send!(recall_gift, RecallGiftRequest { gift_id, ..Default::default() }).unwrap();
    } else if ending != "pending" {
        send!(accept_gift, AcceptGiftRequest { gift_id, ..Default::default() }).unwrap();
        send!(recall_gift, RecallGiftRequest { gift_id, ..Default::default() }).expect_err("the gift was accepted");
    }
    if ending == "given back" {
        send!(give_back_gift, GiveBackGiftRequest { gift_id, ..Default::default() })?;
    }
    Ok(())
}

/// Erases a buyer or their friend. The buyer's contact must follow their tickets until the buyer is erased.
pub fn erasure(walk: &mut Walk<'_>) -> Result<()> {
    let buyer = walk.pick(&Vec::from_iter(walk.named.iter().rev().take(3).copied()))?;
    let role = walk.pick(&["buyer", "friend"])?;
    print!("{role} {buyer}: ");
    let person = Some(pb::Person {
        known_by: Some(pb::person::KnownBy::Mail(walk.contact(role, buyer).mail)),
        ..Default::default()
    });
    rpc!(walk.site, AfterSale.erase_subject, pb::EraseSubjectRequest { person }).unwrap();
    if role == "buyer" {
        walk.named.remove(&buyer);
    }
    let expected = (role != "buyer").then(|| walk.contact("buyer", buyer).mail);
    for order in walk.orders.iter().filter(|order| order.buyer == buyer) {
        let mail = walk.details(order).contact.map(|contact| contact.mail);
        assert_eq!(mail, expected, "{}", order.route());
    }
    Ok(())
}
