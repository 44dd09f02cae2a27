//! Optional payment details: a provider's refusal, or the terms of a *slow* payment (a bank transfer or direct debit).
//!
//! A slow payment is `Stage::Awaiting` like any other. Its hold just has a much later deadline.

use std::sync::Arc;

use sha2::{Digest as _, Sha256};

use super::{Payment, Payments, Stage};
use crate::ids::OrderId;
use crate::payment_reference::PaymentReference;
use crate::price::sum;

/// A bank debit, or the statement that shows a transfer, can take this long and still buy the seats of an expired hold.
pub const LATE_PAYMENT_MS: u64 = 14 * DAY_MS;
const DAY_MS: u64 = 86_400_000;
/// No time zone is further ahead of UTC.
const ZONE_AHEAD_MS: u64 = 14 * 3_600_000;

/// Times are Unix milliseconds, by the replicated log's clock.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PaymentDetails {
    /// The provider's latest reason for not taking the money, with its request ID.
    pub refusal: String,
    /// A bank transfer that is recorded after its hold has expired counts if the bank booked it in time.
    pub counts_booking_day: bool,
    /// The gift cards that pay the rest of a bank transfer's hold, with their amounts.
    pub gift_cards: Vec<(u128, i64)>,
    /// The charge with the instalments that were booked in time, once they are owed back.
    pub owed_instalments: Option<PaymentReference>,
    /// The money is on its way.
    pub is_pending: bool,
    /// A pending payment keeps the seats until this time. 0 if the organiser does not wait for slow payments.
    pub keep_until_ms: u64,
    pub wait: WaitStage,
    pub transfer: Option<BankTransfer>,
}

/// The progress of the wait for a slow payment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum WaitStage {
    #[default]
    NotStarted,
    /// Lasts until the buyer has been notified of the outcome.
    Running {
        remind_at_ms: Option<u64>,
    },
    Ended {
        at_ms: u64,
    },
}

/// The payment instructions that a buyer was given, and the transfers received so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BankTransfer {
    pub account: Arc<BankAccount>,
    /// An ISO 11649 creditor reference, without spaces.
    pub reference: String,
    /// The buyer's deadline.
    pub due_ms: u64,
    /// Each line of a bank statement in the order's currency, with its amount.
    pub bookings: Vec<(PaymentReference, i64)>,
}

stored!(PaymentDetails: refusal [530: 1 counts_booking_day, 2 gift_cards, 3 owed_instalments] is_pending keep_until_ms wait transfer);
stored!(WaitStage: 1 NotStarted, 2 Running { remind_at_ms }, 3 Ended { at_ms });
stored!(BankTransfer: account reference due_ms bookings);

/// Returns the ISO 7064 remainder of an IBAN or a creditor reference, which is 1 if its check digits are right.
pub fn mod_97(text: &str) -> Option<u32> {
    // Move the first four characters to the end, and read the result as one decimal number. Letters stand for 10 to 35,
    // so they take two digits.
    let (front, rest) = text.split_at_checked(4)?;
    let mut characters = rest.chars().chain(front.chars());
    characters.try_fold(0_u32, |remainder, character| {
        let value = character.to_digit(36)?;
        let shifted = remainder.wrapping_mul(if value < 10 { 10 } else { 100 });
        Some(shifted.wrapping_add(value) % 97)
    })
}

impl BankTransfer {
    /// Derives a reference of 54 bits. The seed makes it differ between events that share an account.
    pub fn new_reference(seed: u64, order: OrderId, at_ms: u64) -> String {
        /// None of these looks like another in handwriting.
        const ALPHABET: &[u8; 23] = b"34679ACDEFHJKMNPRTUVWXY";
        let hash = Sha256::new_with_prefix(seed.to_le_bytes())
            .chain_update(order.0.to_le_bytes())
            .chain_update(at_ms.to_le_bytes())
            .finalize();
        let character = |byte: &u8| Some(char::from(*ALPHABET.get(usize::from(*byte % 23))?));
        let body: String = hash.iter().take(12).filter_map(character).collect();
        // Check digits of 98 less the remainder with "00" make the final remainder 1.
        let check = 98_u32.wrapping_sub(mod_97(&format!("RF00{body}")).unwrap_or(0));
        format!("RF{check:02}{body}")
    }
}

impl Payment {
    /// The provider name under which buyers pay into the organiser's bank account. No configured name has an underscore.
    pub const BANK_TRANSFER: &'static str = "bank_transfer";

    /// Returns whether the provider may offer methods that take days. This never changes during a payment.
    pub fn allows_slow(&self) -> bool {
        self.keep_until_ms() > 0
    }

    /// Returns whether money is on its way, even if no seats wait for it.
    pub fn is_pending(&self) -> bool {
        self.is_open && self.details.as_ref().is_some_and(|it| it.is_pending)
    }

