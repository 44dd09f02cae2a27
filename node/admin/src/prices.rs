//! What tickets of an event cost: price lists as organisers write them, and as the sale keeps them.

use std::sync::Arc;

use domain::command::Command;
use domain::ids::IdempotencyKey;
use domain::price::List;
use domain::rejection::Rejection;
use domain::{Earned, Earnings, PriceList as Kept};
use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::{price_list, responses};
use prices::{Event, PriceList};

use crate::Admin;

impl Admin {
    /// Sells the event by this price list from now on. The sale's leader does it, as it does `follow_start`.
    pub async fn set_prices(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        file: &[u8],
    ) -> Answer<responses::Applied> {
        let source = price_list::text(file)?;
        let written = price_list::read(&source)?;
        self.leading_replica(event_id)?;
        let _turn = self.pricing.lock().await;
        let list = self.fit(event_id, &written).await?;
        let put = Command::SetPrices(Arc::new(Kept { list, source }));
        self.command(event_id, key, put).await
    }

    /// Works out what the price list says for the event as it is now.
    async fn fit(&self, event_id: u64, written: &PriceList) -> Answer<List> {
        let map = self.read_layout(event_id).await?.map;
        let starts_at_ms = self.entry(event_id)?.starts_at_ms;
        Ok(price_list::for_event(written, &map, starts_at_ms)?)
    }

    /// Puts the event's price list anew if one of its rules is for certain days or hours, and the event has moved there or
    /// away. The caller keeps other lists from being put meanwhile.
    pub(crate) async fn follow_start(&self, event_id: u64, key: IdempotencyKey) -> Answer<()> {
        let handle = self.leading_replica(event_id)?;
        let known = handle.read(|sale| sale.price_list()).await;
        let Some((_, known)) = known.map_err(|failure| self.read_failed(failure))? else {
            return Ok(());
        };
        let written = price_list::read(&known.source)?;
        let list = self.fit(event_id, &written).await?;
        if list != known.list {
            let source = known.source.clone();
            let put = Command::SetPrices(Arc::new(Kept { list, source }));
            self.command(event_id, key, put).await?;
        }
        Ok(())
    }

    /// Reads a price list of the event: the present one, or an earlier one by its number.
    pub async fn read_prices(
        &self,
        event_id: u64,
        version: Option<u32>,
    ) -> Answer<responses::Prices> {
        let handle = self.replica(event_id)?;
        let known = handle.read(move |sale| match version {
            None => sale.price_list(),
            Some(version) => sale.price_list_of(version).map(|list| (version, list)),
        });
        let known = known.await.map_err(|failure| self.read_failed(failure))?;
        let (version, known) = known.ok_or_else(|| match version {
            Some(version) => Problem::new(
                Reason::Conflict,
                format!(
                    "the event has no price list {version}. Old versions that no order used \
                     are eventually deleted"
                ),
            ),
            None => Problem::rejected(Rejection::NoPrices),
        })?;
        let map = self.read_layout(event_id).await?.map;
        let names = map.categories.iter().map(|category| category.name.as_str());
        let event = Event {
            categories: &names.collect::<Vec<_>>(),
            ..Event::default()
        };
        // What was read once is read for ever; and if it were not, the list would still be shown.
        let unmatched = price_list::read(&known.source).map(|written| written.for_event(&event).1);
        Ok(responses::Prices {
            event_id,
            version,
            currency: known.list.currency.clone(),
            not_in_plan: unmatched.unwrap_or_default().not_in_plan,
            file: known.source.clone(),
        })
    }
}

impl Admin {
    /// Tells what paid orders have brought in, by category, type and channel.
    pub async fn earnings(&self, event_id: u64) -> Answer<responses::Earnings> {
        let handle = self.leading_replica(event_id)?;
        let lists = handle.read(|sale| {
            let latest = sale.price_list().map_or(0, |(version, _)| version);
            let lists = (1..=latest).map(|version| sale.price_list_of(version));
            lists.collect::<Vec<_>>()
        });
        let lists = lists.await.map_err(|failure| self.read_failed(failure))?;
        let last = lists
            .last()
            .and_then(Option::as_ref)
            .ok_or_else(|| Problem::rejected(Rejection::NoPrices))?;
        let earnings = handle.earnings().await;
        let Earnings {
            earned,
            orders,
            without_price,
            total,
            tax,
        } = earnings.map_err(|failure| self.read_failed(failure))?;
        let map = self.read_layout(event_id).await?.map;
        let row = |one: Earned| {
            let list = lists.get(one.list_version as usize - 1).cloned().flatten();
            let kind = list.as_ref();
            let kind = kind.and_then(|known| known.list.types.get(usize::from(one.kind)));
            let category = map.categories.get(usize::from(one.category));
            responses::Earned {
                category: category.map_or_else(String::new, |known| known.name.clone()),
                ticket_type: kind.map_or_else(String::new, |kind| kind.id.clone()),
                channel: one.channel.0,
                tickets: one.tickets,
                amount: one.amount,
            }
        };
        Ok(responses::Earnings {
            event_id,
            currency: last.list.currency.clone(),
            decimals: last.list.decimals,
            orders,
            orders_without_price: without_price,
            total,
            tax,
            earned: added_up(earned.into_iter().map(row)),
        })
    }
}

/// Sales of one type at several prices are one row.
fn added_up(rows: impl Iterator<Item = responses::Earned>) -> Vec<responses::Earned> {
    let mut sums: Vec<responses::Earned> = Vec::new();
    for row in rows {
        let is_same = |sum: &&mut responses::Earned| {
            (&sum.category, &sum.ticket_type, sum.channel)
                == (&row.category, &row.ticket_type, row.channel)
        };
        match sums.iter_mut().find(is_same) {
            Some(sum) => {
                sum.tickets += row.tickets;
                sum.amount += row.amount;
            }
            None => sums.push(row),
        }
    }
    sums
}
