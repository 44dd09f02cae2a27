//! Shows the comparisons to staff, who can start one early and dismiss a difference that they have settled.

use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{PaymentComparison, PaymentComparisons, ProviderFinding, ProviderFindingKind as Kind};
use onsale_api::text::id_text;
use onsale_api::timestamp;
use onsale_cluster::level::PROVIDER_COMPARISONS;
use onsale_proto::log::v1 as pb;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::state::{self, DAY_MS, LIST_DAYS, order_of};
use crate::Admin;

/// WeChat Pay keeps its statements for three months.
const STATEMENT_DAYS: u64 = 90;

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct StartComparison {
    /// The time from which to compare, in RFC 3339. The default is where the last comparison ended.
    pub since: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DismissDifferences {
    /// The provider's ID for the charge.
    pub charge: String,
}

/// Lists the accounts that the caller may see. Those of a node's configuration can be shared, so they are the
/// platform's.
pub fn list(admin: &Admin, caller: &Operator) -> PaymentComparisons {
    let (map, now_ms) = (admin.map(), admin.now_ms());
    let accounts = visible(admin, caller).into_iter().map(|name| show(&state::current(&map, &name, now_ms)));
    PaymentComparisons { accounts: accounts.collect() }
}

/// Makes an account's comparison due. It runs in the background.
pub async fn start(
    admin: &Admin,
    caller: &Operator,
    name: &str,
    request: StartComparison,
) -> Answer<PaymentComparison> {
    let name = find(admin, caller, name)?;
    if admin.map().is_copy() {
        return Err(Problem::new(Reason::Conflict, "this is a test copy, which calls no payment provider").into());
    }
    let since_ms = request.since.map(|text| parse_since(admin, &name, &text)).transpose()?;
    let update = admin.update_comparison(&name, |it, now_ms| {
        (it.compared_until_ms, it.next_at_ms) = (since_ms.unwrap_or(it.compared_until_ms), now_ms);
    });
    Ok(show(&update.await?))
}

/// Removes a charge's differences. One comes back if a later change of the charge shows it again.
pub async fn dismiss(
    admin: &Admin,
    caller: &Operator,
    name: &str,
    request: DismissDifferences,
) -> Answer<PaymentComparison> {
    let (name, charge) = (find(admin, caller, name)?, request.charge.trim());
    Ok(show(&admin.update_comparison(&name, |it, _| it.differences.retain(|it| it.charge != charge)).await?))
}

fn visible(admin: &Admin, caller: &Operator) -> Vec<String> {
    let (map, mut names) = (admin.map(), admin.accounts_to_compare());
    // An account that has left the configuration raises its alert until its differences are dismissed.
    let removed = map.comparisons.values().filter(|it| !it.differences.is_empty() && !names.contains(&it.account));
    let removed = Vec::from_iter(removed.map(|it| it.account.clone()));
    names.extend(removed);
    names.retain(|name| {
        map.payment_accounts.get(name).map_or(caller.organiser.is_none(), |it| caller.can_access(&it.organiser))
    });
    names
}

fn find(admin: &Admin, caller: &Operator, name: &str) -> Result<String, Problem> {
    admin.require_level(PROVIDER_COMPARISONS)?;
    let found = visible(admin, caller).into_iter().find(|it| it.eq_ignore_ascii_case(name));
    found.ok_or_else(|| Problem::new(Reason::UnknownPath, "there is no such payment account"))
}

fn parse_since(admin: &Admin, name: &str, text: &str) -> Result<u64, Problem> {
    let kind = admin.providers().get(name).and_then(|it| Some(it.live_account()?.kind()));
    let days = if matches!(kind, Some("stripe" | "paypal")) { LIST_DAYS } else { STATEMENT_DAYS };
    let allowed = admin.now_ms().saturating_sub(days * DAY_MS)..=admin.now_ms();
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
        compared_until: time(comparison.compared_until_ms),
        last_at: (comparison.last_at_ms > 0).then(|| time(comparison.last_at_ms)),
        next_at: time(comparison.next_at_ms),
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
        found_at: time(finding.at_ms),
    }
}

fn time(unix_ms: u64) -> String {
    timestamp::format(unix_ms as i64)
}
