//! The organiser: the state machine that owns what spans an organiser's events, or outlives them.
//!
//! It runs in the same host as an event, a `Sale` without seats. It thereby shares log time, idempotency keys, the audit
//! log and the vault, and everything that routes, copies or backs up a sale.

/// Implements `Stored` for a query without arguments.
macro_rules! stored_empty {
    ($type:ident) => {
        impl $crate::stored::Stored for $type {
            fn put(&self, _: &mut Vec<u8>) {}

            fn take(_: &mut &[u8]) -> Option<Self> {
                Some($type)
            }
        }
    };
}

pub mod bank;
pub mod customers;
pub mod halls;
pub mod invoices;
pub mod mailings;
pub mod mappings;
pub mod offers;
pub mod series;
pub mod tills;
pub mod visits;

use std::sync::Arc;

use crate::after_sale::hash_key;
use crate::command::CommandKind;
use crate::features::Feature;
use crate::ids::SaleId;
use crate::rejection::Rejection;
use crate::rules::SaleRules;
use crate::sale::Sale;
use crate::stored::Stored;
use crate::vault::Vault;
use crate::venue::{Venue, VenueError};

/// Events have IDs below this one, and organisers from here up to 2^53, which JSON still represents exactly.
const FIRST_ID: u64 = 1 << 52;
const HASH_BITS: u64 = FIRST_ID - 1;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Organiser {
    pub name: String,
    pub tills: Arc<tills::Tills>,
    pub bank: Arc<bank::Book>,
    pub halls: Arc<halls::Halls>,
    pub invoices: Arc<invoices::Invoices>,
    pub mailings: mailings::Mailings,
    pub mappings: mappings::Mappings,
    pub visits: Arc<visits::VisitCounts>,
    pub offers: offers::Offers,
    pub gift_cards: Arc<crate::gift_cards::Books>,
    pub series: Arc<series::SeriesTable>,
    /// Whether it has taken over the cash sessions and halls that an earlier release kept in the cluster map.
    pub is_migrated: bool,
    pub customers: Arc<customers::Customers>,
    /// The events whose tickets are membership cards.
    pub membership_plans: std::collections::BTreeSet<SaleId>,
}

stored!(Organiser:
    name
    tills
    bank
    halls
    invoices
    offers
    gift_cards
    series
    is_migrated
    customers
    membership_plans
    mappings
    visits
    mailings
);

/// A read of an organiser. It is a value, so that a node without a replica can send it to another.
pub trait Query: Stored {
    type Output: Stored;

    fn run(&self, organiser: &Organiser) -> Self::Output;

    /// Runs a query that also returns envelopes of the organiser's vault.
    fn run_with_vault(&self, organiser: &Organiser, _: &Vault) -> Self::Output {
        self.run(organiser)
    }
}

/// A query that has a row in `queries!`.
pub trait NumberedQuery: Query {
    const NUMBER: u32;
}

macro_rules! queries (
    ($( $number:literal $query:ty, )+) => {
        $( impl NumberedQuery for $query {
            const NUMBER: u32 = $number;
        } )+

        impl Organiser {
            /// Runs an encoded query. Returns `None` if it is unknown or malformed.
            pub fn answer(&self, number: u32, query: &[u8], vault: &Vault) -> Option<Vec<u8>> {
                match number {
                    $( $number => Some(<$query>::from_bytes(query)?.run_with_vault(self, vault).to_bytes()), )+
                    _ => None,
                }
            }
        }
    };
);

