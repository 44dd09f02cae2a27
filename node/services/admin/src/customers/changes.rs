//! Merges and separates customers, and corrects, exports and erases everything that one of them has.

use std::collections::BTreeSet;

use onsale_api::customers::CorrectedCustomer;
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::Problem;
use onsale_api::responses::{Applied, Erased, PersonalEntries};
use onsale_api::text::id_text;
use onsale_domain::command::Service;
use onsale_domain::ids::IdempotencyKey;
use onsale_domain::organiser::customers::{CHANGED, ContactKind, Lookup};
use onsale_domain::rejection::Rejection;
use onsale_engine::customers::{CONTACTS_MAX, address_key};
use onsale_engine::privacy_search::Findings;
use onsale_engine::routing::Router as _;
use serde_json::json;

use super::{Loaded, public_id, unavailable, unknown};
use crate::Admin;
use crate::refusals::internal;

impl Admin {
    pub async fn merge_customers(
        &self,
        caller: &Operator,
        key: IdempotencyKey,
        id: u128,
        duplicate: u128,
    ) -> Answer<Applied> {
        let (organiser, customer) = self.split_customer_id(caller, id)?;
        let (other, duplicate) = self.split_customer_id(caller, duplicate)?;
        if other != organiser || duplicate == customer {
            return Err(Problem::bad_request("duplicate_id: must be another customer of the same organiser").into());
        }
        self.change_customer(&organiser, key, Service::MergeCustomers { customer, duplicate }).await
    }

    pub async fn separate_customer(&self, caller: &Operator, key: IdempotencyKey, id: u128) -> Answer<Applied> {
        let (organiser, customer) = self.split_customer_id(caller, id)?;
        self.change_customer(&organiser, key, Service::SeparateCustomer { customer }).await
    }

    async fn change_customer(&self, organiser: &str, key: IdempotencyKey, command: Service) -> Answer<Applied> {
        match self.run_for_organiser(organiser, key, command).await {
            Err(Refusal::Problem(problem)) if problem.reason == Problem::rejected(CHANGED).reason => {
                Err(unknown().into())
            }
            result => result,
        }
    }

    pub async fn correct_customer(
        &self,
        caller: &Operator,
        id: u128,
        email: &str,
        keeps_codes: bool,
    ) -> Answer<CorrectedCustomer> {
        let Loaded { marketing, organiser, contacts, .. } = self.whole_customer(caller, id).await?;
        let master = self.router().master_file().open().map_err(Problem::rejected)?;
        let key = address_key(&master, &organiser, email)
            .ok_or_else(|| Problem::bad_request(onsale_units::message!("customer.email")))?;
        let partial = || {
            Problem::unknown_outcome()
                .with_explanation("some purchases may still have the old address. Repeat the request")
        };
        // The other addresses are wrong or out of use, and the new one's owner must confirm for themselves.
        let stale = Vec::from_iter(marketing.active().map(|it| it.key).filter(|it| *it != key));
        if !stale.is_empty() {
            self.withdraw_consents(&organiser, stale).await?;
        }
        let (mut moved, mut unchanged) = (BTreeSet::new(), 0);
        for found in contacts.iter().filter(|it| it.key != key) {
            let (event, contact) = (found.event.0, &found.contact);
            // The order of a gift is the giver's, and a disowned one is a stranger's.
            if contact.order.is_none() || contact.kind == ContactKind::Gift || contact.is_disowned {
                unchanged += 1;
            } else if moved.insert((event, contact.number)) {
                let corrected = self.correct_address(caller, event, contact.number, email, keeps_codes).await;
                corrected.map_err(|refusal| if moved.len() > 1 { partial().into() } else { refusal })?;
            }
        }
        let client = self.customer_client()?;
        client.refresh(&organiser, false).await.map_err(|_| partial())?;
        let (_, found) = client.find(&organiser, Lookup::Keys { keys: vec![key] }, 0).await.map_err(|_| partial())?;
        let customer_id = id_text(found.first().map_or(id, |it| public_id(&organiser, it.id)));
        Ok(CorrectedCustomer { customer_id, unchanged })
    }

    pub async fn export_customer(&self, caller: &Operator, id: u128) -> Answer<PersonalEntries> {
        self.export_findings(&self.customer_entries(caller, id).await?).await
    }

    pub async fn erase_customer(&self, caller: &Operator, id: u128) -> Answer<Erased> {
        self.erase_findings(&self.customer_entries(caller, id).await?).await
    }

    /// Returns the customer's contacts, and what a request for their addresses would cover at this organiser, such as
    /// the names that they gave in a waiting room.
    async fn customer_entries(&self, caller: &Operator, id: u128) -> Answer<Findings> {
        let Loaded { marketing, organiser, contacts, .. } = self.whole_customer(caller, id).await?;
        let mut entries = BTreeSet::from_iter(contacts.iter().map(|it| (it.event.0, it.contact.number)));
        let addresses =
            BTreeSet::from_iter(contacts.iter().filter_map(|it| onsale_units::email::address(&it.person.mail)));
        let confined = Operator { organiser: Some(organiser.as_str().into()), ..caller.clone() };
        for address in addresses {
            let query = serde_json::from_value(json!({ "email": address })).map_err(internal)?;
            let found = self.find_entries(&confined, &query).await?;
            entries.extend(found.entries().map(|it| (it.event_id, it.number)));
        }
        let mut findings = self.find_contacts(caller, &Vec::from_iter(entries)).await?;
        findings.marketing.insert(organiser, marketing);
        Ok(findings)
    }

    /// Fails if any contact may be missing, so that a partial result never looks complete.
    async fn whole_customer(&self, caller: &Operator, id: u128) -> Answer<Loaded> {
        let loaded = self.load_customer(caller, id, CONTACTS_MAX).await?;
        loaded.outcome.map_err(unavailable)?;
        if loaded.has_more {
            return Err(Problem::rejected(Rejection::TooMuchToKeep { max: CONTACTS_MAX }).into());
        }
        Ok(loaded)
    }
}
