//! Naming conventions for features that the plan format lacks. A category's name carries seat attributes, as in `Stalls
//! [wheelchair]`, and an area's text declares standing places. `lib.rs` documents the keywords.

use onsale_core::venue::Attributes;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CategoryName<'a> {
    /// The price category.
    pub base: &'a str,
    pub attributes: Attributes,
    pub blocked: bool,
}

const WHEELCHAIR: &str = "wheelchair";
const COMPANION: &str = "companion";
const RESTRICTED_VIEW: &str = "restricted view";
const BLOCKED: &str = "blocked";
/// Category names that mark a seat as not for sale.
const NOT_FOR_SALE: [&str; 2] = [BLOCKED, "not available"];

pub(super) const WHEELCHAIR_ADVICE: &str = "Give such seats a category like \"Stalls [wheelchair]\"";

/// Returns whether a text speaks of wheelchair access, and if so, whether it affirms it.
fn wheelchair_access(text: &str) -> Option<bool> {
    const WORDS: &str = "wheelchair wheel-chair wheel_chair accessib handicap disabilit rollstuhl barrierefrei rolstoel \
         rullstol roulant pmr ruedas cadeirante rotelle 轮椅 輪椅 車椅子 車いす 휠체어 ♿";
    const NEGATIONS: &str = "no not non without nicht kein keine niet geen ej inte pas sans sin não senza";
    let text = text.to_lowercase().replace("wheel chair", "wheelchair");
    let first_mention = WORDS.split_whitespace().filter_map(|word| text.find(word)).min();
    let before = match first_mention {
        Some(at) => &text[..at],
        None if text == "ada" || text == "wheel" => "",
        None => return None,
    };
    let is_negation = |word: &str| NEGATIONS.split(' ').any(|negation| negation == word);
    let is_denied = before.split(|c: char| !c.is_alphabetic()).any(is_negation)
        || ["not", "non", "in", "un", "非"].iter().any(|prefix| before.ends_with(prefix))
        || ["不可", "不能", "不适", "不適"].iter().any(|word| text.contains(word));
    Some(!is_denied)
}

/// Returns whether a text may be another tool's way to mark a wheelchair place.
pub(super) fn mentions_wheelchair(text: &str) -> bool {
    wheelchair_access(text) == Some(true)
}

pub(super) fn denies_wheelchair(text: &str) -> bool {
    wheelchair_access(text) == Some(false)
}

pub(super) fn mentions_companion(text: &str) -> bool {
    let text = onsale_units::text::fold(text);
    ["companion", "carer", "begleit", "陪同"].iter().any(|word| text.contains(word))
}

/// Parses the trailing brackets of a name. If they contain an unknown word, they remain part of the name.
pub(super) fn parse_category(name: &str) -> CategoryName<'_> {
    let plain = CategoryName {
        base: name,
        attributes: Attributes::default(),
        blocked: NOT_FOR_SALE.iter().any(|word| name.eq_ignore_ascii_case(word)),
    };
    let Some((base, words)) = split_brackets(name) else { return plain };
    let mut bits = 0;
    let mut blocked = false;
    for word in words.split(',') {
        match word.trim().to_ascii_lowercase().as_str() {
            WHEELCHAIR => bits |= Attributes::ACCESSIBLE.0,
            COMPANION => bits |= Attributes::COMPANION.0,
            RESTRICTED_VIEW => bits |= Attributes::RESTRICTED_VIEW.0,
            BLOCKED => blocked = true,
            _ => return plain,
        }
    }
    CategoryName { base, attributes: Attributes(bits), blocked }
}

/// The inverse of `parse_category`, for seats that are for sale.
pub(super) fn format_category(base: &str, attributes: Attributes) -> String {
    SeatFlags(attributes.0).append_to(base)
}

/// A seat's attributes, and whether it is blocked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct SeatFlags(u8);

impl SeatFlags {
    pub const WHEELCHAIR: SeatFlags = SeatFlags(Attributes::ACCESSIBLE.0);
    pub const COMPANION: SeatFlags = SeatFlags(Attributes::COMPANION.0);
    pub const RESTRICTED_VIEW: SeatFlags = SeatFlags(Attributes::RESTRICTED_VIEW.0);
    pub const BLOCKED: SeatFlags = SeatFlags(0x80);

