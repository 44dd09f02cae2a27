//! The organiser: the state machine that owns what spans an organiser's events, or outlives them.
//!
//! It runs inside a `Sale` without seats, and so shares with events their log time, idempotency keys, the audit
//! log and the vault, and everything that routes, copies or backs up a sale.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::stored::Stored;
use onsale_core::venue::{Venue, VenueError};
use onsale_core::{stored, stored_empty};

use crate::administration::import::mappings;
use crate::administration::{halls, series};
use crate::box_office::tills;
use crate::customers;
use crate::customers::{mailings, visits};
use crate::orders::vault::Vault;
use crate::promotions::shared_codes::offers;
use crate::reconciliation::bank;
use crate::sale::Sale;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Organiser {
    pub name: String,
    pub tills: Arc<tills::Tills>,
    pub bank: Arc<bank::Book>,
    pub halls: Arc<halls::Halls>,
    pub invoices: Arc<crate::money::invoicing::archive::Invoices>,
    pub mailings: mailings::Mailings,
    pub mappings: mappings::Mappings,
    pub visits: Arc<visits::VisitCounts>,
    pub offers: offers::Offers,
    pub gift_cards: Arc<crate::money::gift_cards::Books>,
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
    145 crate::money::invoicing::archive::GetInvoices,
    146 crate::money::invoicing::archive::ListInvoices,
    40 offers::ListOffers,
    41 offers::GetAllowance,
    42 offers::GetOfferCodes,
    155 crate::money::gift_cards::FindCards,
    156 crate::money::gift_cards::ListCards,
    20 series::GetSeries,
    21 series::GetReports,
    50 customers::FindCustomers,
    51 customers::GetCustomerIds,
    52 customers::GetMirrors,
    53 customers::GetChecksums,
    380 customers::FindEvents,
    387 customers::GetGrouping,
    305 customers::consents::GetConsents,
    306 customers::consents::ListSubscribers,
    307 customers::tags::ListTags,
    308 customers::tags::CountCustomers,
    125 crate::promotions::memberships::ListPlans,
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

impl Sale {
    pub fn named_organiser(name: &str, hash_seed: u64) -> Result<Sale, VenueError> {
        let mut sale = Sale::new(&Venue::default(), SaleRules::default(), hash_seed, Feature::Organisers.level())?;
        sale.extensions.organiser = Some(Arc::new(Organiser::new(name)));
        Ok(sale)
    }

    pub fn organiser(&self) -> Option<&Organiser> {
        self.extensions.organiser.as_deref()
    }

    /// Starts to change the organiser. An event refuses.
    pub(crate) fn organiser_mut(&mut self) -> Result<&mut Organiser, Rejection> {
        let refusal = Rejection::PhaseForbids { phase: self.phase };
        let organiser = self.extensions.organiser.as_mut().ok_or(refusal)?;
        self.checks_passed = true;
        Ok(Arc::make_mut(organiser))
    }
}
