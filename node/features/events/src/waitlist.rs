//! Lists the parties on an event's waiting list.

use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::Answer;
use onsale_api::operations::events::waiting_room::GetWaitingList;
use onsale_api::problem::Problem;
use onsale_api::timestamp;
use onsale_api::waitlist::{WaitingList, WaitingParty};
use onsale_domain::Sale;
use onsale_domain::exchanges::waitlist::Wanted;
use onsale_domain::orders::vault::{DisclosureKind, Origin, VaultEntry};

use crate::EventAdmin;

const LISTED_MAX: usize = 1_000;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::get_waiting_list);
}

/// Returns each party's contact, what it wants, and the end of its reservation.
fn parties(sale: &Sale) -> impl Iterator<Item = (&VaultEntry, Wanted, Option<u64>)> {
    let reserving = sale.waitlist_places().map(|place| {
        let until_ms = place.reservation.map(|hold| hold.deadline_ms);
        (place.contact, place.party.wanted.clone(), until_ms)
    });
    let notified = sale.vault().waitlist().iter().filter_map(|number| {
        let contact = sale.vault().get(*number)?;
        let Origin::Waitlist { party: tickets, .. } = contact.origin else { return None };
        Some((contact, Wanted { tickets, ..Wanted::default() }, None))
    });
    reserving.chain(notified)
}

impl EventAdmin {
    async fn get_waiting_list(&self, call: &Call, GetWaitingList { event_id }: GetWaitingList) -> Answer<WaitingList> {
        // An outside seller sees only its own customers.
        let seller = self.node.confined_to(self.node.order_scope(&call.caller), Some(event_id)).await?;
        let read = self.node.query(event_id, move |sale, _| {
            let visible = || parties(sale).filter(|(contact, ..)| seller.is_none_or(|it| it == contact.partner));
            let list = WaitingList {
                reserve_for_s: sale.options().waitlist_reserve_ms.map(|ms| ms / 1_000),
                party_count: visible().count(),
                ticket_count: visible().map(|(_, wanted, _)| u64::from(wanted.tickets)).sum(),
                parties: Vec::new(),
            };
            let first =
                visible().take(LISTED_MAX).map(|(contact, wanted, until_ms)| (contact.clone(), wanted, until_ms));
            (list, Vec::from_iter(first))
        });
        let (mut list, first) = read.await?;
        if first.is_empty() {
            return Ok(list);
        }
        self.node.audit_read(event_id, DisclosureKind::List).await?;
        let map = self.node.seat_names(&self.node.replica(event_id)?).await?;
        let decryptor = self.node.decryptor(event_id);
        let describe = move || -> Result<WaitingList, Problem> {
            for (contact, wanted, until_ms) in first {
                let person = decryptor.decrypt(Some(&contact.envelope)).map_err(Problem::rejected)?;
                let section = wanted.section.and_then(|it| Some(map.sections.get(usize::from(it))?.name.clone()));
                let trip = wanted.trip.map(|it| format!("{} → {}", it.0.as_str(), it.1.as_str()));
                list.parties.push(WaitingParty {
                    contact: if person.mail.is_empty() { person.phone } else { person.mail },
                    tickets: wanted.tickets,
                    wants: trip.or(section).unwrap_or_default(),
                    joined_at: timestamp::format(contact.at_ms as i64),
                    reserved_until: until_ms.map(|ms| timestamp::format(ms as i64)),
                    is_notified_only: matches!(contact.origin, Origin::Waitlist { .. }),
                });
            }
            Ok(list)
        };
        Ok(blocking(describe).await??)
    }
}
