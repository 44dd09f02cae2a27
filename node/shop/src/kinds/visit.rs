//! What every picker of this module needs of a request, and the frame of its page.

use crate::checkout::Selection;
use crate::offer::Offered;
use crate::plan::Plan;
use crate::prelude::*;
use crate::queue::{Gate, gate};

/// The parameters that every link and form of a picker passes on.
pub const CARRIED: [&str; 4] = ["basket", "group", "place", "code"];

pub struct Visit {
    pub cx: Context,
    pub offered: Arc<Offered>,
    pub plan: Arc<Plan>,
    pub tickets_max: u32,
}

impl Visit {
    /// The inner error is the page that the visitor must go to instead.
    pub async fn begin(cx: &Context, event_id: u64) -> Result<Result<Visit, String>, Error> {
        let offered = crate::offer::load(cx, event_id).await?;
        let mut tickets_max = offered.tickets_max();
        if cx.value("basket").is_empty() {
            match gate(cx, event_id).await? {
                Gate::Queue(path) => return Ok(Err(path)),
                Gate::Open(pass) => {
                    tickets_max = pass.map_or(tickets_max, |pass| pass.tickets_max.min(tickets_max))
                }
            }
        }
        let plan = crate::plan::plan(cx, event_id).await?;
        Ok(Ok(Visit {
            cx: cx.clone(),
            offered,
            plan,
            tickets_max,
        }))
    }

    pub fn event_id(&self) -> u64 {
        self.offered.event.event_id
    }

    pub fn zone(&self) -> &str {
        &self.offered.event.time_zone
    }

    /// Translates the name of a section, category or stop.
    pub fn name(&self, raw: &str) -> String {
        self.cx.name(&self.offered.event, raw).to_owned()
    }

    pub fn type_name(&self, ticket_type: &str) -> String {
        if ticket_type.is_empty() {
            return self.cx.t("kinds.ticket").to_owned();
        }
        self.offered.type_name(self.cx.language(), ticket_type)
    }

    pub fn money(&self, amount: i64) -> String {
        self.cx.money(
            amount,
            &self.offered.offer.currency,
            self.offered.offer.decimals,
        )
    }

    /// Returns the path of one of the event's pages.
    pub fn url(&self, page: &str, parameters: &[(&str, &str)]) -> String {
        let mut pairs = Vec::from(CARRIED.map(|name| (name, self.cx.value(name))));
        pairs.retain(|(_, value)| !value.is_empty());
        pairs.extend(parameters);
        let query = serde_urlencoded::to_string(pairs).unwrap_or_default();
        self.cx
            .url(format!("/e/{}/{page}?{query}", self.event_id()).trim_end_matches('?'))
    }

    /// Repeats parameters of the request in a form.
    pub fn hidden(&self, names: &[&str]) -> Markup {
        html! {
            @for name in names.iter().filter(|name| self.cx.has(name)) {
                input type="hidden" name=(name) value=(self.cx.value(name));
            }
        }
    }

    /// Ends a form with the promo code and the button.
    pub fn submit(&self) -> Markup {
        let cx = &self.cx;
        html! {
            @if self.offered.offer.takes_codes {
                details open[!cx.value("code").is_empty()] {
                    summary { (cx.t("kinds.has_code")) }
                    (Field::new(cx, "code", cx.t("kinds.code")).autocomplete("off").max(64))
                }
            }
            div.action-bar {
                span.small.muted.grow { (cx.t("kinds.all_in")) }
                button.button.primary id="continue" { (cx.t("kinds.continue")) }
            }
        }
    }

    /// Returns what the request says of a hold, apart from its places.
    pub fn selection(&self) -> Selection {
        let code = self.cx.value("code");
        Selection {
            event_id: self.event_id(),
            codes: Vec::from_iter((!code.is_empty()).then(|| code.to_owned())),
            group: self.cx.value("group").to_owned(),
            basket: self.cx.value("basket").to_owned(),
            ..Selection::default()
        }
    }

    pub async fn show(&self, title: &str, problem: Option<String>, body: Markup) -> Reply {
        let status = if problem.is_some() { 422 } else { 200 };
        let body = html! {
            (ui::event_header(&self.cx, &self.offered.event))
            h1 { (title) }
            @if let Some(problem) = problem { (ui::notice(Tone::Danger, problem)) }
            (body)
        };
        Page::new(&self.cx, title)
            .event(self.event_id())
            .style("kinds.css")
            .narrow()
            .step(1)
            .status(status)
            .show(body)
            .await
    }
}

pub async fn inventory(
    cx: &Context,
    offered: &Offered,
    trip: Option<api::Trip>,
) -> Result<Arc<api::GetInventoryResponse>, Error> {
    if !offered.offer.has_inventory && !offered.offer.has_groups {
        return Ok(Arc::default());
    }
    Ok(cx
        .cached(
            api::GetInventoryRequest {
                event_id: offered.event.event_id,
                trip,
            },
            1,
        )
        .await?)
}

/// Reads a number of tickets. An empty field counts as none.
pub fn count(cx: &Context, field: &str) -> Result<u32, Error> {
    if cx.value(field).is_empty() {
        return Ok(0);
    }
    cx.number(field)
        .filter(|count| *count <= 1_000)
        .ok_or_else(|| Error::Invalid(cx.t("kinds.bad_number").into()))
}
