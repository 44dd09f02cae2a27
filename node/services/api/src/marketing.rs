//! JSON types for customers' tags and their consent to marketing.

use onsale_domain::customers::tags::Tag;
use onsale_units::message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;

const NAME_CHARS_MAX: usize = 50;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SaveTag {
    /// Up to 50 characters. Names that differ only in case, accents, spaces or punctuation are the same.
    pub name: String,
    /// Up to 20. A customer has the tag while any of them matches.
    #[serde(default)]
    pub rules: Vec<TagRule>,
}

/// Matches the buyers who have a ticket that meets all of the given conditions.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct TagRule {
    pub event_id: Option<u64>,
    pub series_id: Option<u64>,
    /// The name of a product or a section.
    pub product: String,
    /// The ID or a name of a ticket type.
    pub ticket_type: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AssignTags {
    /// The names of tags. A new name creates a tag.
    pub add: Vec<String>,
    /// The customer keeps a tag for as long as one of its rules matches.
    pub remove: Vec<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SubscriberQuery {
    /// Defaults to the key's organiser.
    pub organiser: Option<String>,
    /// Only the subscribers with the tag of this name.
    pub tag: Option<String>,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct TagList {
    pub customers: u32,
    /// The number of addresses with an active consent.
    pub subscribers: u32,
    /// Sorted by name.
    pub tags: Vec<TagSummary>,
    /// False if an event did not answer, so that the counts may be too low.
    pub is_complete: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct TagSummary {
    pub tag_id: u32,
    pub name: String,
    pub rules: Vec<TagRule>,
    pub customers: u32,
    pub subscribers: u32,
}

#[derive(Serialize, JsonSchema)]
pub struct SavedTag {
    pub tag_id: u32,
}

#[derive(Serialize, JsonSchema)]
pub struct CustomerMarketing {
    pub tags: Vec<CustomerTag>,
    /// The confirmed consents of the customer's addresses, including withdrawn ones.
    pub consents: Vec<ConsentRecord>,
}

#[derive(Serialize, JsonSchema)]
pub struct CustomerTag {
    pub name: String,
    pub by_staff: bool,
    pub by_rule: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct ConsentRecord {
    pub email: String,
    /// The sentence beside the box.
    pub wording: String,
    pub language: String,
    /// The origin of the shop's URL.
    pub shop: String,
    pub event_id: u64,
    pub order_id: String,
    /// When the order with the ticked box was placed.
    pub requested_at: String,
    pub confirmed_at: String,
    pub withdrawn_at: Option<String>,
    pub withdrawn_by_staff: bool,
    /// When a mail server refused the address for good. It has got no campaigns since.
    pub suppressed_at: Option<String>,
}

/// Reads a typed name as a tag without rules.
pub fn parse_tag(typed: &str) -> Result<Tag, Problem> {
    let name = Vec::from_iter(typed.split_whitespace()).join(" ");
    let folded = onsale_units::text::fold(&name);
    if folded.is_empty() || name.chars().count() > NAME_CHARS_MAX || name.contains(onsale_units::text::is_forbidden) {
        return Err(Problem::bad_request(message!("tag.name", NAME_CHARS_MAX)));
    }
    Ok(Tag { name, folded, rules: Vec::new() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tag_names_forgive_case_and_spacing_in_any_script() {
        let folded = |name: &str| parse_tag(name).ok().map(|it| it.folded);
        for (one, other) in [(" Opera\u{a0} Fans", "opera-fans"), ("ДРУЗЬЯ", "друзья"), ("ＶＩＰ 会员", "vip会员")]
        {
            assert!(folded(one).is_some() && folded(one) == folded(other), "{one}");
        }
        assert_ne!(folded("दिन"), folded("दान"));
        for name in ["", " - ", "a\0", &"x".repeat(51)] {
            assert_eq!(folded(name), None);
        }
    }
}