// Nodes of two releases exchange these, so a released number keeps its encoding.
queries! {
    1 IsMigrated,
    2 tills::CurrentSession,
    3 tills::GetSession,
    4 tills::ListSessions,
    165 bank::ReadBook,
    5 halls::GetHall,
    6 halls::ListHalls,
    145 invoices::GetInvoices,
    146 invoices::ListInvoices,
    40 offers::ListOffers,
    41 offers::GetAllowance,
    42 offers::GetOfferCodes,
    155 crate::gift_cards::FindCards,
    156 crate::gift_cards::ListCards,
    20 series::GetSeries,
    21 series::GetReports,
    50 customers::FindCustomers,
    51 customers::GetCustomerIds,
    52 customers::GetMirrors,
    53 customers::GetChecksums,
    380 customers::FindEvents,
    305 customers::consents::GetConsents,
    306 customers::consents::ListSubscribers,
    307 customers::tags::ListTags,
    308 customers::tags::CountCustomers,
    125 crate::memberships::ListPlans,
    175 mappings::ListMappings,
    322 visits::GetVisits,
    290 mailings::GetMailing,
    291 mailings::ListMailings,
    292 customers::FindContacts,
    293 mailings::ListPaused,
}

pub struct IsMigrated;

stored_empty!(IsMigrated);

impl Query for IsMigrated {
    type Output = bool;

    fn run(&self, organiser: &Organiser) -> bool {
        organiser.is_migrated
    }
}

impl Organiser {
    pub fn new(name: &str) -> Organiser {
        Organiser { name: name.to_owned(), ..Organiser::default() }
    }

    /// Takes over records from the cluster map. A late repetition cannot undo what has happened since.
    pub fn adopt(&mut self, sessions: &[Arc<tills::Session>], halls: &[halls::Hall]) {
        for session in sessions {
            Arc::make_mut(&mut self.tills).merge(session);
        }
        if !self.is_migrated {
            for hall in halls {
                Arc::make_mut(&mut self.halls).insert(hall);
            }
        }
    }

    /// Applies the rules of a point-in-time restore: later cash sessions are kept, and later changes to halls are
    /// undone. Returns the notes for the operator.
    pub fn rewind_records(&mut self, later: &Organiser) -> Vec<String> {
        let mut notes = Vec::new();
        for session in later.tills.sessions() {
            if Arc::make_mut(&mut self.tills).merge(session) {
                notes.push(format!("kept: till {:?} ({})", session.name, uuid(session.id)));
            }
        }
        for hall in self.halls.changed_in(&later.halls) {
            notes.push(format!("undone: hall {:?} ({})", hall.name, hall.id));
        }
        notes
    }
}

fn uuid(id: u128) -> String {
    let mut text = format!("{id:032x}");
    for at in [20, 16, 12, 8] {
        text.insert(at, '-');
    }
    text
}

impl CommandKind {
    /// Returns whether an organiser accepts the command. Numbers 181 to 219 belong to the protocol and to organisers.
    pub(crate) fn is_for_organisers(self) -> bool {
        use CommandKind::*;
        matches!(self as u8, 181..=219)
            || self.erases()
            || matches!(self, ExpireHolds | SkipGap | NoteReading | CheckMailing | SuppressAddresses | HonourGiftCard)
    }
}

impl SaleId {
    /// Returns the ID of an organiser's actor. Only shard 0 is in use.
    pub fn of_organiser(name: &str, shard: u16) -> SaleId {
        let hash = hash_key((name.to_owned(), shard).to_bytes()) as u64;
        SaleId(FIRST_ID | (hash & HASH_BITS))
    }

    pub const fn is_organiser(self) -> bool {
        self.0 & !HASH_BITS == FIRST_ID
    }
}

impl Sale {
    /// Creates the actor of an organiser.
    pub fn named_organiser(name: &str, hash_seed: u64) -> Result<Sale, VenueError> {
        let mut host = Sale::new(&Venue::default(), SaleRules::default(), hash_seed, Feature::Organisers.level())?;
        host.extensions.organiser = Some(Arc::new(Organiser::new(name)));
        Ok(host)
    }

    pub fn organiser(&self) -> Option<&Organiser> {
        self.extensions.organiser.as_deref()
    }

    /// Starts to change the organiser. An event refuses.
    pub(crate) fn organiser_mut(&mut self) -> Result<&mut Organiser, Rejection> {
        let refusal = Rejection::PhaseForbids { phase: self.phase };
        let organiser = self.extensions.organiser.as_mut().ok_or(refusal)?;
        self.changing = true;
        Ok(Arc::make_mut(organiser))
    }
}
