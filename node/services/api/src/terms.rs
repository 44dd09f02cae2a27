//! An event's terms of sale, which are its price list, policy and sales window, in the form that an editor needs.
//!
//! Only the TOML files are stored. `values` converts a file to JSON, `rewrite` puts edited values back into its text,
//! `merge` combines concurrent edits, `draft` validates the result, and `example` prices a sample order with it.

mod draft;
mod example;
mod merge;
pub(crate) mod rewrite;
#[cfg(test)]
mod tests;
pub(crate) mod values;

use onsale_prices::policy::{PolicyDefaults, RefundEnd};
use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub use self::draft::{Draft, Saved};
pub use self::example::{ExampleOrder, Examples, UnpricedExample};

/// An event's price list, policy and sales window.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
#[schemars(rename = "SaleTerms")]
pub struct Terms {
    pub prices: TermsFile,
    pub policy: TermsFile,
    pub window: SalesWindow,
    /// The price categories that have seats or standing places.
    pub categories: Vec<String>,
    pub sections: Vec<String>,
    /// The sales channel of the built-in shop.
    pub shop_channel: u16,
    pub defaults: TermsDefaults,
}

/// What the omitted keys of the policy mean for this event.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct TermsDefaults {
    /// `returns.until`: start or end.
    pub refunds_until: &'static str,
    /// `waiting_list.reserve_for`. Null if the list only notifies.
    pub reserve_for: Option<String>,
    /// The same for a new event.
    pub usual_reserve_for: String,
}

impl TermsDefaults {
    /// Returns the value of `waiting_list.reserve_for` that a new event has.
    pub fn usual_reserve_for() -> String {
        format!("{} hours", crate::defaults::WAITING_LIST_RESERVE_MS / 3_600_000)
    }

    fn new(defaults: &PolicyDefaults) -> TermsDefaults {
        TermsDefaults {
            refunds_until: match defaults.refunds_until {
                RefundEnd::Start => "start",
                RefundEnd::End => "end",
            },
            reserve_for: defaults.waitlist_reserve_ms.map(|_| TermsDefaults::usual_reserve_for()),
            usual_reserve_for: TermsDefaults::usual_reserve_for(),
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct TermsFile {
    /// The TOML file. It is empty if the event has none.
    pub text: String,
    /// The same as JSON, or null if the text is not TOML. Keys have their current names, shorthands are spelled out,
    /// numbers are strings, and times are the venue's.
    pub values: Value,
}

/// When a sale opens and closes by itself, in the venue's time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SalesWindow {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sale_opens_at: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sale_closes_at: Option<String>,
}

/// Edits to an event's terms. Omitted parts are unchanged.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeTerms {
    pub prices: Option<FileEdit>,
    pub policy: Option<FileEdit>,
    pub window: Option<WindowEdit>,
    /// The start of the performance on which the edits were made, if it is another. Times move with the start.
    pub written_for: Option<String>,
    /// With `written_for`, moves only entry times and the close of the sale.
    #[serde(default)]
    pub fixed_sale_dates: bool,
    /// Defaults to `refuse`.
    pub on_conflict: Option<OnConflict>,
    /// The order that a preview tries.
    pub example: Option<ExampleOrder>,
}

#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FileEdit {
    /// The text that was read before editing.
    pub base: String,
    /// The edited text. Defaults to `base`.
    pub text: Option<String>,
    /// All values that the file should have. Those that differ are written into the text.
    pub values: Option<Map<String, Value>>,
}

#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WindowEdit {
    /// The window that was read before editing.
    pub base: SalesWindow,
    pub values: SalesWindow,
}

/// What to do if an edited setting no longer has the value of `base`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OnConflict {
    /// Saves nothing.
    #[default]
    Refuse,
    /// Keeps the saved value, and saves the other edits.
    Keep,
    /// Saves the edited value.
    Overwrite,
    /// Saves each given part as a whole, including its unedited settings.
    Replace,
}

/// An invalid setting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct TermsError {
    /// `prices`, `policy` or `window`, followed by the keys and positions that lead to the setting.
    pub path: Vec<String>,
    /// The line in the file, if one is at fault.
    pub line: Option<usize>,
    pub message: Message,
}

/// An edited setting that no longer has the value of `base`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct TermsConflict {
    /// Like an error's path, but with the IDs of ticket types and rules, and the names of fees.
    pub path: Vec<String>,
    pub saved: Value,
    pub edited: Value,
}

/// Edited terms, without anybody else's changes since `base`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TermsPreview {
    pub prices: TermsFile,
    pub policy: TermsFile,
    pub errors: Vec<TermsError>,
    /// Null if there are errors.
    pub examples: Option<Examples>,
}

/// What would prevent edits from being saved.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TermsCheck {
    pub errors: Vec<TermsError>,
    pub conflicts: Vec<TermsConflict>,
    /// Whether the event is cancelled. That does not prevent saving.
    pub cancelled: bool,
}

#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct TermsSaved {
    /// False if the event had these terms already.
    pub changed: bool,
    /// Likely mistakes that the change introduced.
    pub warnings: Vec<Message>,
}
