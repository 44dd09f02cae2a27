//! The reports on an event's buying groups, and on the funnel from its page in the shop to an order.

use std::cmp::Reverse;

use onsale_admin::event_facts::PAGE_SIZE;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operation::Reply;
use onsale_api::operations::money::promotion::{GetShopFunnel, ListBuyingGroups};
use onsale_api::table::Kind::{Count, Text, Timestamp};
use onsale_api::table::{Cell, Column, Table};
use onsale_api::text::id_text;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::order::OrderState;
use onsale_domain::Sale;
use onsale_domain::customers::visits::{GetVisits, Visits};
use onsale_domain::orders::GroupStage;
use onsale_reports::tallies::{Funnel, Tally as _};

use crate::MoneyAdmin;

/// How long before its first report a shop may have begun to count. An overloaded cluster defers reports.
const REPORT_DELAY_MS: u64 = 3_600_000;

static GROUP_COLUMNS: [Column; 9] = [
    Column::new("group", Text),
    Column::new("partner", Text),
    Column::new("outcome", Text),
    Column::new("buyers", Count),
    Column::new("buyers_needed", Count),
    Column::new("deadline", Timestamp),
    Column::new("number", Text),
    Column::new("state", Text),
    Column::new("order_id", Text),
];

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::list_buying_groups);
    routes.add(MoneyAdmin::get_shop_funnel);
}

/// An order with a group ticket, and the state of its group. One that has joined none counts as a group without a name.
struct Member {
    number: u32,
    order: OrderId,
    is_paid: bool,
    partner: PartnerId,
    group: String,
    stage: GroupStage,
    buyers: usize,
    buyers_needed: u16,
    until_ms: u64,
}

impl Member {
    fn read(sale: &Sale, number: u32, now_ms: u64) -> Option<Member> {
        let id = sale.nth_order(number)?;
        let (own, order) = (sale.group_membership(id)?, sale.order(id)?);
        let (is_paid, group) = (order.state == OrderState::Paid, sale.group(order.partner, &own.group, now_ms));
        let group = group.as_ref();
        // Members may have spelled the name differently.
        let founder = group.and_then(|it| sale.group_membership(*it.orders.first()?));
        let needed = || Some(sale.policy_of_order(id)?.groups.as_ref()?.buyers);
        Some(Member {
            number,
            order: id,
            is_paid,
            partner: order.partner,
            group: founder.unwrap_or(own).group.clone(),
            stage: group.map_or(own.stage, |it| it.stage),
            buyers: group.map_or(usize::from(is_paid), |it| it.orders.len()),
            buyers_needed: group.map(|it| it.buyers_needed).or_else(needed).unwrap_or(0),
            until_ms: group.map_or(own.until_ms, |it| it.until_ms),
        })
    }
}

impl MoneyAdmin {
    /// Returns a row for each order with a group ticket. Waiting groups come first, and then the newest.
    async fn list_buying_groups(
        &self,
        call: &Call,
        ListBuyingGroups { event_id, query }: ListBuyingGroups,
    ) -> Answer<Reply> {
        let request = self.node.admit_table(call, query.format)?;
        let (replica, event) = self.node.event_facts(event_id).await?;
        let mut members = Vec::new();
        for first in (0..event.orders).step_by(PAGE_SIZE as usize) {
            let numbers = first..event.orders.min(first + PAGE_SIZE);
            let page = self.node.read(&replica, |sale, now_ms| {
                Vec::from_iter(numbers.filter_map(|number| Member::read(sale, number, now_ms)))
            });
            members.extend(page.await?);
        }
        members.sort_by_cached_key(|it| {
            (it.stage != GroupStage::Waiting, Reverse(it.until_ms), it.partner, it.group.clone())
        });
        let rows = members.into_iter().map(|member| {
            let outcome = match member.stage {
                GroupStage::Waiting => "waiting",
                GroupStage::Complete => "complete",
                GroupStage::LetGo => "failed",
            };
            vec![
                Cell::Text(member.group),
                event.partner(member.partner),
                Cell::text(outcome),
                Cell::count(member.buyers),
                Cell::count(member.buyers_needed),
                event.timestamp(member.until_ms as i64),
                Cell::text(member.number + 1),
                Cell::text(if member.is_paid { "paid" } else { "cancelled" }),
                Cell::Text(id_text(member.order.0)),
            ]
        });
        let header = self.node.report_header("buying-groups", Some(&event));
        request.reply(Table::new(header, &GROUP_COLUMNS, rows.collect()))
    }

    /// Returns the visits that shops have reported, and their orders since they began to. It is empty before a report.
    async fn get_shop_funnel(&self, call: &Call, GetShopFunnel { event_id, query }: GetShopFunnel) -> Answer<Reply> {
        let request = self.node.admit_table(call, query.format)?;
        let (replica, event) = self.node.event_facts(event_id).await?;
        let (entry, query) = (self.node.event_entry(event_id)?, GetVisits { event: event_id });
        let mut shops = self.node.query_organiser(&entry.organiser, &query).await?;
        shops.retain(|_, (_, visits)| visits.is_test == entry.test_mode);
        let (header, columns) = (self.node.report_header("shop-funnel", Some(&event)), Funnel::default().columns());
        if shops.is_empty() {
            return request.reply(Table::new(header, columns, Vec::new()));
        }
        let mut orders = 0_u64;
        for first in (0..event.orders).step_by(PAGE_SIZE as usize) {
            let numbers = first..event.orders.min(first + PAGE_SIZE);
            let page =
                self.node.read(&replica, |sale, _| Vec::from_iter(numbers.filter_map(|number| purchase(sale, number))));
            for (shop, at_ms) in page.await? {
                orders += u64::from(shops.get(&shop).is_some_and(|(since_ms, _)| at_ms + REPORT_DELAY_MS >= *since_ms));
            }
        }
        let mut total = Visits::default();
        shops.values().for_each(|(_, visits)| total.add(*visits));
        let rows = Funnel::stage_rows(&[
            ("event_views", total.event_views),
            ("picker_views", total.picker_views),
            ("baskets", total.baskets),
            ("shop_orders", orders),
        ]);
        request.reply(Table::new(header, columns, rows))
    }
}

/// Returns the seller and the time of an order, unless it comes from an exchange, a resale or an import.
fn purchase(sale: &Sale, number: u32) -> Option<(PartnerId, u64)> {
    let id = sale.nth_order(number)?;
    let is_derived = sale.exchanged_from(id).is_some()
        || sale.after_sale_record(id).is_some_and(|it| it.chosen_at_ms.is_some() || it.imported.is_some());
    sale.order(id).filter(|_| !is_derived).map(|it| (it.partner, it.placed_at_ms))
}
