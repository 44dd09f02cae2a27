//! The product and the start of a section that is a time slot.

use jiff::SignedDuration;
use jiff::civil::{DateTime, datetime};

const EPOCH: DateTime = datetime(1970, 1, 1, 0, 0, 0, 0);
const FORMAT: &str = "%Y-%m-%d %H:%M";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlotStart {
    pub product: String,
    /// The time on the venue's clocks.
    pub start: DateTime,
}

impl SlotStart {
    /// Converts a name such as `Tour 2027-03-02 10:00`. It is for formats that have no field for a slot: plan files,
    /// old stored layouts, and price lists that are tried without a plan.
    pub fn from_name(name: &str) -> Option<SlotStart> {
        let (product, start) = name.split_at_checked(name.len().saturating_sub("2027-03-02 10:00".len()))?;
        Some(SlotStart { start: DateTime::strptime(FORMAT, start).ok()?, product: product.trim_end().to_owned() })
    }

    /// Converts each name as `from_name` does.
    pub fn from_names(names: &[impl AsRef<str>]) -> Vec<Option<SlotStart>> {
        names.iter().map(|name| SlotStart::from_name(name.as_ref())).collect()
    }

    pub fn name(&self) -> String {
        format!("{} {}", self.product, self.start.strftime(FORMAT)).trim_start().to_owned()
    }
}

/// Returns the milliseconds that a clock has counted since 1970-01-01 00:00.
pub fn to_local_ms(time: DateTime) -> i64 {
    time.duration_since(EPOCH).as_millis() as i64
}

pub fn from_local_ms(local_ms: i64) -> DateTime {
    EPOCH.saturating_add(SignedDuration::from_millis(local_ms))
}
