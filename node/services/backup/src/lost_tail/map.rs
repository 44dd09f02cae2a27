//! Finds the changes of the cluster map in the lost tail. Those that took access away are repeated, and the rest listed.

use std::collections::BTreeMap;

use onsale_core::ids::SaleId;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PutListing, RecoveryNote, ReplaceKey, RevokeKey};
use onsale_map::Map;

#[derive(Debug, Default)]
pub struct MapRepair {
    pub changes: Vec<Change>,
    /// The events whose lost changes may have taken something off sale.
    pub pauses: Vec<SaleId>,
    pub notes: Vec<RecoveryNote>,
    /// An event is lost with its orders.
    pub needs_gap_file: bool,
}

/// `base` is the map at the last shared entry, and `last` that at the end of the backup. A value that has changed
/// since `base` stays, so repeating the repair changes nothing.
pub(super) fn repair(base: &Map, last: &Map, current: &Map) -> MapRepair {
    let (mut repair, mut repaired) = (MapRepair::default(), current.clone());
    for (text, change) in changes_to_repeat(base, last, current) {
        if repaired.apply(&change).is_ok() {
            repair.changes.push(change);
            repair.notes.push(RecoveryNote { sale_id: 0, text, needs_action: false });
        }
    }
    // A point-in-time restore lists every difference. The changes that it would keep affect access or money.
    let report = repaired.rewind(last, &BTreeMap::new());
    for line in report.notes.into_iter().filter(|it| !it.contains("node invitation")) {
        let (text, needs_action) = match (line.strip_prefix("kept: "), line.strip_prefix("undone: ")) {
            (Some(subject), _) => (format!("lost change, which you should repeat: {subject}"), true),
            (_, Some(subject)) => (format!("lost change: {subject}"), false),
            (None, None) => (line.clone(), true),
        };
        repair.notes.push(RecoveryNote { sale_id: 0, text, needs_action });
    }
    for (event, undone) in report.events.into_iter().filter(|(_, it)| it.needs_pause) {
        let text = format!(
            "event {event} is off sale, because it has lost these changes: {}. Repeat those that you still want, then \
             run `onsale ctl events resume {event}`",
            undone.changes.join(", ")
        );
        repair.pauses.push(SaleId(event));
        repair.notes.push(RecoveryNote { sale_id: event, text, needs_action: true });
    }
    repair
}

fn changes_to_repeat(base: &Map, last: &Map, current: &Map) -> Vec<(String, Change)> {
    let mut changes = Vec::new();
    // Its orders come back, so its ID must not be given to another.
    for partner in last.partners.values().filter(|it| !current.partners.contains_key(&it.id)) {
        changes.push((format!("partner {} was added again", partner.id), Change::PutPartner(partner.to_proto())));
    }
    for (id, now) in &current.keys {
        match (base.keys.get(id), last.keys.get(id)) {
            (Some(_), None) => {
                changes
                    .push((format!("key {id} was revoked again"), Change::RevokeKey(RevokeKey { key_id: id.clone() })));
            }
            (Some(before), Some(after)) if before == now && after != now => {
                let replace = ReplaceKey { before: Some(now.to_proto().into()), after: Some(after.to_proto().into()) };
                changes.push((
                    format!("the password, roles or end of {id} were changed again"),
                    Change::ReplaceKey(replace),
                ));
            }
            _ => {}
        }
    }
    for id in current.webhooks.keys().filter(|id| base.webhooks.contains_key(*id) && !last.webhooks.contains_key(*id)) {
        changes.push((format!("webhook {id} was deleted again"), Change::RemoveWebhook(id.clone())));
    }
    for (event, listing) in last.listings.iter().filter(|(_, it)| it.0.is_draft) {
        let now = current.listings.get(event);
        if now == base.listings.get(event) && now.is_none_or(|it| !it.0.is_draft) {
            changes.push((
                format!("event {event} was unpublished again"),
                Change::PutListing(PutListing::clone(&listing.0)),
            ));
        }
    }
    changes
}
