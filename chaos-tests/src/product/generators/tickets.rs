//! Generators for tickets, check-in, personal data and notifications.

use std::sync::Arc;

use onsale_core::check_in::Scan;
use onsale_core::ids::{BuyerId, HoldId};
use onsale_domain::command::{Command, Service};
use onsale_domain::event::options::EventOptions;
use onsale_domain::exchanges::waitlist::Wanted;
use onsale_domain::orders::outbox::{Attempts, Delivery};
use onsale_domain::orders::saved_passes::{Keeper, PassId};
use onsale_domain::orders::vault::DisclosureKind;
use onsale_domain::tickets::Resolution;

use super::Generator;
use crate::product::draw::Draw;
use crate::product::fixture::DESTINATION;

#[rustfmt::skip] // A table.
pub(crate) const GENERATORS: &[Generator] = &[
    (3, change_ticket),
    (4, give),
    (2, wait),
    (2, scan),
    (3, handle_envelope),
    (3, notify),
    (2, wrong_address),
    (2, wallet_pass),
    (1, |d| d.send(Service::DescribeOrder { order: d.order()?, contact: Some(d.person()), referral: String::new() })),
    (2, |d| d.send(Service::AttachReferral { hold: d.hold()?, code: "Radio".into() })),
    (1, |d| d.send(Service::ResendOrder { order: d.order()? })),
    (2, |d| d.send(Service::SetAnswers { order: d.order()?, answers: d.answers() })),
    (1, |d| d.send(Service::AskReminder { contact: d.person() })),
    (1, |d| d.send(Service::JoinWaitlist { contact: d.person(), party: 2 })),
    (1, |d| d.send(Service::DropCheckouts { orders: vec![d.pick(d.sale.unsettled_payments())?.order] })),
];

/// Saves a wallet pass, and then records its update or removes it.
fn wallet_pass(d: &Draw<'_>) -> Option<()> {
    let ticket = d.ticket()?;
    let keeper = if d.one_in(2) {
        Keeper::Google { edition: u32::from(d.one_in(2)) }
    } else {
        Keeper::Device { id: d.below(2).into() }
    };
    let pass = PassId { order: ticket.order, ticket: ticket.number, generation: ticket.generation, keeper };
    d.send(Service::SavePass { pass, push_token: "0a".into(), language: "en".into() })?;
    if d.one_in(3) {
        return d.send(Service::ForgetPass { pass });
    }
    let updated = d.sale.due_passes(pass.wallet(), 0).iter().map(|it| (it.id, it.saved.changed_ms)).collect();
    d.send(Service::RecordPassUpdates { updated, gone: Vec::new() })
}

/// Corrects or reports the address of an order, paid or not.
fn wrong_address(d: &Draw<'_>) -> Option<()> {
    let vault = d.sale.vault();
    let orders = (0..vault.total_stored()).filter_map(|it| vault.get(it)?.origin.order());
    let order = d.pick(orders.filter(|it| d.sale.contact_entry(*it).is_some()))?;
    let replaces = d.sale.contact_entry(order)?.envelope.fingerprint();
    if d.one_in(2) {
        return d.send(Service::DisownOrder { order, contact: replaces, is_disowned: !d.one_in(4) });
    }
    let correction = onsale_domain::customers::Correction {
        order,
        replaces,
        contact: d.person(),
        email_changes: 0,
        keeps_codes: d.one_in(4),
        by_staff: d.one_in(2),
        is_dry_run: d.one_in(8),
    };
    d.send(Service::CorrectContact { correction })
}

#[rustfmt::skip] // A table.
fn change_ticket(d: &Draw<'_>) -> Option<()> {
    let ticket = d.ticket()?;
    let (order, place, holder) = (ticket.order, ticket.number.place, Some(d.person()));
    match d.below(4) {
        0 => d.send(Command::ReissueTicket { order, place }),
        1 => d.send(Service::GiveTicket { order, place, holder }),
        2 => d.send(Service::SendTicket { order, place, holder, recipient: d.person() }),
        _ => d.send(Service::DescribeTicket { order, place, holder, medium: None, by_staff: d.one_in(2) }),
    }
}

