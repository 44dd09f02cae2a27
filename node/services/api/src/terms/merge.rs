//! A three-way merge of settings: it applies the difference between `base` and `edited` to what is saved.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::values::identity;
use super::{OnConflict, TermsConflict};

const CONFLICTS_MAX: usize = 100;

pub(super) struct Merge {
    pub on_conflict: OnConflict,
    pub conflicts: Vec<TermsConflict>,
}

impl Merge {
    /// Null stands for a missing setting. A conflict yields the edited value, unless the saved one is to be kept.
    pub fn of(&mut self, path: &[&str], all: [&Value; 3]) -> Value {
        let [base, edited, saved] = all;
        if self.on_conflict == OnConflict::Replace || saved == base || saved == edited {
            return edited.clone();
        }
        if edited == base {
            return saved.clone();
        }
        // The other keys of a rule or fee that both sides added, or of rules of different kinds, must not be mixed.
        let is_row = matches!(path, [_, "type" | "rule" | "fee", _]);
        let is_whole = is_row && (base.is_null() || edited["kind"] != saved["kind"]);
        if !is_whole && let (Value::Object(mine), Value::Object(theirs)) = (edited, saved) {
            let keys = BTreeSet::from_iter(mine.keys().chain(theirs.keys()));
            let fields = keys.into_iter().map(|key| {
                let path = [path, &[key.as_str()]].concat();
                (key.clone(), self.of(&path, all.map(|table| &table[key])))
            });
            return Value::Object(fields.filter(|(_, value)| !value.is_null()).collect());
        }
        if let Some(rows) = self.rows(path, all) {
            return if rows.is_empty() {
                Value::Null
            } else {
                Value::Array(rows)
            };
        }
        if self.on_conflict == OnConflict::Refuse && self.conflicts.len() < CONFLICTS_MAX {
            self.conflicts.push(TermsConflict {
                path: path.iter().map(|key| (*key).to_owned()).collect(),
                saved: saved.clone(),
                edited: edited.clone(),
            });
        }
        if self.on_conflict == OnConflict::Keep {
            saved.clone()
        } else {
            edited.clone()
        }
    }

    /// Merges lists row by row, if every row has an identity. Their order matters, so an edit may only append rows.
    fn rows(&mut self, path: &[&str], [base, edited, saved]: [&Value; 3]) -> Option<Vec<Value>> {
        let all = [
            by_identity(base)?,
            by_identity(edited)?,
            by_identity(saved)?,
        ];
        let old_positions =
            identities(edited).map(|id| all[0].get(id).map_or(usize::MAX, |(at, _)| *at));
        if !old_positions.is_sorted() {
            return None;
        }
        // A fee that one side lacks may have been renamed. If the other side changed it too, it could be charged twice.
        let is_in_doubt = |id: &&str| {
            let [base, edited, saved] =
                all.each_ref().map(|rows| rows.get(id).map(|(_, row)| *row));
            edited.and(saved).is_none() && edited != base && saved != base
        };
        let adds = all[1].keys().any(|id| !all[2].contains_key(id));
        if path == ["prices", "fee"] && adds && all[0].keys().any(is_in_doubt) {
            return None;
        }
        let added = identities(edited).filter(|id| !all[2].contains_key(id));
        let rows = identities(saved).chain(added).map(|id| {
            let versions = all
                .each_ref()
                .map(|rows| rows.get(id).map_or(&Value::Null, |(_, row)| *row));
            self.of(&[path, &[id]].concat(), versions)
        });
        Some(rows.filter(|row| !row.is_null()).collect())
    }
}

fn identities(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(identity)
}

fn by_identity(list: &Value) -> Option<BTreeMap<&str, (usize, &Value)>> {
    if list.is_null() {
        return Some(BTreeMap::new());
    }
    let rows = list.as_array()?;
    let named = rows
        .iter()
        .enumerate()
        .filter_map(|(at, row)| Some((identity(row)?, (at, row))));
    let named = BTreeMap::from_iter(named);
    (named.len() == rows.len()).then_some(named)
}
