//! The seat picker: best available, a live map or a list, in one form. Buying and exchanging both use it.
//!
//! It restores its state from the request, so a page handles a rejected choice by rendering it again.

mod best;
mod choice;
mod chosen;
mod companions;
mod list;
mod map;
mod script;

pub use choice::{Area, Choice, TICKETS_MAX, View};
pub(crate) use companions::{COMPANIONS_MAX, check_companions};

use crate::assets;
use crate::offer::{self, Sale};
use crate::plan::availability::Availability;
use crate::plan::{Plan, plan, seats_of_runs};
use crate::prelude::*;

#[derive(Default)]
pub struct Picker<'a> {
    pub event_id: u64,
    pub viewer: Option<offer::Viewer>,
    /// The full path of the page, to which the form posts. It may have a query.
    pub url: &'a str,
    pub submit: &'a str,
    /// The buyer must choose exactly this many seats.
    pub quantity: Option<u32>,
    pub default_quantity: Option<u32>,
    pub quantity_max: Option<u32>,
    /// The buyer's own seats, which can be chosen again.
    pub held: &'a [api::SeatRun],
    /// Further fields, above the button.
    pub extra: Option<Markup>,
    pub refusal: Option<&'a Refusal>,
    pub season: Option<Season>,
    /// Whether the page at `url` answers the requests of `crate::total`.
    pub is_quoted: bool,
}

/// The prices and the available seats of all dates of a season ticket.
pub struct Season {
    pub sale: Arc<Sale>,
    pub available: Availability,
}

struct Form<'a> {
    cx: &'a Context,
    picker: &'a Picker<'a>,
    sale: &'a Sale,
    choice: Choice,
}

/// The seat data that only the map and the list need.
struct Seats {
    plan: Arc<Plan>,
    available: Availability,
}

pub async fn picker(cx: &Context, picker: Picker<'_>) -> Result<Markup, Error> {
    let mut sale = offer::load(cx, picker.event_id).await?;
    if let Some(viewer) = picker.viewer.clone() {
        sale = offer::for_viewer(cx, sale, viewer).await?;
    }
    let form = Form {
        cx,
        picker: &picker,
        sale: picker.season.as_ref().map_or(&sale, |it| &it.sale),
        choice: Choice::read(cx),
    };
    let has_seats = sale.offer.has_seats;
    let wanted = if has_seats { form.choice.view } else { View::Best };
    // Best available works without the plan, which the engine sheds under load.
    let plan = plan(cx, picker.event_id).await.ok();
    let seats = match &plan {
        Some(plan) if wanted != View::Best => form.seats(plan).await,
        _ => None,
    };
    let (view, main, aside) = match &seats {
        Some(seats) if wanted == View::Map => {
            (wanted, map::render(&form, seats), html! { (chosen::render(&form, seats, &[])) (map::legend(&form)) })
        }
        Some(seats) => {
            let (main, listed) = list::render(&form, seats);
            (wanted, main, chosen::render(&form, seats, &listed))
        }
        None => (View::Best, best::render(&form, plan.as_deref()), best::options(&form)),
    };
    let tabs = [(View::Best, cx.t("seats.best")), (View::Map, cx.t("seats.map")), (View::List, cx.t("seats.list"))];
    Ok(html! {
        link rel="stylesheet" href=(assets::url("seats.css"));
        @if view != wanted { (ui::notice(Tone::Warning, cx.t("seats.no_map"))) }
        @if cx.has("empty") { (ui::notice(Tone::Danger, cx.t("seats.empty"))) }
        // It comes first, because it undoes a choice of too many seats before the total counts them.
        script type="module" src=(assets::url("seats.js")) {}
        form.picker id="picker" method="post" action=(picker.url) {
            (cx.form_key())
            input type="hidden" name="view" value=(view.name());
            // Enter uses the first button, which must not be the one that changes the section.
            @if view == View::List { button hidden {} }
            div.stack.picker-main {
                @if has_seats {
                    nav.tabs id="views" aria-label=(cx.t("seats.views")) {
                        @for (tab, label) in tabs {
                            a.js-only[tab == View::Map] href=(form.choice.view_url(tab, picker.url))
                                aria-current=[(tab == view).then_some("page")] { (label) }
                        }
                    }
                }
                (main)
            }
            div.stack.picker-side {
                (aside)
                @if let Some(extra) = &picker.extra { (extra) }
                @if view != View::Best { p.muted.small { (cx.t("seats.not_held")) } }
            }
            div.action-bar {
                (ui::running_total(cx, form.tickets_max(), picker.is_quoted))
                button.button.primary id="continue" { (picker.submit) }
            }
        }
        (script::data(&form))
    })
}

