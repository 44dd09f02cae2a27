//! Connects one event's tickets in a basket to the event's questions.

use super::basket::{Basket, Ticket};
use super::state::HeldBasket;
use super::summary::seat_name;
use crate::prelude::*;
use crate::questions::{AskedTicket, Questionnaire};

pub(crate) fn questionnaire<'a>(cx: &Context, basket: &'a Basket, held: &'a HeldBasket) -> Questionnaire<'a> {
    let questions = &held.sale.offer.questions;
    let tickets = basket.tickets.iter().zip(&held.hold.tickets).enumerate();
    let tickets = tickets.filter(|_| !questions.is_empty()).map(|(at, (ticket, place))| AskedTicket {
        key: key(&basket.tickets, at),
        title: [
            cx.tf("questions.ticket", &[("number", &(at + 1))]),
            seat_name(cx, held, place),
            held.type_name(cx, &ticket.ticket_type),
        ]
        .join(" · "),
        ticket_type: ticket.ticket_type.clone(),
        is_add_on: place.is_add_on,
    });
    Questionnaire { event_id: basket.id.event_id, questions, tickets: tickets.collect(), answers: &basket.answers }
}

/// Drops the answers of a ticket that is about to be removed. Those of later standing places in its section move up.
pub(crate) fn remove_ticket(basket: &mut Basket, at: usize) {
    let Basket { tickets, answers, .. } = basket;
    let mut vacant = key(tickets, at);
    for next in (at..tickets.len()).filter(|next| is_same_place(&tickets[*next], &tickets[at])) {
        answers.rename(&key(tickets, next), &vacant);
        vacant = key(tickets, next);
    }
}

fn is_same_place(one: &Ticket, other: &Ticket) -> bool {
    (one.section, one.seat) == (other.section, other.seat)
}

/// Names a ticket by its seat, or by its number among the standing places of its section.
fn key(tickets: &[Ticket], at: usize) -> String {
    let ticket = &tickets[at];
    let earlier = tickets[..at].iter().filter(|it| is_same_place(it, ticket));
    format!("{}x{}", ticket.section, ticket.seat.unwrap_or(0) as usize + earlier.count())
}
