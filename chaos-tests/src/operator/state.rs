//! The cluster's state as its HTTP API shows it, and the rules by which two states are compared. It does no I/O.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::script::matches;

/// The scalar values of one response, by path.
pub type Fields = BTreeMap<String, Value>;

/// The response to each request.
pub type State = BTreeMap<String, Fields>;

/// Flattens a response. An element of an array is named after the first of `ids` that it has, or else its index.
pub fn flatten(value: Value, ids: &[String], path: String, fields: &mut Fields) {
    match value {
        Value::Null => {}
        Value::Object(object) => {
            for (name, value) in object {
                flatten(value, ids, format!("{path}/{name}"), fields);
            }
        }
        Value::Array(array) => {
            let mut names = BTreeSet::new();
            for (index, value) in array.into_iter().enumerate() {
                let id = ids.iter().find_map(|id| value.get(id));
                let mut name = id.map_or(index.to_string(), |id| id.to_string().replace('"', ""));
                // Make a repeated ID unique.
                while !names.insert(name.clone()) {
                    name.push('+');
                }
                flatten(value, ids, format!("{path}/{name}"), fields);
            }
        }
        scalar => drop(fields.insert(path, scalar)),
    }
}

/// The differences that a routine may cause. A pattern matches the request, a space and the field's path,
/// optionally followed by ` = ` and the new value.
#[derive(Default)]
pub struct Allowed {
    /// Fields that may take any value.
    pub altered: Vec<String>,
    /// Fields that may revert to their values in `point`, the state at the restore point.
    pub undone: Vec<String>,
    pub point: State,
    /// Whether responses may gain fields, as they do in an upgrade.
    pub new_fields: bool,
}

impl Allowed {
    /// Compares two responses to a request, and describes each difference that is not allowed.
    pub fn violations(&self, request: &str, before: &Fields, after: &Fields) -> Vec<String> {
        let added = after.keys().filter(|it| !self.new_fields && !before.contains_key(*it));
        let mut violations = Vec::new();
        for path in before.keys().chain(added) {
            let [old, new] = [before, after].map(|it| it.get(path).unwrap_or(&Value::Null));
            if old == new {
                continue;
            }
            let field = format!("{request} {path}");
            let outcome = format!("{field} = {new}");
            let is_in = |patterns: &[String]| patterns.iter().any(|it| matches(it, &field) || matches(it, &outcome));
            let at_point = self.point.get(request).and_then(|it| it.get(path));
            let is_undone = is_in(&self.undone) && at_point == after.get(path);
            if !is_undone && !is_in(&self.altered) {
                violations.push(format!("{field} was {old}, and is {new}"));
            }
        }
        // No routine may open or publish an event, whatever the patterns allow.
        let has = |fields: &Fields, path: &str, value: Value| fields.get(path) == Some(&value);
        let is_on_sale = |it| has(it, "/phase", "open".into());
        let is_public = |it: &Fields| !it.is_empty() && !has(it, "/draft", true.into());
        if is_on_sale(after) && !is_on_sale(before) {
            violations.push(format!("{request}: the event has gone on sale"));
        }
        if request.ends_with("/listing") && is_public(after) && !is_public(before) {
            violations.push(format!("{request}: the event has become public"));
        }
        violations
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn fields(value: Value) -> Fields {
        let mut fields = Fields::new();
        flatten(value, &["id".into()], String::new(), &mut fields);
        fields
    }

    #[test]
    fn listed_change_may_only_return_to_the_restore_point() {
        let halls = |a, b| fields(json!([{ "id": "a", "seats": a }, { "id": "b", "seats": b }]));
        let allowed = Allowed {
            undone: vec!["*/halls /a/*".into()],
            point: [("GET /halls".into(), halls(1, 1))].into(),
            ..Allowed::default()
        };
        let count = |after| allowed.violations("GET /halls", &halls(2, 2), &after).len();
        let outcomes = [halls(2, 2), halls(1, 2), halls(3, 2), halls(2, 1), Fields::new()];
        // In order: unchanged; `a` reverted; `a` has a new value; `b` reverted without a rule; all four fields gone.
        assert_eq!(outcomes.map(count), [0, 0, 1, 1, 4]);
    }

    #[test]
    fn publication_and_opening_are_never_allowed() {
        let allowed = Allowed { altered: vec!["*".into()], ..Allowed::default() };
        let hidden = fields(json!({ "draft": true, "phase": "paused" }));
        let shown = fields(json!({ "phase": "open" }));
        assert_eq!(allowed.violations("GET /listing", &hidden, &shown).len(), 2);
        assert_eq!(allowed.violations("GET /listing", &shown, &hidden).len(), 0);
    }
}
