//! `onsale ctl customers`: finds, merges, corrects, exports and erases an organiser's customers.

use clap::{Args, Subcommand};
use onsale_api::customers::{CorrectCustomer, CustomerQuery, MergeCustomer};
use onsale_api::marketing::AssignTags;
use onsale_api::operation::Id;

use crate::client::{Client, parameter};
use crate::privacy::{render_entries, render_erased};
use crate::reports::report;
use crate::{Output, api};

#[derive(Subcommand, Debug)]
pub enum Verb {
    /// Find customers, or list the newest.
    List {
        /// An email address, words of a name, a phone number, or a partner's subject.
        search: Option<String>,
        /// Only this organiser's customers.
        #[arg(long)]
        organiser: Option<String>,
        /// Only the customers with this tag.
        #[arg(long)]
        tag: Option<String>,
        /// The `next_page` of the previous list.
        #[arg(long)]
        page: Option<String>,
    },
    /// Show a customer with their history.
    Show(Customer),
    /// Merge a duplicate into a customer, whose address then reaches the tickets of both.
    Merge {
        #[command(flatten)]
        customer: Customer,
        /// The duplicate's customer ID.
        #[arg(long)]
        duplicate: String,
    },
    /// Undo all merges into a customer.
    Separate(Customer),
    /// Move all of a customer's purchases to another email address.
    CorrectEmail {
        #[command(flatten)]
        customer: Customer,
        /// The correct address.
        email: String,
        /// Keep the tickets' codes, because the old address is the customer's too.
        #[arg(long)]
        keep_codes: bool,
    },
    /// Add tags to a customer, or remove them.
    Tag {
        #[command(flatten)]
        customer: Customer,
        /// A tag to add. A new name creates one.
        #[arg(long)]
        add: Vec<String>,
        /// A tag to remove.
        #[arg(long)]
        remove: Vec<String>,
    },
    /// Record that a customer has withdrawn their consent to marketing.
    Unsubscribe(Customer),
    /// Print a customer's personal data, unmasked.
    Export(Customer),
    /// Erase a customer's personal data. Orders and tickets remain valid.
    Erase(Customer),
}

#[derive(Args, Debug)]
pub struct Customer {
    /// Customer ID, from `customers list`.
    customer_id: String,
}

impl Customer {
    fn id(&self) -> anyhow::Result<Id> {
        parameter("customer_id", &self.customer_id)
    }
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    // The verbs that do not return early end by showing the customer.
    let customer = match verb {
        Verb::List { search, organiser, tag, page } => {
            let query = CustomerQuery { q: search.unwrap_or_default(), organiser, tag, page, ..Default::default() };
            let list = client.json(&api::SearchCustomers { query })?;
            let columns = "customer_id name email phone organiser";
            return Ok(report(list, "total next_page has_more is_complete", &[("customers", columns)]));
        }
        Verb::Export(customer) => {
            return client.json(&api::ExportCustomer { customer_id: customer.id()? }).map(render_entries);
        }
        Verb::Erase(customer) => {
            return render_erased(client.json(&api::EraseCustomer { customer_id: customer.id()? })?);
        }
        Verb::CorrectEmail { customer, email, keep_codes } => {
            let corrected = client.json(&api::CorrectCustomerEmail {
                customer_id: customer.id()?,
                body: CorrectCustomer { email, keep_codes },
            })?;
            return Ok(report(corrected, "customer_id unchanged", &[]));
        }
        Verb::Show(customer) => customer,
        Verb::Merge { customer, duplicate } => {
            client.execute(&api::MergeCustomers {
                customer_id: customer.id()?,
                body: MergeCustomer { duplicate_id: duplicate },
            })?;
            customer
        }
        Verb::Tag { customer, add, remove } => {
            client
                .execute(&api::AssignCustomerTags { customer_id: customer.id()?, body: AssignTags { add, remove } })?;
            let mut details = client.json(&api::GetCustomer { customer_id: customer.id()? })?;
            return Ok(report(details["marketing"].take(), "", &[("tags", "name by_staff by_rule")]));
        }
        Verb::Unsubscribe(customer) => {
            let applied = client.json(&api::UnsubscribeCustomer { customer_id: customer.id()? })?;
            return Ok(report(applied, "log_index", &[]));
        }
        Verb::Separate(customer) => {
            client.execute(&api::SeparateCustomer { customer_id: customer.id()? })?;
            customer
        }
    };
    let lines = "customer_id organiser name email phone merged has_more is_complete";
    let columns = "at kind event_id event order_id tickets total currency";
    Ok(report(client.json(&api::GetCustomer { customer_id: customer.id()? })?, lines, &[("history", columns)]))
}
