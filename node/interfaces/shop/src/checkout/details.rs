//! The details that the buyer enters at checkout, and their validation errors.

use serde::{Deserialize, Serialize};

use super::typed_recipient::{self, Recipient};
use crate::billing::{Billing, form_field};
use crate::prelude::*;

/// Maximum lengths in characters. Even at four bytes per character, they fit the engine's `TEXT_BYTES_MAX`.
pub const NAME_MAX: usize = 100;
pub(crate) const DOCUMENT_MAX: usize = 40;
const TEXT_BYTES_MAX: usize = 400;
const HOLDERS_MAX: usize = 100;

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Details {
    pub name: String,
    pub email: String,
    pub address: String,
    pub provider: String,
    pub holders: Vec<Holder>,
    /// The fields above are a released format, so a basket's link appends this.
    #[serde(skip)]
    pub billing: Billing,
    /// The organiser whose box for marketing is ticked. The link appends this too.
    #[serde(skip)]
    pub opt_in: Option<String>,
    /// By the position of their gift cards. The link appends these too.
    #[serde(skip)]
    pub recipients: Vec<Recipient>,
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Holder {
    /// The holder's name. In the `Details` of a high-demand sale, it is instead an index into `Basket::registered`.
    pub name: String,
    pub document: String,
}

impl Details {
    /// Reads the fields that all parts of a basket share, and those of the part with this prefix.
    pub fn read(cx: &Context, prefix: &str) -> Details {
        // Truncate to one character over the limit: this bounds the size, but an overlong text still fails validation.
        let text = |name: &str, max: usize| cx.value(name).chars().take(max + 1).collect::<String>();
        let holder = |at| Holder {
            name: text(&format!("{prefix}holder{at}"), NAME_MAX),
            document: text(&format!("{prefix}document{at}"), DOCUMENT_MAX),
        };
        let posted = cx.fields().iter().filter_map(|(name, _)| {
            let name = name.strip_prefix(prefix)?;
            let at = name.strip_prefix("holder").or(name.strip_prefix("document"))?;
            at.parse::<usize>().ok().filter(|at| *at < HOLDERS_MAX)
        });
        let mut holders: Vec<_> = (0..=posted.max().unwrap_or(0)).map(holder).collect();
        while holders.pop_if(|it| *it == Holder::default()).is_some() {}
        Details {
            name: text("name", NAME_MAX),
            email: text("email", TEXT_BYTES_MAX),
            address: text(&format!("{prefix}address"), TEXT_BYTES_MAX),
            provider: text("provider", NAME_MAX),
            holders,
            recipients: typed_recipient::read(cx, prefix),
            opt_in: crate::consents::posted(cx).map(|it| it.organiser),
            billing: Billing::read(cx),
        }
    }

    pub fn holder(&self, at: usize) -> Holder {
        self.holders.get(at).cloned().unwrap_or_default()
    }
}

/// Messages by the name of their field. The empty name stands for the whole form.
#[derive(Default)]
pub struct FormErrors(Vec<(String, String)>);

impl FormErrors {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn get(&self, field: &str) -> Option<&str> {
        let entry = self.0.iter().find(|(name, _)| name == field);
        entry.map(|(_, message)| message.as_str())
    }

    pub fn add(&mut self, field: &str, message: &str) {
        self.0.push((field.into(), message.into()));
    }

    pub fn require(&mut self, cx: &Context, field: &str, text: &str, max: usize, missing: &str) {
        if !text.chars().any(char::is_alphanumeric) {
            self.add(field, missing);
        } else if text.chars().count() > max || text.len() > TEXT_BYTES_MAX {
            self.add(field, cx.t("checkout.too_long"));
        }
    }

    /// Puts an error next to the field that caused it. Returns it if the buyer can do nothing about it.
    /// `prefix` starts the field names of the part that failed, and `title` names it if the basket has several.
    pub(crate) fn add_error(
        &mut self,
        cx: &Context,
        error: Error,
        prefix: &str,
        title: Option<String>,
    ) -> Result<(), Error> {
        let mut field = String::new();
        if let Error::Refused(refusal) = &error {
            for path in &refusal.fields {
                match path.rsplit_once("contact.").map(|(_, name)| form_field(name)) {
                    Some("mail") => self.add("email", cx.t("checkout.email_invalid")),
                    Some("name") => self.add("name", cx.t("checkout.name_missing")),
                    Some("paper_to") => self.add(&format!("{prefix}address"), cx.t("checkout.address_missing")),
                    Some(name @ ("invoice_to" | "vat_number")) => {
                        self.add(name, cx.t(&format!("orders.invalid.{name}")));
                    }
                    _ => {}
                }
            }
            if refusal.is("UNKNOWN_CODE") && !cx.value(&format!("{prefix}code")).is_empty() {
                field = format!("{prefix}code");
            } else if refusal.is("DOCUMENT_IN_USE") {
                // `place` is the ticket's position, counted from 1. The form's fields count from 0.
                let document = format!("{prefix}document{}", refusal.number("place").unwrap_or(1) - 1);
                if cx.has(&document) {
                    field = document;
                }
            }
        }
        if self.is_empty() {
            let mut message = cx.form_error_message(error)?;
            if let Some(title) = title.filter(|_| field.is_empty()) {
                message = cx.tf("basket.about", &[("event", &title), ("text", &message)]);
            }
            self.add(&field, &message);
        }
        Ok(())
    }

    pub fn notice(&self) -> Markup {
        ui::error_notice(self.get(""))
    }
}
