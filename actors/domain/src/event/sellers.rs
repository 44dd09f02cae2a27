//! The partners that may sell an event. The cluster map's directory of events decides this, and the event's leader
//! copies it into the log before the calls to which it applies.
//!
//! An excluded partner starts nothing new. It can still complete its holds, and serve its orders.

use std::collections::BTreeSet;

use onsale_core::ids::PartnerId;
use onsale_core::orders::Deal;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::command::{Command, CommandKind, Request, Service};
use crate::sale::Sale;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sellers {
    /// Whether only the `exceptions` are admitted. Otherwise all other partners are.
    pub is_restricted: bool,
    pub exceptions: BTreeSet<PartnerId>,
    /// Identifies the directory's history. A restore or a recovery begins another, in which versions may be lower.
    pub history: u64,
    pub map_version: u64,
    /// The idempotency key that the last `AdmitLostHold` has exempted.
    pub lost_hold_key: Option<u128>,
}

stored!(Sellers: is_restricted exceptions history map_version lost_hold_key);

impl Sellers {
    fn check(&self, partner: PartnerId) -> Result<(), Rejection> {
        let is_admitted = self.exceptions.contains(&partner) == self.is_restricted;
        if is_admitted { Ok(()) } else { Err(Rejection::PartnerNotAdmitted) }
    }

    /// Returns whether this differs from the event's `current` copy, and is not older.
    pub fn supersedes(&self, current: Option<&Sellers>) -> bool {
        let Some(current) = current else {
            return self.is_restricted || !self.exceptions.is_empty();
        };
        (self.history != current.history || self.map_version >= current.map_version)
            && (self.is_restricted != current.is_restricted || self.exceptions != current.exceptions)
    }

    /// Checks the commands that take places or sign up a buyer without `place_hold`, which checks for itself.
    pub(crate) fn check_new_business(&self, request: &Request<'_>) -> Result<(), Rejection> {
        use CommandKind::*;
        let is_new = match (&request.command, request.command.kind()) {
            (_, HoldAtCounter | HoldForOrder | HoldRenewal | LeaseSeats | ReserveHold) => true,
            (_, JoinRoom | JoinWithNames | JoinWaitlist | WaitForTickets | AskReminder) => true,
            (Command::ChangeHold(change), _) => !change.lines.is_empty(),
            (Command::Service(service), _) => {
                matches!(&**service, Service::MakeDeal { params } if matches!(params.deal, Deal::Resale { .. }))
            }
            _ => false,
        };
        if is_new { self.check(request.partner) } else { Ok(()) }
    }
}

impl Sale {
    #[inline]
    pub(crate) fn check_seller(&self, partner: PartnerId) -> Result<(), Rejection> {
        self.extensions.sellers.as_ref().map_or(Ok(()), |it| it.check(partner))
    }
}
