//! An actor's tables that are stored together, as one chapter of its snapshot, which is omitted while all are empty.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::directory::DirectoryEntry;
use crate::organiser::Organiser;
use crate::protocol::Protocol;
use crate::sale::Sale;
use crate::series_inbox::SeriesInbox;
use crate::shared_codes::Shares;
use crate::ticket::TicketNumber;

/// Every field is cheap to clone, because an image of the actor copies them all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Extensions {
    pub protocol: Arc<Protocol>,
    pub exchange_requests: Arc<crate::exchange::ExchangeRequests>,
    pub purchases: Arc<crate::purchase::Purchases>,
    pub holders: Arc<crate::ledger::holders::Holders>,
    /// The event's parts in its organiser's shared promo codes.
    pub shares: Shares,
    pub corrections: Arc<crate::corrections::Corrections>,
    pub invoices: Arc<crate::invoicing::FiledInvoices>,
    pub waitlist: crate::waitlist::Waitlist,
    pub resale_turns: crate::waitlist::ResaleTurns,
    pub moved: crate::reseating::MovedOrders,
    pub imports: Arc<crate::import::History>,
    pub checkout_terms: Arc<crate::sale::checkout_terms::CheckoutTerms>,
    /// Set if this actor is an organiser, not an event.
    pub organiser: Option<Arc<Organiser>>,
    pub plan: Arc<crate::plan::PlanState>,
    /// `None` unless the event is a membership plan, or a member has used it.
    pub memberships: Option<Arc<crate::memberships::Memberships>>,
    pub series: Arc<SeriesInbox>,
    /// `None` until a partner uses a reference of its own.
    pub references: Option<Arc<crate::references::References>>,
    /// `None` until a hold gets a referral code.
    pub referrals: Option<Arc<crate::referrals::HoldReferrals>>,
    /// `None` until the event issues or accepts a gift card.
    pub gift_cards: Option<Arc<crate::gift_cards::GiftCards>>,
    pub season_cards: Arc<crate::season::card::SeasonCards>,
    pub renewals: crate::season::renewal::Renewals,
    pub baskets: Arc<crate::basket::Baskets>,
    /// `None` unless add-ons were bought after their tickets.
    pub add_ons: Option<Arc<crate::add_ons::AddOnLinks>>,
    pub options: Arc<crate::options::EventOptions>,
    pub directory_entry: Option<DirectoryEntry>,
    /// `None` until a partner is first kept from selling.
    pub sellers: Option<Arc<crate::sellers::Sellers>>,
    /// `None` until a partner asks for limits by inbox.
    pub erased_buyers: Option<Arc<crate::buyer_limits::ErasedBuyers>>,
    /// The generations that tickets had reached before `Feature::NewTicketNumbers`. Those keep the first number.
    pub kept_numbers: Arc<BTreeMap<TicketNumber, u16>>,
    pub public_numbers: Arc<crate::ticket_numbers::PublicNumbers>,
    pub clock_offsets: Arc<crate::clock_offsets::ClockOffsets>,
}

// The fields have no tags, so their order is part of the format. A new field needs the brackets of `stored!`.
stored!(Extensions:
    protocol
    exchange_requests
    purchases
    holders
    shares
    corrections
    invoices
    waitlist
    moved
    imports
    checkout_terms
    organiser
    memberships
    plan
    series
    gift_cards
    season_cards
    renewals
    baskets
    add_ons
    options
    directory_entry
    erased_buyers
    kept_numbers
    [823: 1 clock_offsets, 2 public_numbers, 9 resale_turns]
    references
    sellers
    referrals
);

impl Sale {
    pub fn extensions(&self) -> &Extensions {
        &self.extensions
    }
}
