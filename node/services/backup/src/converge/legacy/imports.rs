//! Ends the imports from before log level 4 that a restore finds under way, and lists those that may lack rows.
//!
//! An import is a two-phase commit: each event first *stages* its rows, and then commits or aborts them. If any event
//! has committed, the decision was to commit, so the other events are committed too.
//!
//! No event stores the whole file, so rows that never reached the backup cannot be listed. Importing the file again
//! adds exactly those.

use std::collections::{BTreeMap, BTreeSet};

use onsale_api::text::id_text;
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::Sale;
use onsale_domain::administration::import::{Item, NO_HOME, Step};
use onsale_domain::command::Service;

use crate::converge::events::Events;

/// The most orders that a note names for one event.
const NAMED_MAX: usize = 20;

/// The imports found in the backup, by import ID.
#[derive(Default)]
pub(crate) struct Imports(BTreeMap<u128, Import>);

#[derive(Default)]
struct Import {
    is_committed: bool,
    /// Some group's log ends before the decision, so rows that it staged may be missing from the backup.
    may_lack_rows: bool,
    /// Its events, with the orders that are known to be staged there.
    orders: BTreeMap<SaleId, BTreeSet<OrderId>>,
    /// The events in which it has not ended, with the number of batches that are left.
    unfinished: BTreeMap<SaleId, usize>,
}

impl Imports {
    /// Records the committed imports, and the one under way, from an event's restored state.
    pub(crate) fn add_state(&mut self, event: SaleId, sale: &Sale) {
        let imports = &sale.after_sale_header().imports;
        for (id, _) in imports.ended.iter().filter(|(_, is_committed)| *is_committed) {
            let import = self.0.entry(*id).or_default();
            import.is_committed = true;
            import.orders.entry(event).or_default();
        }
        if let Some(current) = &imports.current
            && current.home != NO_HOME
        {
            let import = self.0.entry(current.id).or_default();
            import.is_committed |= current.is_committed == Some(true);
            import.may_lack_rows |= current.is_committed.is_none();
            import.unfinished.insert(event, current.batches.len());
            import.add_orders(event, current.batches.iter().flat_map(|batch| batch.iter()));
        }
    }

    /// Records a step from the log, after `add_state`. A step `is_late` if some log ends before it.
    pub(crate) fn add_step(&mut self, event: SaleId, command: &Service, is_late: bool) {
        if let Service::Import { id, step } = command
            && let Some(import) = self.0.get_mut(id)
        {
            match step {
                Step::Stage { items, .. } => import.add_orders(event, items.iter()),
                Step::Decide { .. } => import.may_lack_rows |= is_late,
                Step::Begin { .. } | Step::Check | Step::Apply => {}
            }
        }
    }

    /// Applies each import's decision, or aborts it if there is none. Returns what the operator has to do.
    pub fn settle(&self, events: &mut Events<'_>) -> anyhow::Result<Vec<String>> {
        let mut notes = Vec::new();
        for (&id, import) in &self.0 {
            let is_committed = import.is_committed;
            for (event, batches) in &import.unfinished {
                let applies = std::iter::repeat_n(Step::Apply, batches + 1);
                for step in [Step::Decide { is_committed }].into_iter().chain(applies) {
                    // The time 0 leaves the event's clock as it is.
                    events.apply_command(*event, 0, Service::Import { id, step })?;
                }
            }
            if import.may_lack_rows {
                let result = if is_committed {
                    "may be incomplete. Remove any season ticket that is listed as cancelled from \
                     its file. Apart from those, these parts are kept"
                } else {
                    "was undecided. These parts are undone"
                };
                notes.push(format!(
                    "an import {result}: {}. When all other orders are back, import the same file again, which adds \
                     only the missing rows",
                    import.describe()
                ));
            }
        }
        Ok(notes)
    }
}

impl Import {
    fn add_orders<'a>(&mut self, event: SaleId, items: impl Iterator<Item = &'a Item>) {
        let orders = items.filter_map(|item| match item {
            Item::Order { order } => Some(order.id),
            _ => None,
        });
        self.orders.entry(event).or_default().extend(orders);
    }

    fn describe(&self) -> String {
        let parts = self.orders.iter().map(|(SaleId(event), orders)| {
            let ids = Vec::from_iter(orders.iter().take(NAMED_MAX).map(|id| id_text(id.0))).join(", ");
            match orders.len() {
                0 => format!("event {event}"),
                1..=NAMED_MAX => format!("event {event} (orders {ids})"),
                count => format!("event {event} (orders {ids} and {} more)", count - NAMED_MAX),
            }
        });
        Vec::from_iter(parts).join(", ")
    }
}
