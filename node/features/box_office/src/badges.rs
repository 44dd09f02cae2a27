//! Prints a name badge for each valid ticket of an event, except add-ons.

use std::sync::Arc;

use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::Answer;
use onsale_api::operation::Reply;
use onsale_api::operations::box_office::badges::PrintBadges;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::Right;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_delivery::order_details::WholeOrder;
use onsale_domain::Sale;
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::privacy::Decryptor;
use onsale_proto::channel::v1::SeatMap;
use onsale_tickets::pdf::Badge;
use onsale_tickets::{EventKey, TicketId};
use onsale_units::message;
use onsale_units::text::fold;

use crate::BoxOfficeAdmin;
use crate::answers::EncryptedForDoor;

/// Limits one read, because it blocks the sale's actor.
const ORDERS_PER_READ: usize = 250;
const BADGES_MAX: usize = 5_000;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::print_badges);
}

impl BoxOfficeAdmin {
    /// Returns a PDF with the badges sorted by name.
    async fn print_badges(&self, call: &Call, PrintBadges { event_id, query }: PrintBadges) -> Answer<Reply> {
        if query.codes && !call.caller.role.may(Right::SellAtCounter) {
            return Err(Problem::new(Reason::Forbidden, "printing ticket codes needs the right counter:sell").into());
        }
        let replica = self.node.fresh_replica(event_id).await?;
        let read = self.node.read(&replica, |sale, _| (sale.orders_placed(), sale.options().questions.clone()));
        let (count, questions) = read.await?;
        if query.question.as_ref().is_some_and(|id| questions.iter().all(|it| it.id != *id)) {
            return Err(Problem::bad_request(message!("badges.question")).into());
        }
        let start = query.first_order.unwrap_or(1).saturating_sub(1);
        let end = query.last_order.unwrap_or(count).min(count);
        let (mut orders, mut total) = (Vec::new(), 0);
        for first in (start..end).step_by(ORDERS_PER_READ) {
            let question = query.question.clone();
            let read = self.node.read(&replica, move |sale, _| {
                let indexes = (first..end).take(ORDERS_PER_READ);
                Vec::from_iter(indexes.filter_map(|it| BadgeOrder::read(sale, it, question.as_slice())))
            });
            let found = read.await?;
            total += found.iter().map(|it| it.answers.len()).sum::<usize>();
            if total > BADGES_MAX {
                return Err(Problem::bad_request(message!("badges.many", BADGES_MAX)).into());
            }
            orders.extend(found);
        }
        if total == 0 {
            return Err(Problem::bad_request(message!("badges.none")).into());
        }
        self.node.audit_read(event_id, DisclosureKind::List).await?;
        let venue = self.venue(&replica, call.key).await?;
        let (title, decryptor) = (self.node.event_entry(event_id)?.name, self.node.decryptor(event_id));
        let resources = Arc::clone(self.node.dispatcher().resources());
        let print = move || {
            let mut badges = Vec::with_capacity(total);
            for order in orders {
                let key: Option<&EventKey> = query.codes.then_some(&venue.key);
                badges.extend(order.badges(event_id, &venue.map, key, &decryptor)?);
            }
            badges.sort_by_cached_key(|it| (it.name.is_empty(), fold(&it.name)));
            // This check reports a text that the fonts cannot print to the event's staff.
            for text in badges.iter().flat_map(|it| [&it.name, &it.subtitle, &it.product]) {
                resources.printer.can_print(text, Some(event_id));
            }
            Ok(resources.printer.print_badges(&title, &badges))
        };
        let pdf = blocking(print).await?.map_err(Problem::rejected)?;
        Ok(Reply::file("application/pdf", pdf).uncached())
    }
}

/// An order with only the tickets that get a badge, and the answer for each.
struct BadgeOrder {
    order: WholeOrder,
    answers: Vec<EncryptedForDoor>,
}

impl BadgeOrder {
    fn read(sale: &Sale, index: u32, question_ids: &[String]) -> Option<BadgeOrder> {
        let mut order = WholeOrder::of(sale, sale.nth_order(index)?)?;
        let add_ons = &sale.inventory().additions;
        let is_add_on = |section| add_ons.iter().any(|it| it.section == section);
        order.tickets.retain(|it| !it.listed.is_blocked && !is_add_on(it.ticket.place.section));
        let tickets = order.tickets.iter();
        let answers = tickets.map(|it| EncryptedForDoor::select(sale, &it.ticket, question_ids.to_vec())).collect();
        Some(BadgeOrder { order, answers })
    }

    fn badges(
        mut self,
        event_id: SaleId,
        map: &SeatMap,
        key: Option<&EventKey>,
        decryptor: &Decryptor,
    ) -> Result<Vec<Badge>, Rejection> {
        self.order.decrypt_holders(decryptor)?;
        // The buyer is one person, so their name goes on one unnamed ticket at most.
        let (buyer, tickets) = (decryptor.decrypt(self.order.contact.as_ref())?.name, &mut self.order.tickets);
        if tickets.iter().all(|it| fold(&it.listed.holder) != fold(&buyer))
            && let Some(own) = tickets.iter_mut().find(|it| it.is_buyers && it.listed.holder.is_empty())
        {
            own.listed.holder = buyer;
        }
        let mut badges = Vec::new();
        for (item, answers) in tickets.iter().zip(&self.answers) {
            let ticket = &item.ticket;
            let section = map.sections.get(usize::from(ticket.place.section));
            let mut badge = Badge {
                name: item.listed.holder.clone(),
                subtitle: answers.decrypt(decryptor)?.pop().map(|it| it.value).unwrap_or_default(),
                product: section.map(|it| it.name.clone()).unwrap_or_default(),
                code: String::new(),
                number: TicketId::short(ticket.number),
            };
            if let Some(key) = key.filter(|_| item.is_printable()) {
                badge.code = item.code(key);
                badge.number = item.typed_number(event_id);
            }
            badges.push(badge);
        }
        Ok(badges)
    }
}
