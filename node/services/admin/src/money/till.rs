//! Tracks the money at the counter. A `Till` is one cash session: a drawer from its opening to its final count.
//!
//! A command that moves money carries a [`tender`], which names the clerk, session and payment method, and its sale
//! records the amount. Reports add those records up.

pub mod events;
pub mod sessions;
pub mod takings;

use cluster::map::{CashSessions, Map};
use domain::ids::PartnerId;
use domain::till::{Method, Tender, counter_of};
use onsale_api::operation::Operator;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests;
use onsale_api::text::id_text;
use onsale_auth::role::Right;
use proto::log::v1::{Till, TillAction};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Admin, seller};

#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum PaymentMethod {
    #[default]
    Cash,
    Card,
    Transfer,
    Other,
}

impl PaymentMethod {
    /// Reads the method from the first word of a payment reference, such as `Card 4411`.
    pub fn of_reference(reference: &str) -> PaymentMethod {
        let reference = reference.trim().to_lowercase();
        match reference.split(|it: char| !it.is_alphabetic()).next() {
            Some("cash" | "现金") => PaymentMethod::Cash,
            Some("card" | "刷卡" | "银行卡") => PaymentMethod::Card,
            Some("transfer" | "转账") => PaymentMethod::Transfer,
            _ => PaymentMethod::Other,
        }
    }
}

impl From<PaymentMethod> for Method {
    fn from(method: PaymentMethod) -> Method {
        match method {
            PaymentMethod::Cash => Method::Cash,
            PaymentMethod::Card => Method::Card,
            PaymentMethod::Transfer => Method::Transfer,
            PaymentMethod::Other => Method::Other,
        }
    }
}

impl From<Method> for PaymentMethod {
    fn from(method: Method) -> PaymentMethod {
        match method {
            Method::Cash => PaymentMethod::Cash,
            Method::Card => PaymentMethod::Card,
            Method::Transfer => PaymentMethod::Transfer,
            Method::Other => PaymentMethod::Other,
        }
    }
}

/// Returns the tender for money that the caller handles now, in their current cash session if they have one.
pub fn tender(admin: &Admin, caller: &Operator, event_id: u64, method: Method) -> Tender {
    let map = admin.map();
    let till = current(&map, caller).filter(|till| {
        map.sales
            .get(&event_id)
            .is_some_and(|event| covers(till, &event.organiser))
    });
    Tender {
        clerk: caller.key_id.clone(),
        seller: till.map_or(seller(caller).0, |till| PartnerId(till.partner_id)),
        // Session 0 means that the money belongs to no cash session.
        session: till
            .and_then(|till| requests::id("till_id", &till.id).ok())
            .unwrap_or(0),
        method,
        ..Tender::default()
    }
}

/// Returns the name of a key's holder, or else the key ID.
pub fn clerk_name(admin: &Admin, key_id: &str) -> String {
    let map = admin.map();
    let access = map.keys.get(key_id).and_then(|key| key.access.as_ref());
    let holder = access.map(|access| access.holder.as_str());
    holder
        .filter(|name| !name.is_empty())
        .unwrap_or(key_id)
        .to_owned()
}

/// Returns the open session that the caller opened or joined last.
fn current<'a>(map: &'a Map, caller: &Operator) -> Option<&'a Till> {
    let open = map.tills.open_sessions();
    let open = open.filter(|till| caller.can_access(&till.organiser));
    let joined = open.filter_map(|till| Some((joined_ms(till, caller)?, till)));
    joined.max_by_key(|(at_ms, _)| *at_ms).map(|(_, till)| till)
}

fn joined_ms(till: &Till, caller: &Operator) -> Option<u64> {
    let own = till.steps.iter().filter(|step| step.clerk == caller.key_id);
    own.filter(|step| matches!(step.action(), TillAction::Open | TillAction::Join))
        .map(|step| step.at_ms)
        .max()
}

/// A session without an organiser belongs to the platform's own staff, and covers every organiser's events.
fn covers(till: &Till, organiser: &str) -> bool {
    till.organiser.is_empty() || till.organiser == organiser
}

/// A clerk sees the open sessions of their own counter, and those in which they took part.
fn is_visible(till: &Till, caller: &Operator) -> bool {
    let can_join = CashSessions::closing(till).is_none()
        && counter_of(PartnerId(till.partner_id)) == counter_of(seller(caller).0);
    caller.can_access(&till.organiser)
        && (caller.role.may(Right::ReadMoney)
            || can_join
            || till.steps.iter().any(|step| step.clerk == caller.key_id))
}

fn find(admin: &Admin, caller: &Operator, id: u128) -> Result<Till, Problem> {
    let map = admin.map();
    let till = map
        .tills
        .get(&id_text(id))
        .filter(|it| is_visible(it, caller));
    let reason = units::message!("till.unknown");
    till.cloned()
        .ok_or_else(|| Problem::new(Reason::UnknownTill, reason))
}

#[cfg(test)]
mod tests {
    use super::PaymentMethod::{self, Card, Cash, Other};

    #[test]
    fn method_is_the_first_word_of_a_reference() {
        let methods =
            [" CASH", "现金", "Card#4411", "cashier's cheque", ""].map(PaymentMethod::of_reference);
        assert_eq!(methods, [Cash, Cash, Card, Other, Other]);
    }
}
