//! Shows the comparisons to staff, who can start one early and dismiss a difference that they have settled.

use onsale_admin::LocalNode;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::money::payment_accounts::{
    ComparePaymentAccount, DismissPaymentDifferences, ListPaymentComparisons,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{PaymentComparison, PaymentComparisons, ProviderFinding, ProviderFindingKind as Kind};
use onsale_api::text::{id_text, time_text};
use onsale_api::timestamp;
use onsale_log::v1 as pb;
use onsale_map::level::PROVIDER_COMPARISONS;

use super::state::{self, DAY_MS, LIST_DAYS, order_of};
use crate::MoneyAdmin;

/// WeChat Pay keeps its statements for three months.
const STATEMENT_DAYS: u64 = 90;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::list_payment_comparisons);
    routes.add(MoneyAdmin::compare_payment_account);
    routes.add(MoneyAdmin::dismiss_payment_differences);
}

impl MoneyAdmin {
    /// Lists the accounts that the caller may see. Those in a node's configuration belong to the platform.
    async fn list_payment_comparisons(&self, call: &Call, _: ListPaymentComparisons) -> Answer<PaymentComparisons> {
        let (map, now_ms) = (self.node.map(), self.node.now_ms());
        let accounts =
            self.visible_accounts(&call.caller).into_iter().map(|name| show(&state::current(&map, &name, now_ms)));
        Ok(PaymentComparisons { accounts: accounts.collect() })
    }

    /// Makes an account's comparison due. It runs in the background.
    async fn compare_payment_account(
        &self,
        call: &Call,
        ComparePaymentAccount { account: name, body: request }: ComparePaymentAccount,
    ) -> Answer<PaymentComparison> {
        let name = self.find_compared_account(&call.caller, &name)?;
        if self.node.map().is_copy() {
            return Err(Problem::new(Reason::Conflict, "this is a test copy, which calls no payment provider").into());
        }
        let since_ms = request.since.map(|text| parse_since(&self.node, &name, &text)).transpose()?;
        let update = self.update_comparison(&name, |it, now_ms| {
            (it.compared_until_ms, it.next_at_ms) = (since_ms.unwrap_or(it.compared_until_ms), now_ms);
        });
        Ok(show(&update.await?))
    }

    /// Removes a charge's differences. One comes back if a later change of the charge shows it again.
    async fn dismiss_payment_differences(
        &self,
        call: &Call,
        DismissPaymentDifferences { account: name, body: request }: DismissPaymentDifferences,
    ) -> Answer<PaymentComparison> {
        let (name, charge) = (self.find_compared_account(&call.caller, &name)?, request.charge.trim());
        Ok(show(&self.update_comparison(&name, |it, _| it.differences.retain(|it| it.charge != charge)).await?))
    }

    fn visible_accounts(&self, caller: &Caller) -> Vec<String> {
        let (map, mut names) = (self.node.map(), self.accounts_to_compare());
        // An account that has left the configuration raises its alert until its differences are dismissed.
        let removed = map.comparisons.values().filter(|it| !it.differences.is_empty() && !names.contains(&it.account));
        let removed = Vec::from_iter(removed.map(|it| it.account.clone()));
        names.extend(removed);
        names.retain(|name| {
            map.payment_accounts.get(name).map_or(caller.organiser.is_none(), |it| caller.can_access(&it.organiser))
        });
        names
    }

    fn find_compared_account(&self, caller: &Caller, name: &str) -> Result<String, Problem> {
        self.node.require_level(PROVIDER_COMPARISONS)?;
        let found = self.visible_accounts(caller).into_iter().find(|it| it.eq_ignore_ascii_case(name));
        found.ok_or_else(|| Problem::new(Reason::UnknownPath, "there is no such payment account"))
    }
}

fn parse_since(node: &LocalNode, name: &str, text: &str) -> Result<u64, Problem> {
    let kind = node.providers().get(name).and_then(|it| Some(it.live_account()?.kind()));
    let days = if matches!(kind, Some("stripe" | "paypal")) { LIST_DAYS } else { STATEMENT_DAYS };
    let allowed = node.now_ms().saturating_sub(days * DAY_MS)..=node.now_ms();
    let since_ms = timestamp::parse(text).and_then(|ms| u64::try_from(ms).ok()).filter(|ms| allowed.contains(ms));
    since_ms.ok_or_else(|| {
        Problem::bad_request(format!("since: must be a time within the last {days} days, such as 2027-01-31T00:00:00Z"))
    })
}

fn show(comparison: &pb::ProviderComparison) -> PaymentComparison {
    let show_all =
        |all: &[pb::ProviderFinding]| Vec::from_iter(all.iter().map(|it| show_finding(&comparison.account, it)));
    PaymentComparison {
        account: comparison.account.clone(),
        compared_until: time_text(comparison.compared_until_ms),
        last_at: (comparison.last_at_ms > 0).then(|| time_text(comparison.last_at_ms)),
        next_at: time_text(comparison.next_at_ms),
        failure: Some(comparison.failure.clone()).filter(|it| !it.is_empty()),
        differences: show_all(&comparison.differences),
        repairs: show_all(&comparison.repairs),
    }
}

pub(super) fn show_finding(account: &str, finding: &pb::ProviderFinding) -> ProviderFinding {
    use pb::ProviderFindingKind as Stored;
    let payment = Some(order_of(finding.sale_id, &finding.order_id)).filter(|it| it.event != 0);
    ProviderFinding {
        account: account.to_owned(),
        kind: match finding.kind() {
            Stored::Charge => Kind::Charge,
            Stored::Refund => Kind::Refund,
            Stored::FailedRefund => Kind::FailedRefund,
            Stored::Dispute => Kind::Dispute,
            Stored::PlatformFee => Kind::PlatformFee,
            Stored::RefundWithoutTickets => Kind::RefundWithoutTickets,
            Stored::GuessedTickets => Kind::GuessedTickets,
            Stored::UnknownOrder => Kind::UnknownOrder,
            Stored::UnknownStatus | Stored::Unspecified => Kind::UnknownStatus,
            Stored::UnassignedRefund => Kind::UnassignedRefund,
        },
        event_id: payment.map(|it| it.event),
        order_id: payment.map(|it| id_text(it.order)),
        charge: finding.charge.clone(),
        amount: finding.amount,
        currency: finding.currency.clone(),
        status: finding.status.clone(),
        found_at: time_text(finding.at_ms),
    }
}
