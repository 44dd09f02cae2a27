//! Writes the messages about a slow payment: a bank transfer or a pending debit, which has no order yet.

use onsale_core::ids::OrderId;
use onsale_core::orders::Money;
use onsale_core::orders::payments::BankAccount;
use onsale_domain::Sale;
use onsale_domain::orders::outbox::SlowPaymentStage;
use onsale_post::{EventChange, NoticeKind};

use super::Writer;

#[derive(Clone)]
pub struct SlowPayment {
    pub stage: SlowPaymentStage,
    pub order: OrderId,
    /// The amount that is still to be paid.
    pub due: Money,
    /// The deadline, or `None` if the seats are no longer held.
    pub until_ms: Option<u64>,
    /// The account and the reference.
    pub transfer: Option<(BankAccount, String)>,
    /// Set if the message announces a new date or venue.
    pub refund_until_ms: Option<u64>,
    /// The name of the text to use if the money for a basket or an exchange has arrived, but is refunded.
    pub refund_occasion: Option<&'static str>,
}

impl SlowPayment {
    pub fn new(
        sale: &Sale,
        order: OrderId,
        stage: SlowPaymentStage,
        at_ms: u64,
        held_until_ms: Option<u64>,
    ) -> SlowPayment {
        // The payment instructions are sent again after a move.
        let moved_since =
            |since_ms| sale.refund_deadline_if_moved(since_ms).filter(|_| stage == SlowPaymentStage::Started);
        let Some(payment) = sale.payment(order) else {
            // Another event of the basket has the payment.
            return SlowPayment {
                stage,
                order,
                due: Money::default(),
                until_ms: None,
                transfer: None,
                refund_until_ms: moved_since(0),
                refund_occasion: None,
            };
        };
        let (mut due, transfer) = (payment.money, payment.transfer());
        let refund_occasion = if stage != SlowPaymentStage::Failed || !payment.spans_events() {
            due.amount -= transfer.map_or(0, |_| payment.received());
            None
        } else if payment.is_for_exchange() {
            Some("exchange_failed")
        } else {
            Some("basket_failed")
        };
        SlowPayment {
            stage,
            order,
            refund_until_ms: moved_since(payment.asked_at_ms),
            refund_occasion,
            due,
            // Use the hold's expiry if the payment's own deadline no longer applies: the payment has failed, or an
            // instalment arrived in the grace period after the deadline.
            until_ms: if stage == SlowPaymentStage::Failed || payment.slow_deadline_ms() < at_ms {
                held_until_ms
            } else {
                Some(payment.slow_deadline_ms())
            },
            transfer: transfer.map(|it| (BankAccount::clone(&sale.account_to_pay(it)), it.reference.clone())),
        }
    }
}

impl Writer<'_> {
    /// Returns the sentences that announce a move to a buyer who has not paid yet.
    pub(super) fn unpaid_move_remarks(&self, payment: &SlowPayment) -> Option<Vec<String>> {
        let (until_ms, language) = (payment.refund_until_ms?, self.language);
        let mut remarks = vec![language.text("remark.already_paid").to_owned()];
        if until_ms > self.facts.at_ms {
            remarks.push(language.fill("remark.unpaid_refund", &[("time", &self.time(until_ms))]));
        }
        if let NoticeKind::Moved { to, .. } = self.moved()
            && !to.is_empty()
            && self.change() != EventChange::Other
        {
            remarks.push(language.fill("remark.moved_to", &[("to", &to)]));
        }
        Some(remarks)
    }

    pub(super) fn slow_payment(&self, payment: &SlowPayment) -> NoticeKind {
        use SlowPaymentStage::{Cancelled, Failed, Lapsed, Reminder, Started, Underpaid};
        let (occasion, payable) = match (payment.stage, &payment.transfer) {
            (Cancelled, _) if self.facts.is_section_cancelled => ("section_cancelled_unpaid", None),
            (Cancelled, _) => ("cancelled_unpaid", None),
            (_, transfer) if payment.refund_until_ms.is_some() => match self.change() {
                _ if payment.until_ms.is_none() => ("unpaid_part_update", None),
                EventChange::Date => ("unpaid_new_date", transfer.as_ref()),
                _ => ("unpaid_update", transfer.as_ref()),
            },
            (Started, Some(transfer)) => ("transfer", Some(transfer)),
            (Reminder, Some(transfer)) => ("transfer_reminder", Some(transfer)),
            (Underpaid, Some(transfer)) => ("transfer_underpaid", Some(transfer)),
            (Lapsed | Failed, Some(_)) => ("transfer_lapsed", None),
            (Started | Reminder | Underpaid, None) => ("debit", None),
            (Lapsed, None) => ("debit_lapsed", None),
            (Failed, None) if payment.until_ms.is_some() => ("debit_failed", None),
            (Failed, None) => ("debit_failed_late", None),
        };
        let amount = self.money(payment.due.amount, payment.due.currency());
        let rows = payable.into_iter().flat_map(|(account, reference)| {
            [
                ("bank.amount", amount.clone()),
                ("bank.reference", in_fours(reference)),
                ("bank.holder", account.holder.clone()),
                if account.iban.starts_with(char::is_alphabetic) {
                    ("bank.iban", in_fours(&account.iban))
                } else {
                    ("bank.number", account.iban.clone())
                },
                ("bank.bic", account.bic.clone()),
                ("bank.name", account.bank_name.clone()),
            ]
        });
        // A lapsed or cancelled transfer shows only its reference, so that a buyer with two knows which one has ended.
        let ended = payment.transfer.iter().filter(|_| payable.is_none());
        let bank_details = rows
            .chain(ended.map(|(_, reference)| ("bank.reference", in_fours(reference))))
            .filter(|(_, value)| !value.is_empty())
            .map(|(key, value)| (self.language.text(key).to_owned(), value))
            .collect();
        NoticeKind::SlowPayment {
            occasion: payment.refund_occasion.unwrap_or(occasion),
            amount,
            until: payment.until_ms.map(|at_ms| self.time(at_ms)).unwrap_or_default(),
            bank_details,
        }
    }
}

fn in_fours(text: &str) -> String {
    let characters = Vec::from_iter(text.chars());
    Vec::from_iter(characters.chunks(4).map(String::from_iter)).join(" ")
}
