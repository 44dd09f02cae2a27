//! Reads the bank transfers of many events, among which a bank statement's references are looked up.

use futures::FutureExt as _;
use onsale_actors::SaleHandle;
use onsale_admin::routes::Routes;
use onsale_api::call::Answer;
use onsale_api::problem::Problem;
use onsale_domain::Sale;
use onsale_domain::event::queries::EventQuery as _;
use onsale_domain::reconciliation::bank::GetTransfers;
use onsale_engine::query::{Freshness, Query, Share, wire};
use onsale_statements::transfers::book::Transfers;
use serde::{Deserialize, Serialize};

use crate::MoneyAdmin;
use crate::till::events::{read, read_share};

const TRANSFERS_PER_READ: usize = 5_000;
/// An archived event is loaded to look for references until this long after its start.
const LATE_MONEY_MS: i64 = 90 * 86_400_000;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add_query(MoneyAdmin::transfers_in_group);
}

/// Leaves out the events that are in test mode, or old and archived.
#[derive(Serialize, Deserialize)]
pub(crate) struct ListRecentTransfers {}

#[derive(Serialize, Deserialize)]
pub(crate) struct RecentTransfers(#[serde(with = "wire::stored")] pub Transfers);

impl Query for ListRecentTransfers {
    const NAME: &'static str = "money.recent_transfers";
    const EVENTS_PER_CALL: usize = 100;
    type Part = RecentTransfers;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }
}

impl MoneyAdmin {
    async fn transfers_in_group(&self, _: &ListRecentTransfers, share: &Share) -> Answer<RecentTransfers> {
        let found = read_share(share, move |replica| self.recent_transfers(replica).boxed()).await?;
        Ok(RecentTransfers(found.into_iter().flatten().collect()))
    }

    async fn recent_transfers(&self, replica: &SaleHandle) -> Answer<Transfers> {
        let (node, event, mut all) = (&*self.node, replica.id(), Transfers::new());
        let is_recent = node.event_entry(event)?.starts_at_ms >= node.now_ms() as i64 - LATE_MONEY_MS;
        loop {
            let after = all.keys().next_back().map(|(_, order)| *order);
            let query = GetTransfers::Page { after, limit: TRANSFERS_PER_READ as u32 };
            let run = move |sale: &Sale, now_ms: u64| Some(query.run(sale, now_ms));
            let Some(result) = read(node, replica, move |_| is_recent, run).await? else { return Ok(all) };
            let (is_test, page) = result.map_err(Problem::rejected)?;
            if is_test {
                return Ok(all);
            }
            let is_last = page.len() < TRANSFERS_PER_READ;
            all.extend(page.into_iter().map(|(order, transfer)| ((event, order), transfer)));
            if is_last {
                return Ok(all);
            }
        }
    }
}
