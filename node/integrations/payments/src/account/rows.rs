//! Writes a statement in Onsale's own CSV format, for providers whose API lists transactions but offers no file.

use std::fmt::Write as _;

/// The page limit for one day's transactions. A longer list is an error; it is never truncated.
pub const PAGES_MAX: usize = 10_000;

pub struct Rows(String);

pub struct Row<'a> {
    pub at_ms: i64,
    pub kind: &'static str,
    pub payment: &'a str,
    pub id: &'a str,
    pub amount: i64,
    pub currency: &'a str,
    /// Positive when the provider charges it.
    pub fee: i64,
}

impl Rows {
    pub fn new() -> Rows {
        Rows("time,kind,payment,id,amount,currency,fee,time_utc\n".into())
    }

    pub fn add(&mut self, row: Row<'_>) {
        // Other shops on the same account may put any character into their references.
        let [payment, id, currency] =
            [row.payment, row.id, row.currency].map(|it| it.replace([',', '"', '\r', '\n'], " "));
        // Spreadsheets round the milliseconds to six digits, but leave this text alone.
        let utc = jiff::Timestamp::from_millisecond(row.at_ms).unwrap_or_default();
        // Writing to a string does not fail.
        let _ =
            writeln!(self.0, "{},{},{payment},{id},{},{currency},{},{utc}", row.at_ms, row.kind, row.amount, row.fee);
    }

    pub fn into_bytes(self) -> Vec<u8> {
        self.0.into_bytes()
    }
}
