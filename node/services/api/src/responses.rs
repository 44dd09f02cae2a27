//! The JSON responses of the HTTP API. One struct serialises a response and describes it in the OpenAPI document.

mod after_sale;
mod box_office;
mod catalogue;
mod check_in;
mod clock;
mod debts;
mod emails;
mod events;
mod feature_flags;
mod forecast;
mod leases;
mod ledger;
mod moves;
mod nodes;
mod organisers;
mod partners;
mod payment_comparisons;
mod payments;
mod prices;
mod privacy;
mod promo_codes;
mod reinstate;
mod search;
mod seats;
mod settlement;
mod shedding;
mod standby;
mod tickets;
mod upgrade;
mod waiting_room;

use futures::stream::BoxStream;

pub use self::after_sale::*;
pub use self::box_office::*;
pub use self::catalogue::*;
pub use self::check_in::*;
pub use self::clock::{ClockState, ClockStatus};
pub use self::debts::*;
pub use self::emails::{EmailList, EmailSummary, MessageState, OrderMessage, TestMessageSent};
pub use self::events::{Applied, ChangedEvent, EventEntry, EventList, EventSummary, SeatCounts};
pub use self::feature_flags::*;
pub use self::forecast::{
    Band, Forecast, PriceDecision, PriceProposal, PriceSuggestion, RecommendationList, Recommended,
};
pub use self::leases::*;
pub use self::ledger::*;
pub use self::moves::{Moved, Moving};
pub use self::nodes::{GroupList, GroupView, LogFilter, MemberView, NodeList, NodeView, Sampling};
pub use self::organisers::{OrganiserActor, OrganiserActorList};
pub use self::partners::{KeyList, KeyView, LoggedIn, NewKey, PartnerList, PartnerView};
pub use self::payment_comparisons::{
    ComparisonReport, PaymentComparison, PaymentComparisons, ProviderFinding, ProviderFindingKind, UnreadAccount,
};
pub use self::payments::{Charge, OtherRefund, Payment, Payments, RefusedRefund};
pub use self::prices::{Earned, Earnings, Prices};
pub use self::privacy::*;
pub use self::promo_codes::{CodesAdded, CodesRemoved, UnusedCode};
pub use self::reinstate::{Reapplied, Reinstated};
pub use self::search::{HoldPage, HoldRow, OrderPage, OrderRow};
pub use self::seats::{
    Blocked, Category, Changes, Kept, Layout, Place, PlanShape, Row, Seat, Seats, SeatsChange, Section, SectionSeats,
};
pub use self::settlement::*;
pub use self::shedding::*;
pub use self::standby::{FatalZone, Standby, StandbyGroup, TakenOver};
pub use self::tickets::{ScannerKey, TicketCheck};
pub use self::upgrade::{AffectedEvent, BehaviourChange, MigrationReport};
pub use self::upgrade::{Upgrade, UpgradedNode};
pub use self::waiting_room::{PassKeyList, PassKeyView, Queue, QueueLaneView};

/// A live stream of one event's changes after a revision. It ends if the reader falls too far behind or the replica is
/// removed. The reader then needs a new snapshot.
pub type Feed = BoxStream<'static, Changes>;
