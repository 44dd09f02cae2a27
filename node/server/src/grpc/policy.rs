//! The policy of each partner rpc, one row each. An rpc of the protocol files without a row does not compile.

use proto::{PARTNER_METHODS, partner_method as rpc};

use crate::access::role::Right;

/// The conditions for calling an rpc.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    pub right: Right,
    pub scope: Scope,
}

/// The meaning of an rpc for a caller who is bound to one organiser.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// The message names an event; another organiser's is not found.
    Event,
    /// The answer lists only what the caller may know of.
    Listing,
    /// The caller is refused.
    Cluster,
}

const fn row(method: usize) -> Policy {
    let (right, scope) = match method {
        rpc::JOIN => (Right::Sell, Scope::Event),
        rpc::JOIN_MANY => (Right::Sell, Scope::Event),
        rpc::STATUS => (Right::Sell, Scope::Event),
        rpc::STATUS_MANY => (Right::Sell, Scope::Event),
        rpc::WATCH_PLACE => (Right::Sell, Scope::Event),
        rpc::LEAVE => (Right::Sell, Scope::Event),
        rpc::CLAIM => (Right::Sell, Scope::Event),
        rpc::PROOF => (Right::Sell, Scope::Event),
        rpc::LIST_PASS_KEYS => (Right::Sell, Scope::Listing),
        rpc::LIST_EVENTS => (Right::Sell, Scope::Listing),
        rpc::SEARCH_EVENTS => (Right::Sell, Scope::Listing),
        rpc::GET_EVENT => (Right::Sell, Scope::Event),
        rpc::GET_SEAT_MAP => (Right::Sell, Scope::Event),
        rpc::START_PAYMENT => (Right::Sell, Scope::Event),
        rpc::GET_PAYMENT => (Right::Sell, Scope::Event),
        rpc::GET_PRICE_LIST => (Right::Sell, Scope::Event),
        rpc::QUOTE_TICKETS => (Right::Sell, Scope::Event),
        rpc::PLACE_HOLD => (Right::Sell, Scope::Event),
        rpc::EXTEND_HOLD => (Right::Sell, Scope::Event),
        rpc::RELEASE_HOLD => (Right::Sell, Scope::Event),
        rpc::RELEASE_SEATS => (Right::Sell, Scope::Event),
        rpc::CONFIRM_HOLD => (Right::Sell, Scope::Event),
        rpc::CANCEL_ORDER => (Right::Sell, Scope::Event),
        rpc::GET_HOLD => (Right::Sell, Scope::Event),
        rpc::GET_ORDER => (Right::Sell, Scope::Event),
        rpc::WATCH_ORDERS => (Right::Sell, Scope::Event),
        rpc::GET_SEATS => (Right::Sell, Scope::Event),
        rpc::GET_INVENTORY => (Right::Sell, Scope::Event),
        rpc::WATCH_SEATS => (Right::Sell, Scope::Event),
        rpc::SESSION => (Right::Sell, Scope::Cluster),
        rpc::GET_TICKETS => (Right::Sell, Scope::Event),
        rpc::BUY_TICKETS => (Right::Sell, Scope::Event),
        rpc::REISSUE_TICKET => (Right::Sell, Scope::Event),
        rpc::GET_GOOGLE_PASS => (Right::Sell, Scope::Event),
        rpc::GET_APPLE_PASS => (Right::Sell, Scope::Event),
        rpc::QUOTE_RETURN => (Right::Sell, Scope::Event),
        rpc::RETURN_TICKETS => (Right::Sell, Scope::Event),
        rpc::MAKE_DEAL => (Right::Sell, Scope::Event),
        rpc::GIVE_TICKET => (Right::Sell, Scope::Event),
        rpc::OFFER_TICKET => (Right::Sell, Scope::Event),
        rpc::LIST_OFFERS => (Right::Sell, Scope::Event),
        rpc::DESCRIBE_TICKET => (Right::Sell, Scope::Event),
        rpc::DESCRIBE_ORDER => (Right::Sell, Scope::Event),
        rpc::JOIN_GROUP | rpc::GET_GROUP => (Right::Sell, Scope::Event),
        rpc::GET_CASE => (Right::Sell, Scope::Event),
        rpc::ASK_REMINDER => (Right::Sell, Scope::Event),
        rpc::EXPORT_SUBJECT | rpc::ERASE_SUBJECT | rpc::GET_ERASURE => {
            (Right::Sell, Scope::Listing)
        }
        rpc::HOLD_SEASON => (Right::Sell, Scope::Event),
        rpc::RELEASE_SEASON => (Right::Sell, Scope::Event),
        rpc::CONFIRM_SEASON => (Right::Sell, Scope::Event),
        rpc::START_SEASON_PAYMENT => (Right::Sell, Scope::Event),
        rpc::CANCEL_SEASON => (Right::Sell, Scope::Event),
        rpc::GET_SEASON => (Right::Sell, Scope::Event),
        _ => panic!("an rpc has no row in grpc/policy.rs"),
    };
    Policy { right, scope }
}

/// The policies in the sequence of `PARTNER_METHODS`, worked out by the compiler.
pub static POLICIES: [Policy; PARTNER_METHODS.len()] = {
    let mut policies = [row(0); PARTNER_METHODS.len()];
    let mut method = 1;
    while method < policies.len() {
        policies[method] = row(method);
        method += 1;
    }
    policies
};
