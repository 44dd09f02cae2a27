//! JSON types for an organiser's customers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;
use crate::reports::Format;
use crate::table::RowPage;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CustomerQuery {
    /// An email address, whole words of a name or an address, a phone number, or a partner's subject.
    #[serde(default)]
    pub q: String,
    /// Defaults to all that the key may see.
    pub organiser: Option<String>,
    /// The event of `order_id`.
    pub event: Option<u64>,
    /// Finds the customer of this order.
    pub order_id: Option<String>,
    /// Lists only the customers with the tag of this name. It cannot be combined with a search.
    pub tag: Option<String>,
    /// Lists only the customers who consent to marketing. It cannot be combined with a search.
    #[serde(default)]
    pub subscribed: bool,
    /// The `next_page` of the previous response.
    pub page: Option<String>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MergeCustomer {
    /// The customer who becomes part of this one.
    pub duplicate_id: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CorrectCustomer {
    /// The address to which all of the customer's purchases move.
    pub email: String,
    /// Keeps the tickets' codes. Set it only if the old addresses are the customer's too.
    #[serde(default)]
    pub keep_codes: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReturningBuyersQuery {
    /// The export format. If omitted, the response is JSON.
    pub format: Option<Format>,
    /// Adds the columns `name`, `email`, `phone` and `customer_id`. Needs the permission `personal:read`.
    #[serde(default)]
    pub names: bool,
    /// The `next_page` of the previous response.
    pub page: Option<String>,
    /// Rows per page, from 1 to 5,000. Defaults to 5,000.
    pub page_size: Option<usize>,
}

impl ReturningBuyersQuery {
    pub fn rows(&self) -> Result<RowPage, Problem> {
        RowPage::new(self.format, self.page.as_deref(), self.page_size)
    }
}

#[derive(Serialize, JsonSchema)]
pub struct CustomerList {
    /// The newest come first.
    pub customers: Vec<CustomerSummary>,
    /// The number of customers on all pages. Null for a search, and for a key that may be confined to its own orders.
    pub total: Option<u32>,
    /// Continues a list without a search. A short page is not necessarily the last.
    pub next_page: Option<String>,
    /// Whether a search may have more matches. Add words to narrow it.
    pub has_more: bool,
    /// False if an event did not answer, or stored orders are still being given their customers.
    pub is_complete: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct CustomerSummary {
    pub customer_id: String,
    pub organiser: String,
    pub name: String,
    pub email: String,
    pub phone: String,
    /// A partner's ID for a customer who has neither an email address nor a phone number.
    pub subject: String,
    /// The email addresses, phone numbers or subjects of merged duplicates.
    pub merged: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct CustomerDetails {
    #[serde(flatten)]
    pub customer: CustomerSummary,
    /// The newest comes first.
    pub history: Vec<CustomerItem>,
    pub memberships: Vec<crate::members::MemberCard>,
    /// Null for a key that may be confined to its own orders, and while the organiser's group has no leader.
    pub marketing: Option<crate::marketing::CustomerMarketing>,
    /// Whether older items are left out, because an address has more than 1,000.
    pub has_more: bool,
    /// False if an event did not answer, or stored orders are still being given their customers.
    pub is_complete: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct CustomerItem {
    /// `order`, `cancelled_order` (also refunded or exchanged), `awaited_payment`, `reservation`, `basket`, `gift`,
    /// `waiting_list`, `queue` or `reminder`.
    pub kind: &'static str,
    pub at: String,
    pub event_id: u64,
    pub event: String,
    /// The event's start, with the venue's UTC offset.
    pub starts_at: Option<String>,
    pub test_mode: bool,
    pub order_id: Option<String>,
    pub partner_id: u32,
    /// The email address, phone number or subject that was given for it.
    pub address: String,
    /// Whether the address's owner has reported the order as somebody else's.
    pub is_disowned: bool,
    pub tickets: u32,
    /// The price of the remaining tickets, such as "12.50".
    pub total: Option<String>,
    pub currency: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct CorrectedCustomer {
    /// The customer who has the address now. If it had one already, the older ID stays.
    pub customer_id: String,
    /// The number of disowned orders, gifts, reservations, baskets and places in lists that keep their address.
    pub unchanged: u32,
}
