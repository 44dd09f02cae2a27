//! Reads how buyers may pay: slow methods, bank transfers, and the text on their card statement.

use std::sync::Arc;

use onsale_core::orders::payments::BankAccount;
use onsale_domain::event::policy::{BankTransferPolicy, SLOW_PAYMENT_MAX_MS};
use onsale_units::{Message, message};

use super::Parser;
use crate::fields::{Fields, Value};

type Checked = Result<String, Message>;

impl Parser<'_> {
    pub(super) fn slow_payments(&mut self, fields: &mut Fields<'_, '_>) -> Option<u64> {
        self.payment_period(fields, "keep_seats")
    }

    pub(super) fn bank_transfer(&mut self, fields: &mut Fields<'_, '_>) -> Option<BankTransferPolicy> {
        let holder = fields.require("account_holder", &mut self.reader);
        let number = fields.require("iban", &mut self.reader);
        let account = BankAccount {
            holder: self.validated_text(holder, name),
            iban: self.validated_text(number, iban),
            bic: self.validated_text(fields.get("bic"), bic),
            bank_name: self.validated_text(fields.get("bank_name"), name),
        };
        let (reminder, grace) = (fields.get("remind_before"), fields.get("grace"));
        let (remind_before_ms, grace_ms) = (self.duration(reminder), self.duration(grace));
        let within_ms = self.payment_period(fields, "pay_within")?;
        let terms = BankTransferPolicy {
            account: Arc::new(account),
            remind_before_ms,
            grace_ms: if grace.is_some() {
                grace_ms
            } else {
                self.cx.defaults.transfer_grace_ms.min(within_ms).min(SLOW_PAYMENT_MAX_MS - within_ms)
            },
            within_ms,
        };
        if let Some(value) = reminder.filter(|_| terms.remind_before_ms >= terms.within_ms) {
            self.error(value.span(), message!("payments.reminder"));
        }
        if let Some(value) = grace.filter(|_| terms.keep_ms() > SLOW_PAYMENT_MAX_MS) {
            self.error(value.span(), message!("payments.grace"));
        }
        Some(terms)
    }

    /// Reads the text for card statements, whose length and characters the card networks restrict.
    pub(super) fn descriptor(&mut self, value: Option<&Value<'_>>) -> String {
        self.validated_text(value, |text| {
            let is_allowed = |it: char| it.is_ascii() && !"<>\\'\"*".contains(it);
            let is_valid = text.len() <= 22 && text.chars().all(is_allowed) && text.contains(char::is_alphabetic);
            is_valid.then_some(text).ok_or_else(|| message!("payments.descriptor"))
        })
    }

    /// Reads the required time that a buyer gets to pay.
    fn payment_period(&mut self, fields: &mut Fields<'_, '_>, key: &'static str) -> Option<u64> {
        let value = fields.require(key, &mut self.reader)?;
        let errors_before = self.reader.error_count();
        let wait_ms = self.duration(Some(value));
        let is_valid = (1..=SLOW_PAYMENT_MAX_MS).contains(&wait_ms);
        // Do not report a second error if the duration could not even be parsed.
        if !is_valid && errors_before == self.reader.error_count() {
            self.error(value.span(), message!("payments.wait", key));
        }
        is_valid.then_some(wait_ms)
    }

    fn validated_text(&mut self, value: Option<&Value<'_>>, check: fn(String) -> Checked) -> String {
        let text = value
            .and_then(|value| check(self.reader.text(value)?).map_err(|reason| self.error(value.span(), reason)).ok());
        text.unwrap_or_default()
    }
}

fn name(text: String) -> Checked {
    let fits = text.chars().count() <= 70;
    fits.then_some(text).ok_or_else(|| message!("payments.name"))
}

fn compact(text: &str) -> String {
    text.replace(|it: char| it.is_whitespace() || it == '-', "").to_ascii_uppercase()
}

/// Validates an IBAN, or an account number of digits alone for countries without IBANs.
fn iban(text: String) -> Checked {
    let text = compact(&text);
    let text = text.trim_start_matches("IBAN").trim_start_matches(':');
    let is_valid = if text.bytes().all(|it| it.is_ascii_digit()) {
        (6..=34).contains(&text.len())
    } else {
        (15..=34).contains(&text.len())
            && text.bytes().take(2).all(|it| it.is_ascii_alphabetic())
            && onsale_core::orders::mod_97(text) == Some(1)
    };
    is_valid.then(|| text.to_owned()).ok_or_else(|| message!("payments.iban"))
}

fn bic(text: String) -> Checked {
    let text = compact(&text);
    let is_valid = matches!(text.len(), 8 | 11) && text.bytes().all(|it| it.is_ascii_alphanumeric());
    is_valid.then_some(text).ok_or_else(|| message!("payments.bic"))
}
