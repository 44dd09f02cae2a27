//! The report on referral links, for an event or its series.

use std::collections::{BTreeMap, BTreeSet};

use onsale_admin::LocalNode;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operation::Reply;
use onsale_api::operations::money::promotion::ListReferralLinks;
use onsale_api::table::Kind::{Count, Money, Text};
use onsale_api::table::{Cell, Column, Table};
use onsale_core::ids::{PartnerId, SaleId};
use onsale_domain::administration::policy_query::GetPolicy;
use onsale_domain::money::referrals::report::{ReferredSales, SumReferrals};

use crate::MoneyAdmin;

static COLUMNS: [Column; 10] = [
    Column::new("code", Text),
    Column::new("status", Text),
    Column::new("partner", Text),
    Column::new("percent", Text),
    Column::summed("orders", Count),
    Column::summed("tickets", Count),
    Column::summed("revenue", Money),
    Column::summed("commission", Money),
    Column::new("currency", Text),
    Column::new("url", Text),
];

/// A code in lower case, a currency with its decimals, and the partner that earns the commission.
type Key = (String, Option<(String, u8)>, Option<PartnerId>);

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::list_referral_links);
}

#[derive(Default)]
struct Link {
    code: String,
    /// The events that still have the link, and their rates in millionths.
    event_ids: Vec<SaleId>,
    rates: BTreeSet<u32>,
    sales: ReferredSales,
}

impl MoneyAdmin {
    async fn list_referral_links(
        &self,
        call: &Call,
        ListReferralLinks { event_id, query }: ListReferralLinks,
    ) -> Answer<Reply> {
        let request = self.node.admit_table(call, query.format)?;
        let event = self.node.event_entry(event_id)?;
        let mut links = BTreeMap::new();
        for id in self.node.events_in_scope(event_id, &event.organiser, query.series) {
            add_event(&self.node, id, &mut links).await?;
        }
        merge_late_orders(&mut links);
        let (map, shop) = (self.node.map(), self.node.shop_links.get().filter(|_| call.caller.reads_codes()));
        let rows = links.into_iter().map(|((_, currency, partner), link)| {
            let money = |minor| currency.as_ref().map_or(Cell::Empty, |(_, decimals)| Cell::Money(minor, *decimals));
            let partner = partner
                .filter(|it| it.0 != 0)
                .map(|PartnerId(id)| map.partners.get(&id).map_or_else(|| id.to_string(), |it| it.name.clone()));
            let rates = link.rates.iter().filter(|_| partner.is_some());
            let rates = Vec::from_iter(rates.map(|ppm| (f64::from(*ppm) / 10_000.0).to_string()));
            let linked_id = link.event_ids.iter().find(|it| **it == event_id).or(link.event_ids.last());
            let url = shop.zip(linked_id).map(|(shop, id)| link_url(&shop.url, *id, &link.code));
            vec![
                Cell::text(if call.caller.reads_codes() { link.code.as_str() } else { "(hidden)" }),
                Cell::text(if linked_id.is_some() { "active" } else { "ended" }),
                partner.map_or(Cell::Empty, Cell::Text),
                Cell::Text(rates.join(" / ")),
                Cell::count(link.sales.orders),
                Cell::count(link.sales.tickets),
                money(link.sales.revenue),
                money(link.sales.commission),
                currency.as_ref().map_or(Cell::Empty, |(code, _)| Cell::text(code)),
                url.map_or(Cell::Empty, Cell::Text),
            ]
        });
        let mut header = self.node.report_header("referral-links", None);
        header.event = event.name;
        request.reply(Table::new(header, &COLUMNS, rows.collect()))
    }
}

async fn add_event(node: &LocalNode, event_id: SaleId, links: &mut BTreeMap<Key, Link>) -> Answer<()> {
    let (mut next, mut currency) = (Some(0), None);
    while let Some(first) = next {
        let page = node.event_query(event_id, SumReferrals { first }).await?;
        (next, currency) = (page.next, page.currency);
        for ((code, partner), sales) in page.sales {
            let link = links.entry((code.to_ascii_lowercase(), currency.clone(), partner)).or_default();
            link.code = code;
            link.sales.add(sales);
        }
    }
    let (_, policy) = node.event_query(event_id, GetPolicy).await?;
    for referral in &policy.referrals {
        let key = (referral.code.to_ascii_lowercase(), currency.clone(), Some(referral.partner));
        let link = links.entry(key).or_default();
        link.code.clone_from(&referral.code);
        link.event_ids.push(event_id);
        link.rates.insert(referral.share_ppm);
    }
    Ok(())
}

/// Counts the orders whose code has no terms, such as one from `DescribeOrder` after an exchange, in that code's row.
fn merge_late_orders(links: &mut BTreeMap<Key, Link>) {
    for key in Vec::from_iter(links.keys().filter(|(.., partner)| partner.is_none()).cloned()) {
        let sales = links[&key].sales;
        // A key without a partner sorts just before the others with the same code and currency.
        let next = links.range_mut(key.clone()..).nth(1);
        if let Some((_, link)) = next.filter(|(other, _)| other.0 == key.0 && other.1 == key.1) {
            link.sales.add(sales);
            links.remove(&key);
        }
    }
}

fn link_url(shop: &str, event_id: SaleId, code: &str) -> String {
    let field = serde_urlencoded::to_string([("", code)]).unwrap_or_default();
    format!("{}/r/{event_id}/{}", shop.trim_end_matches('/'), field.trim_start_matches('='))
}
