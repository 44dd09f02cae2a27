//! The findings of a reconciliation, each with what to do about it.

use std::fmt;

use serde::Serialize;

/// One discrepancy in the statements or in our records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Difference {
    pub kind: DifferenceKind,
    /// Our reference, or empty.
    pub reference: String,
    /// It may be empty.
    #[serde(rename = "theirs")]
    pub provider_id: String,
    pub file: Option<String>,
    pub line: Option<u64>,
    /// The facts on both sides.
    pub detail: String,
    /// A counterpart with the same amount and day, for a person to confirm.
    pub proposal: Option<String>,
    /// A sentence that says what to do.
    pub action: &'static str,
}

/// The kinds of discrepancy. docs/finance/accounting.md defines each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum DifferenceKind {
    AtProviderOnly,
    WithUsOnly,
    Amount,
    Currency,
    Fee,
    State,
    Twice,
    TicketWithoutPayment,
    PaymentWithoutTicket,
    BrokenRow,
    WrongTotal,
    DayMissing,
}

impl Difference {
    pub(crate) fn new(kind: DifferenceKind, detail: String) -> Self {
        Self {
            kind,
            reference: String::new(),
            provider_id: String::new(),
            file: None,
            line: None,
            detail,
            proposal: None,
            action: kind.action(),
        }
    }

    pub(crate) fn with_ids(self, reference: &str, provider_id: &str) -> Self {
        Self { reference: reference.into(), provider_id: provider_id.into(), ..self }
    }

    pub(crate) fn with_location(self, file: &std::path::Path, line: u64) -> Self {
        Self { file: Some(file.display().to_string()), line: Some(line), ..self }
    }

    /// Lists the reference, the provider's ID and the file position, where they are known.
    pub(crate) fn subject(&self) -> String {
        let mut words: Vec<_> = [&self.reference, &self.provider_id]
            .into_iter()
            .filter(|name| !name.is_empty())
            .map(|name| name.escape_debug().to_string())
            .collect();
        if let (Some(file), Some(line)) = (&self.file, self.line) {
            words.push(format!("{file}:{line}"));
        }
        words.join(", ")
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.subject().as_str() {
            "" => write!(f, "{}: {}. ", self.kind, self.detail)?,
            subject => write!(f, "{} ({subject}): {}. ", self.kind, self.detail)?,
        }
        if let Some(proposal) = &self.proposal {
            write!(f, "Possible match by amount and day: {proposal}. ")?;
        }
        f.write_str(self.action)
    }
}

impl DifferenceKind {
    pub fn action(self) -> &'static str {
        match self {
            Self::AtProviderOnly => {
                "Look it up at the provider. If money came in, record it with its order or return the money. If it went \
                 out, do not pay again: the tickets stay valid until you use `payments record-refund --method provider`."
            }
            Self::WithUsOnly => "Look for it in the next statement, then ask the provider whether the money moved.",
            Self::Amount => "Find out which amount was agreed, then refund or collect the rest.",
            Self::Currency => "Check whether the provider converted the money or charged the wrong currency.",
            Self::Fee => "Check the contract, then claim the difference or correct the expected fee.",
            Self::State => "Ask the provider what became of it before you send any money again.",
            Self::Twice => {
                "Check at the provider whether the money moved twice, and reverse the second movement if it did."
            }
            Self::TicketWithoutPayment => "Collect the money or cancel the tickets.",
            Self::PaymentWithoutTicket => "Issue the tickets or refund the money.",
            Self::BrokenRow => "Download the statement again, or correct this line.",
            Self::WrongTotal => "Download the statement again, because rows were lost or changed.",
            Self::DayMissing => {
                "Add the statement of that day. If it is empty, ask the provider about these movements."
            }
        }
    }
}

impl fmt::Display for DifferenceKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::AtProviderOnly => "at the provider only",
            Self::WithUsOnly => "with us only",
            Self::Amount => "amount",
            Self::Currency => "currency",
            Self::Fee => "fee",
            Self::State => "state",
            Self::Twice => "twice",
            Self::TicketWithoutPayment => "ticket without payment",
            Self::PaymentWithoutTicket => "payment without ticket",
            Self::BrokenRow => "broken row",
            Self::WrongTotal => "wrong total",
            Self::DayMissing => "day missing",
        })
    }
}
