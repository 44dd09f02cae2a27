//! Tracks the money at the counter. A `Till` is one cash session: a drawer from its opening to its final count.
//!
//! A command that moves money carries a [`Tender`], which names the clerk, session and payment method, and its sale
//! records the amount. Reports add those records up. A session's *owner* is the organiser that stores it.

pub(crate) mod events;
pub(crate) mod known;
pub(crate) mod sessions;
pub(crate) mod takings;

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_admin::LocalNode;
use onsale_admin::commands::seller;
use onsale_api::call::Caller;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::Right;
use onsale_core::ids::SaleId;
use onsale_domain::box_office::tills::{CurrentSession, GetSession, Session};
use onsale_domain::orders::till::{Method, Tender, counter_of};
use onsale_engine::organisers::Freshness;

use crate::MoneyAdmin;

#[derive(Clone)]
struct Till {
    /// Empty for the platform's own staff.
    organiser: String,
    session: Arc<Session>,
}

impl MoneyAdmin {
    /// Returns the tender for money that the caller handles now, in their current cash session if they have one.
    ///
    /// It needs no quorum. If no replica of the organiser answers, it uses the sessions that this node last saw.
    pub fn current_tender<'a>(&'a self, caller: &'a Caller, event_id: SaleId, method: Method) -> BoxFuture<'a, Tender> {
        Box::pin(async move {
            let organiser = self.node.event_entry(event_id).map(|event| event.organiser).unwrap_or_default();
            let owners = self.node.record_owners(caller.organiser.as_deref());
            let (covering, others) = owners.into_iter().partition(|it| covers(it, &organiser));
            let mut tills = self.joined_tills(caller, covering, Freshness::PreferLatest).await;
            // The platform's staff may since have moved to a drawer that does not cover this event.
            if !tills.is_empty() {
                tills.extend(self.joined_tills(caller, others, Freshness::Any).await);
            }
            tender_in(&tills, &organiser, caller, method)
        })
    }

    /// Returns the caller's latest open session with each of the owners, or the known ones if an owner cannot be read.
    async fn joined_tills(&self, caller: &Caller, owners: Vec<String>, freshness: Freshness) -> Vec<Till> {
        let query = CurrentSession { clerk: caller.key_id.clone() };
        let results = self.node.read_each(owners, &query, freshness).await;
        let (known, mut tills) = (&self.known_tills, Vec::new());
        for (organiser, result) in results {
            if let Ok(session) = result.inspect_err(warn_unread) {
                known.set_current(&organiser, &caller.key_id, session.clone());
                tills.extend(session.map(|session| Till { organiser, session }));
            } else {
                tills.extend(known.of_clerk(&organiser, &caller.key_id));
            }
        }
        tills
    }

    async fn find_till(&self, caller: &Caller, id: u128) -> Result<Till, Problem> {
        self.find_till_from(caller, "", id).await
    }

    /// Looks a session up, first among those of the `likely` organiser.
    async fn find_till_from(&self, caller: &Caller, likely: &str, id: u128) -> Result<Till, Problem> {
        let only = caller.organiser.as_deref();
        match self.node.find_record(only, likely, &GetSession { id }).await? {
            Some((organiser, session)) if is_visible(&session, caller) => {
                self.known_tills.update(&organiser, Arc::clone(&session));
                Ok(Till { organiser, session })
            }
            _ => Err(Problem::new(Reason::UnknownTill, onsale_units::message!("till.unknown"))),
        }
    }
}

fn tender_in(tills: &[Till], organiser: &str, caller: &Caller, method: Method) -> Tender {
    let till = current(tills, caller).filter(|till| covers(&till.organiser, organiser));
    let session = till.map(|till| &till.session);
    Tender {
        clerk: caller.key_id.clone(),
        seller: session.map_or(seller(caller).0, |session| session.partner),
        session: session.map_or(0, |session| session.id),
        method,
        ..Tender::default()
    }
}

fn warn_unread(problem: &Problem) {
    tracing::warn!(why = problem.detail.as_str(), "cannot look up a clerk's cash session");
}

/// Returns the name of a key's holder, or else the key ID.
pub fn clerk_name(node: &LocalNode, key_id: &str) -> String {
    let map = node.map();
    let access = map.keys.get(key_id).and_then(|key| key.access.as_ref());
    access.map(|access| access.holder.as_str()).filter(|name| !name.is_empty()).unwrap_or(key_id).to_owned()
}

/// Returns the open session that the caller opened or joined last.
fn current<'a>(open: &'a [Till], caller: &Caller) -> Option<&'a Till> {
    let joined_ms = |till: &Till| till.session.joined_ms(&caller.key_id);
    open.iter().filter(|till| joined_ms(till).is_some()).max_by_key(|till| (joined_ms(till), till.session.id))
}

/// A session without an owner belongs to the platform's own staff, and covers every organiser's events.
fn covers(owner: &str, organiser: &str) -> bool {
    owner.is_empty() || owner == organiser
}

/// A clerk sees the open sessions of their own counter, and those in which they took part.
fn is_visible(session: &Session, caller: &Caller) -> bool {
    let can_join = session.closing().is_none() && counter_of(session.partner) == counter_of(seller(caller).0);
    caller.role.may(Right::ReadMoney) || can_join || session.has_clerk(&caller.key_id)
}
