//! Finds the guests and members whose name or email address was corrected since an earlier import. Both are part of
//! their identity, so they would otherwise get their tickets twice.

use std::collections::{BTreeSet, HashMap};

use onsale_domain::ids::OrderId;
use onsale_domain::import::Item;
use onsale_domain::order::OrderState;
use onsale_units::message;
use onsale_units::text::fold;

use crate::changes::{Changes, Event};
use crate::report::ImportReport;

/// The most earlier people with one name or address that a row is compared with.
const COMPARED_MAX: usize = 100;

/// Compares the new people with those that have this payment `reference` and are no longer `listed` in the file.
pub(crate) fn check(
    event: &Event,
    reference: &str,
    listed: &BTreeSet<OrderId>,
    changes: &Changes,
    report: &mut ImportReport,
) {
    let (sale, event_id) = (&event.sale, event.performance.event_id);
    let (mut by_email, mut by_name) = (HashMap::<_, Vec<_>>::new(), HashMap::<_, Vec<_>>::new());
    let (mut is_repeat, mut unlisted) = (false, 0);
    let imported = (0..sale.orders_placed()).filter_map(|it| sale.nth_order(it)).filter(|it| sale.is_imported(*it));
    for order in imported.filter_map(|it| sale.order(it)) {
        if listed.contains(&order.id) {
            is_repeat = true;
        } else if order.state == OrderState::Paid
            && order.payment.as_bytes() == reference.as_bytes()
            && let Some(contact) = sale.contact(order.id)
            && let Ok(person) = changes.seller.master.decrypt_person(event_id, contact)
        {
            let (name, email) = (fold(&person.name), person.mail.to_lowercase());
            by_email.entry(email.clone()).or_default().push(name.clone());
            by_name.entry(name).or_default().push(email);
            unlisted += 1;
        }
    }
    if unlisted == 0 {
        return;
    }

    let mut similar = Vec::new();
    for planned in changes.by_event.get(&event_id).into_iter().flatten() {
        let (Item::Order { .. }, Some(person)) = (&planned.item, &planned.person) else {
            continue;
        };
        let (name, email) = (fold(&person.name), person.mail.to_lowercase());
        for (field, earlier, same, changed) in [("name", &by_email, &email, &name), ("email", &by_name, &name, &email)]
        {
            let Some(earlier) = earlier.get(same).filter(|_| !same.is_empty()) else {
                continue;
            };
            if is_repeat || earlier.iter().take(COMPARED_MAX).any(|it| resembles(it, changed)) {
                report.add_row_error(planned.row, (field, message!("import.corrected")));
            } else {
                similar.push(planned.row);
            }
        }
    }
    report.note_rows("import.similar", &similar);
    if is_repeat {
        report.notes.push(message!("import.unlisted", unlisted));
    }
}

/// Returns whether at least two fifths of the shorter text's pairs of letters are in the other, ignoring an email's domain.
fn resembles(a: &str, b: &str) -> bool {
    let [a, b] = [a, b].map(|text| {
        let letters = || text.chars().take_while(|it| *it != '@');
        BTreeSet::from_iter(std::iter::once(' ').chain(letters()).zip(letters()))
    });
    let shared = a.intersection(&b).count();
    shared > 0 && shared * 5 >= 2 * a.len().min(b.len())
}
