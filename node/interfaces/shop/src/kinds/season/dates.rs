//! The dates that a season ticket includes, and what they offer together: prices and available seats.

use futures::future::try_join_all;

use crate::offer::{self, Sale};
use crate::plan::availability::Availability;
use crate::plan::{Plan, plan};
use crate::prelude::*;

pub struct Dates {
    /// At least two events, by date.
    pub sales: Vec<Arc<Sale>>,
}

impl Dates {
    /// Returns `None` if too few dates are left for a season ticket.
    pub async fn load(cx: &Context, sale: &Sale) -> Result<Option<Dates>, Error> {
        let ids = sale.offer.season_event_ids.iter();
        let mut dates = try_join_all(Vec::from_iter(ids.map(|id| offer::load(cx, *id)))).await?;
        dates.retain(|it| !it.event.cancelled && it.event.phase() != api::EventPhase::Closed);
        Ok((dates.len() > 1).then_some(Dates { sales: dates }))
    }

    pub fn ids(&self) -> Vec<u64> {
        self.sales.iter().map(|it| it.event.event_id).collect()
    }

    pub fn is_any_hidden_from(&self, cx: &Context) -> bool {
        self.sales.iter().any(|date| date.is_hidden_from(cx))
    }

    /// Returns the date whose presale ends last, if any is still in one.
    pub fn last_presale(&self) -> Option<Arc<Sale>> {
        let in_presale = self.sales.iter().filter(|it| it.offer.presale_until_ms > 0);
        in_presale.max_by_key(|it| it.offer.presale_until_ms).cloned()
    }

    /// Returns the first date's offer for season tickets, with the prices of all dates added up.
    pub async fn offer(&self, cx: &Context) -> Result<Arc<Sale>, Error> {
        let reads = self.ids().into_iter().map(|event_id| {
            let request = api::GetOfferRequest { event_id, member: offer::SEASON_MEMBER.into(), ..Default::default() };
            cx.cached_prices(request, TtlSecs(1), cx.risen_total())
        });
        let responses = try_join_all(Vec::from_iter(reads)).await?;
        let mut offer = responses[0].offer.clone().unwrap_or_default();
        let offers = responses.iter().flat_map(|it| &it.offer);
        offer.types_open_at_ms = offers.map(|it| it.types_open_at_ms).max().unwrap_or(0);
        // Ticket types for season tickets replace those for single dates.
        if offer.ticket_types.iter().any(|it| it.is_for_members) {
            offer.ticket_types.retain(|it| it.is_for_members);
        }
        // Keep a price only if its ticket type is still offered, and has a price on every date.
        for (index, category) in offer.categories.iter_mut().enumerate() {
            category.prices.retain_mut(|sum| {
                let mut others = responses[1..].iter().flat_map(|it| &it.offer);
                offer.ticket_types.iter().any(|it| it.ticket_type == sum.ticket_type)
                    && others.all(|other| add_price(sum, other, index).is_some())
            });
        }
        let event = self.sales[0].event.clone();
        Ok(Arc::new(Sale { event, offer, day: String::new(), viewer: None }))
    }

    /// Returns the seats that are available, and are the same seat, on every date.
    pub async fn available(&self, cx: &Context) -> Result<Availability, Error> {
        let first = &self.sales[0];
        let mut seats = Availability::load(cx, first.event.event_id, &first.offer).await?;
        for date in &self.sales[1..] {
            seats.intersect(&Availability::load(cx, date.event.event_id, &date.offer).await?);
            // Plans are large, so only those that may differ are compared. The hold checks every date.
            if first.offer.plan_version.max(date.offer.plan_version) > 0
                || first.offer.section_names != date.offer.section_names
            {
                let (own, other) = (plan(cx, first.event.event_id).await?, plan(cx, date.event.event_id).await?);
                if own.version != other.version {
                    remove_differing(&mut seats, &own, &other);
                }
            }
        }
        Ok(seats)
    }

    pub fn list(&self, cx: &Context, season: &str) -> Markup {
        let prefix = format!("{season}: ");
        html! {
            details.card open[self.sales.len() <= 6] {
                summary { (cx.tf("kinds.season_dates", &[("n", &self.sales.len())])) }
                ul.list {
                    @for date in &self.sales {
                        li {
                            div.grow {
                                b { (cx.title(&date.event).trim_start_matches(prefix.as_str())) }
                                div.small.muted { (cx.event_dates(&date.event)) }
                            }
                            span.small.muted { (date.event.venue) }
                        }
                    }
                }
            }
        }
    }
}

/// Adds a date's price to `sum`, or returns `None` if the date has none.
fn add_price(sum: &mut api::AllInPrice, date: &api::SaleOffer, category: usize) -> Option<()> {
    let price = date.categories.get(category)?.prices.iter().find(|it| it.ticket_type == sum.ticket_type)?;
    sum.total += price.total;
    sum.total_most += price.total_most;
    sum.order_fees += price.order_fees;
    for section in &mut sum.sections {
        let own = price.sections.iter().find(|it| it.section == section.section);
        section.total += own.map_or(price.total, |it| it.total);
    }
    Some(())
}

/// Removes the seats whose section, row or number differs between two plans.
fn remove_differing(seats: &mut Availability, first: &Plan, other: &Plan) {
    fn labels(section: &api::Section) -> impl Iterator<Item = [&String; 3]> {
        section.rows.iter().flat_map(move |row| row.seats.iter().map(move |it| [&section.name, &row.label, &it.number]))
    }
    for (section, (own, other)) in (0..).zip(first.map.sections.iter().zip(&other.map.sections)) {
        let mut others = labels(other);
        for (seat, own) in (0..).zip(labels(own)) {
            if others.next() != Some(own) {
                seats.remove(api::SeatRef { section, seat });
            }
        }
    }
}
