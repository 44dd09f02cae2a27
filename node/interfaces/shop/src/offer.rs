//! Loads an event with its offer (the tickets and prices on sale), and renders its prices.

use jiff::civil::Date;
pub(crate) use onsale_locale::names::humanize;

use crate::prelude::*;

/// The number of remaining tickets is shown when it is at most this.
pub(crate) const FEW_TICKETS: u32 = 10;
/// The member class to which a price list gives its season discount.
pub(crate) const SEASON_MEMBER: &str = "season";
/// Keeps the page light for an event with a category for each time slot.
const CATEGORIES_MAX: usize = 30;

/// An event and its offer, as the shop shows them.
pub struct Sale {
    pub event: api::Event,
    pub offer: api::SaleOffer,
    /// The day whose time slots the offer lists. Empty for the first day with tickets.
    pub day: String,
    /// If set, the offer lists only what this buyer can buy now. Otherwise it also advertises a later public sale.
    pub viewer: Option<Viewer>,
}

/// A buyer's membership, as far as it matters in one event.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct Viewer {
    /// Empty unless member tickets are left.
    pub class: String,
    pub tickets_left: u32,
    pub is_member: bool,
    /// The first day of a card that gives benefits here, but is not valid yet. Days count from 1 January 1970.
    pub first_day: Option<u32>,
    /// If the sale is a membership, the last day that the buyer's cards of it cover.
    pub last_day: Option<u32>,
    /// The memberships could not be read.
    pub is_unknown: bool,
}

/// Identifies one variant of an event's offer.
#[derive(serde::Serialize)]
struct Query {
    event_id: u64,
    skip_archive: bool,
    day: String,
    viewer: Option<Viewer>,
}

impl Query {
    fn new(event_id: u64) -> Query {
        Query { event_id, skip_archive: true, day: String::new(), viewer: None }
    }

    fn of(sale: &Sale) -> Query {
        Query { day: sale.day.clone(), viewer: sale.viewer.clone(), ..Query::new(sale.event.event_id) }
    }
}

/// Returns the ticket types and prices that are on sale to a buyer now.
pub(crate) async fn for_viewer(cx: &Context, sale: Arc<Sale>, viewer: Viewer) -> Result<Arc<Sale>, Error> {
    if viewer == Viewer::default() && sale.offer.types_open_at_ms == 0 {
        return Ok(sale);
    }
    fetch(cx, Query { viewer: Some(viewer), ..Query::of(&sale) }).await
}

/// Returns the offer, cached for a second, or for longer while the engine is unavailable. An archived event's offer has
/// only its currency.
pub async fn load(cx: &Context, event_id: u64) -> Result<Arc<Sale>, Error> {
    fetch(cx, Query::new(event_id)).await
}

/// Returns the offer with the time slots of the day in the request, or else of `default`.
pub(crate) async fn on_day(cx: &Context, sale: Arc<Sale>, default: Option<Date>) -> Result<Arc<Sale>, Error> {
    match cx.value("day").parse::<Date>().ok().or(default) {
        Some(day) if sale.has_calendar() => {
            fetch(cx, Query { day: day.to_string(), ..Query::new(sale.event.event_id) }).await
        }
        _ => Ok(sale),
    }
}

/// Returns the offer of the event that the path names, unless it is hidden.
pub(crate) async fn from_path(cx: &Context) -> Result<Arc<Sale>, Error> {
    let sale = load(cx, cx.id("event")?).await?;
    if sale.is_hidden_from(cx) {
        return Err(Error::NotFound);
    }
    Ok(sale)
}

/// Answers as if a hidden event did not exist. Every route that names an event passes here, so none can forget it.
pub(crate) async fn guard_hidden(cx: &Context, pattern: &str) -> Result<(), Error> {
    // These paths carry a secret of their own, or their handlers decide what to show.
    const EXEMPT: [&str; 4] = ["/e/{event}/preview/", "/e/{event}/renew/", "^/pictures/", "/embed/"];
    let Ok(event_id) = cx.id("event") else { return Ok(()) };
    if EXEMPT.iter().any(|it| pattern.starts_with(it)) {
        return Ok(());
    }
    match load(cx, event_id).await {
        Ok(sale) if sale.is_hidden_from(cx) => Err(Error::NotFound),
        // The handler gets the same error, and shows it.
        _ => Ok(()),
    }
}

