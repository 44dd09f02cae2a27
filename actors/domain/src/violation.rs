//! How each part of a sale reports a broken invariant. `invariants` collects the reports.

/// An invariant that does not hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub invariant: &'static str,
    pub detail: String,
}

pub(crate) type Claim<'a> = dyn FnMut(&'static str, bool, String) + 'a;
