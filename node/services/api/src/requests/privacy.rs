//! Requests about personal data. A person is always identified in the body, because proxies log paths and queries.
//!
//! Data is stored for one of three purposes: `contact`, `admission` or `reminder`. Each has a *term*: the organiser's
//! statement and a retention period. An *entry* is the data that one request supplied.

use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_domain::orders::vault::{KEEP_DAYS_MAX, Terms};
use onsale_map::Indexes;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{id, require_text, validate_text};
use crate::privacy::{Criterion, Field, receipt};
use crate::problem::{Problem, invalid};

/// Changes to an event's personal data settings. Omitted fields are unchanged.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ChangePrivacy {
    /// Requires an identity document number for each attendee, which gates then ask for.
    pub real_names: Option<bool>,
    #[serde(skip_serializing_if = "ChangeTerm::is_empty")]
    pub contact: ChangeTerm,
    #[serde(skip_serializing_if = "ChangeTerm::is_empty")]
    pub admission: ChangeTerm,
    #[serde(skip_serializing_if = "ChangeTerm::is_empty")]
    pub reminder: ChangeTerm,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ChangeTerm {
    /// The purpose in the organiser's words.
    pub statement: Option<String>,
    #[schemars(range(max = 4000))]
    pub keep_days: Option<u16>,
}

/// A person, identified by exactly one of subject, email, phone, document, entry, order and name.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(transform = super::also_named("email", "mail"))]
pub struct SubjectQuery {
    /// Only data from this partner. 0 means in-house sales. Required with `subject`.
    pub partner_id: Option<u32>,
    /// The partner's customer number for the person.
    pub subject: Option<String>,
    /// Also accepted as `mail`, as in responses.
    #[serde(alias = "mail")]
    pub email: Option<String>,
    pub phone: Option<String>,
    pub document: Option<String>,
    /// The ID of one entry.
    pub entry: Option<String>,
    /// The buyer of this order. It covers the whole purchase, also if the buyer gave only a name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order: Option<SubjectOrder>,
    /// Allowed only in searches, because several people can share a name.
    pub name: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SubjectOrder {
    pub event_id: u64,
    pub order_id: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ErasureQuery {
    /// The receipt of one erasure. The default is all erasures so far.
    pub receipt: Option<String>,
}

impl ChangeTerm {
    fn is_empty(&self) -> bool {
        self.statement.is_none() && self.keep_days.is_none()
    }
}

impl ChangePrivacy {
    pub fn apply_to(self, mut terms: Terms) -> Result<Terms, Problem> {
        terms.real_names = self.real_names.unwrap_or(terms.real_names);
        for (change, term) in [
            (self.contact, &mut terms.contact),
            (self.admission, &mut terms.admission),
            (self.reminder, &mut terms.reminder),
        ] {
            term.keep_days = change.keep_days.unwrap_or(term.keep_days);
            if term.keep_days > KEEP_DAYS_MAX {
                return invalid(format!("keep_days: must be {KEEP_DAYS_MAX} or fewer"));
            }
            if let Some(statement) = change.statement {
                validate_text("statement", &statement)?;
                term.statement = statement.trim().into();
            }
        }
        Ok(terms)
    }
}

impl SubjectQuery {
    pub fn partner(&self) -> Option<PartnerId> {
        self.partner_id.map(PartnerId)
    }

    pub fn criterion(&self) -> Result<Criterion, Problem> {
        let criteria = [
            ("subject", &self.subject, self.partner().map(Field::Subject)),
            ("email", &self.email, Some(Field::Mail)),
            ("phone", &self.phone, Some(Field::PhoneTail)),
            ("document", &self.document, Some(Field::Document)),
            ("name", &self.name, Some(Field::Name)),
        ];
        let present = criteria.into_iter().filter_map(|(name, value, field)| Some((name, value.as_ref()?, field)));
        match (&present.collect::<Vec<_>>()[..], &self.entry, &self.order) {
            ([], None, Some(order)) => {
                Ok(Criterion::Order(SaleId(order.event_id), OrderId(id("order_id", &order.order_id)?)))
            }
            ([], Some(entry), None) => {
                Criterion::entry(entry).ok_or_else(|| Problem::bad_request("entry: must be an entry ID, such as 12.3"))
            }
            ([(name, value, Some(field))], None, None) => {
                require_text(name, value).map(|()| Criterion::Text(*field, (*value).clone()))
            }
            ([_], None, None) => {
                invalid("subject: requires partner_id, because each partner has its own customer numbers")
            }
            _ => invalid("specify exactly one of subject, email, phone, document, entry, order and name"),
        }
    }

    pub fn must_be_one_person(&self) -> Result<(), Problem> {
        match self.name {
            Some(_) => invalid("name: several people can share a name: search by name first, then specify an entry"),
            None => Ok(()),
        }
    }
}

impl ErasureQuery {
    /// Parses the receipt into the log index at which each Raft group applied the erasure.
    pub fn indexes(&self) -> Result<Option<Indexes>, Problem> {
        match self.receipt.as_deref().map(receipt::read) {
            Some(None) => invalid("receipt: is not a valid erasure receipt"),
            indexes => Ok(indexes.flatten()),
        }
    }
}
