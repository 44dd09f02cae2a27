//! Adapts the text of a price list or policy to a revised plan. Invalid TOML is left for the parser to report.

use std::collections::HashMap;

use onsale_plan::revision::{is_live, section_names};
use onsale_proto::channel::v1::{SeatMap, Section};
use onsale_units::text::Names;
use toml_edit::{DocumentMut, InlineTable, Item, TableLike, Value};

use super::CategoryPrice;

/// The keys whose values name sections.
const KEYS: [&str; 5] = ["section", "sections", "includes", "with", "tables"];

/// Returns the replacement of a section's name, or `None` to remove it.
type Edit<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Renames sections. `names` are all the names that the text may use, in any spelling.
pub fn rename_sections(text: &str, names: &[String], renames: &[(String, String)]) -> String {
    if renames.is_empty() {
        return text.into();
    }
    let (lookup, renames) = (Names::new(names), HashMap::<_, _>::from_iter(renames.iter().cloned()));
    edit_file(text, &|name| {
        let new = renames.get(name).or_else(|| renames.get(&names[lookup.find(name)?]));
        Some(new.map_or(name, String::as_str).into())
    })
}

/// Removes the sections that a copy of the event lacks, and the rules that concern only those.
pub fn without_retired(text: &str, map: &SeatMap) -> String {
    if map.sections.iter().all(is_live) {
        return text.into();
    }
    let lookup = Names::new(section_names(map));
    edit_file(text, &|name| {
        let section = lookup.find(name).map(|index| &map.sections[index]);
        section.is_none_or(is_live).then(|| name.into())
    })
}

/// Adds new sections to the entry rules that name all sections apart from add-ons, and new seated ones to those that
/// name every seated section. No gate would admit them otherwise.
pub fn admit_new_sections(policy: &str, before: &SeatMap, after: &SeatMap) -> String {
    let Ok(file) = policy.parse::<DocumentMut>() else {
        return policy.into();
    };
    let policy = admit_sections_of_kind(policy, before, after, &|it| !it.rows.is_empty());
    let Some(rows) = file.get("addition").and_then(Item::as_array_of_tables) else {
        return policy;
    };
    let add_ons = Names::new(rows.iter().filter_map(|row| row.get("section")?.as_str()));
    admit_sections_of_kind(&policy, before, after, &|it| add_ons.find(&it.name).is_none())
}

/// Adds the new sections of a kind to the entry rules that name all earlier ones of that kind.
fn admit_sections_of_kind(
    policy: &str,
    before: &SeatMap,
    after: &SeatMap,
    is_of_kind: &dyn Fn(&Section) -> bool,
) -> String {
    let added = after.sections.get(before.sections.len()..).unwrap_or_default();
    let [old, new] = [before.sections.as_slice(), added].map(|sections| {
        let alike = sections.iter().filter(|it| !it.retired && it.slot.is_none() && is_of_kind(it));
        Vec::from_iter(alike.map(|it| it.name.as_str()))
    });
    let file = policy.parse::<DocumentMut>().ok();
    let Some(mut file) = file.filter(|_| !old.is_empty() && !new.is_empty()) else {
        return policy.into();
    };
    let rules = file.as_table_mut().get_mut("entry").and_then(Item::as_array_of_tables_mut);
    let rules = rules.into_iter().flat_map(|rules| rules.iter_mut());
    for list in rules.filter_map(|rule| rule.get_mut("sections")?.as_array_mut()) {
        let listed = Names::new(list.iter().filter_map(Value::as_str));
        if old.iter().all(|name| listed.find(name).is_some()) {
            list.extend(new.iter().copied().filter(|name| listed.find(name).is_none()));
        }
    }
    file.to_string()
}

/// Adds a category to a price list. Without a price, it is not for sale.
pub fn add_prices(text: &str, category: &str, price: Option<&CategoryPrice>) -> String {
    let Ok(mut file) = text.parse::<DocumentMut>() else {
        return text.into();
    };
    let value: Value = match price {
        Some(CategoryPrice::Same(amount)) => amount.into(),
        Some(CategoryPrice::ByType(amounts)) => InlineTable::from_iter(amounts).into(),
        None => InlineTable::new().into(),
    };
    let prices = file.iter_mut().find(|(key, _)| key.get().eq_ignore_ascii_case("prices"));
    if let Some(prices) = prices.and_then(|(_, item)| item.as_table_like_mut()) {
        prices.insert(category, Item::Value(value));
    }
    file.to_string()
}

