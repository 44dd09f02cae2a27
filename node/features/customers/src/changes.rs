//! Merges and separates customers, and corrects, exports and erases everything that one of them has.

use std::collections::BTreeSet;

use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::customers::{CorrectCustomer, CorrectedCustomer};
use onsale_api::operation::Id;
use onsale_api::operations::customers::directory::{
    CorrectCustomerEmail, EraseCustomer, ExportCustomer, MergeCustomers, SeparateCustomer,
};
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_api::responses::{Applied, Erased, PersonalEntries};
use onsale_api::text::id_text;
use onsale_core::ids::IdempotencyKey;
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_domain::customers::{CHANGED, ContactKind, Lookup};
use onsale_engine::customers::{CONTACTS_MAX, address_key};
use onsale_engine::privacy_search::Findings;
use onsale_engine::routing::Router as _;
use serde_json::json;

use crate::CustomerAdmin;
use crate::directory::{Loaded, public_id, unavailable, unknown};

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::merge_customers);
    routes.add(CustomerAdmin::separate_customer);
    routes.add(CustomerAdmin::correct_customer_email);
    routes.add(CustomerAdmin::export_customer);
    routes.add(CustomerAdmin::erase_customer);
}

impl CustomerAdmin {
    async fn merge_customers(
        &self,
        call: &Call,
        MergeCustomers { customer_id: Id(id), body }: MergeCustomers,
    ) -> Answer<Applied> {
        let duplicate = requests::id("duplicate_id", &body.duplicate_id)?;
        let (organiser, customer) = self.split_customer_id(&call.caller, id)?;
        let (other, duplicate) = self.split_customer_id(&call.caller, duplicate)?;
        if other != organiser || duplicate == customer {
            return Err(Problem::bad_request("duplicate_id: must be another customer of the same organiser").into());
        }
        self.change_customer(&organiser, call.key, Service::MergeCustomers { customer, duplicate }).await
    }

    async fn separate_customer(
        &self,
        call: &Call,
        SeparateCustomer { customer_id: Id(id) }: SeparateCustomer,
    ) -> Answer<Applied> {
        let (organiser, customer) = self.split_customer_id(&call.caller, id)?;
        self.change_customer(&organiser, call.key, Service::SeparateCustomer { customer }).await
    }

    async fn change_customer(&self, organiser: &str, key: IdempotencyKey, command: Service) -> Answer<Applied> {
        match self.node.run_for_organiser(organiser, key, command).await {
            Err(Refusal::Problem(problem)) if problem.reason == Problem::rejected(CHANGED).reason => {
                Err(unknown().into())
            }
            result => result,
        }
    }

    async fn correct_customer_email(
        &self,
        call: &Call,
        CorrectCustomerEmail { customer_id: Id(id), body: CorrectCustomer { email, keep_codes } }: CorrectCustomerEmail,
    ) -> Answer<CorrectedCustomer> {
        let email = email.trim();
        let Loaded { marketing, organiser, contacts, .. } = self.whole_customer(&call.caller, id).await?;
        let master = self.node.router().master_file().open().map_err(Problem::rejected)?;
        let key = address_key(&master, &organiser, email)
            .ok_or_else(|| Problem::bad_request(onsale_units::message!("customer.email")))?;
        let partial = || {
            Problem::unknown_outcome()
                .with_explanation("some purchases may still have the old address. Repeat the request")
        };
        // Consents do not move to the new address, whose owner must give their own.
        let stale = Vec::from_iter(marketing.active().map(|it| it.key).filter(|it| *it != key));
        if !stale.is_empty() {
            self.withdraw_consents(&organiser, stale).await?;
        }
        let (mut moved, mut unchanged) = (BTreeSet::new(), 0);
        for found in contacts.iter().filter(|it| it.key != key) {
            let (event, contact) = (found.event, &found.contact);
            // The order of a gift is the giver's, and a disowned one is a stranger's.
            if contact.order.is_none() || contact.kind == ContactKind::Gift || contact.is_disowned {
                unchanged += 1;
            } else if moved.insert((event, contact.number)) {
                let corrected = self.correct_address(&call.caller, event, contact.number, email, keep_codes).await;
                corrected.map_err(|refusal| if moved.len() > 1 { partial().into() } else { refusal })?;
            }
        }
        let client = self.customer_client()?;
        client.refresh_with_removals(&organiser).await.map_err(|_| partial())?;
        let (_, found) = client.find(&organiser, Lookup::Keys { keys: vec![key] }, 0).await.map_err(|_| partial())?;
        let customer_id = id_text(found.first().map_or(id, |it| public_id(&organiser, it.id)));
        Ok(CorrectedCustomer { customer_id, unchanged })
    }

    async fn export_customer(
        &self,
        call: &Call,
        ExportCustomer { customer_id: Id(id) }: ExportCustomer,
    ) -> Answer<PersonalEntries> {
        self.export_findings(&self.customer_entries(&call.caller, id).await?).await
    }

    async fn erase_customer(
        &self,
        call: &Call,
        EraseCustomer { customer_id: Id(id) }: EraseCustomer,
    ) -> Answer<Erased> {
        self.erase_findings(&self.customer_entries(&call.caller, id).await?).await
    }

    /// Returns the customer's contacts, and this organiser's other entries for their email addresses, such as the names
    /// that they gave in a waiting room.
    async fn customer_entries(&self, caller: &Caller, id: u128) -> Answer<Findings> {
        let Loaded { marketing, organiser, contacts, .. } = self.whole_customer(caller, id).await?;
        let mut entries = BTreeSet::from_iter(contacts.iter().map(|it| (it.event, it.contact.number)));
        let addresses =
            BTreeSet::from_iter(contacts.iter().filter_map(|it| onsale_units::email::address(&it.person.mail)));
        let confined = Caller { organiser: Some(organiser.as_str().into()), ..caller.clone() };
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
    async fn whole_customer(&self, caller: &Caller, id: u128) -> Answer<Loaded> {
        let loaded = self.load_customer(caller, id, CONTACTS_MAX).await?;
        loaded.outcome.map_err(unavailable)?;
        if loaded.has_more {
            return Err(Problem::rejected(Rejection::TooMuchToKeep { max: CONTACTS_MAX }).into());
        }
        Ok(loaded)
    }
}
