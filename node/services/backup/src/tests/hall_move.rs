//! Reinstates a move to another hall that a restore has undone.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId};
use onsale_core::outcome::Outcome;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::administration::plan::PlanRevision;
use onsale_domain::administration::plan::reseating::TicketMoves;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::orders::partner_feed::Update;

use crate::reapply::{Choices, Recording};

fn run(sale: &mut Sale, at_ms: u64, command: Command<'_>) {
    let key = IdempotencyKey((u128::from(at_ms) << 80) | (7 << 76));
    let request = Request { partner: PartnerId(1), channel: ChannelId(1), key, hash: 0, command };
    let outcome = sale.apply(at_ms, &request, &mut Vec::new());
    assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
}

#[test]
fn reinstated_move_keeps_ticket_numbers_venue_and_refund_offer() {
    let venue = |sections: &[(u32, u16)]| Venue {
        sections: Vec::from_iter(
            sections.iter().map(|&(capacity, category)| SectionPlan::General { capacity, category }),
        ),
    };
    let mut sale = Sale::new(&venue(&[(5, 0), (5, 1)]), SaleRules::default(), 1, Feature::HIGHEST_LEVEL).unwrap();
    let (hold, order, payment) = (HoldId(1), OrderId(2), PaymentReference::new(b"cash").unwrap());
    let lines = &[0, 1].map(|section| HoldLine::General { section, quantity: 1 });
    let place =
        PlaceHold { hold, buyer: BuyerId(1), ttl_ms: 0, lines, seats: &[], sections: &[], token: None, options: None };
    run(&mut sale, 1, Command::OpenSale);
    run(&mut sale, 2, Command::PlaceHold(place));
    run(&mut sale, 3, Command::ConfirmHold { hold, order, payment });
    let base = sale.export();

    let mut moves = TicketMoves::default();
    moves.announcement.schedule.moves = 1;
    moves.announcement.schedule.refund_until_ms = 100;
    let revision = Arc::new(PlanRevision {
        venue: venue(&[(0, 0), (0, 1), (5, 1), (5, 0)]),
        retired_sections: vec![0, 1],
        moves: Some(moves),
        ..PlanRevision::default()
    });
    run(&mut sale, 4, Service::RevisePlan { revision }.into());
    assert_eq!(sale.moved_ticket_numbers(order), Some(&[1, 0][..]));

    let recording = Recording::new(base.clone(), sale.export()).unwrap();
    let (merged, _) = recording.merge(&base, &Choices::default(), 5).unwrap();
    assert_eq!(merged.tickets(order), sale.tickets(order));
    assert_eq!(merged.extensions().directory_entry, sale.extensions().directory_entry);
    assert!(merged.has_full_refund(order, 5));
    let (mut cursor, mut date_changes) = (onsale_core::orders::OrderCursor::default(), 0);
    while let Some((next, update)) = merged.step_feed(PartnerId(1), cursor, merged.feed_end()) {
        date_changes += u32::from(matches!(update, Some(Update::DateChange(_))));
        cursor = next;
    }
    assert_eq!(date_changes, 1);
}
