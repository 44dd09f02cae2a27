//! A statement in Onsale's own columns, for providers whose API lists movements instead of giving a file.

use std::fmt::Write as _;

/// Pages of one day's list. A longer list is refused, never cut.
pub const PAGES_MAX: usize = 10_000;

pub struct Rows(String);

pub struct Row<'a> {
    pub at_ms: i64,
    pub kind: &'static str,
    pub payment: &'a str,
    pub id: &'a str,
    pub amount: i64,
    pub currency: &'a str,
    /// Positive when the provider takes it.
    pub fee: i64,
}

impl Rows {
    pub fn new() -> Rows {
        Rows("time,kind,payment,id,amount,currency,fee,time_utc\n".into())
    }

    pub fn add(&mut self, row: Row<'_>) {
        let Row {
            at_ms,
            kind,
            payment,
            id,
            amount,
            currency,
            fee,
        } = row;
        // Other shops on the account write what they like into their references.
        let cell = |text: &str| text.replace([',', '"', '\r', '\n'], " ");
        let (payment, id, currency) = (cell(payment), cell(id), cell(currency));
        // Spreadsheets round the milliseconds to six digits, but leave this text alone.
        let utc = jiff::Timestamp::from_millisecond(at_ms).unwrap_or_default();
        // Writing to a string does not fail.
        let _ = writeln!(
            self.0,
            "{at_ms},{kind},{payment},{id},{amount},{currency},{fee},{utc}"
        );
    }

    pub fn into_bytes(self) -> Vec<u8> {
        self.0.into_bytes()
    }
}
