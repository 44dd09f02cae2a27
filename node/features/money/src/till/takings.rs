//! Adds up the till entries of a cash session or a period, and reconciles them with each event's ledger.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use futures::FutureExt as _;
use onsale_actors::SaleHandle;
use onsale_admin::LocalNode;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::money::till::{
    EventTakings, GetEventTakings, GetTakings, PaymentMethod, Takings, TakingsQuery, TakingsTotal, TillEvent,
    TillPayment, TillReconciliation,
};
use onsale_api::text::{id_text, time_text};
use onsale_api::time_zone::Zone;
use onsale_auth::role::Right;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_domain::Sale;
use onsale_domain::box_office::tills::Session;
use onsale_domain::money::ledger::{Account, Cause};
use onsale_domain::orders::till::{Purpose, TillEntry, counter_of};
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::query::{Freshness, Query, Share, wire};
use onsale_reports::summary::Summary;
use serde::{Deserialize, Serialize};

use super::clerk_name;
use super::events::{read, read_share, till_event, till_events};
use crate::{MoneyAdmin, currency};

const PAYMENTS_MAX: usize = 500;
/// How far a payment's time can lie outside its session, whose times come from another clock.
const SLACK_MS: u64 = 3_600_000;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::get_takings);
    routes.add(MoneyAdmin::get_event_takings);
    routes.add_query(MoneyAdmin::takings_in_group);
}

/// Returns the takings of each event that has any.
#[derive(Serialize, Deserialize)]
struct ListTakings {
    #[serde(with = "wire::caller")]
    caller: Caller,
    query: TakingsQuery,
    #[serde(with = "wire::stored")]
    session: Option<Arc<Session>>,
    /// Contains all wanted entries, in any time zone.
    period_ms: Range<u64>,
}

impl Query for ListTakings {
    const NAME: &'static str = "money.takings";
    type Part = Vec<EventTakings>;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }
}

/// The times of an event's first and last till entry, by which most events are skipped without waking their actors.
#[derive(Clone, Default)]
struct TillPeriod(Option<(u64, u64)>);

impl Summary for TillPeriod {
    fn begin(&mut self, _: &Sale) {
        self.0 = None;
    }

    fn step(&mut self, sale: &Sale, _: u32) -> bool {
        for at_ms in sale.all_till_entries().map(|entry| sale.date_of(entry.at_ms)) {
            let (first_ms, last_ms) = self.0.unwrap_or((at_ms, at_ms));
            self.0 = Some((first_ms.min(at_ms), last_ms.max(at_ms)));
        }
        true
    }

    fn size_bytes(&self) -> usize {
        size_of::<TillPeriod>()
    }
}

impl MoneyAdmin {
    /// Returns the takings of all of the caller's events, as their leaders have them.
    pub(super) async fn all_takings(&self, call: &Call, query: &TakingsQuery) -> Answer<Takings> {
        let (node, caller) = (&*self.node, &call.caller);
        let (mut period_ms, own) = (query.period().at(&Zone::default())?, caller.organiser.as_deref());
        let (mut session, mut organiser) = (None, String::new());
        if let Some(id) = query.session()? {
            let till = self.find_till(caller, id).await?;
            let opened_ms = till.session.steps.first().map_or(0, |step| step.at_ms);
            period_ms = opened_ms.saturating_sub(SLACK_MS)..u64::MAX;
            (session, organiser) = (Some(till.session), till.organiser);
        }
        let period_ms = onsale_engine::timeline::in_any_zone(period_ms);
        let mut events = node.queries().active_events(own, period_ms.clone(), None).await;
        let map = node.map();
        events
            .retain(|id| organiser.is_empty() || map.sales.get(&id.0).is_some_and(|it| it.has_belonged_to(&organiser)));
        // A session's ID selects its entries, whatever their times.
        let period_ms = if session.is_some() { 0..u64::MAX } else { period_ms };
        let takings = ListTakings { caller: caller.clone(), query: query.clone(), session, period_ms };
        let gathered = node.queries().ask(takings, events).await?;
        let mut events = Vec::from_iter(gathered.parts.into_iter().flatten());
        events.sort_by_key(|it| Reverse(it.event.event_id));
        Ok(Takings { events, unavailable: till_events(node, &gathered.missing.events) })
    }

    async fn takings_in_group(&self, takings: &ListTakings, share: &Share) -> Answer<Vec<EventTakings>> {
        let found = read_share(share, move |replica| self.takings_if_any(takings, replica).boxed()).await?;
        Ok(found.into_iter().flatten().collect())
    }

