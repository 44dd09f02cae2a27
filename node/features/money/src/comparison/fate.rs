//! Says what has become of a payment that only its provider knew, for the report of a recovery.

use futures::FutureExt as _;
use futures::future::{BoxFuture, join_all};
use onsale_api::text::time_text;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::ChargeDisposition;
use onsale_domain::reconciliation::payment_records::ChargeRecord;
use onsale_log::v1::{ProviderFinding, ProviderFindingKind as Kind};

use super::requests::show_finding;
use super::state::{Findings, order_of};
use crate::MoneyAdmin;

impl MoneyAdmin {
    /// Returns a line for each of an account's listed repairs, and one that counts the others.
    pub(super) async fn describe_repairs(&self, account: &str, found: &Findings) -> Vec<String> {
        let reads = Vec::from_iter(found.repairs.iter().map(|repair| self.describe_repair(account, repair)));
        let mut lines = join_all(reads).await;
        let unlisted = (found.repaired_count as usize).saturating_sub(lines.len());
        if unlisted > 0 {
            lines.push(format!(
                "{unlisted} more repairs of account {account} are not listed. `onsale ctl payments list EVENT` shows \
                 the payments that have bought no tickets"
            ));
        }
        lines
    }

    fn describe_repair<'a>(&'a self, account: &'a str, repair: &'a ProviderFinding) -> BoxFuture<'a, String> {
        let describe = async move {
            let line = show_finding(account, repair).to_string();
            if repair.kind() != Kind::Charge {
                return line;
            }
            let order = OrderId(order_of(repair.sale_id, &repair.order_id).order);
            // An event that does not answer must not keep sales closed.
            let records = self.payment_records(SaleId(repair.sale_id), vec![order]).await.unwrap_or_default();
            let mut charges = records.iter().flatten().flat_map(|it| &it.charges);
            let record = charges
                .find(|it| it.provider.is(account) && it.charge.reference.as_bytes() == repair.charge.as_bytes());
            let refund_at_ms = self.unmatched_refund_delay_ms.get().map(|delay_ms| repair.at_ms + *delay_ms);
            match record {
                Some(record) => format!("{line}. {}", fate(record, refund_at_ms)),
                None => format!("{line}. `onsale ctl payments show EVENT ORDER` says what has become of it"),
            }
        };
        describe.boxed()
    }
}

/// `refund_at_ms` is when the charge is refunded at the latest if it matches no order.
fn fate(record: &ChargeRecord, refund_at_ms: Option<u64>) -> String {
    let charge = &record.charge;
    match charge.disposition {
        _ if charge.is_lost() => "The buyer has the money back, through a dispute".into(),
        ChargeDisposition::Unmatched if charge.unmatched() > 0 => {
            let when = refund_at_ms.map_or_else(|| "later".to_owned(), |ms| format!("at about {}", time_text(ms)));
            format!(
                "It has no tickets, and any that the buyer was sent are not valid. Onsale refunds it by itself {when}"
            )
        }
        ChargeDisposition::Unmatched | ChargeDisposition::Refunded => "It was already refunded".into(),
        _ if charge.refunded() >= charge.money.amount => "It was already refunded".into(),
        ChargeDisposition::Owed => "It has no tickets. Onsale is refunding it now".into(),
        ChargeDisposition::Pays => "It has got its tickets".into(),
    }
}
