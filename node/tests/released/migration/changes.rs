//! The differences between a recorded response and today's that come from a higher log level. Release 0.4 shows the same
//! ones after `upgrade finish`.

use std::collections::BTreeSet;
use std::fmt;

use onsale_core::features::Feature;
use onsale_map::level;
use onsale_map::level::Level;
use serde_json::Value;

/// The recorded queries about those orders of release 0.2 that were partly refunded, exchanged or resold.
const REPRICED_QUERIES: usize = 7;

pub struct Difference {
    /// The query, followed by the field names and indices that lead to the value, with spaces between them.
    pub path: String,
    pub old: Value,
    pub new: Value,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} was {} and is {}", self.path, self.old, self.new)
    }
}

/// Returns the log level of a recording. The first release reports none.
pub fn recorded_level(recording: &Value) -> Level {
    let level = recording["answers"]["/v1/nodes"]["log_level"].as_u64();
    level.map_or(level::FIRST, |level| level as Level)
}

pub struct MigrationChanges {
    from_level: Level,
    /// Whether the data began below the served level, so that idle sales may not have adopted it yet.
    has_old_sales: bool,
    repriced: BTreeSet<String>,
}

impl MigrationChanges {
    pub fn of(recording: &Value) -> MigrationChanges {
        let from_level = recorded_level(recording);
        MigrationChanges {
            from_level,
            // A recording that continues the data of the previous release names that release's links.
            has_old_sales: from_level < level::SERVED || recording.get("links").is_some(),
            repriced: BTreeSet::new(),
        }
    }

    /// Returns whether the migration accounts for a difference in the response to `query`.
    pub fn explain(&mut self, query: &str, Difference { path, old, new }: &Difference) -> bool {
        // A sale's digest changes with its level. The backups' logs check the old digests.
        if path.ends_with(" digest") {
            return self.has_old_sales;
        }
        if self.from_level >= level::SERVED {
            return false;
        }
        let is_new = |feature: Feature| !feature.is_active_at(self.from_level);
        let is_order = query.starts_with("SalesService/GetOrder ")
            || query.starts_with("/v1/events/") && query.contains("/orders/");
        match path.rsplit(' ').next().unwrap_or_default() {
            "log_level" => *new == level::SERVED,
            // An event takes the time zone of its policy or price list.
            "zone" => is_new(Feature::Schedules) && (old == "" || old == "UTC"),
            "has_date_exchanges" => *new == true,
            "number" | "refers_to_number" | "description" if path.contains(" invoices ") => old == "",
            // An invoice is frozen with the organiser's profile.
            "heading" if path.contains(" invoices ") => old.is_null(),
            "total" | "tax" | "price" | "list" | "fees" if is_order && is_new(Feature::NetOrderPrices) => {
                self.repriced.insert(query.to_owned());
                self.repriced.len() <= REPRICED_QUERIES
            }
            _ => false,
        }
    }
}
