//! `onsale ctl customers`: finds, merges, corrects, exports and erases an organiser's customers.

use clap::{Args, Subcommand};
use onsale_units::url::percent_encode;
use serde_json::{Value, json};

use crate::Output;
use crate::client::Client;
use crate::privacy::{render_entries, render_erased};
use crate::reports::report;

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

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    let path = |it: &Customer| format!("/v1/customers/{}", percent_encode(&it.customer_id));
    let post =
        |it: &Customer, action: &str, body: Value| client.post::<Value>(&format!("{}/{action}", path(it)), &body);
    let shown = match verb {
        Verb::List { search, organiser, tag, page } => {
            let given = [("q", search), ("organiser", organiser), ("tag", tag), ("page", page)].into_iter();
            let query =
                Vec::from_iter(given.filter_map(|(name, value)| Some(format!("{name}={}", percent_encode(&value?)))));
            let list = client.get(&format!("/v1/customers?{}", query.join("&")))?;
            let columns = "customer_id name email phone organiser";
            return Ok(report(list, "total next_page has_more is_complete", &[("customers", columns)]));
        }
        Verb::Export(customer) => return post(&customer, "export", json!({})).map(render_entries),
        Verb::Erase(customer) => return render_erased(post(&customer, "erase", json!({}))?),
        Verb::CorrectEmail { customer, email, keep_codes } => {
            let corrected = post(&customer, "correct-email", json!({ "email": email, "keep_codes": keep_codes }))?;
            return Ok(report(corrected, "customer_id unchanged", &[]));
        }
        Verb::Show(customer) => customer,
        Verb::Merge { customer, duplicate } => {
            post(&customer, "merge", json!({ "duplicate_id": duplicate }))?;
            customer
        }
        Verb::Tag { customer, add, remove } => {
            post(&customer, "tags", json!({ "add": add, "remove": remove }))?;
            let mut details: Value = client.get(&path(&customer))?;
            return Ok(report(details["marketing"].take(), "", &[("tags", "name by_staff by_rule")]));
        }
        Verb::Unsubscribe(customer) => {
            return Ok(report(post(&customer, "unsubscribe", json!({}))?, "log_index", &[]));
        }
        Verb::Separate(customer) => {
            post(&customer, "separate", json!({}))?;
            customer
        }
    };
    let lines = "customer_id organiser name email phone merged has_more is_complete";
    let columns = "at kind event_id event order_id tickets total currency";
    Ok(report(client.get(&path(&shown))?, lines, &[("history", columns)]))
}
