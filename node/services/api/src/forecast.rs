//! The price limits within which a forecast may propose changes.

/// A category as an operator describes it; amounts in minor units of one currency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Category {
    pub name: String,
    pub price: i64,
    pub floor: i64,
    pub cap: i64,
    pub step: i64,
}