fn edit_file(text: &str, edit: Edit<'_>) -> String {
    let Ok(mut file) = text.parse::<DocumentMut>() else {
        return text.into();
    };
    edit_table(file.as_table_mut(), edit);
    file.to_string()
}

/// Returns false if the table has lost all the sections of one of its keys.
fn edit_table(table: &mut dyn TableLike, edit: Edit<'_>) -> bool {
    let (mut is_kept, mut emptied) = (true, Vec::new());
    for (key, item) in table.iter_mut() {
        let name = key.get().to_ascii_lowercase();
        let has_names = KEYS.contains(&name.as_str());
        let remains = match item {
            // The keys of these tables are categories and ticket types.
            _ if name == "prices" || name == "of" => true,
            Item::Value(value) => edit_value(value, has_names, edit),
            Item::Table(table) => edit_table(table, edit),
            Item::ArrayOfTables(rows) => {
                let mut kept = Vec::from_iter(rows.iter_mut().map(|row| edit_table(row, edit))).into_iter();
                rows.retain(|_| kept.next() == Some(true));
                true
            }
            Item::None => true,
        };
        if !remains {
            is_kept &= !has_names;
            emptied.push(key.get().to_owned());
        }
    }
    for key in emptied {
        table.remove(&key);
    }
    is_kept
}

/// Returns false if nothing of the value remains.
fn edit_value(value: &mut Value, has_names: bool, edit: Edit<'_>) -> bool {
    let old = match value {
        Value::InlineTable(table) => return edit_table(table, edit),
        Value::Array(items) if !items.is_empty() => {
            let kept = items.iter_mut().map(|item| edit_value(item, has_names, edit));
            let mut kept = Vec::from_iter(kept).into_iter();
            items.retain(|_| kept.next() == Some(true));
            return !items.is_empty();
        }
        Value::String(name) if has_names => name.value().clone(),
        Value::Integer(name) if has_names => name.value().to_string(),
        _ => return true,
    };
    let Some(new) = edit(&old) else {
        return false;
    };
    if new != old {
        let decor = value.decor().clone();
        *value = new.into();
        *value.decor_mut() = decor;
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str =
        "tables = 'Left'\n[[rule]]\nid = 'Left'\nsections = ['Right', 'left'] # Both.\n[[rule]]\nsections = 'Left'\n";

    #[test]
    fn sections_can_swap_their_names() {
        let names = ["Left", "Right"].map(String::from);
        let [left, right] = names.clone();
        let text = rename_sections(FILE, &names, &[(left.clone(), right.clone()), (right, left)]);
        assert!(text.contains("id = 'Left'\nsections = [\"Left\", \"Right\"] # Both."), "{text}");
    }

    #[test]
    fn new_section_joins_only_the_rules_for_all_seats() {
        let section =
            |name: &&str| Section { name: (*name).into(), rows: vec![Default::default()], ..Section::default() };
        let map = |names: &[&str]| SeatMap { sections: names.iter().map(section).collect(), ..SeatMap::default() };
        let policy = "[[entry]]\nsections = ['A']\n[[entry]]\nsections = ['A', 'B']\n";
        let text = admit_new_sections(policy, &map(&["A", "B"]), &map(&["A", "B", "C"]));
        assert_eq!(text, policy.replace("'B'", "'B', \"C\""));
    }

    #[test]
    fn rule_for_retired_sections_is_removed_and_not_widened() {
        let section =
            |name: &str| Section { name: name.into(), capacity: 1, retired: name == "Left", ..Section::default() };
        let map = SeatMap { sections: ["Left", "Right"].map(section).into(), ..SeatMap::default() };
        assert_eq!(without_retired(FILE, &map), "[[rule]]\nid = 'Left'\nsections = ['Right'] # Both.\n");
    }
}
