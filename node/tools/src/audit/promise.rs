//! Decides whether an order's final state agrees with the responses that its buyer received.

use crate::load::Run;

/// What the responses to a buyer require of an order. A confirmation with an unknown outcome requires nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Promise {
    Paid(Vec<Run>),
    /// The order was confirmed, and a cancellation may have taken effect.
    MaybeCancelled(Vec<Run>),
    Cancelled(Vec<Run>),
    /// The confirmation was rejected, or certainly had no effect.
    Refused,
}

/// An order as it was read from a node or a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrderView {
    pub is_paid: bool,
    pub seats: Vec<Run>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Breach {
    #[error("was acknowledged and is not there")]
    Missing,
    #[error("was sold {sold:?} but has {found:?}")]
    OtherSeats { sold: Vec<Run>, found: Vec<Run> },
    #[error("was acknowledged and is cancelled")]
    Cancelled,
    #[error("is paid after an acknowledged cancellation")]
    StillPaid,
    #[error("exists, but was refused")]
    Exists,
}

impl Promise {
    /// `found` is `None` if the order does not exist. Seats must be equal run by run, so a caller that accepts other
    /// runs of the same seats must normalise both sides.
    pub fn check(&self, found: Option<&OrderView>) -> Result<(), Breach> {
        let (Promise::Paid(sold) | Promise::MaybeCancelled(sold) | Promise::Cancelled(sold)) = self else {
            return if found.is_some() { Err(Breach::Exists) } else { Ok(()) };
        };
        let found = found.ok_or(Breach::Missing)?;
        match self {
            _ if found.seats != *sold => Err(Breach::OtherSeats { sold: sold.clone(), found: found.seats.clone() }),
            Promise::Paid(_) if !found.is_paid => Err(Breach::Cancelled),
            Promise::Cancelled(_) if found.is_paid => Err(Breach::StillPaid),
            _ => Ok(()),
        }
    }
}
