//! Types for reporting a broken invariant. `invariants` collects the reports from each part of a sale.

/// An invariant that does not hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub invariant: &'static str,
    pub detail: String,
}

/// A callback that takes an invariant's name, whether it holds, and details to report if it does not.
pub type InvariantReporter<'a> = dyn FnMut(&'static str, bool, String) + 'a;