    /// Returns whether seats are being held for a slow payment.
    #[inline]
    pub fn is_processing(&self) -> bool {
        self.stage == Stage::Awaiting && self.was_processing()
    }

    pub fn was_processing(&self) -> bool {
        self.wait() != WaitStage::NotStarted
    }

    /// Returns whether the hold of a bank transfer has expired, but a statement may still show that it was paid in time.
    pub fn awaits_statement(&self, now_ms: u64) -> bool {
        self.lapsed.is_some()
            && self.counts_booking_day()
            && now_ms < self.keep_until_ms().saturating_add(LATE_PAYMENT_MS)
    }

    /// Returns whether a statement is awaited, and the bookings so far are less than the price.
    pub fn awaits_instalment(&self, now_ms: u64) -> bool {
        let bookings = self.transfer().into_iter().flat_map(|it| &it.bookings);
        self.awaits_statement(now_ms) && sum(bookings.map(|(_, amount)| *amount)) < self.money.amount
    }

    /// Returns whether a day, counted from 1970, had begun in any time zone while the seats were kept.
    pub fn is_in_time(&self, booked_on: u32) -> bool {
        u64::from(booked_on).saturating_mul(DAY_MS) <= self.keep_until_ms().saturating_add(ZONE_AHEAD_MS)
    }

    pub fn counts_booking_day(&self) -> bool {
        self.details.as_ref().is_some_and(|it| it.counts_booking_day)
    }

    /// Returns the provider's reason for refusing the payment, or an empty text.
    pub fn refusal(&self) -> &str {
        self.details.as_ref().map_or("", |it| &it.refusal)
    }

    #[inline]
    pub fn transfer(&self) -> Option<&BankTransfer> {
        self.details.as_ref()?.transfer.as_ref()
    }

    /// Returns the money that has arrived in the order's currency, less completed and owed refunds.
    pub fn received(&self) -> i64 {
        let own = self.charges.iter().filter(|it| it.money.currency == self.money.currency);
        sum(own.map(|it| {
            let refunds = sum([it.owed(), it.refunded()]);
            it.money.amount.saturating_sub(refunds)
        }))
    }

    /// Returns the deadline that is shown to the buyer of a slow payment.
    pub fn slow_deadline_ms(&self) -> u64 {
        self.transfer().map_or(self.keep_until_ms(), |it| it.due_ms)
    }

    pub fn keep_until_ms(&self) -> u64 {
        self.details.as_ref().map_or(0, |it| it.keep_until_ms)
    }

    pub fn wait(&self) -> WaitStage {
        self.details.as_ref().map_or(WaitStage::NotStarted, |it| it.wait)
    }

    /// Returns when a running wait needs `SweepOrders` next.
    pub(super) fn sweep_at_ms(&self) -> Option<u64> {
        // While money is awaited, only the reminder is due. Once there is an outcome, the buyer is notified at once.
        match (self.wait(), self.stage) {
            (WaitStage::Running { remind_at_ms }, Stage::Awaiting) => remind_at_ms.or(Some(u64::MAX)),
            (WaitStage::Running { .. }, _) => Some(0),
            _ => None,
        }
    }

    pub(super) fn has_valid_details(&self) -> bool {
        let is_left_open = self.is_open && self.stage != Stage::Awaiting;
        // Only a payment that may be slow can have started a wait.
        let is_wait_valid = self.allows_slow() || !self.was_processing();
        // A bank transfer always has a wait, and is open only while it is awaited.
        is_wait_valid && (self.transfer().is_none() || self.was_processing() && !is_left_open)
    }
}

impl Payments {
    /// Returns the slow payments that are still awaited.
    pub fn in_transit(&self) -> impl Iterator<Item = &Payment> {
        self.slow.iter().filter_map(|(_, order)| self.get(*order)).filter(|payment| payment.is_processing())
    }

    /// Returns a slow payment that needs `SweepOrders` at this time.
    pub fn slow_due(&self, now_ms: u64) -> Option<&Payment> {
        let (_, order) = self.slow.first().filter(|(at_ms, _)| *at_ms <= now_ms)?;
        self.get(*order)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BankAccount {
    pub holder: String,
    /// Without spaces. In countries without IBANs, the account number.
    pub iban: String,
    pub bic: String,
    pub bank_name: String,
}

stored!(BankAccount: holder iban bic bank_name);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_digits_follow_the_standards() {
        assert_eq!(mod_97("RF18539007547034"), Some(1));
        assert_eq!(mod_97("GB82WEST12345698765432"), Some(1));
        assert_ne!(mod_97("GB82WEST12345698765423"), Some(1));
        for order in (0..200).map(OrderId) {
            let reference = BankTransfer::new_reference(1, order, 0);
            assert_eq!((reference.len(), mod_97(&reference)), (16, Some(1)));
            assert_ne!(reference, BankTransfer::new_reference(2, order, 0));
        }
    }
}
