//! A three-way merge of settings: it applies the difference between `base` and `edited` to what is saved.
//!
//! A *row* is an element of a list of ticket types, rules or fees. Its *identity* is its ID or name.

use std::collections::BTreeMap;

use serde_json::Value;

use super::values::identity;
use super::{OnConflict, TermsConflict};
use crate::sets::set_of;

const CONFLICTS_MAX: usize = 100;

pub(super) struct Merge {
    pub on_conflict: OnConflict,
    pub conflicts: Vec<TermsConflict>,
}

impl Merge {
    /// Merges the base, edited and saved versions of a setting, in that order. Null stands for a missing setting. A
    /// conflict yields the edited value, except with `OnConflict::Keep`.
    pub fn merge(&mut self, path: &[&str], versions: [&Value; 3]) -> Value {
        let [base, edited, saved] = versions;
        if self.on_conflict == OnConflict::Replace || saved == base || saved == edited {
            return edited.clone();
        }
        if edited == base {
            return saved.clone();
        }
        // A row that both sides added, or whose kind differs, is merged as a unit, because its keys must not be mixed.
        let is_row = matches!(path, [_, "type" | "rule" | "fee" | "question", _]);
        let is_atomic = is_row && (base.is_null() || edited["kind"] != saved["kind"]);
        if !is_atomic && let (Value::Object(edited_table), Value::Object(saved_table)) = (edited, saved) {
            let keys = set_of(edited_table.keys().chain(saved_table.keys()));
            let fields = keys.into_iter().map(|key| {
                let path = [path, &[key.as_str()]].concat();
                let merged = self.merge(&path, versions.map(|table| &table[key]));
                (key.clone(), merged)
            });
            return Value::Object(fields.filter(|(_, value)| !value.is_null()).collect());
        }
        if let Some(rows) = self.merge_rows(path, versions) {
            return if rows.is_empty() { Value::Null } else { Value::Array(rows) };
        }
        // Both sides changed the value and it cannot be merged in parts, so this is a conflict.
        if self.on_conflict == OnConflict::Refuse && self.conflicts.len() < CONFLICTS_MAX {
            self.conflicts.push(TermsConflict {
                path: path.iter().map(|key| (*key).to_owned()).collect(),
                saved: saved.clone(),
                edited: edited.clone(),
            });
        }
        if self.on_conflict == OnConflict::Keep { saved.clone() } else { edited.clone() }
    }

    /// Merges lists row by row, if every row has an identity. Their order matters, so an edit may only append rows.
    fn merge_rows(&mut self, path: &[&str], [base, edited, saved]: [&Value; 3]) -> Option<Vec<Value>> {
        let base_rows = by_identity(base)?;
        let (edited_rows, saved_rows) = (by_identity(edited)?, by_identity(saved)?);
        let all = [&base_rows, &edited_rows, &saved_rows];
        // New rows count as last, so the positions are sorted unless the edit reordered rows or inserted one in
        // between.
        let old_positions = identities(edited).map(|id| base_rows.get(id).map_or(usize::MAX, |(index, _)| *index));
        if !old_positions.is_sorted() {
            return None;
        }
        // Renaming a fee looks like removing one row and adding another. If the other side also changed or renamed that
        // fee, a merge could keep both rows and charge it twice, so the whole list is a conflict.
        let is_ambiguous = |id: &&str| {
            let [base, edited, saved] = all.map(|rows| rows.get(id).map(|(_, row)| *row));
            edited.and(saved).is_none() && edited != base && saved != base
        };
        let adds_rows = edited_rows.keys().any(|id| !saved_rows.contains_key(id));
        if path == ["prices", "fee"] && adds_rows && base_rows.keys().any(is_ambiguous) {
            return None;
        }
        let added = identities(edited).filter(|id| !saved_rows.contains_key(id));
        let rows = identities(saved).chain(added).map(|id| {
            let versions = all.map(|rows| rows.get(id).map_or(&Value::Null, |(_, row)| *row));
            self.merge(&[path, &[id]].concat(), versions)
        });
        Some(rows.filter(|row| !row.is_null()).collect())
    }
}

fn identities(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(identity)
}

/// Maps each row's identity to its index and value. Returns `None` unless all identities are present and unique.
fn by_identity(list: &Value) -> Option<BTreeMap<&str, (usize, &Value)>> {
    if list.is_null() {
        return Some(BTreeMap::new());
    }
    let rows = list.as_array()?;
    let indexed = rows.iter().enumerate();
    let named = indexed.filter_map(|(at, row)| Some((identity(row)?, (at, row))));
    let named = BTreeMap::from_iter(named);
    (named.len() == rows.len()).then_some(named)
}
