//! Reads the contacts of a purchase in all its events, and builds the commands that correct them.
//!
//! Personal data is encrypted for each event and never travels in messages between them. The calling node therefore
//! changes each order itself, and the named one last: until that has changed, a retry finds the rest.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::FutureExt as _;
use onsale_api::privacy::{Person, normalize};
use onsale_api::sets::set_of;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored as _;
use onsale_domain::command::Service;
use onsale_domain::customers::Correction;
use onsale_domain::orders::vault::VaultEntry;
use onsale_log::peer::v1::{FindEnvelopesRequest, FoundOrder};

use super::{Findings, Search, SearchFailure, check_limit, leader};
use crate::privacy::MasterKeys;

const ORDERS_MAX: usize = 1_000;

/// An order, paid or not, with its contact.
pub struct Part {
    pub event_id: SaleId,
    pub order: OrderId,
    pub state: FoundOrder,
    pub contact: Option<(VaultEntry, Person)>,
    contact_number: Option<u32>,
    neighbours: BTreeSet<(SaleId, OrderId)>,
}

/// The orders of a purchase that have the same email address as the named one.
pub struct Purchase {
    /// The named order's contact.
    pub buyer: Person,
    /// The named order is last.
    parts: Vec<Part>,
    master: Arc<MasterKeys>,
}

/// Whether to also list the linked orders of the same purchase.
enum Neighbours {
    Read,
    Skip,
}

impl Search {
    /// Returns `None` if the order does not exist, or the caller may not see it.
    pub async fn part(&self, event_id: SaleId, order: OrderId) -> Result<Option<Part>, SearchFailure> {
        self.read_part(event_id, order, Neighbours::Skip).await
    }

    /// Fails with `UnknownOrder` if the named order has no contact.
    pub async fn purchase(&self, event_id: SaleId, order: OrderId) -> Result<Purchase, SearchFailure> {
        let named = self.read_part(event_id, order, Neighbours::Read).await?.ok_or(Rejection::UnknownOrder)?;
        let (_, buyer) = named.contact.clone().ok_or(Rejection::UnknownOrder)?;
        let mut seen = set_of([(event_id, order)]);
        let (mut pending, mut parts) = (named.neighbours.clone(), Vec::new());
        while let Some((event, order)) = pending.pop_first() {
            if seen.insert((event, order))
                && let Some(mut part) = self.read_part(event, order, Neighbours::Read).await?
            {
                check_limit(seen.len(), ORDERS_MAX)?;
                pending.append(&mut part.neighbours);
                if part
                    .contact
                    .as_ref()
                    .is_some_and(|(_, it)| has_same_mail(it, &buyer) || is_same_address(&it.mail, &buyer.mail))
                {
                    parts.push(part);
                }
            }
        }
        parts.push(named);
        let master = self.router.master_file().open()?;
        Ok(Purchase { buyer, parts, master })
    }

    /// Returns the contacts of an order's purchase, and the entries that they own. An order without a contact has none.
    pub(super) async fn of_purchase(&self, event_id: SaleId, order: OrderId) -> Result<Findings, SearchFailure> {
        let parts = match self.purchase(event_id, order).await {
            Err(SearchFailure::Rejected(Rejection::UnknownOrder)) => return Ok(Findings::default()),
            purchase => purchase?.parts,
        };
        let contacts = Vec::from_iter(parts.iter().filter_map(|it| Some((it.event_id, it.contact_number?))));
        let mut findings = self.of_contacts(&contacts).await?;
        // The named order's contact is erased last, so that it leads a retry to the others.
        findings.matched.retain(|it| contacts.last() == Some(it));
        Ok(findings)
    }

    async fn read_part(
        &self,
        event_id: SaleId,
        order: OrderId,
        neighbours: Neighbours,
    ) -> Result<Option<Part>, SearchFailure> {
        if !self.router.is_ready() {
            return Err(SearchFailure::NotReady);
        } else if !self.events.contains(event_id) {
            return Ok(None);
        }
        let master = self.router.master_file().read().ok();
        let request = FindEnvelopesRequest {
            event_id: event_id.0,
            master: master.as_deref().map_or(0, MasterKeys::id),
            partner_id: self.partner.map(|partner| partner.0),
            with_in_house: self.includes_in_house,
            order_id: order.to_bytes().into(),
            with_neighbours: matches!(neighbours, Neighbours::Read),
            ..Default::default()
        };
        let page = leader::fetch(&*self.router, request, self.deadline).boxed().await?;
        let mut contact = None;
        if let Some((found, master)) = page.envelopes.first().zip(master) {
            let entry = VaultEntry::from_bytes(&found.kept).ok_or(Rejection::NotSealed)?;
            let person = master.decrypt_person(event_id, &entry.envelope)?;
            contact = Some((entry, person));
        }
        let neighbours = BTreeSet::from_bytes(&page.neighbours).unwrap_or_default();
        let contact_number = page.envelopes.first().map(|it| it.number);
        Ok(page.order.map(|state| Part { event_id, order, state, contact, contact_number, neighbours }))
    }
}

