//! Keeps tickets on sale that no gate would admit. Releases before 0.3 sold them, and later log levels do not.
//!
//! Such tickets get an entry rule for a door that does not exist. They are sold as before, and gates refuse them as
//! before, until the organiser corrects the policy.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_api::operation::Answer;
use onsale_cluster::map::SaleEntry;
use onsale_domain::Sale;
use onsale_domain::check_in::EntryRule;
use onsale_domain::command::Service;
use onsale_domain::ids::IdempotencyKey;
use onsale_domain::policy::{Policy, ROWS_MAX};
use toml_edit::{Array, ArrayOfTables, DocumentMut, InlineTable, Item};
use xxhash_rust::xxh3::xxh3_64;

use super::effects::{is_misdated, is_selling};
use crate::Admin;
use crate::refusals::internal;

const DOOR: &str = "no-entry";

/// Returns whether an event's entry rules would stop the sale of some tickets at the new level.
pub(super) fn stop_sales(sale: &Sale, entry: &SaleEntry) -> bool {
    !missing_rules(sale, entry).is_empty()
}

fn missing_rules(sale: &Sale, entry: &SaleEntry) -> Vec<EntryRule> {
    if !is_selling(sale) {
        return Vec::new();
    }
    let rule = |sections, types| EntryRule {
        types,
        sections,
        doors: vec![DOOR.to_owned()],
        entries_max: 1,
        ..EntryRule::default()
    };
    let mut types_by_sections = BTreeMap::<Vec<u16>, Vec<String>>::new();
    for (kind, sections) in sale.tickets_without_entry() {
        // An event without prices has one nameless type.
        let named = Some(kind).filter(|kind| !kind.is_empty());
        types_by_sections.entry(sections).or_default().extend(named);
    }
    let policy = sale.policy();
    let existing = policy.entry.rules.len().saturating_sub(policy.inventory.slots.len());
    let room = ROWS_MAX.saturating_sub(existing);
    if is_misdated(sale, entry) || types_by_sections.len() > room {
        return vec![rule(Vec::new(), Vec::new())];
    }
    let gaps = types_by_sections.into_iter();
    gaps.map(|(sections, types)| rule(sections, types)).collect()
}

/// Adds the rules to a policy's file, so that its next edit keeps them. `sections` names the sections by index.
fn add_to_source(source: &str, rules: &[EntryRule], sections: &[&str]) -> Option<String> {
    let mut file: DocumentMut = source.parse().ok()?;
    // `entry` is one table or a list of tables, in either notation.
    let (mut tables, mut rows, mut comment) = (ArrayOfTables::new(), Array::new(), None);
    match file.remove_entry("entry") {
        None => {}
        Some((_, Item::ArrayOfTables(all))) => tables = all,
        Some((_, Item::Table(table))) if !table.is_dotted() => tables.push(table),
        Some((key, item)) => {
            comment = key.leaf_decor().prefix().cloned();
            match item.into_value().ok()? {
                toml_edit::Value::Array(all) => rows = all,
                row => rows.push(row),
            }
        }
    }
    for rule in rules {
        let names = rule.sections.iter().map(|at| sections.get(usize::from(*at)).copied());
        let mut row = InlineTable::new();
        for (key, values) in [
            ("types", Array::from_iter(&rule.types)),
            ("sections", names.collect::<Option<Array>>()?),
            ("doors", Array::from_iter(&rule.doors)),
        ] {
            if !values.is_empty() {
                row.insert(key, values.into());
            }
        }
        rows.push(row);
    }
    tables.extend(Item::Value(rows.into()).into_array_of_tables().ok()?);
    if let Some(comment) = comment {
        tables.get_mut(0)?.decor_mut().set_prefix(comment);
    }
    file.insert("entry", Item::ArrayOfTables(tables));
    Some(file.to_string())
}

impl Admin {
    /// Reads this node's replica.
    pub(super) async fn lacks_entry_rules(&self, event_id: u64) -> Answer<bool> {
        let (replica, entry) = (self.replica(event_id)?, self.event_entry(event_id)?);
        self.read(&replica, move |sale, _| stop_sales(sale, &entry)).await
    }

    pub(super) async fn add_entry_rules(&self, event_id: u64) -> Answer<()> {
        let _guard = self.event_locks.lock(event_id).await;
        let (replica, entry) = (self.fresh_replica(event_id).await?, self.event_entry(event_id)?);
        let read = self.read(&replica, move |sale, now_ms| {
            let policy = Policy::clone(sale.policy());
            (missing_rules(sale, &entry), policy, sale.options().clone(), now_ms)
        });
        let (rules, mut policy, options, now_ms) = read.await?;
        if rules.is_empty() {
            return Ok(());
        }
        let plan = self.seat_names(&replica).await?;
        let sections = Vec::from_iter(plan.sections.iter().map(|it| it.name.as_str()));
        let source = add_to_source(&policy.source, &rules, &sections);
        policy.source = source.ok_or_else(|| internal("cannot add an entry rule to the policy's file"))?;
        policy.entry.rules.extend(rules);
        // Each attempt reads the policy afresh, and so has its own key. As in a UUIDv7, the top 48 bits are the time.
        let hash = xxh3_64(policy.source.as_bytes());
        let key = IdempotencyKey(u128::from(now_ms) << 80 | u128::from(hash));
        let command = Service::for_policy(Arc::new(policy), options);
        self.run_service(event_id, key, command).await?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rule_is_added_in_any_notation() {
        let rule = EntryRule { sections: vec![1], doors: vec![DOOR.to_owned()], ..EntryRule::default() };
        for source in [
            "transfer = 'gift'\nentry.sections = 'Floor'",
            "entry = { sections = 'Floor' }\ntransfer = 'gift'",
            "entry = [{ sections = 'Floor' }]\ntransfer = 'gift'",
            "transfer = 'gift'\n[entry]\nsections = 'Floor'\n[returns]",
            "transfer = 'gift'\n[[entry]]\nsections = 'Floor'\n[returns]",
        ] {
            let text = add_to_source(source, std::slice::from_ref(&rule), &["Floor", "Roof"]).unwrap();
            let file: DocumentMut = text.parse().unwrap();
            assert_eq!(file["transfer"].as_str(), Some("gift"), "{text}");
            assert_eq!(file["entry"][0]["sections"].as_str(), Some("Floor"), "{text}");
            assert_eq!(file["entry"][1]["sections"][0].as_str(), Some("Roof"), "{text}");
            assert_eq!(file["entry"][1]["doors"][0].as_str(), Some(DOOR), "{text}");
        }
    }

    #[test]
    fn comments_are_kept() {
        let rule = EntryRule { doors: vec![DOOR.to_owned()], ..EntryRule::default() };
        for source in [
            "# Ours\ntransfer = 'gift'",
            "# Ours\nentry = { sections = 'Floor' }",
            "# Ours\n[entry]\nsections = 'Floor'",
            "[[entry]]\nsections = 'Floor' # Ours",
        ] {
            let text = add_to_source(source, std::slice::from_ref(&rule), &[]).unwrap();
            assert!(text.contains("# Ours") && text.parse::<DocumentMut>().is_ok(), "{text}");
        }
    }
}
