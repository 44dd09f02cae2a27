//! The permission, scope and load-shedding class of each partner rpc. An rpc without a row fails the build.

use onsale_api::shedding::Class;
use onsale_api::shedding::Class::{Browsing, Holds, Payments, Polls, Watching};
use onsale_auth::role::Right;
use onsale_domain::command::CommandKind;
use onsale_proto::channel::v1::session_call::Call;
use onsale_proto::{PARTNER_METHODS, partner_method as rpc};

/// The conditions for calling an rpc.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    pub right: Right,
    pub scope: Scope,
    /// The load-shedding class, or `None` if the rpc is never shed.
    pub class: Option<Class>,
}

/// How an rpc treats a caller that is restricted to one organiser.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// The request names an event. Another organiser's event is reported as not found.
    Event,
    /// The response lists only what the caller may see.
    Listing,
    /// The caller is refused.
    Cluster,
}

/// Core calls are never shed, because a shed call might be the retry of one that succeeded. They include every call
/// that creates an order, moves money or changes a ticket, and the reads that reveal the outcome of an earlier attempt.
/// Each call inside a session uses the row of its own rpc.
const CORE: Option<Class> = None;

const fn row(method: usize) -> Policy {
    use Scope::{Event, Listing};
    let (scope, class) = match method {
        rpc::JOIN | rpc::JOIN_MANY => (Event, Some(Holds)),
        // Each join is shed by the row of `Join`.
        rpc::JOIN_BATCH => (Event, CORE),
        rpc::STATUS | rpc::STATUS_MANY | rpc::WATCH_PLACE | rpc::GET_ROOM => (Event, Some(Polls)),
        rpc::JOIN_WAITLIST => (Event, Some(Browsing)),
        rpc::LEAVE => (Event, CORE),
        rpc::CLAIM => (Event, Some(Holds)),
        rpc::PROOF => (Event, Some(Browsing)),
        rpc::LIST_PASS_KEYS => (Listing, CORE),
        rpc::LIST_EVENTS | rpc::SEARCH_EVENTS => (Listing, Some(Browsing)),
        rpc::GET_EVENT => (Event, Some(Browsing)),
        // An open checkout needs it to start a payment.
        rpc::GET_OFFER => (Event, Some(Payments)),
        rpc::GET_SEAT_MAP => (Event, Some(Browsing)),
        rpc::GET_FLAGS => (Event, CORE),
        // A buyer must be able to read the seller's name and terms before paying.
        rpc::GET_PROFILE => (Event, Some(Payments)),
        rpc::GET_UPLOAD => (Event, Some(Browsing)),
        rpc::START_PAYMENT => (Event, Some(Payments)),
        rpc::GET_PAYMENT | rpc::ABANDON_PAYMENT | rpc::FINISH_TEST_PAYMENT => (Event, CORE),
        rpc::GET_PRICE_LIST | rpc::QUOTE_TICKETS => (Event, Some(Browsing)),
        rpc::PLACE_HOLD | rpc::HOLD_ADD_ONS => (Event, Some(Holds)),
        rpc::EXTEND_HOLD | rpc::RELEASE_HOLD | rpc::RELEASE_SEATS => (Event, CORE),
        rpc::CHANGE_HOLD => (Event, Some(Payments)),
        rpc::CONFIRM_HOLD | rpc::CANCEL_ORDER | rpc::GET_HOLD | rpc::GET_ORDER => (Event, CORE),
        rpc::FIND_ORDERS | rpc::PROBE_SALES => (Listing, CORE),
        rpc::WATCH_ORDERS => (Event, Some(Watching)),
        rpc::READ_FEED | rpc::WATCH_FEED => (Listing, Some(Watching)),
        rpc::GET_STATEMENT => (Listing, Some(Browsing)),
        rpc::GET_SEATS | rpc::GET_INVENTORY | rpc::WATCH_SEATS => (Event, Some(Watching)),
        // These streams check the event of each call.
        rpc::SESSION | rpc::MULTIPLEX => (Listing, CORE),
        rpc::GET_TICKETS | rpc::BUY_TICKETS | rpc::REISSUE_TICKET | rpc::GET_GOOGLE_PASS => (Event, CORE),
        rpc::GET_APPLE_PASS | rpc::QUOTE_RETURN | rpc::GET_TERMS | rpc::QUOTE_DEAL | rpc::QUOTE_RESALE => (Event, CORE),
        // A device that is refused may not ask again before the event.
        rpc::SYNC_APPLE_PASS => (Event, CORE),
        rpc::RETURN_TICKETS | rpc::MAKE_DEAL | rpc::QUOTE_DATE_EXCHANGE | rpc::EXCHANGE_DATE => (Event, CORE),
        rpc::WITHDRAW_ORDER => (Event, CORE),
        rpc::GIVE_TICKET | rpc::OFFER_GIFT | rpc::ACCEPT_GIFT | rpc::RECALL_GIFT | rpc::GIVE_BACK_GIFT => (Event, CORE),
        rpc::GET_WAITLIST_PLACE | rpc::CHANGE_WAITLIST_PLACE | rpc::OFFER_TICKET => (Event, CORE),
        rpc::LIST_OFFERS => (Event, Some(Browsing)),
        rpc::DESCRIBE_TICKET | rpc::DESCRIBE_ORDER | rpc::SET_ANSWERS => (Event, CORE),
        rpc::JOIN_GROUP | rpc::GET_GROUP | rpc::GET_CASE | rpc::GET_ORDER_DETAILS => (Event, CORE),
        rpc::LIST_ORDERS => (Listing, Some(Holds)),
        rpc::GET_CONTACT | rpc::CORRECT_CONTACT => (Event, CORE),
        rpc::GET_INVOICES | rpc::DISOWN_ORDER => (Event, Some(Browsing)),
        rpc::ATTACH_REFERRAL => (Event, Some(Payments)),
        rpc::REPORT_VISITS => (Listing, Some(Browsing)),
        rpc::CHECK_MEMBER => (Event, Some(Holds)),
        rpc::CONFIRM_CONSENT | rpc::LIST_CONSENTS => (Listing, Some(Holds)),
        // A mail provider does not repeat a one-click request.
        rpc::WITHDRAW_CONSENT => (Listing, CORE),
        rpc::SEND_LINK => (Event, Some(Holds)),
        rpc::REVOKE_TOKEN | rpc::LIST_REVOKED_TOKENS | rpc::ANNOUNCE_SHOP => (Listing, CORE),
        rpc::LIST_WEBHOOKS | rpc::TEST_WEBHOOK => (Listing, Some(Watching)),
        rpc::CREATE_WEBHOOK
        | rpc::UPDATE_WEBHOOK
        | rpc::DELETE_WEBHOOK
        | rpc::ROTATE_WEBHOOK_SECRET
        | rpc::REDELIVER_WEBHOOK => (Listing, CORE),
        rpc::ASK_REMINDER => (Event, CORE),
        rpc::EXPORT_SUBJECT => (Listing, Some(Browsing)),
        rpc::ERASE_SUBJECT | rpc::GET_ERASURE => (Listing, CORE),
        rpc::HOLD_SEASON => (Event, Some(Holds)),
        rpc::RELEASE_SEASON | rpc::CONFIRM_SEASON => (Event, CORE),
        rpc::START_SEASON_PAYMENT | rpc::START_BASKET_PAYMENT => (Event, Some(Payments)),
        rpc::GET_BASKET | rpc::CANCEL_SEASON | rpc::GET_RENEWAL | rpc::GET_SEASON => (Event, CORE),
        _ => panic!("an rpc has no row in grpc/policy.rs"),
    };
    Policy { right: Right::Sell, scope, class }
}

