//! Records an event's organiser and time zone before they change, so that earlier accounts keep them.
//!
//! A new organiser applies only from now on. A new time zone applies to all but the closed periods, so that a
//! wrong one can still be corrected. This file also serves settlements, which a former organiser may read.

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::operations::events::ledger::GetSettlement;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::Period;
use onsale_api::responses::Settlement;
use onsale_api::timestamp;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::orders::till::counter_of;
use onsale_log::v1::map_change::Change;
use onsale_map::SaleEntry;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::get_settlement);
}

fn closed_until_ms(sale: &Sale) -> u64 {
    let closed_ms = &sale.after_sale_header().closed_ms;
    closed_ms.last().copied().unwrap_or(0)
}

fn has_unpaid_invoice(sale: &Sale) -> bool {
    let mut latest = sale.extensions().invoices.values().filter_map(|filed| filed.documents.last());
    latest.any(|it| !it.is_credit_note && sale.is_awaited(it.order))
}

/// Returns whether a refund could still need a credit note for an invoice or a receipt.
fn has_refundable_invoice(sale: &Sale) -> bool {
    let mut latest = sale.extensions().invoices.values().filter_map(|filed| filed.documents.last());
    latest.any(|it| sale.order(it.order).is_some() && sale.refundable(it.order) != Ok(0))
}

fn has_refundable_order(sale: &Sale) -> bool {
    sale.orders().any(|it| matches!(sale.refundable(it.id), Ok(1..) | Err(Rejection::OrderDisputed)))
}

/// Returns why a new organiser would have to pay the debts of the old one.
fn obstacle(sale: &Sale, leaves_organiser: bool, takes_over_orders: bool) -> Option<&'static str> {
    let mut debtors =
        sale.debts().filter_map(|debt| Some(sale.refunding_counter(debt.order?).unwrap_or(debt.partner?)));
    if sale.has_gift_cards() {
        Some("it has sold or accepted its organiser's gift cards. Create a new event instead")
    } else if !leaves_organiser || sale.rules().test_mode {
        None
    } else if debtors.any(|it| counter_of(it).0 == 0) {
        Some("its counter still owes refunds. Pay them first: see `onsale ctl money owed`")
    } else if has_unpaid_invoice(sale) {
        Some("it has unpaid invoices. Wait for their bank transfers, or cancel them")
    } else if has_refundable_invoice(sale) {
        Some("its organiser has invoiced orders, and must also book their refunds. Create a new event instead")
    } else if !takes_over_orders && has_refundable_order(sale) {
        Some(
            "it has paid orders, whose refunds the new organiser would pay without having their revenue. Create a new \
             event, or if both agree, run `onsale ctl events change --organiser NAME --take-over-orders`",
        )
    } else {
        None
    }
}

impl EventAdmin {
    /// Appends the past period to `new`, if that has another organiser or time zone.
    pub(crate) async fn add_past_period(&self, new: &mut SaleEntry, takes_over_orders: bool) -> Answer<()> {
        let event_id = SaleId(new.sale_id);
        let old = self.node.event_entry(event_id)?;
        let is_move = old.organiser != new.organiser;
        if !is_move && self.has_same_zone(new) {
            return Ok(());
        }
        // An event's first organiser takes over its open period.
        let ends_now = is_move && !old.organiser.is_empty();
        let read = async {
            if ends_now {
                self.money.record_holders(event_id).await?;
            }
            let read = self.node.query(event_id, move |sale, now_ms| {
                let until_ms = if ends_now && sale.revenue_len() > 0 {
                    now_ms.max(sale.now_ms()) + 1
                } else {
                    closed_until_ms(sale)
                };
                (until_ms, obstacle(sale, ends_now, takes_over_orders).filter(|_| is_move))
            });
            read.await
        };
        let until_ms = match read.await {
            Ok((until_ms, None)) => until_ms,
            Ok((_, Some(reason))) => {
                let detail = format!("organiser: cannot move the event, because {reason}");
                return Err(Problem::new(Reason::Conflict, detail).into());
            }
            // A frozen sale cannot be read, but can still be moved.
            Err(Refusal::Problem(problem)) if problem.reason == "SALE_FROZEN" => self.node.confirmed_ms(),
            Err(refusal) => return Err(refusal),
        };
        new.details.past.extend(self.node.past_period(&old, until_ms));
        Ok(())
    }

    /// Keeps the closed periods in the present time zone. Call it before a change of zone without `add_past_period`.
    pub(crate) async fn fix_closed_periods(&self, event_id: SaleId) -> Answer<()> {
        let until_ms = self.node.query(event_id, |sale, _| closed_until_ms(sale)).await?;
        let mut entry = self.node.event_entry(event_id)?;
        let Some(period) = self.node.past_period(&entry, until_ms) else { return Ok(()) };
        entry.details.past.push(period);
        self.node.change_map(Change::DescribeSale(entry.to_describe_change())).await
    }

    pub(crate) fn has_same_zone(&self, new: &SaleEntry) -> bool {
        self.node.zone_of(new).unwrap_or_default().name() == self.node.zone(SaleId(new.sale_id)).name()
    }

    /// Returns a settlement. For a former organiser, the accounts end at the move. Its payouts do not, because later
    /// refunds and transfers still change what it holds.
    async fn get_settlement(
        &self,
        call: &Call,
        GetSettlement { event_id, query: period }: GetSettlement,
    ) -> Answer<Settlement> {
        let entry = self.node.event_entry(event_id)?;
        let until_ms = period.bounds()?.1.unwrap_or(u64::MAX);
        let owned_until_ms = if call.caller.can_access(&entry.organiser) {
            u64::MAX
        } else {
            let last = entry.details.past.iter().rfind(|it| call.caller.can_access(&it.organiser));
            last.ok_or_else(|| Problem::unknown_event(event_id))?.until_ms
        };
        let from = period.from.clone();
        let whole = self.money.settlement(event_id, period).await?;
        if until_ms <= owned_until_ms {
            return Ok(whole);
        }
        let until = Some(timestamp::format(owned_until_ms as i64));
        let mut visible = self.money.settlement(event_id, Period { from, until }).await?;
        visible.payouts = whole.payouts;
        visible.payouts.retain(|it| call.caller.can_access(&it.organiser));
        Ok(visible)
    }

    /// Works like `check_event_owner`, but also accepts a former organiser.
    pub fn check_past_owner(&self, event_id: SaleId, organiser: &str) -> Result<(), Problem> {
        let has_owned = self.node.event_entry(event_id)?.has_belonged_to(organiser);
        if has_owned { Ok(()) } else { Err(Problem::unknown_event(event_id)) }
    }
}