/// Returns the sections without numbered seats, each with its category.
pub(crate) fn standing_areas(offer: &api::SaleOffer) -> impl Iterator<Item = (u32, &api::CategorySection)> {
    (0..).zip(&offer.categories).flat_map(|(index, category)| {
        let areas = category.sections.iter().filter(|area| !area.has_seats);
        areas.map(move |area| (index, area))
    })
}

impl Form<'_> {
    async fn seats(&self, plan: &Arc<Plan>) -> Option<Seats> {
        let mut available = Availability::load(self.cx, self.picker.event_id, &self.sale.offer).await.ok()?;
        if let Some(season) = &self.picker.season {
            available.intersect(&season.available);
        }
        // Mark seats in categories that cannot be bought as unavailable, and the buyer's own held seats as available.
        let mut categories = 0..self.sale.offer.categories.len() as u32;
        if !categories.all(|category| self.sells(category)) {
            for (section, details) in (0..).zip(&plan.map.sections) {
                let seats = (0..).zip(details.rows.iter().flat_map(|row| &row.seats));
                for (seat, _) in seats.filter(|(_, seat)| !self.sells(seat.category)) {
                    available.remove(api::SeatRef { section, seat });
                }
            }
        }
        self.held().for_each(|seat| available.insert(seat));
        // The refusal may be more recent than the cached availability.
        if let Some(refusal) = self.picker.refusal
            && (refusal.is("SEAT_TAKEN") || refusal.is("SEAT_BLOCKED"))
            && let (Ok(section), Ok(seat)) = (refusal.get("section").parse(), refusal.get("seat").parse())
        {
            available.remove(api::SeatRef { section, seat });
        }
        Some(Seats { plan: Arc::clone(plan), available })
    }

    fn held(&self) -> impl Iterator<Item = api::SeatRef> {
        seats_of_runs(self.picker.held)
    }

    /// Returns false for add-ons, and for a category that has no price and that no promo code can unlock.
    fn sells(&self, category: u32) -> bool {
        let offer = &self.sale.offer;
        let needs_price = !offer.currency.is_empty() && !offer.takes_codes;
        let category = offer.categories.get(category as usize);
        category.is_some_and(|category| !(category.add_on || needs_price && category.prices.is_empty()))
    }

    fn tickets_max(&self) -> u32 {
        let max = self.sale.tickets_max().min(self.picker.quantity_max.unwrap_or(TICKETS_MAX));
        self.picker.quantity.unwrap_or(max.clamp(1, TICKETS_MAX))
    }

    fn name<'a>(&'a self, raw: &'a str) -> &'a str {
        self.cx.name(&self.sale.event, raw)
    }

    fn first_price(&self, category: u32) -> Option<&api::AllInPrice> {
        let category = self.sale.offer.categories.get(category as usize)?;
        category.prices.first()
    }

    fn money(&self, amount: i64) -> String {
        self.sale.money(self.cx, amount)
    }

    /// Returns the all-in price of one ticket in a section, or the category's range.
    fn price(&self, category: u32, section: Option<u32>) -> String {
        match self.first_price(category) {
            None => String::new(),
            Some(price) if section.is_none() && price.total_most > price.total => {
                format!("{} – {}", self.money(price.total), self.money(price.total_most))
            }
            Some(price) => self.money(self.sale.price(category, section).unwrap_or(price.total)),
        }
    }

    /// Returns a category's colour, which the plan may leave out.
    fn color(&self, category: u32) -> &str {
        const FALLBACKS: [&str; 4] = ["#3b6fd4", "#c2571a", "#1c8a66", "#9455c2"];
        let color = self.sale.offer.categories.get(category as usize).map_or("", |category| &category.color);
        let digits = color.strip_prefix('#').unwrap_or_default();
        let is_valid = digits.len() == 6 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
        if is_valid { color } else { FALLBACKS[category as usize % FALLBACKS.len()] }
    }

    fn swatch(&self, category: u32) -> Markup {
        html! { span.swatch style={ "--c:" (self.color(category)) } {} }
    }
}
