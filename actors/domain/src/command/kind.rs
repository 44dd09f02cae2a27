//! The columns of the table of commands: what the rest of the system has to know about a command without looking
//! into it.

use super::CommandKind;

/// Who may ask for a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AskedBy {
    Partner,
    Operator,
    /// The sale's leader, by itself.
    Leader,
    /// A payment provider, by whichever node it has told.
    Provider,
}

/// What a command may do to the seats that others ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Seats {
    /// It takes free ones. A retry of it may not be refused before the first attempt is decided.
    Takes,
    /// It may free some, or put them on sale: a refusal that came after it waits for it.
    Frees,
    Neither,
}

/// Whether a retry under the same key is answered with what the first attempt was answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    Remembered,
    /// The command says how far it goes, or is done already when it comes twice.
    Repeated,
}

/// What a command is counted as at the gateway: a closed set, so that a new command adds no series.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Load {
    Hold,
    Checkout,
    Join,
    Other,
}

impl Load {
    pub const ALL: [Load; 4] = [Load::Hold, Load::Checkout, Load::Join, Load::Other];

    /// Returns the value of the metrics' label `command`.
    pub fn label(self) -> &'static str {
        match self {
            Load::Hold => "hold",
            Load::Checkout => "confirm",
            Load::Join => "join",
            Load::Other => "other",
        }
    }
}

/// One row of the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct About {
    /// The command's name in files, metrics and spans.
    pub name: &'static str,
    pub asked_by: AskedBy,
    pub seats: Seats,
    pub retry: Retry,
    pub load: Load,
    /// The log level from which on a group's log may hold it.
    pub level: u32,
}

impl CommandKind {
    /// Returns whether such a command erases personal data, which every node then has to scrub from its files.
    #[inline]
    pub const fn erases(self) -> bool {
        matches!(
            self,
            CommandKind::EraseEnvelopes
                | CommandKind::ExpireEnvelopes
                | CommandKind::RewrapEnvelopes
        )
    }

    /// Returns whether a sale with a waiting room refuses such a command: it takes seats and shows no pass.
    #[inline]
    pub const fn lacks_pass(self) -> bool {
        let shows_one = matches!(
            self,
            CommandKind::PlaceHoldWithPass | CommandKind::PlaceHoldWithToken
        );
        matches!(self.about().seats, Seats::Takes) && !shows_one
    }
}