    async fn takings_if_any(&self, takings: &ListTakings, replica: &SaleHandle) -> Answer<Option<EventTakings>> {
        let ListTakings { caller, query, session, period_ms } = takings;
        // An archived event has these times in its own summary.
        if !replica.is_archived() {
            let used = self.node.summary(replica, TillPeriod::default()).await?;
            if used.0.is_none_or(|(first_ms, last_ms)| last_ms < period_ms.start || period_ms.end <= first_ms) {
                return Ok(None);
            }
        }
        let found = Box::pin(event_takings(&self.node, caller, replica, query, session.as_deref())).await?;
        Ok((!found.totals.is_empty()).then_some(found))
    }

    async fn get_event_takings(
        &self,
        call: &Call,
        GetEventTakings { event_id, query }: GetEventTakings,
    ) -> Answer<EventTakings> {
        let mut session = None;
        if let Some(id) = query.session()? {
            let organiser = self.node.event_entry(event_id)?.organiser;
            session = Some(self.find_till_from(&call.caller, &organiser, id).await?.session);
        }
        let replica = self.node.fresh_replica(event_id).await?;
        event_takings(&self.node, &call.caller, &replica, &query, session.as_deref()).await
    }

    async fn get_takings(&self, call: &Call, GetTakings { query }: GetTakings) -> Answer<Takings> {
        self.all_takings(call, &query).await
    }
}

async fn event_takings(
    node: &LocalNode,
    caller: &Caller,
    replica: &SaleHandle,
    query: &TakingsQuery,
    till: Option<&Session>,
) -> Answer<EventTakings> {
    let event_id = replica.id();
    let (session, event) = (query.session()?, node.event_entry(event_id)?);
    let organiser = caller.organiser.clone();
    // A session's entries are its own, even if the event has moved since.
    let owner = organiser.as_deref().filter(|_| session.is_none());
    let parts = node.period_parts(&event, &query.period(), owner)?;
    // These bounds only decide whether to load an archived event. `is_wanted` selects the entries.
    let mut from_ms = parts.first().map_or(0, |(part, _)| part.start);
    let mut until_ms = parts.last().map_or(0, |(part, _)| part.end);
    if let Some(till) = till {
        let opened_ms = till.steps.first().map_or(0, |step| step.at_ms);
        from_ms = opened_ms.saturating_sub(SLACK_MS);
        until_ms = till
            .closing()
            .filter(|_| !query.after_closing)
            .map_or(u64::MAX, |step| step.at_ms.saturating_add(SLACK_MS));
    }
    // Outside a session, a caller who may not read the finances sees only their own payments.
    let only_clerk = (session.is_none() && !caller.role.may(Right::ReadMoney)).then(|| caller.key_id.clone());
    let is_wanted = move |entry: &TillEntry, date_ms: u64| {
        entry.amount != 0
            && parts.iter().any(|(part, _)| part.contains(&date_ms))
            && session.is_none_or(|id| id == entry.tender.session)
            && only_clerk.as_ref().is_none_or(|id| *id == entry.tender.clerk)
    };
    // An archived event is loaded only if its till entries overlap the period or session.
    let is_relevant = move |summary: &ArchiveSummary| {
        summary.till_period_ms.is_some_and(|(first, last)| from_ms <= last && first < until_ms)
    };
    let is_visible = move |at_ms| organiser.as_deref().is_none_or(|name| name == event.organiser_at(at_ms));
    // A closed session has counted the oldest of its entries. Any others were recorded after its closing.
    let counted = till.map_or(usize::MAX, |it| it.payments_max(event_id));
    let ranks = if query.after_closing { counted..usize::MAX } else { 0..counted };
    let sum = move |sale: &Sale, _| {
        let wanted = sale.all_till_entries().filter(|it| is_wanted(it, sale.date_of(it.at_ms)));
        add_up(sale, &select(wanted, ranks), is_visible)
    };
    let mut takings = read(node, replica, is_relevant, sum).await?;
    takings.event = till_event(node, event_id)?;
    for total in &mut takings.totals {
        total.clerk = clerk_name(node, &total.key_id);
    }
    for payment in &mut takings.payments {
        payment.clerk = clerk_name(node, &payment.clerk);
    }
    Ok(takings)
}

/// Returns the entries with these `ranks`, which count from the oldest. The newest comes first.
fn select<'a>(entries: impl Iterator<Item = &'a TillEntry>, ranks: Range<usize>) -> Vec<&'a TillEntry> {
    let mut entries = Vec::from_iter(entries);
    entries.sort_by_key(|entry| entry.at_ms);
    entries.truncate(ranks.end);
    let mut selected = entries.split_off(ranks.start.min(entries.len()));
    selected.sort_by_key(|entry| Reverse(entry.at_ms));
    selected
}

