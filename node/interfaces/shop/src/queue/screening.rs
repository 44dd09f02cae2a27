//! Decides how the shop presents a visitor to the nodes' bot detection. The crowd simulation uses the same rule.

/// The priority class that selects a room's slow lane.
const SLOW_CLASS: u8 = 255;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Screening {
    /// The room treats everybody alike, and a network that joins very often is slowed.
    ByNetwork,
    /// The visitor has verified an email address, and is counted apart from a network that many fans may share.
    Verified,
    /// The visitor could have signed in. Nobody is turned away, but they wait in the slow lane.
    Unverified,
}

impl Screening {
    /// `prefers_sign_in` is set if the room is fair, and the shop can send the email with which to sign in.
    pub fn of(prefers_sign_in: bool, is_signed_in: bool) -> Screening {
        match (prefers_sign_in, is_signed_in) {
            (false, _) => Screening::ByNetwork,
            (true, true) => Screening::Verified,
            (true, false) => Screening::Unverified,
        }
    }

    pub fn priority_class(self) -> u8 {
        if self == Screening::Unverified { SLOW_CLASS } else { 0 }
    }

    /// Returns the source whose joins the nodes count.
    pub fn source<T>(self, visitor: T, network: T) -> T {
        if self == Screening::Verified { visitor } else { network }
    }
}