/// Returns an event ID from a query, or 0 if this visitor must not learn whether the event exists.
pub(crate) async fn visible_id(cx: &Context, event_id: u64) -> u64 {
    if crate::draft_key::has_draft_key(cx, event_id) {
        return event_id;
    }
    let is_visible = event_id != 0
        && match load(cx, event_id).await {
            Ok(sale) => !sale.is_hidden_from(cx),
            Err(error) => error.is_unavailable(),
        };
    if is_visible { event_id } else { 0 }
}

pub(crate) fn is_draft(event: &api::Event) -> bool {
    event.listing.as_ref().is_some_and(|listing| listing.draft)
}

/// Also loads an archived event, so it is only for visitors who have an order.
pub(crate) async fn load_complete(cx: &Context, event_id: u64) -> Result<Arc<Sale>, Error> {
    fetch(cx, Query { skip_archive: false, ..Query::new(event_id) }).await
}

/// Reloads an offer soon, because it shows tickets that have gone. The delay limits the reloads that buyers can cause.
pub(crate) fn mark_outdated(cx: &Context, sale: &Sale) {
    cx.shorten::<Sale>((Query::of(sale), cx.risen_total()), Duration::from_millis(100));
}

async fn fetch(cx: &Context, query: Query) -> Result<Arc<Sale>, Error> {
    cx.get_or_load((&query, cx.risen_total()), Duration::from_secs(1), read(cx, &query)).await
}

/// Reads an offer again, without the cache.
pub async fn reload(cx: &Context, sale: &Sale) -> Result<Arc<Sale>, Error> {
    let (sale, _) = read(cx, &Query::of(sale)).await?;
    Ok(Arc::new(sale))
}

pub(crate) async fn has_resale_offers(cx: &Context, event_id: u64, ttl: TtlSecs) -> bool {
    let request = api::ListOffersRequest { event_id, ..Default::default() };
    cx.cached(request, ttl).await.is_ok_and(|page| !page.offers.is_empty() || !page.next.is_empty())
}

async fn read(cx: &Context, query: &Query) -> Result<(Sale, usize), Error> {
    let Query { day, viewer, .. } = query;
    let request = api::GetOfferRequest {
        event_id: query.event_id,
        skip_archive: query.skip_archive,
        member: viewer.clone().unwrap_or_default().class,
        slot_day: Some(day.clone()),
        ..Default::default()
    };
    let response = cx.call(request).await?;
    // A rough estimate of the decoded size, for the cache.
    let bytes = 4 * prost::Message::encoded_len(&response);
    let mut sale = Sale {
        event: response.event.unwrap_or_default(),
        offer: response.offer.unwrap_or_default(),
        day: day.clone(),
        viewer: viewer.clone(),
    };
    if viewer.is_some() && sale.offer.types_open_at_ms > 0 {
        sale.offer.ticket_types.clear();
        for category in &mut sale.offer.categories {
            category.prices.clear();
        }
    }
    sale.event.takes_reminders &= sale.offer.sends_email;
    // The nodes bar a sandbox only once this shop has announced its public URL.
    if !sale.event.test_mode && cx.config().is_published() {
        sale.offer.providers.retain(|provider| provider.kind != "sandbox");
    }
    Ok((sale, bytes))
}

impl Sale {
    /// Returns whether the offer lists only some of the event's time slots.
    pub(crate) fn has_calendar(&self) -> bool {
        !self.offer.named_sections.is_empty()
    }

