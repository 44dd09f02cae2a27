//! The state of a sale's optional features. It is stored as one chapter of the snapshot, which is omitted while empty.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::stored;
use onsale_core::ticket::TicketNumber;

use crate::administration::series::inbox::SeriesInbox;
use crate::event::directory::DirectoryEntry;
use crate::promotions::shared_codes::Shares;
use crate::protocol::Protocol;
use crate::sale::organiser::Organiser;

/// Every field is cheap to clone, because an image of the actor copies them all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Extensions {
    pub protocol: Arc<Protocol>,
    pub exchange_requests: Arc<crate::exchanges::between_events::ExchangeRequests>,
    pub purchases: Arc<crate::orders::purchase::Purchases>,
    pub holders: Arc<crate::money::ledger::holders::Holders>,
    /// The event's parts in its organiser's shared promo codes.
    pub shares: Shares,
    pub corrections: Arc<crate::orders::corrections::Corrections>,
    pub invoices: Arc<crate::money::invoicing::FiledInvoices>,
    pub waitlist: crate::exchanges::waitlist::Waitlist,
    pub resale_turns: crate::exchanges::waitlist::ResaleTurns,
    pub moved: crate::administration::plan::reseating::MovedOrders,
    pub imports: Arc<crate::administration::import::History>,
    pub checkout_terms: Arc<crate::orders::checkout_terms::CheckoutTerms>,
    /// Set if this actor is an organiser, not an event.
    pub organiser: Option<Arc<Organiser>>,
    pub plan: Arc<crate::event::sections::PlanState>,
    /// `None` unless the event is a membership plan, or a member has used it.
    pub memberships: Option<Arc<crate::promotions::memberships::Memberships>>,
    pub series: Arc<SeriesInbox>,
    /// `None` until a partner uses a reference of its own.
    pub references: Option<Arc<crate::sale::references::References>>,
    /// `None` until a hold gets a referral code.
    pub referrals: Option<Arc<crate::money::referrals::HoldReferrals>>,
    /// `None` until the event issues or accepts a gift card.
    pub gift_cards: Option<Arc<crate::money::gift_cards::GiftCards>>,
    /// Set if the sale takes donations.
    pub donations: Option<Arc<crate::event::donations::DonationTerms>>,
    /// Set if the sale sells goods.
    pub goods: Option<Arc<crate::event::goods::GoodsTerms>>,
    /// When each buyer withdrew who had collected goods by then. Their refund waits until they bring them back.
    pub goods_withdrawals: Arc<BTreeMap<OrderId, u64>>,
    pub season_cards: Arc<crate::packages::seasons::card::SeasonCards>,
    /// `None` until a buyer saves a wallet pass.
    pub saved_passes: Option<Arc<crate::orders::saved_passes::SavedPasses>>,
    pub renewals: crate::packages::seasons::renewal::Renewals,
    pub baskets: Arc<crate::packages::baskets::Baskets>,
    /// `None` unless add-ons were bought after their tickets.
    pub add_ons: Option<Arc<crate::orders::parties::AddOnLinks>>,
    pub options: Arc<crate::event::options::EventOptions>,
    /// `None` unless the event, or some of its sections, can be attended online.
    pub online: Option<Arc<crate::event::online::OnlineAccess>>,
    pub directory_entry: Option<DirectoryEntry>,
    /// `None` until a partner is first kept from selling.
    pub sellers: Option<Arc<crate::event::sellers::Sellers>>,
    /// `None` until a partner asks for limits per email address.
    pub erased_buyers: Option<Arc<crate::holds::buyer_limits::ErasedBuyers>>,
    /// The generations that tickets had reached before `Feature::NewTicketNumbers`. Those keep the first number.
    pub kept_numbers: Arc<BTreeMap<TicketNumber, u16>>,
    pub public_numbers: Arc<crate::orders::ticket_numbers::PublicNumbers>,
    pub clock_offsets: Arc<crate::event::clock_offsets::ClockOffsets>,
    /// See `Sale::description_revision`.
    pub description_revision: u32,
    /// Whether the event had orders before `Feature::ChangedTickets`. See `Times::has_id_by_end`.
    pub keeps_calendar_ids: bool,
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
    [823: 1 clock_offsets, 2 public_numbers, 9 resale_turns, 13 online, 89 donations,
        99 description_revision, 100 keeps_calendar_ids, 109 saved_passes, 120 goods, 121 goods_withdrawals]
    references
    sellers
    referrals
);
