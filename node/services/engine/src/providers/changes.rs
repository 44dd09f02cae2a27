//! Reads the payments that changed at a provider, for `comparison`, within the account's request budget.

use std::collections::BTreeMap;

use bytes::Bytes;
use onsale_payments::PaymentId;
use onsale_payments::account::Failure;
use onsale_payments::account::changes::{Changes, ReadStatement};
use onsale_payments::sandbox::{CHANGES, ChangesPage, PAYMENTS, PaymentStatus};

use super::{Provider, ProviderClient};

/// Covers a difference between the sandbox's clock and the node's.
const SANDBOX_LAG_S: u64 = 60;

impl ProviderClient {
    /// Returns the next period's changes, which begin at or before the Unix time `from_s`.
    pub async fn changes(
        &self,
        provider: &Provider,
        from_s: u64,
        now_s: u64,
        read: ReadStatement,
    ) -> Result<Changes, Failure> {
        if let Some(real) = provider.live_account() {
            return real.read_slowly(move |account| account.changes(from_s, read)).await;
        }
        let (mut payments, mut next) = (BTreeMap::new(), Some(0));
        while let Some(cursor) = next {
            let path = format!("{CHANGES}?from_s={from_s}&cursor={cursor}");
            let page: ChangesPage = self.request(provider, "GET", path, Bytes::new()).await.ok_or_else(no_answer)?;
            payments.extend(page.payments.into_iter().map(|it| (it.payment.clone(), it)));
            next = page.next.filter(|next| *next > cursor);
        }
        Ok(Changes {
            payments: payments.into_values().collect(),
            unassigned: Vec::new(),
            until_s: now_s.saturating_sub(SANDBOX_LAG_S).max(from_s),
            lag_s: SANDBOX_LAG_S,
            is_latest: true,
        })
    }

    /// Reads the complete state of one charge. Returns `None` if the provider cannot report it.
    pub async fn look_up_charge(
        &self,
        provider: &Provider,
        payment: PaymentId,
        charge: String,
    ) -> Result<Option<PaymentStatus>, Failure> {
        if let Some(real) = provider.live_account() {
            return real.read_slowly(move |account| account.look_up_charge(&charge)).await;
        }
        let status = self.request(provider, "GET", format!("{PAYMENTS}/{payment}"), Bytes::new()).await;
        status.map(Some).ok_or_else(no_answer)
    }
}

fn no_answer() -> Failure {
    Failure::Unknown("the sandbox did not answer".into())
}
