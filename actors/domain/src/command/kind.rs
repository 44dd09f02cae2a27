//! The columns of the command table: properties that the rest of the system needs without decoding a command.

use super::CommandKind;

/// The kind of caller that may send a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallerKind {
    Partner,
    Operator,
    /// The sale's leader, on its own initiative.
    Leader,
    /// A payment provider, through the node that received its webhook.
    Provider,
}

/// A command's effect on seat availability. The leader needs it to reject requests early, without a log entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SeatEffect {
    /// Takes available seats. A retry must not be rejected early while the first attempt is undecided.
    Takes,
    /// May make seats available, so the early rejection of a later request must wait for it.
    Frees,
    Neither,
}

/// How a retry with the same idempotency key is handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// The stored response of the first attempt is returned.
    Remembered,
    /// The command runs again, because it is idempotent by itself.
    Repeated,
}

/// A command's category in the gateway's metrics. The set is fixed, so that a new command adds no time series.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricCategory {
    Hold,
    Checkout,
    Join,
    Other,
}

impl MetricCategory {
    pub const ALL: [MetricCategory; 4] =
        [MetricCategory::Hold, MetricCategory::Checkout, MetricCategory::Join, MetricCategory::Other];

    /// Returns the value of the `command` metric label.
    pub fn label(self) -> &'static str {
        match self {
            MetricCategory::Hold => "hold",
            MetricCategory::Checkout => "confirm",
            MetricCategory::Join => "join",
            MetricCategory::Other => "other",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommandInfo {
    /// The command's name in files, metrics and spans.
    pub name: &'static str,
    pub asked_by: CallerKind,
    pub seats: SeatEffect,
    pub retry: Retry,
    pub load: MetricCategory,
    /// The first log level that allows the command.
    pub level: u32,
}

impl CommandKind {
    /// Returns whether such a command erases personal data, which every node must then purge from old logs and
    /// snapshots.
    #[inline]
    pub const fn erases(self) -> bool {
        matches!(
            self,
            CommandKind::EraseEnvelopes
                | CommandKind::ExpireEnvelopes
                | CommandKind::ExpireInvoices
                | CommandKind::ExpireTexts
                | CommandKind::RewrapEnvelopes
                | CommandKind::EraseCustomers
                | CommandKind::EraseConsents
        )
    }

    /// Returns whether the command takes seats without a pass, in which case a sale with a waiting room rejects it.
    #[inline]
    pub const fn lacks_pass(self) -> bool {
        let has_pass = matches!(self, CommandKind::PlaceHoldWithPass | CommandKind::PlaceHoldWithToken);
        matches!(self.about().seats, SeatEffect::Takes) && !has_pass
    }

    /// Returns whether an organiser accepts the command. Numbers 181 to 219 belong to the protocol and to organisers.
    pub(crate) fn is_for_organisers(self) -> bool {
        use CommandKind::*;
        matches!(self as u8, 181..=219)
            || self.erases()
            || matches!(self, ExpireHolds | SkipGap | NoteReading | CheckMailing | SuppressAddresses | HonourGiftCard)
    }
}
