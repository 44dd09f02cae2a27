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
use crate::returns::withdraw_order::QuoteWithdrawal;
use crate::sale::Sale;
use crate::tickets::passes::GetDevicePasses;

impl Sale {
    /// Runs an encoded query of an event or an organiser. Returns `None` if it is unknown or malformed.
    pub fn answer(&self, number: u32, query: &[u8], now_ms: u64) -> Option<Vec<u8>> {
        macro_rules! dispatch {
            ($($query:ident)+) => {
                match number {
                    $( $query::NUMBER => self.answer_as::<$query>(query, now_ms), )+
                    _ => self.organiser()?.answer(number, query, &self.vault),
                }
            };
        }
        dispatch! {
            GetOldTickets GetOverview GetPart ListHolders FindUnavailable GetRenewal QuoteRefund GetTransfers
            GetDevicePasses
            SellsGiftCards GetFee GetPaymentAccounts GetPaymentRecords GetPolicy GetReferralCodes SumReferrals
            GetCost QuoteTradeIn GetProgress QuoteWithdrawal
        }
    }

    fn answer_as<Q: EventQuery>(&self, query: &[u8], now_ms: u64) -> Option<Vec<u8>> {
        let result = Q::from_bytes(query)?.run(self, now_ms);
        let rejection = result.as_ref().err().copied();
        Some((result.ok(), rejection).to_bytes())
    }
}
