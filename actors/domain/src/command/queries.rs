//! The table of an event's queries, which any node can send to its leader.

use onsale_core::stored::Stored;

use crate::administration::policy_query::GetPolicy;
use crate::box_office::QuoteRefund;
use crate::event::queries::EventQuery;
use crate::exchanges::between_events::queries::{GetCost, GetOldTickets, GetProgress, QuoteTradeIn};
use crate::money::gift_cards::SellsGiftCards;
use crate::money::ledger::account_query::GetPaymentAccounts;
use crate::money::ledger::fee_query::GetFee;
use crate::money::referrals::GetReferralCodes;
use crate::money::referrals::report::SumReferrals;
use crate::packages::seasons::queries::{FindUnavailable, GetOverview, GetPart, GetRenewal, ListHolders};
use crate::reconciliation::bank::GetTransfers;
use crate::reconciliation::payment_records::GetPaymentRecords;
use crate::sale::Sale;

impl Sale {
    /// Runs an encoded query of an event or an organiser. Returns `None` if it is unknown or malformed.
    pub fn answer(&self, number: u32, query: &[u8], now_ms: u64) -> Option<Vec<u8>> {
        match number {
            GetOldTickets::NUMBER => self.answer_as::<GetOldTickets>(query, now_ms),
            GetOverview::NUMBER => self.answer_as::<GetOverview>(query, now_ms),
            GetPart::NUMBER => self.answer_as::<GetPart>(query, now_ms),
            ListHolders::NUMBER => self.answer_as::<ListHolders>(query, now_ms),
            FindUnavailable::NUMBER => self.answer_as::<FindUnavailable>(query, now_ms),
            GetRenewal::NUMBER => self.answer_as::<GetRenewal>(query, now_ms),
            QuoteRefund::NUMBER => self.answer_as::<QuoteRefund>(query, now_ms),
            GetTransfers::NUMBER => self.answer_as::<GetTransfers>(query, now_ms),
            SellsGiftCards::NUMBER => self.answer_as::<SellsGiftCards>(query, now_ms),
            GetFee::NUMBER => self.answer_as::<GetFee>(query, now_ms),
            GetPaymentAccounts::NUMBER => self.answer_as::<GetPaymentAccounts>(query, now_ms),
            GetPaymentRecords::NUMBER => self.answer_as::<GetPaymentRecords>(query, now_ms),
            GetPolicy::NUMBER => self.answer_as::<GetPolicy>(query, now_ms),
            GetReferralCodes::NUMBER => self.answer_as::<GetReferralCodes>(query, now_ms),
            SumReferrals::NUMBER => self.answer_as::<SumReferrals>(query, now_ms),
            GetCost::NUMBER => self.answer_as::<GetCost>(query, now_ms),
            QuoteTradeIn::NUMBER => self.answer_as::<QuoteTradeIn>(query, now_ms),
            GetProgress::NUMBER => self.answer_as::<GetProgress>(query, now_ms),
            _ => self.organiser()?.answer(number, query, &self.vault),
        }
    }

    fn answer_as<Q: EventQuery>(&self, query: &[u8], now_ms: u64) -> Option<Vec<u8>> {
        let result = Q::from_bytes(query)?.run(self, now_ms);
        let rejection = result.as_ref().err().copied();
        Some((result.ok(), rejection).to_bytes())
    }
}