/// Totals the entries. Each payment's `clerk` is still a key ID, which the caller replaces with a name.
fn add_up(sale: &Sale, entries: &[&TillEntry], is_visible: impl Fn(u64) -> bool) -> EventTakings {
    let mut totals = BTreeMap::new();
    for entry in entries {
        let tender = &entry.tender;
        let (method, in_session) = (PaymentMethod::from(tender.method), tender.session != 0);
        let total = totals.entry((tender.clerk.clone(), method, in_session)).or_insert_with(|| TakingsTotal {
            key_id: tender.clerk.clone(),
            method,
            in_session,
            ..TakingsTotal::default()
        });
        total.count += 1;
        total.taken += entry.amount.max(0);
        total.paid_out -= entry.amount.min(0);
    }
    let (currency, decimals) = currency(sale);
    EventTakings {
        event: TillEvent::default(),
        currency,
        decimals,
        totals: totals.into_values().collect(),
        payments: entries.iter().take(PAYMENTS_MAX).map(|entry| payment(sale, entry)).collect(),
        reconciliation: reconcile(sale, entries, is_visible),
    }
}

fn payment(sale: &Sale, entry: &TillEntry) -> TillPayment {
    let purpose = match entry.purpose {
        Purpose::Sale => "sale",
        Purpose::Void => "void",
        Purpose::Refund => "refund",
        Purpose::Exchange => "exchange",
        Purpose::Payout => "payout",
    };
    TillPayment {
        at: time_text(sale.date_of(entry.at_ms)),
        order_id: id_text(entry.order.0),
        number: sale.printed_number(entry.order).unwrap_or(0),
        clerk: entry.tender.clerk.clone(),
        purpose: purpose.into(),
        method: entry.tender.method.into(),
        amount: entry.amount,
    }
}

/// Explains the difference between these entries and the ledger balance of the counters that made them. `is_visible`
/// excludes the times at which the event was another organiser's.
fn reconcile(sale: &Sale, entries: &[&TillEntry], is_visible: impl Fn(u64) -> bool) -> TillReconciliation {
    if entries.is_empty() {
        return TillReconciliation::default();
    }
    let counters = BTreeSet::from_iter(entries.iter().map(|entry| counter_of(entry.tender.seller)));
    let is_own = |partner: PartnerId| counters.contains(&counter_of(partner));
    let these_takings: i64 = entries.iter().map(|entry| entry.amount).sum();
    let all: i64 = sale
        .all_till_entries()
        .filter(|entry| is_own(entry.tender.seller) && is_visible(entry.at_ms))
        .map(|entry| entry.amount)
        .sum();
    let refunds_owed: i64 = sale
        .debts()
        .filter(|debt| debt.partner.is_some_and(is_own) && is_visible(u64::MAX))
        .map(|debt| debt.amount)
        .sum();
    // Leave out settlements with the partner, which are the transfers that have no order (ID 0).
    let postings = sale
        .ledger()
        .postings()
        .filter(|it| is_visible(it.at_ms) && (it.cause, it.order) != (Cause::Transfer, OrderId(0)));
    let ledger: i64 = postings
        .flat_map(|posting| posting.legs.iter())
        .filter(|leg| matches!(leg.account, Account::Partner { partner } if is_own(partner)))
        .map(|leg| leg.amount)
        .sum();
    TillReconciliation {
        these_takings,
        other_takings: all - these_takings,
        refunds_owed,
        // The remainder that nothing else explains.
        outside_tills: ledger - all + refunds_owed,
        ledger,
    }
}

#[cfg(test)]
mod tests {
    use onsale_core::ids::SaleId;
    use onsale_domain::box_office::tills::{Action, Step};
    use onsale_domain::orders::till::Tender;

    use super::*;

    #[test]
    fn closing_excludes_the_payments_that_it_did_not_count() {
        let entry = |at_ms| TillEntry {
            at_ms,
            order: OrderId(1),
            purpose: Purpose::Sale,
            amount: 1,
            tender: Tender::default(),
        };
        let entries = [30, 10, 20].map(entry);
        let times = |ranks| Vec::from_iter(select(entries.iter(), ranks).into_iter().map(|it| it.at_ms));
        let closing = Step { action: Action::Close, counted: Some(vec![(SaleId(1), 2)]), ..Step::default() };
        let session = Session { steps: vec![closing], ..Session::default() };
        let [counted, other] = [1, 2].map(|event| session.payments_max(SaleId(event)));
        assert_eq!([times(0..counted), times(counted..usize::MAX)], [vec![20, 10], vec![30]]);
        assert_eq!([times(0..other), times(other..usize::MAX)], [vec![], vec![30, 20, 10]]);
        assert_eq!(times(0..Session::default().payments_max(SaleId(1))).len(), 3);
    }
}