    /// Returns whether the organiser has closed or cancelled all of these sections, so that they are not sold out.
    pub(crate) fn are_closed<'a>(&self, parts: impl IntoIterator<Item = &'a api::CategorySection>) -> bool {
        let mut parts = parts.into_iter().peekable();
        parts.peek().is_some() && parts.all(|it| self.offer.closed_sections.contains(&it.section))
    }

    pub(crate) fn section_name(&self, section: u32) -> Option<&String> {
        let at = if self.has_calendar() {
            self.offer.named_sections.binary_search(&section).ok()?
        } else {
            section as usize
        };
        self.offer.section_names.get(at)
    }

    /// Returns whether the event is a draft that is not on sale yet, and has no waiting room.
    pub(crate) fn is_preview(&self) -> bool {
        let event = &self.event;
        is_draft(event) && event.phase() == api::EventPhase::Announced && event.waiting_room.is_none()
    }

    /// Returns whether the event's pages need its private link. A draft that is not private needs none while it sells.
    pub(crate) fn is_hidden(&self) -> bool {
        let event = &self.event;
        let is_closed = is_draft(event) && event.phase() == api::EventPhase::Closed;
        self.is_preview() || is_closed || event.listing.as_ref().is_some_and(|it| it.is_private)
    }

    pub(crate) fn admit(&self, cx: &Context) {
        if self.is_hidden() {
            crate::preview::admit(cx, self.event.event_id);
        }
    }

    pub(crate) fn is_hidden_from(&self, cx: &Context) -> bool {
        self.is_hidden() && !crate::preview::is_admitted(cx, self.event.event_id)
    }

    /// Returns whether the buyer has to wait or to be a member, because no code could unlock a ticket type either.
    pub(crate) fn is_closed_to_viewer(&self) -> bool {
        let offer = &self.offer;
        let is_restricted = offer.types_open_at_ms > 0 || !offer.member_classes.is_empty();
        is_restricted && offer.ticket_types.is_empty() && !offer.takes_codes
    }

    pub fn is_free(&self) -> bool {
        let mut prices = self.offer.categories.iter().flat_map(|it| &it.prices).peekable();
        prices.peek().is_some() && prices.all(|it| it.total == 0 && it.sections.iter().all(|it| it.total == 0))
    }

    /// Names a discount or a price tier.
    pub(crate) fn rule_name(&self, cx: &Context, id: &str) -> String {
        let listed = Some(cx.name(&self.event, id)).filter(|name| *name != id);
        listed.map_or_else(|| humanize(id), str::to_owned)
    }

    pub fn type_name(&self, cx: &Context, id: &str) -> String {
        let find = |id: &str| (self.offer.ticket_types.iter()).find(|it| it.ticket_type.eq_ignore_ascii_case(id));
        // The public offer lacks a season ticket's type, but has the one that it was derived from.
        let kind = find(id).or_else(|| find(id.strip_prefix("season-")?));
        let names = kind.into_iter().flat_map(|it| &it.names).map(|it| (&it.language, &it.name));
        cx.type_name(&self.event, kind.map_or(id, |it| it.ticket_type.as_str()), names)
    }

    pub(crate) fn seat_name(&self, cx: &Context, ticket: &api::HeldTicket) -> String {
        let name = ticket.name.clone().unwrap_or_default();
        cx.seats(&self.event, &name, self.offer.table_sections.contains(&ticket.section))
    }

    /// Returns the all-in price of a category's first ticket type: in one section, or else the lowest.
    pub fn price(&self, category: u32, section: Option<u32>) -> Option<i64> {
        let category = self.offer.categories.get(category as usize)?;
        let price = category.prices.first()?;
        let in_section = price.sections.iter().find(|it| Some(it.section) == section);
        Some(in_section.map_or(price.total, |it| it.total))
    }

    /// Returns the cheapest concession (any ticket type after a category's first), if it is below the advertised price.
    pub(crate) fn concession(&self) -> Option<&api::AllInPrice> {
        let advertised = self.event.prices.as_ref()?.all_in_least;
        let categories = self.offer.categories.iter();
        categories
            .filter(|category| !category.add_on && category.tickets > category.accessible_tickets)
            .flat_map(|category| category.prices.iter().skip(1))
            .filter(|price| price.total < advertised)
            .min_by_key(|price| price.total)
    }

    pub fn tickets_max(&self) -> u32 {
        match self.offer.buyer_limit {
            0 => self.offer.hold_seats_max,
            limit => limit.min(self.offer.hold_seats_max),
        }
    }

    pub fn money(&self, cx: &Context, amount: i64) -> String {
        cx.money(amount, &self.offer.currency, self.offer.decimals)
    }
}