impl Purchase {
    pub fn has_address(&self, mail: &str) -> bool {
        is_same_address(mail, &self.buyer.mail)
    }

    /// Returns the commands that give the purchase a new contact, each with its event. Send them one after another.
    pub fn corrections(
        &self,
        new: &Person,
        by_staff: bool,
        keeps_codes: bool,
    ) -> Result<Vec<(SaleId, Service)>, Rejection> {
        let email_changes = self.parts.iter().map(|it| it.state.email_changes).max().unwrap_or(0);
        let (mut checks, mut commands) = (Vec::new(), Vec::new());
        for part in &self.parts {
            let Some((entry, person)) = &part.contact else {
                continue;
            };
            let person = with_changes(person.clone(), &self.buyer, new);
            let correction = Correction {
                order: part.order,
                replaces: entry.envelope.fingerprint(),
                contact: Arc::new(self.master.encrypt_person(part.event_id, entry.partner, &person)?),
                email_changes,
                // Without an address, the codes were sent to nobody.
                keeps_codes: keeps_codes || self.buyer.mail.is_empty() || self.has_address(&new.mail),
                by_staff,
                is_dry_run: false,
            };
            if !by_staff && self.parts.len() > 1 {
                let correction = Correction { is_dry_run: true, ..correction.clone() };
                checks.push((part.event_id, Service::CorrectContact { correction }));
            }
            commands.push((part.event_id, Service::CorrectContact { correction }));
        }
        Ok([checks, commands].concat())
    }

    /// Returns the commands that report the purchase as somebody else's, or withdraw that report.
    pub fn reports(&self, is_disowned: bool) -> Vec<(SaleId, Service)> {
        let report = |part: &Part| {
            let (order, contact) = (part.order, part.contact.as_ref()?.0.envelope.fingerprint());
            Some((part.event_id, Service::DisownOrder { order, contact, is_disowned }))
        };
        self.parts.iter().filter_map(report).collect()
    }
}

fn is_same_address(one: &str, other: &str) -> bool {
    onsale_units::email::address(one).is_some_and(|it| onsale_units::email::address(other) == Some(it))
}

/// Compares two addresses as a sale does, to which another spelling of the domain is a change.
pub fn has_same_mail(one: &Person, other: &Person) -> bool {
    normalize::mail(&one.mail) == normalize::mail(&other.mail)
}

/// Applies the change from `old` to `new` to an order's contact. A field that differs from `old`, such as another
/// billing address, is kept, unless it follows the email address and that has changed.
fn with_changes(mut own: Person, old: &Person, new: &Person) -> Person {
    let has_new_address = !has_same_mail(old, new);
    if own.invoice_to == old.invoice_to && (own.billing == old.billing || old.invoice_to != new.invoice_to) {
        own.billing.clone_from(&new.billing);
    }
    for (own, old, new, follows_address) in [
        (&mut own.mail, &old.mail, &new.mail, true),
        (&mut own.subject, &old.subject, &new.subject, true),
        (&mut own.order_url, &old.order_url, &new.order_url, true),
        (&mut own.name, &old.name, &new.name, false),
        (&mut own.language, &old.language, &new.language, false),
        (&mut own.phone, &old.phone, &new.phone, false),
        (&mut own.paper_to, &old.paper_to, &new.paper_to, false),
        (&mut own.invoice_to, &old.invoice_to, &new.invoice_to, false),
        (&mut own.vat_number, &old.vat_number, &new.vat_number, false),
    ] {
        if own == old || follows_address && has_new_address && old != new {
            own.clone_from(new);
        }
    }
    own
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_order_takes_the_new_address_and_link_but_keeps_its_billing_address() {
        let person = |[mail, order_url, invoice_to]: [&str; 3]| Person {
            mail: mail.into(),
            order_url: order_url.into(),
            invoice_to: invoice_to.into(),
            ..Person::default()
        };
        let (old, new) = (person(["typo", "/o/1", ""]), person(["ada", "/o/3", "Home"]));
        let changed = with_changes(person(["Typo", "/o/2", "Office"]), &old, &new);
        assert!(changed == person(["ada", "/o/3", "Office"]));
        assert!(with_changes(old.clone(), &old, &new) == new);
    }
}
