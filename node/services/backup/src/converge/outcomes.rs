//! Ends the transactions that are open at a restore point as they ended later. Their orders get their original numbers,
//! on which the ticket codes depend.

use std::collections::BTreeSet;

use onsale_domain::Sale;
use onsale_domain::protocol::{Status, Transaction};

use super::events::{Events, advance_clock};
use crate::reapply::placeholder;

pub fn repeat(events: &mut Events<'_>, later: &mut Events<'_>) -> anyhow::Result<()> {
    let (mut open, mut actors) = (BTreeSet::new(), BTreeSet::new());
    for actor in events.find(|it| !it.protocol().open.is_empty())? {
        for (id, record) in events.get(actor)?.iter().flat_map(|it| &it.protocol().open) {
            open.insert(*id);
            actors.extend(record.plan.participants.iter().chain([&id.coordinator]).copied());
        }
    }
    for actor in actors {
        let (Some(sale), Some(last)) = (events.get_mut(actor)?, later.get(actor)?) else {
            continue;
        };
        let mut records = Vec::from_iter(last.protocol().transactions().filter(|(id, _)| open.contains(id)));
        records.sort_by_key(|(_, it)| it.changed.number);
        for (id, record) in records {
            if record.status == Status::Committed {
                advance_clock(sale, record.changed.issued_at_ms());
                reserve_earlier_numbers(sale, last, record)?;
            }
            sale.repeat_outcome(*id, record);
        }
    }
    Ok(())
}

/// Adds placeholders for the orders that were placed after the restore point, but before this transaction's.
fn reserve_earlier_numbers(sale: &mut Sale, last: &Sale, record: &Transaction) -> anyhow::Result<()> {
    let mut orders = record.plan.orders().into_iter();
    let new_order = orders.find(|(event, order)| *event == record.actor && sale.order(*order).is_none());
    let next = sale.orders_placed();
    let number =
        new_order.and_then(|(_, order)| (next..last.orders_placed()).find(|it| last.nth_order(*it) == Some(order)));
    if let Some(number) = number.filter(|number| *number > next) {
        let mut state = sale.export();
        state.orders.extend((next..number).map(|it| placeholder(it, sale.now_ms())));
        *sale = Sale::restore(state)?;
    }
    Ok(())
}