pub(crate) fn price_table(cx: &Context, sale: &Sale) -> Markup {
    let priced = sale.offer.categories.iter().filter(|category| !category.prices.is_empty());
    let order_fees = priced.clone().map(|category| category.prices[0].order_fees);
    let order_fee = order_fees.max().unwrap_or(0);
    html! {
        ul.list {
            @for category in priced.clone().take(CATEGORIES_MAX) { (category_row(cx, sale, category)) }
        }
        p.small.muted {
            @if !sale.is_free() { (cx.t("offer.all_in")) }
            @if order_fee > 0 { " " (cx.tf("offer.order_fee", &[("fee", &sale.money(cx, order_fee))])) }
            @if priced.count() > CATEGORIES_MAX { " " (cx.t("offer.more_categories")) }
        }
    }
}

fn category_row(cx: &Context, sale: &Sale, category: &api::CategoryOffer) -> Markup {
    let (event, first) = (&sale.event, &category.prices[0]);
    let total = |price: &api::AllInPrice| match price.total_most {
        0 => cx.t("offer.free").to_owned(),
        most if most == price.total => sale.money(cx, most),
        _ => cx.tf("offer.from", &[("price", &sale.money(cx, price.total))]),
    };
    let may_restock = sale.offer.next_batch_ms > 0 || event.seats.as_ref().is_some_and(|seats| seats.held > 0);
    let color = category.color.strip_prefix('#').filter(|hex| hex.bytes().all(|byte| byte.is_ascii_hexdigit()));
    html! {
        li {
            div.grow {
                div.row.between {
                    span {
                        @if let Some(hex) = color.filter(|_| category.has_seats) { span.swatch style={ "--c:#" (hex) } {} "\u{2002}" }
                        b { (cx.name(event, &category.name)) } " "
                        @if category.add_on { (ui::badge(Tone::Info, cx.t("offer.add_on"))) " " }
                        @if event.phase() != api::EventPhase::Announced {
                            @if category.tickets == 0 && sale.are_closed(&category.sections) {
                                (ui::badge(Tone::Info, cx.t("kinds.not_on_sale")))
                            } @else if category.tickets == 0 && may_restock {
                                (ui::badge(Tone::Warning, cx.t("offer.none_now")))
                            } @else if category.tickets == 0 {
                                (ui::badge(Tone::Danger, cx.t("offer.sold_out")))
                            } @else if category.tickets == category.accessible_tickets && sale.offer.tickets > category.tickets {
                                (ui::badge(Tone::Warning, cx.t("offer.only_accessible")))
                            } @else if category.tickets <= FEW_TICKETS && event.stops.is_empty() {
                                (ui::badge(Tone::Warning, cx.tf("offer.left", &[("n", &category.tickets)])))
                            }
                        }
                    }
                    span.price { (total(first)) }
                }
                @if let Some(rise) = price_rise(cx, sale, first) { div.small.muted { (rise) } }
                @for price in category.prices.iter().filter(|price| price.total != first.total) {
                    div.row.between.small.muted {
                        span { (sale.type_name(cx, &price.ticket_type)) }
                        span { (total(price)) }
                    }
                }
            }
        }
    }
}

/// Announces when a price ends. A *tier*, such as early bird, ends at a time, after a number of tickets, or at
/// whichever comes first.
fn price_rise(cx: &Context, sale: &Sale, price: &api::AllInPrice) -> Option<String> {
    let time = |at_ms: u64| cx.date_time(at_ms, &sale.event.time_zone);
    let Some(tier) = &price.tier else {
        let kind = sale.offer.ticket_types.iter().find(|kind| kind.ticket_type == price.ticket_type)?;
        let name = sale.type_name(cx, &kind.ticket_type);
        return (kind.until_ms > 0).then(|| cx.tf("offer.until", &[("name", &name), ("time", &time(kind.until_ms))]));
    };
    let key = match (tier.tickets, tier.until_ms) {
        (0, _) => "offer.tier_time",
        (_, 0) => "offer.tier_count",
        _ => "offer.tier_both",
    };
    let name = sale.rule_name(cx, &tier.name);
    let next = sale.money(cx, tier.next_total);
    Some(cx.tf(key, &[("name", &name), ("n", &tier.tickets), ("time", &time(tier.until_ms)), ("price", &next)]))
}