/// The policies in the order of `PARTNER_METHODS`, computed at compile time.
pub static POLICIES: [Policy; PARTNER_METHODS.len()] = {
    let mut policies = [row(0); PARTNER_METHODS.len()];
    let mut method = 1;
    while method < policies.len() {
        policies[method] = row(method);
        method += 1;
    }
    policies
};

/// Returns the class of a packed call: that of its rpc.
pub(crate) fn class_of_packed(kind: CommandKind) -> Option<Class> {
    let method = match kind {
        CommandKind::PlaceHold | CommandKind::PlaceHoldWithPass => rpc::PLACE_HOLD,
        CommandKind::ExtendHold => rpc::EXTEND_HOLD,
        CommandKind::ReleaseHold => rpc::RELEASE_HOLD,
        CommandKind::ConfirmHold => rpc::CONFIRM_HOLD,
        CommandKind::CancelOrder => rpc::CANCEL_ORDER,
        CommandKind::JoinRoom => rpc::JOIN,
        CommandKind::LeaveRoom => rpc::LEAVE,
        _ => rpc::SESSION,
    };
    POLICIES[method].class
}

/// Returns the class of a call in a session's message: that of its rpc.
pub(crate) fn class_of_nested(call: &Call) -> Option<Class> {
    let method = match call {
        Call::PlaceHold(_) => rpc::PLACE_HOLD,
        Call::ExtendHold(_) => rpc::EXTEND_HOLD,
        Call::ReleaseHold(_) => rpc::RELEASE_HOLD,
        Call::ConfirmHold(_) => rpc::CONFIRM_HOLD,
        Call::CancelOrder(_) => rpc::CANCEL_ORDER,
        Call::Join(_) => rpc::JOIN,
        Call::Leave(_) => rpc::LEAVE,
        Call::Status(_) => rpc::STATUS_MANY,
        Call::StartPayment(_) => rpc::START_PAYMENT,
    };
    POLICIES[method].class
}
