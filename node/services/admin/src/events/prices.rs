//! What tickets of an event cost: price lists as organisers write them, and as the sale keeps them.

use std::sync::Arc;

use domain::command::Command;
use domain::ids::IdempotencyKey;
use domain::price::List;
use domain::rejection::Rejection;
use domain::{Earned, Earnings, Feature, PriceList as Kept};
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::{price_list, responses};
use prices::Event;

use crate::Admin;

impl Admin {
    /// Sells the event by this price list from now on. The sale's leader does it, as it does `follow_start`.
    pub async fn set_prices(
        &self,
        by: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        file: &[u8],
    ) -> Answer<responses::Applied> {
        let source = price_list::text(file)?;
        self.leading_replica(event_id)?;
        let _turn = self.editing.lock(event_id).await;
        self.put_prices(by, event_id, key, source).await
    }

    /// Sets a price list. The caller holds the event's lock.
    pub(crate) async fn put_prices(
        &self,
        by: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        source: String,
    ) -> Answer<responses::Applied> {
        must_be_original(&source)?;
        let list = self
            .fit(
                event_id,
                source.clone(),
                price_list::read,
                self.corrects_prices(),
            )
            .await?;
        self.must_have_reached(list.level())?;
        self.must_keep_codes(event_id, &list).await?;
        if let Some(funding) = self.funding(by, event_id).await? {
            funding.check_prices(&list)?;
        }
        let put = Command::SetPrices(Arc::new(Kept { list, source }));
        let applied = self.command(event_id, key, put).await?;
        Ok(self.with_file_warnings(applied).await)
    }

    /// Returns whether new lists get the corrected arithmetic, which all nodes must know first.
    pub(crate) fn corrects_prices(&self) -> bool {
        self.has_feature(Feature::CorrectedPrices)
    }

    /// Works out what the price list says for the event as it is now.
    async fn fit(
        &self,
        event_id: u64,
        source: String,
        read: fn(&str) -> Result<prices::PriceList, Problem>,
        is_corrected: bool,
    ) -> Answer<List> {
        let map = self.read_layout(event_id).await?.map;
        let starts_at_ms = self.entry(event_id)?.starts_at_ms;
        let fit = move || {
            let mut written = read(&source)?;
            written.allow_corrected(is_corrected);
            price_list::for_event(&written, &map, starts_at_ms)
        };
        Ok(self.parse(event_id, fit).await??)
    }

    /// Puts the event's price list anew if one of its rules is for certain days or hours, and the event has moved there or
    /// away. The caller keeps other lists from being put meanwhile.
    pub(crate) async fn follow_start(&self, event_id: u64, key: IdempotencyKey) -> Answer<()> {
        let handle = self.leading_replica(event_id)?;
        let known = handle.read(|sale| sale.price_list()).await;
        let Some((_, known)) = known.map_err(|failure| self.read_failed(failure))? else {
            return Ok(());
        };
        let mut list = known.list.clone();
        let moved = self
            .fit(
                event_id,
                known.source.clone(),
                price_list::read_stored,
                list.terms.is_corrected(),
            )
            .await?;
        // Only the slots follow: an earlier release may have read the rest of the file differently.
        list.terms = list
            .terms
            .for_event(|at, rule| {
                let rule = moved.terms.rules().get(at).unwrap_or(rule);
                (rule.sections.clone(), rule.misses_slot)
            })
            .with_add_on_slots(
                moved
                    .terms
                    .rules()
                    .iter()
                    .map(|rule| rule.add_on_slots.clone()),
            );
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
        by: &Operator,
        event_id: u64,
        version: Option<u32>,
    ) -> Answer<responses::Prices> {
        let handle = self.replica(event_id)?;
        let known = handle.read(move |sale| match version {
            None => sale.price_list(),
            Some(version) => sale
                .price_list_of(version)
                .filter(|list| !list.is_abridged())
                .map(|list| (version, list)),
        });
        let known = known.await.map_err(|failure| self.read_failed(failure))?;
        let (version, known) = known.ok_or_else(|| match version {
            Some(version) => Problem::new(
                Reason::Conflict,
                format!(
                    "the event has no price list {version}. The files of old versions \
                     are eventually deleted"
                ),
            ),
            None => Problem::rejected(Rejection::NoPrices),
        })?;
        let map = self.read_layout(event_id).await?.map;
        let outdated = self.corrects_prices() && !known.list.terms.is_corrected();
        let reads_codes = by.reads_codes();
        let view = self.parse(event_id, move || {
            let names = map.categories.iter().map(|category| category.name.as_str());
            let event = Event {
                categories: &names.collect::<Vec<_>>(),
                ..Event::default()
            };
            // What was read once is read for ever; and if it were not, the list would still be shown.
            let written = price_list::read_stored(&known.source);
            // Setting the file again would change nothing if it needs the earlier calculation.
            let outdated = outdated && written.iter().all(|it| it.list.terms.is_corrected());
            let unmatched = written.map(|written| written.for_event(&event).1);
            responses::Prices {
                event_id,
                version,
                currency: known.list.currency.clone(),
                outdated,
                not_in_plan: unmatched.unwrap_or_default().not_in_plan,
                file: if reads_codes {
                    known.source.clone()
                } else {
                    prices::redact(&known.source)
                },
            }
        });
        Ok(view.await?)
    }
}

/// Refuses the copy of a price list or policy that readers without access to its codes get.
pub(crate) fn must_be_original(source: &str) -> Result<(), Problem> {
    if prices::is_redacted(source) {
        return Err(Problem::bad_request(
            "this file is a redacted copy, which lacks the original's codes and comments. \
             Download the original with an organiser's or operator's key, and edit that",
        ));
    }
    Ok(())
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
