//! The price limits within which a forecast may propose changes.

/// A category's current price, its minimum (`floor`) and maximum (`cap`), and the size of a price change. All are in
/// minor units of one currency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Category {
    pub name: String,
    pub price: i64,
    pub floor: i64,
    pub cap: i64,
    pub step: i64,
}