    pub fn new(attributes: Attributes, is_blocked: bool) -> SeatFlags {
        SeatFlags(attributes.0 | if is_blocked { SeatFlags::BLOCKED.0 } else { 0 })
    }

    /// Adds these flags to those that a category's name has.
    pub fn apply(self, category: &str) -> String {
        let name = parse_category(category);
        let existing = SeatFlags::new(name.attributes, name.blocked);
        if existing | self == existing { category.to_owned() } else { (existing | self).append_to(name.base) }
    }

    fn append_to(self, base: &str) -> String {
        let all = [
            (SeatFlags::WHEELCHAIR, WHEELCHAIR),
            (SeatFlags::COMPANION, COMPANION),
            (SeatFlags::RESTRICTED_VIEW, RESTRICTED_VIEW),
            (SeatFlags::BLOCKED, BLOCKED),
        ];
        let words = Vec::from_iter(all.into_iter().filter(|(flag, _)| self.0 & flag.0 != 0).map(|(_, word)| word));
        if words.is_empty() { base.to_owned() } else { format!("{base} [{}]", words.join(", ")) }
    }
}

impl std::ops::BitOr for SeatFlags {
    type Output = SeatFlags;

    fn bitor(self, other: SeatFlags) -> SeatFlags {
        SeatFlags(self.0 | other.0)
    }
}

/// The parsed text of a standing area: `NAME [standing CAPACITY: CATEGORY]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct StandingLabel<'a> {
    pub name: &'a str,
    /// `None` if the capacity is not a number.
    pub capacity: Option<u32>,
    pub category: Option<&'a str>,
}

pub(super) fn parse_standing(text: &str) -> Option<StandingLabel<'_>> {
    let inside = text.strip_suffix(']')?;
    // The category's name may contain brackets too, so search for the keyword.
    let (name, rest) = match inside.rsplit_once(" [standing ") {
        Some(parts) => parts,
        None => ("", inside.strip_prefix("[standing ")?),
    };
    let (capacity, category) = match rest.split_once(": ") {
        Some((capacity, category)) => (capacity, Some(category)),
        None => (rest, None),
    };
    Some(StandingLabel { name, capacity: capacity.trim().parse().ok(), category })
}

pub(super) fn standing_text(name: &str, capacity: u32, category: &str) -> String {
    format!("{name} [standing {capacity}: {category}]")
}

fn split_brackets(text: &str) -> Option<(&str, &str)> {
    let inside = text.strip_suffix(']')?;
    inside.rsplit_once(" [").or_else(|| Some(("", inside.strip_prefix('[')?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brackets_at_the_end_of_a_category_are_attributes() {
        let both = parse_category("Category I [wheelchair, blocked]");
        assert_eq!(both.base, "Category I");
        assert_eq!(both.attributes, Attributes::ACCESSIBLE);
        assert!(both.blocked);
        assert_eq!(parse_category("Block [north]").base, "Block [north]");
        assert!(parse_category("NOT AVAILABLE").blocked);
    }

    #[test]
    fn category_name_round_trips() {
        for bits in 0..8 {
            let name = format_category("A b", Attributes(bits));
            let parsed = parse_category(&name);
            assert_eq!((parsed.base, parsed.attributes.0), ("A b", bits), "{name}");
        }
    }

    #[test]
    fn standing_area_text_is_parsed() {
        let text = standing_text("North [low]", 1650, "Category: V [x]");
        let parsed = parse_standing(&text).unwrap();
        assert_eq!(parsed.name, "North [low]");
        assert_eq!(parsed.capacity, Some(1650));
        assert_eq!(parsed.category, Some("Category: V [x]"));
        assert_eq!(parse_standing("North"), None);
        assert_eq!(parse_standing("[standing 9]").map(|s| s.capacity), Some(Some(9)));
        let no_number = parse_standing("N [standing room]").unwrap();
        assert_eq!(no_number.capacity, None);
    }
}
