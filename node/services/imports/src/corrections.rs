//! Finds the guests and members whose name or email address was corrected since an earlier import. Both are part of
//! their identity, so they would otherwise get their tickets twice. The same goes for the seat of an order that has no
//! number or barcode.

use std::collections::{BTreeSet, HashMap};

use onsale_api::imports::ImportReport;
use onsale_api::privacy::Person;
use onsale_api::sets::set_of;
use onsale_core::ids::OrderId;
use onsale_core::order::OrderState;
use onsale_domain::administration::import::Item;
use onsale_units::message;
use onsale_units::text::fold;

use crate::changes::{Changes, Event};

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
    let (is_repeat, people) = unlisted_people(event, reference, listed, changes);
    let (event_id, unlisted) = (event.performance.event_id, people.len());
    if unlisted == 0 {
        return;
    }
    let (mut by_email, mut by_name) = (HashMap::<_, Vec<_>>::new(), HashMap::<_, Vec<_>>::new());
    for person in people {
        let (name, email) = (fold(&person.name), person.mail.to_lowercase());
        by_email.entry(email.clone()).or_default().push(name.clone());
        by_name.entry(name).or_default().push(email);
    }

    let mut similar = Vec::new();
    for planned in changes.by_event.get(&event_id).into_iter().flatten() {
        let (Item::Order { .. }, Some(person)) = (&planned.item, &planned.person) else { continue };
        let (name, email) = (fold(&person.name), person.mail.to_lowercase());
        for (field, earlier, same, changed) in [("name", &by_email, &email, &name), ("email", &by_name, &name, &email)]
        {
            let Some(earlier) = earlier.get(same).filter(|_| !same.is_empty()) else { continue };
            if is_repeat || earlier.iter().take(COMPARED_MAX).any(|old| resembles(old, changed)) {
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

/// Reports the new orders without a barcode whose buyer has an earlier one that is no longer `listed` in the file.
pub(crate) fn check_seats(
    event: &Event,
    reference: &str,
    listed: &BTreeSet<OrderId>,
    changes: &Changes,
    report: &mut ImportReport,
) {
    let planned = changes.by_event.get(&event.performance.event_id).into_iter().flatten();
    let by_seat = Vec::from_iter(planned.filter(|entry| {
        let Item::Order { order } = &entry.item else { return false };
        order.reference.as_bytes() == reference.as_bytes() && order.tickets.iter().all(|ticket| ticket.barcode == 0)
    }));
    if by_seat.is_empty() {
        return;
    }
    let (is_repeat, people) = unlisted_people(event, reference, listed, changes);
    let names = set_of(people.iter().map(|person| fold(&person.name)).filter(|name| !name.is_empty()));
    let moved =
        by_seat.iter().filter(|entry| entry.person.as_ref().is_some_and(|buyer| names.contains(&fold(&buyer.name))));
    let rows = Vec::from_iter(moved.map(|entry| entry.row));
    if is_repeat {
        for row in rows {
            report.add_row_error(row, ("seat", message!("import.differs")));
        }
    } else {
        report.note_rows("import.similar", &rows);
    }
}

/// Returns whether the file lists any earlier order, and the buyers of the paid ones that it does not list.
fn unlisted_people(
    event: &Event,
    reference: &str,
    listed: &BTreeSet<OrderId>,
    changes: &Changes,
) -> (bool, Vec<Person>) {
    let (sale, mut is_repeat, mut people) = (&event.sale, false, Vec::new());
    let imported = (0..sale.orders_placed()).filter_map(|nth| sale.nth_order(nth)).filter(|id| sale.is_imported(*id));
    for order in imported.filter_map(|id| sale.order(id)) {
        if listed.contains(&order.id) {
            is_repeat = true;
        } else if order.state == OrderState::Paid
            && order.payment.as_bytes() == reference.as_bytes()
            && let Some(contact) = sale.contact(order.id)
            && let Ok(person) = changes.seller.master.decrypt_person(event.performance.event_id, contact)
        {
            people.push(person);
        }
    }
    (is_repeat, people)
}

/// Returns whether at least 2/5 of the shorter text's letter pairs are in the other, ignoring an email's domain.
fn resembles(a: &str, b: &str) -> bool {
    let [a, b] = [a, b].map(|text| {
        let letters = || text.chars().take_while(|c| *c != '@');
        set_of(std::iter::once(' ').chain(letters()).zip(letters()))
    });
    let shared = a.intersection(&b).count();
    shared > 0 && shared * 5 >= 2 * a.len().min(b.len())
}