#[rustfmt::skip] // A table.
fn give(d: &Draw<'_>) -> Option<()> {
    let ticket = d.ticket()?;
    let (order, place) = (ticket.order, ticket.number.place);
    let gift = match d.sale.gift(ticket.number) {
        Some(gift) => gift.id,
        None => {
            d.send(Service::OfferGift { order, place, recipient: d.person() })?;
            d.sale.vault().total_stored() + 1
        }
    };
    match d.below(3) {
        0 => d.send(Service::AcceptGift { order, place, gift, holder: Some(d.person()), recipient: None }),
        1 => d.send(Service::EndGift { order, place, gift, by_giver: d.one_in(2) }),
        _ => Some(()),
    }
}

/// Joins during a pause, because a party that could buy is refused.
#[rustfmt::skip] // A table.
fn wait(d: &Draw<'_>) -> Option<()> {
    if d.sale.options().waitlist_reserve_ms.is_none() {
        let options = EventOptions { waitlist_reserve_ms: Some(3_000), ..d.sale.options().clone() };
        d.send(Service::for_policy(Arc::clone(d.sale.policy()), options))?;
    }
    let (hold, mut contact) = (HoldId(d.id()), d.person());
    Arc::make_mut(&mut contact).tags.mailbox = u128::from(d.below(4)) + 1;
    let wanted = Wanted { tickets: 2, section: d.pick([None, Some(0), Some(1)])?, trip: None };
    d.send(Command::PauseSale)?;
    d.send(Service::WaitForTickets { hold, buyer: BuyerId(hold.0), contact, is_verified: d.one_in(2), wanted })?;
    d.send(Command::ResumeSale)?;
    match d.below(3) {
        0 => d.send(Service::ChangeWaitlistPlace { hold, tickets: d.below(2) as u8, new_hold: None }),
        1 => d.confirm(hold).map(drop),
        _ => d.send(Service::ChangeWaitlistPlace { hold, tickets: 0, new_hold: Some(HoldId(d.id())) }),
    }
}

#[rustfmt::skip] // A table.
fn scan(d: &Draw<'_>) -> Option<()> {
    let ticket = d.ticket()?;
    let scan = Scan { id: d.id() as u64, at_ms: d.now_ms, gate: "north".into(), ..Scan::default() };
    if d.sale.goods_terms().is_some() {
        d.send(Service::CollectGoods { order: ticket.order, places: vec![ticket.number.place] })?;
    } else {
        d.send(Service::RecordScan { ticket: ticket.number, generation: ticket.generation, scan })?;
    }
    match d.below(3) {
        0 => d.send(Service::UndoScan { ticket: ticket.number, scan: None }),
        1 => d.send(Service::CheckOut { tickets: vec![ticket.number] }),
        _ => Some(()),
    }
}

#[rustfmt::skip] // A table.
fn handle_envelope(d: &Draw<'_>) -> Option<()> {
    let vault = d.sale.vault();
    let (number, entry) = d.pick((0..vault.total_stored()).filter_map(|it| Some((it, vault.get(it)?))))?;
    d.send(match d.below(7) {
        0 => Service::EraseEnvelopes { numbers: vec![number] },
        1 => Service::NoteReading { reading: DisclosureKind::Export, numbers: vec![number] },
        2 => Service::RecordCheck { envelope: number, is_match: d.one_in(2) },
        3 => Service::RewrapEnvelopes { keys: vec![((number, entry.envelope.fingerprint), vec![7])] },
        4 => Service::ExpireEnvelopes { starts_at_ms: d.sale.policy().starts_at_ms },
        5 => Service::ExpireTexts { starts_at_ms: d.sale.policy().starts_at_ms },
        _ => Service::SetPrivacy { terms: Arc::new(vault.terms().clone()) },
    })
}

#[rustfmt::skip] // A table.
fn notify(d: &Draw<'_>) -> Option<()> {
    let (destination, resets) = (DESTINATION.to_owned(), d.sale.reset_count());
    let (from, next) = (d.sale.pending_destinations().next()?.next, d.sale.outbox_len());
    d.send(match d.below(6) {
        0 => Service::RecordDelivery {
            delivery: Delivery { destination, resets, from, next, previous: from, set_aside: vec![next] },
        },
        1 => Service::RecordAttempts { attempts: Attempts { destination, resets, from, next, ..Attempts::default() } },
        2 => Service::ResolveMessages { resolution: Resolution { destination, ..Resolution::default() } },
        3 => Service::RewindPost { destination, next: from / 2 },
        4 => Service::RecordReceipt { order: d.order()?, destination, text: "received".into() },
        _ => Service::SetDefaultEmail { destination },
    })
}
