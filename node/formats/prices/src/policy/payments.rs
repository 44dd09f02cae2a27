//! Reads how buyers may pay: slow methods, bank transfers, and the text on their card statement.

use std::sync::Arc;

use domain::policy::{BankAccount, BankTransferPolicy, SLOW_PAYMENT_MAX_MS};
use units::message;

use super::Reading;
use crate::fields::{Fields, Value};

type Checked = Result<String, &'static str>;

impl Reading<'_> {
    pub(super) fn slow_payments(&mut self, fields: &mut Fields<'_, '_>) -> Option<u64> {
        self.wait(fields, "keep_seats")
    }

    pub(super) fn bank_transfer(
        &mut self,
        fields: &mut Fields<'_, '_>,
    ) -> Option<BankTransferPolicy> {
        let holder = fields.need("account_holder", &mut self.reader);
        let number = fields.need("iban", &mut self.reader);
        let account = BankAccount {
            holder: self.checked(holder, name),
            iban: self.checked(number, iban),
            bic: self.checked(fields.get("bic"), bic),
            bank_name: self.checked(fields.get("bank_name"), name),
        };
        let (reminder, grace) = (fields.get("remind_before"), fields.get("grace"));
        let terms = BankTransferPolicy {
            account: Arc::new(account),
            remind_before_ms: self.span(reminder),
            grace_ms: self.span(grace),
            within_ms: self.wait(fields, "pay_within")?,
        };
        if let Some(value) = reminder.filter(|_| terms.remind_before_ms >= terms.within_ms) {
            self.reader
                .fault(value.span(), message!("payments.reminder"));
        }
        if let Some(value) = grace.filter(|_| terms.keep_ms() > SLOW_PAYMENT_MAX_MS) {
            self.reader.fault(value.span(), message!("payments.grace"));
        }
        Some(terms)
    }

    pub(super) fn descriptor(&mut self, value: Option<&Value<'_>>) -> String {
        self.checked(value, |text| {
            let is_allowed = |it: char| it.is_ascii() && !"<>\\'\"*".contains(it);
            let is_valid = text.len() <= 22
                && text.chars().all(is_allowed)
                && text.contains(char::is_alphabetic);
            is_valid
                .then_some(text)
                .ok_or(message!("payments.descriptor"))
        })
    }

    fn wait(&mut self, fields: &mut Fields<'_, '_>, key: &'static str) -> Option<u64> {
        let value = fields.need(key, &mut self.reader)?;
        let faults = self.reader.fault_count();
        let wait_ms = self.span(Some(value));
        let is_valid = (1..=SLOW_PAYMENT_MAX_MS).contains(&wait_ms);
        if !is_valid && faults == self.reader.fault_count() {
            self.reader
                .fault(value.span(), message!("payments.wait", key));
        }
        is_valid.then_some(wait_ms)
    }

    fn checked(&mut self, value: Option<&Value<'_>>, check: fn(String) -> Checked) -> String {
        let read = value.and_then(|value| {
            let checked = check(self.reader.text(value)?);
            checked
                .map_err(|why| self.reader.fault(value.span(), why))
                .ok()
        });
        read.unwrap_or_default()
    }
}

fn name(text: String) -> Checked {
    let fits = text.chars().count() <= 70;
    fits.then_some(text).ok_or(message!("payments.name"))
}

fn compact(text: &str) -> String {
    text.replace(|it: char| it.is_whitespace() || it == '-', "")
        .to_ascii_uppercase()
}

/// Also accepts digits alone, for countries without IBANs.
fn iban(text: String) -> Checked {
    let text = compact(&text);
    let text = text.trim_start_matches("IBAN").trim_start_matches(':');
    let is_valid = if text.bytes().all(|it| it.is_ascii_digit()) {
        (6..=34).contains(&text.len())
    } else {
        (15..=34).contains(&text.len())
            && text.bytes().take(2).all(|it| it.is_ascii_alphabetic())
            && domain::mod_97(text) == Some(1)
    };
    is_valid
        .then(|| text.to_owned())
        .ok_or(message!("payments.iban"))
}

fn bic(text: String) -> Checked {
    let text = compact(&text);
    let is_valid =
        matches!(text.len(), 8 | 11) && text.bytes().all(|it| it.is_ascii_alphanumeric());
    is_valid.then_some(text).ok_or(message!("payments.bic"))
}
