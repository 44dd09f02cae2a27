//! The table of defaults, which serves the console, the API, the command line and event files.
//!
//! A setting that a request omits has the safe value here. Clients add no rule of their own. What is already stored
//! keeps its value, and `admin::safety` lists it if it is unsafe.

use onsale_prices::policy::RefundEnd;

use crate::listing::{DraftAccess, Listing};

const HOUR_MS: u64 = 3_600_000;

/// How long an event lasts if nothing sets its end. A performance must not be sold on the morning after.
pub const EVENT_DURATION_MS: u64 = 3 * HOUR_MS;

/// A new event is not public until its sale opens.
pub const NEW_EVENT_ACCESS: DraftAccess = DraftAccess::UntilOpening;

/// An event that was made a draft opens only through its private link, even while it is on sale.
pub const DRAFT_ACCESS: DraftAccess = DraftAccess::PrivateLink;

/// Refunds end when the tickets can no longer be resold. Otherwise no-shows would refund themselves.
pub const REFUNDS_UNTIL: RefundEnd = RefundEnd::Start;

/// How long the waiting list reserves tickets for a party. A list that only notifies would favour the fastest.
pub const WAITING_LIST_RESERVE_MS: u64 = 12 * HOUR_MS;

/// Whether group-buying tickets cannot be returned. Otherwise friends could complete a group and take their money back.
pub const GROUP_TICKETS_ARE_FINAL: bool = true;

/// How long seats are kept after a bank transfer is due. It covers a weekend, on which no statement is uploaded.
pub const TRANSFER_GRACE_MS: u64 = 72 * HOUR_MS;

/// Returns who can open an event after a request has set its listing, or `None` if it is then published. `current` is
/// the access before the request.
pub fn draft_access(listing: &Listing, current: Option<DraftAccess>) -> Option<DraftAccess> {
    match listing.draft {
        None => listing.draft_access.or(current),
        Some(false) => None,
        // Links that were handed out keep working.
        Some(true) => listing.draft_access.or(current.filter(|it| *it == DraftAccess::AnyLink)).or(Some(DRAFT_ACCESS)),
    }
}

/// Returns whether a new event admits only invited partners, who take tickets on credit. An event without an organiser
/// is the operator's own, and so admits the operator's partners.
pub fn is_invited_only(organiser: &str) -> bool {
    !organiser.is_empty()
}

/// Whether a box-office key handles other partners' orders, with their barcodes and buyers.
pub const BOX_OFFICE_KEY_HANDLES_ALL_ORDERS: bool = false;
/// How long before its tickets admit a reservation must be collected, and the least time that it is kept.
pub const RESERVATION_MARGIN_MS: u64 = 30 * 60_000;
/// How long a reservation is kept if its tickets have no start, or admit on later days too.
pub const OPEN_RESERVATION_MS: u64 = 86_400_000;

/// Whether a buyer may pass on a membership card, which is personal, or a gift card, whose code is its value.
pub const CARD_TRANSFER: &str = "none";
/// Whether the tickets of a whole order include the codes of those that its buyer has given away.
pub const GIVER_SEES_CODES: bool = false;
/// Whether a yearly card enters only while the event has a place left.
pub const CARD_NEEDS_PLACE: bool = true;
/// Whether a season ticket has one code and one email for all its events.
pub const ONE_SEASON_CODE: bool = true;
/// The calls that one partner may make on a node in a second. Reads have a separate limit of the same size.
pub const PARTNER_CALLS_PER_S: u32 = 20_000;
/// Whether a waiting room has a slow lane, prefers visitors who sign in, and limits each email address to one pass.
pub const ROOM_IS_FAIR: bool = true;
/// The tickets that a waiting room's pass allows.
pub const PASS_TICKETS: u16 = 8;
/// The tickets that it allows in a fair room, once there are too few for everybody who waits.
pub const SCARCE_PASS_TICKETS: u16 = 4;

/// The emails that an unknown mail provider is assumed to accept in a day, so that a campaign leaves some for tickets.
pub const EMAILS_PER_DAY: u32 = 1_000;
