//! Keeps an uploaded policy file from erasing settings by omission: detects an empty file, and carries over the
//! commissions of invited partners.

use onsale_units::text::find;
use toml_edit::{Array, DocumentMut, InlineTable, Item, Value};

/// Returns whether a policy has no setting. It may have comments.
pub fn is_empty(text: &str) -> bool {
    text.parse::<DocumentMut>().is_ok_and(|file| file.is_empty())
}

/// Returns `text` with the rows of `sellers` that `stored` has for invited partners, unless it lists them itself.
/// `invited` has their IDs and names.
pub fn keep_sellers(text: &str, stored: &str, invited: &[(u32, String)]) -> String {
    let (Ok(mut file), Ok(stored)) = (text.parse::<DocumentMut>(), stored.parse::<DocumentMut>()) else {
        return text.to_owned();
    };
    let partner = |row: &InlineTable| {
        let (_, value) = row.iter().find(|(key, _)| key.eq_ignore_ascii_case("partner"))?;
        let typed = value.as_str().map(str::to_owned).or_else(|| value.as_integer().map(|id| id.to_string()))?;
        // Each partner has two candidates, its ID and its name, so half the position is its index in `invited`.
        find(invited.iter().flat_map(|(id, name)| [id.to_string(), name.clone()]), &typed).map(|at| at / 2)
    };
    let (listed, mut kept) = (sellers(&file), sellers(&stored));
    let named = Vec::from_iter(listed.iter().filter_map(partner));
    kept.retain(|row| partner(row).is_some_and(|it| !named.contains(&it)));
    if kept.is_empty() {
        return text.to_owned();
    }
    let Some((_, item)) = file.iter_mut().find(|(key, _)| key.get().eq_ignore_ascii_case("sellers")) else {
        let tables = kept.into_iter().map(|row| format!("\n[[sellers]]\n{}", row.into_table()));
        return format!("{}\n{}", text.trim_end(), String::from_iter(tables));
    };
    match item {
        Item::ArrayOfTables(tables) => tables.extend(kept.into_iter().map(InlineTable::into_table)),
        _ => *item = toml_edit::value(Array::from_iter(listed.into_iter().chain(kept))),
    }
    file.to_string()
}

/// Returns the rows of `sellers`, in whichever notation the file has them.
fn sellers(file: &DocumentMut) -> Vec<InlineTable> {
    let item = file.iter().find(|(key, _)| key.eq_ignore_ascii_case("sellers"));
    match item.and_then(|(_, item)| item.clone().into_value().ok()) {
        Some(Value::Array(rows)) => rows.iter().filter_map(Value::as_inline_table).cloned().collect(),
        Some(Value::InlineTable(row)) => vec![row],
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invited_partner_keeps_its_commission_unless_the_file_lists_it() {
        let stored = "sellers = [{ partner = '7', percent = 8 }, { partner = 9, percent = 3 }]";
        let invited = [(7, "Kiosk".to_owned())];
        for (text, percents) in [
            ("[returns]\nuntil = 'end' # Late", &[8][..]),
            ("sellers = []", &[8]),
            ("[[sellers]]\npartner = 2\npercent = 1\n[returns]\nuntil = 'end'", &[1, 8]),
            ("sellers.partner = 2\nsellers.percent = 1", &[1, 8]),
            ("[sellers]\npartner = 2\npercent = 1", &[1, 8]),
            ("sellers = { partner = 'kiosk', percent = 5 }", &[5]),
        ] {
            let kept = keep_sellers(text, stored, &invited);
            let rows = sellers(&kept.parse().unwrap());
            assert_eq!(Vec::from_iter(rows.iter().filter_map(|it| it["percent"].as_integer())), percents, "{kept}");
            assert_eq!(keep_sellers(text, &kept, &invited), kept);
        }
    }
}
