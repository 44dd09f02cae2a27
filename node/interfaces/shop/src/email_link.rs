//! Renews the shop link that is stored with a buyer's contact details, so that an email carries a token *sealed*
//! (encrypted and authenticated) with the shop's current secret.

use serde::Serialize;

use crate::language::is_prefix;
use crate::order_link::{GiftLink, JoinLink, OrderLink};
use crate::token::Keys;

/// The order or ticket that the recipient of an email may open.
#[derive(Clone, Copy)]
pub struct Target {
    pub event_id: u64,
    pub order_id: Option<[u8; 16]>,
    pub email_changes: u32,
    /// The ticket, counted from 1, if the email goes to the recipient of a gift instead of the buyer.
    pub gift_place: Option<u32>,
}

/// Returns the renewed path. If no secret opens its token, a new link is built for `target`. Returns `None` if there is
/// no such target, or if the path is not the shop's.
pub fn renew(path: &str, secrets: &[Vec<u8>], target: Option<Target>) -> Option<String> {
    let (language, page) = path.strip_prefix('/')?.split_once('/')?;
    if !is_prefix(language) {
        return None;
    }
    let (page, query) = page.split_at(page.find('?').unwrap_or(page.len()));
    let (kind, token) = page.split_once('/').unwrap_or((page, ""));
    let purpose = match kind {
        // Event pages and the order list have no token.
        "e" | "orders" => return Some(path.to_owned()),
        _ if !Keys::is_token(token) => return None,
        "o" => "order",
        "t" => "ticket",
        "c" => "basket",
        "q" => "queue place",
        "w" => "waiting list",
        _ => return None,
    };
    let keys = Keys::new(secrets)?;
    // Opening at time 0 ignores the token's expiry.
    if let Ok(value) = keys.open(purpose, token, 0) {
        // A correction stores one link in all orders of a purchase, but each email leads to its own order.
        if let Some(target) = target.filter(|it| kind == "o" && it.gift_place.is_none())
            && let Some(order_id) = target.order_id
            && let Ok(link) = postcard::from_bytes::<OrderLink>(&value)
            && link.is_replacement()
        {
            let own = seal(&keys, purpose, &link.related(target.event_id, &order_id))?;
            return Some(format!("/{language}/o/{own}{query}"));
        }
        let renewed = keys.seal(purpose, &value, u64::MAX);
        // A gift is identified by the token that is stored with it. So if a ticket's token has changed, fall through
        // and build a `GiftLink`, which refers to the stored one.
        if renewed == token || kind != "t" {
            return Some(format!("/{language}/{kind}/{renewed}{query}"));
        }
    }
    let Target { event_id, order_id, email_changes, gift_place } = target?;
    Some(match (kind, order_id, gift_place) {
        ("t", Some(order_id), Some(place)) => {
            let link = GiftLink::new(event_id, &order_id, place, token);
            format!("/{language}/t/{}", seal(&keys, "ticket", &link)?)
        }
        ("w", Some(hold), None) => {
            let token = seal(&keys, "waiting list", &(event_id, hold))?;
            format!("/{language}/w/{token}")
        }
        ("o" | "c", Some(order_id), None) => {
            let link = OrderLink::emailed(event_id, &order_id, email_changes);
            format!("/{language}/o/{}", seal(&keys, "order", &link)?)
        }
        _ => format!("/{language}/e/{event_id}"),
    })
}

/// Returns the path, without a language, on which the holder of these tickets joins an online event. Each ticket is its
/// place, counted from 1, and its generation.
pub fn join(secrets: &[Vec<u8>], event_id: u64, order_id: [u8; 16], tickets: &[(u32, u32)]) -> Option<String> {
    let link = JoinLink::new(event_id, order_id, tickets.iter().copied())?;
    Some(format!("/j/{}", seal(&Keys::new(secrets)?, JoinLink::PURPOSE, &link)?))
}

fn seal(keys: &Keys, purpose: &str, link: &impl Serialize) -> Option<String> {
    let value = postcard::to_vec(link).ok()?;
    Some(keys.seal(purpose, &value, u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::order_link::last_segment;

    const BUYER: Target = Target { event_id: 5, order_id: Some([7; 16]), email_changes: 2, gift_place: None };

    fn keys(secret: u8) -> Keys {
        Keys::new(&[vec![secret]]).unwrap()
    }

    #[test]
    fn order_link_follows_the_secret() {
        let path = |secret, link: OrderLink| format!("/zh/o/{}", seal(&keys(secret), "order", &link).unwrap());
        let bought = OrderLink::new(5, &[7; 16], [3; 16]);
        let stored = path(1, bought);
        assert_eq!(renew(&stored, &[vec![1]], None), Some(path(1, bought)));
        // After a rotation from secret 1 to 2, the link is resealed. Without secret 1, it can only be rebuilt.
        let resealed = renew(&stored, &[vec![2], vec![1]], None);
        assert_eq!(resealed, Some(path(2, bought)));
        assert_eq!(renew(&stored, &[vec![2]], None), None);
        let emailed = OrderLink::emailed(5, &[7; 16], 2);
        let rebuilt = renew(&stored, &[vec![2]], Some(BUYER));
        assert_eq!(rebuilt, Some(path(2, emailed)));
        for foreign in ["/orders/8f3a", "/en/o/8f31", "/en/account", "/"] {
            assert_eq!(renew(foreign, &[vec![2]], Some(BUYER)), None);
        }
    }

    #[test]
    fn recipient_of_a_gift_gets_only_that_gift() {
        let recipient = Some(Target { gift_place: Some(2), ..BUYER });
        let token = keys(1).seal("ticket", b"gift", u64::MAX);
        let stored = format!("/en/t/{token}");
        let renewed = renew(&stored, &[vec![2]], recipient).unwrap();
        let value = keys(2).open("ticket", last_segment(&renewed), 0).unwrap();
        let link: GiftLink = postcard::from_bytes(&value).unwrap();
        assert!(link.replaces(&stored) && !link.replaces(""));
        assert_eq!(renew(&format!("/en/o/{token}"), &[vec![2]], recipient).unwrap(), "/en/e/5");
    }
}
