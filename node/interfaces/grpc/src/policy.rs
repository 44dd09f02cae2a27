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
    let (right, scope, class) = match method {
        rpc::JOIN => (Right::Sell, Scope::Event, Some(Holds)),
        rpc::JOIN_MANY => (Right::Sell, Scope::Event, Some(Holds)),
        // Each join is shed by the row of `Join`.
        rpc::JOIN_BATCH => (Right::Sell, Scope::Event, CORE),
        rpc::STATUS => (Right::Sell, Scope::Event, Some(Polls)),
        rpc::STATUS_MANY => (Right::Sell, Scope::Event, Some(Polls)),
        rpc::WATCH_PLACE => (Right::Sell, Scope::Event, Some(Polls)),
        rpc::GET_ROOM => (Right::Sell, Scope::Event, Some(Polls)),
        rpc::JOIN_WAITLIST => (Right::Sell, Scope::Event, Some(Browsing)),
        rpc::LEAVE => (Right::Sell, Scope::Event, CORE),
        rpc::CLAIM => (Right::Sell, Scope::Event, Some(Holds)),
        rpc::PROOF => (Right::Sell, Scope::Event, Some(Browsing)),
        rpc::LIST_PASS_KEYS => (Right::Sell, Scope::Listing, CORE),
        rpc::LIST_EVENTS => (Right::Sell, Scope::Listing, Some(Browsing)),
        rpc::SEARCH_EVENTS => (Right::Sell, Scope::Listing, Some(Browsing)),
        rpc::GET_EVENT => (Right::Sell, Scope::Event, Some(Browsing)),
        // An open checkout needs it to start a payment.
        rpc::GET_OFFER => (Right::Sell, Scope::Event, Some(Payments)),
        rpc::GET_SEAT_MAP => (Right::Sell, Scope::Event, Some(Browsing)),
        rpc::GET_FLAGS => (Right::Sell, Scope::Event, CORE),
        // A buyer must be able to read the seller's name and terms before paying.
        rpc::GET_PROFILE => (Right::Sell, Scope::Event, Some(Payments)),
        rpc::GET_UPLOAD => (Right::Sell, Scope::Event, Some(Browsing)),
        rpc::START_PAYMENT => (Right::Sell, Scope::Event, Some(Payments)),
        rpc::GET_PAYMENT | rpc::ABANDON_PAYMENT | rpc::FINISH_TEST_PAYMENT => (Right::Sell, Scope::Event, CORE),
        rpc::GET_PRICE_LIST => (Right::Sell, Scope::Event, Some(Browsing)),
        rpc::QUOTE_TICKETS => (Right::Sell, Scope::Event, Some(Browsing)),
        rpc::PLACE_HOLD => (Right::Sell, Scope::Event, Some(Holds)),
        rpc::HOLD_ADD_ONS => (Right::Sell, Scope::Event, Some(Holds)),
        rpc::EXTEND_HOLD => (Right::Sell, Scope::Event, CORE),
        rpc::RELEASE_HOLD => (Right::Sell, Scope::Event, CORE),
        rpc::RELEASE_SEATS => (Right::Sell, Scope::Event, CORE),
        rpc::CHANGE_HOLD => (Right::Sell, Scope::Event, Some(Payments)),
        rpc::CONFIRM_HOLD => (Right::Sell, Scope::Event, CORE),
        rpc::CANCEL_ORDER => (Right::Sell, Scope::Event, CORE),
        rpc::GET_HOLD => (Right::Sell, Scope::Event, CORE),
        rpc::GET_ORDER => (Right::Sell, Scope::Event, CORE),
        rpc::FIND_ORDERS => (Right::Sell, Scope::Listing, CORE),
        rpc::PROBE_SALES => (Right::Sell, Scope::Listing, CORE),
        rpc::WATCH_ORDERS => (Right::Sell, Scope::Event, Some(Watching)),
        rpc::READ_FEED | rpc::WATCH_FEED => (Right::Sell, Scope::Listing, Some(Watching)),
        rpc::GET_STATEMENT => (Right::Sell, Scope::Listing, Some(Browsing)),
        rpc::GET_SEATS => (Right::Sell, Scope::Event, Some(Watching)),
        rpc::GET_INVENTORY => (Right::Sell, Scope::Event, Some(Watching)),
        rpc::WATCH_SEATS => (Right::Sell, Scope::Event, Some(Watching)),
        // These streams check the event of each call.
        rpc::SESSION | rpc::MULTIPLEX => (Right::Sell, Scope::Listing, CORE),
        rpc::GET_TICKETS => (Right::Sell, Scope::Event, CORE),
        rpc::BUY_TICKETS => (Right::Sell, Scope::Event, CORE),
        rpc::REISSUE_TICKET => (Right::Sell, Scope::Event, CORE),
        rpc::GET_GOOGLE_PASS => (Right::Sell, Scope::Event, CORE),
        rpc::GET_APPLE_PASS => (Right::Sell, Scope::Event, CORE),
        rpc::QUOTE_RETURN => (Right::Sell, Scope::Event, CORE),
        rpc::GET_TERMS | rpc::QUOTE_DEAL | rpc::QUOTE_RESALE => (Right::Sell, Scope::Event, CORE),
        rpc::RETURN_TICKETS => (Right::Sell, Scope::Event, CORE),
        rpc::MAKE_DEAL => (Right::Sell, Scope::Event, CORE),
        rpc::QUOTE_DATE_EXCHANGE | rpc::EXCHANGE_DATE => (Right::Sell, Scope::Event, CORE),
        rpc::GIVE_TICKET => (Right::Sell, Scope::Event, CORE),
        rpc::OFFER_GIFT | rpc::ACCEPT_GIFT => (Right::Sell, Scope::Event, CORE),
        rpc::RECALL_GIFT | rpc::GIVE_BACK_GIFT => (Right::Sell, Scope::Event, CORE),
        rpc::GET_WAITLIST_PLACE | rpc::CHANGE_WAITLIST_PLACE => (Right::Sell, Scope::Event, CORE),
        rpc::OFFER_TICKET => (Right::Sell, Scope::Event, CORE),
        rpc::LIST_OFFERS => (Right::Sell, Scope::Event, Some(Browsing)),
        rpc::DESCRIBE_TICKET => (Right::Sell, Scope::Event, CORE),
        rpc::DESCRIBE_ORDER => (Right::Sell, Scope::Event, CORE),
        rpc::SET_ANSWERS => (Right::Sell, Scope::Event, CORE),
        rpc::JOIN_GROUP | rpc::GET_GROUP => (Right::Sell, Scope::Event, CORE),
        rpc::GET_CASE => (Right::Sell, Scope::Event, CORE),
        rpc::GET_ORDER_DETAILS => (Right::Sell, Scope::Event, CORE),
        rpc::LIST_ORDERS => (Right::Sell, Scope::Listing, Some(Holds)),
        rpc::GET_CONTACT | rpc::CORRECT_CONTACT => (Right::Sell, Scope::Event, CORE),
        rpc::GET_INVOICES => (Right::Sell, Scope::Event, Some(Browsing)),
        rpc::DISOWN_ORDER => (Right::Sell, Scope::Event, Some(Browsing)),
        rpc::ATTACH_REFERRAL => (Right::Sell, Scope::Event, Some(Payments)),
        rpc::REPORT_VISITS => (Right::Sell, Scope::Listing, Some(Browsing)),
        rpc::CHECK_MEMBER => (Right::Sell, Scope::Event, Some(Holds)),
        rpc::CONFIRM_CONSENT | rpc::LIST_CONSENTS => (Right::Sell, Scope::Listing, Some(Holds)),
        // A mail provider does not repeat a one-click request.
        rpc::WITHDRAW_CONSENT => (Right::Sell, Scope::Listing, CORE),
        rpc::SEND_LINK => (Right::Sell, Scope::Event, Some(Holds)),
        rpc::REVOKE_TOKEN | rpc::LIST_REVOKED_TOKENS => (Right::Sell, Scope::Listing, CORE),
        rpc::ANNOUNCE_SHOP => (Right::Sell, Scope::Listing, CORE),
        rpc::LIST_WEBHOOKS | rpc::TEST_WEBHOOK => (Right::Sell, Scope::Listing, Some(Watching)),
        rpc::CREATE_WEBHOOK
        | rpc::UPDATE_WEBHOOK
        | rpc::DELETE_WEBHOOK
        | rpc::ROTATE_WEBHOOK_SECRET
        | rpc::REDELIVER_WEBHOOK => (Right::Sell, Scope::Listing, CORE),
        rpc::ASK_REMINDER => (Right::Sell, Scope::Event, CORE),
        rpc::EXPORT_SUBJECT => (Right::Sell, Scope::Listing, Some(Browsing)),
        rpc::ERASE_SUBJECT | rpc::GET_ERASURE => (Right::Sell, Scope::Listing, CORE),
        rpc::HOLD_SEASON => (Right::Sell, Scope::Event, Some(Holds)),
        rpc::RELEASE_SEASON => (Right::Sell, Scope::Event, CORE),
        rpc::CONFIRM_SEASON => (Right::Sell, Scope::Event, CORE),
        rpc::START_SEASON_PAYMENT => (Right::Sell, Scope::Event, Some(Payments)),
        rpc::START_BASKET_PAYMENT => (Right::Sell, Scope::Event, Some(Payments)),
        rpc::GET_BASKET => (Right::Sell, Scope::Event, CORE),
        rpc::CANCEL_SEASON => (Right::Sell, Scope::Event, CORE),
        rpc::GET_RENEWAL => (Right::Sell, Scope::Event, CORE),
        rpc::GET_SEASON => (Right::Sell, Scope::Event, CORE),
        _ => panic!("an rpc has no row in grpc/policy.rs"),
    };
    Policy { right, scope, class }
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
