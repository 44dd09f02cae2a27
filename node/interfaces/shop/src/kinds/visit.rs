//! The request state and the page layout that all pickers in `kinds` share.

use crate::checkout::{Selection, has_referral_code};
use crate::offer::Sale;
use crate::plan::Plan;
use crate::prelude::*;
use crate::queue::{Gate, gate};

/// The parameters that every link and form of a picker passes on: the basket being added to, a group invitation, the
/// visitor's queue token (`place`) and a promo code.
pub(crate) const STICKY_PARAMS: [&str; 4] = ["basket", "group", "place", "code"];

pub struct PickerRequest {
    pub cx: Context,
    pub sale: Arc<Sale>,
    /// `None` for an event without seats, and while the engine sheds browsing requests under load.
    pub plan: Option<Arc<Plan>>,
    pub tickets_max: u32,
    pub is_open: bool,
    pub code_kind: CodeKind,
}

/// What the typed code is. Prices depend only on a promo code.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum CodeKind {
    /// Any code is taken for one until the engine refuses it.
    Promo,
    Referral,
    /// A voucher or a gift card, which the basket takes over.
    Payment,
}

pub struct Problem {
    message: String,
    /// A higher total, which the buyer accepts by continuing.
    new_total: Option<i64>,
}

impl PickerRequest {
    /// Loads the event's state. The inner `Err` is the path of the queue, if the visitor must wait first.
    pub async fn load(cx: &Context, event_id: u64) -> Result<Result<PickerRequest, String>, Error> {
        let sale = crate::offer::load(cx, event_id).await?;
        let sale = crate::offer::on_day(cx, sale, None).await?;
        let mut tickets_max = sale.tickets_max();
        let mut is_open = sale.event.phase() == api::EventPhase::Open;
        // A buyer who adds to a basket has already passed the waiting room.
        if cx.value("basket").is_empty() {
            match gate(cx, event_id).await? {
                Gate::Queue(path) => return Ok(Err(path)),
                Gate::Open(pass) => {
                    // A waiting-room pass proves that the sale is open, even if the cached phase is stale.
                    is_open |= pass.is_some();
                    tickets_max = pass.map_or(tickets_max, |pass| pass.tickets_max.min(tickets_max))
                }
            }
        }
        let plan = if sale.offer.has_seats { crate::plan::plan(cx, event_id).await.ok() } else { None };
        Ok(Ok(PickerRequest {
            cx: cx.clone(),
            code_kind: CodeKind::Promo,
            is_open: is_open && !sale.event.cancelled,
            sale,
            plan,
            tickets_max,
        }))
    }

    pub fn event_id(&self) -> u64 {
        self.sale.event.event_id
    }

    pub fn zone(&self) -> &str {
        &self.sale.event.time_zone
    }

    /// Translates the name of a section, category or stop.
    pub fn name(&self, raw: &str) -> String {
        self.cx.name(&self.sale.event, raw).to_owned()
    }

    pub fn type_name(&self, ticket_type: &str) -> String {
        self.sale.type_name(&self.cx, ticket_type)
    }

    pub fn money(&self, amount: i64) -> String {
        self.sale.money(&self.cx, amount)
    }

    pub fn url(&self, page: &str, parameters: &[(&str, &str)]) -> String {
        let mut pairs = Vec::from(STICKY_PARAMS.map(|name| (name, self.cx.value(name))));
        pairs.retain(|(_, value)| !value.is_empty());
        pairs.extend(parameters);
        let query = encode_query(pairs);
        self.cx.url(format!("/e/{}/{page}?{query}", self.event_id()).trim_end_matches('?'))
    }

    pub fn hidden_fields(&self, names: &[&str]) -> Markup {
        html! {
            @for name in names.iter().filter(|name| self.cx.has(name)) {
                input type="hidden" name=(name) value=(self.cx.value(name));
            }
        }
    }

    pub fn codes(&self) -> Vec<String> {
        let code = self.cx.value("code");
        Vec::from_iter((!code.is_empty() && self.code_kind == CodeKind::Promo).then(|| code.to_owned()))
    }

    /// Returns whether a quote failed only because the typed code is of another kind, and then leaves it out of quotes.
    pub(crate) async fn accept_other_code(&mut self, error: &Error) -> Result<bool, Error> {
        let (cx, event_id) = (&self.cx, self.event_id());
        if matches!(error, Error::Refused(it) if it.is("UNKNOWN_CODE")) && has_referral_code(cx, event_id).await {
            self.code_kind = CodeKind::Referral;
        } else if crate::voucher::explains(cx, error, event_id, cx.value("code")).await? {
            self.code_kind = CodeKind::Payment;
        }
        Ok(self.code_kind != CodeKind::Promo)
    }

    pub(crate) fn code_field(&self, is_expanded: bool) -> Markup {
        self.labelled_code_field(self.cx.t("gift_card.have_code"), self.cx.t("gift_card.any_code"), is_expanded)
    }

    /// No gift card pays for a season ticket.
    pub(crate) fn season_code_field(&self) -> Markup {
        self.labelled_code_field(self.cx.t("kinds.has_code"), self.cx.t("kinds.code"), false)
    }

    fn labelled_code_field(&self, question: &str, label: &str, is_expanded: bool) -> Markup {
        let (cx, has_code) = (&self.cx, !self.cx.value("code").is_empty());
        html! {
            @if self.sale.offer.takes_codes || has_code {
                details open[is_expanded || has_code] {
                    summary { (question) }
                    div.promo {
                        (Field::new(cx, "code", label).autocomplete("off").max(64))
                        button.button name="apply" value="1" { (cx.t("kinds.apply")) }
                    }
                }
            }
        }
    }

    /// Ends a form with its button, beside `total`.
    pub(crate) fn submit_bar(&self, problem: Option<&Problem>, total: Markup) -> Markup {
        html! {
            @if let Some(total) = problem.and_then(|problem| problem.new_total) {
                input type="hidden" name="accepted" value=(total);
            }
            div.action-bar { (total) button.button.primary id="continue" { (self.cx.t("kinds.continue")) } }
        }
    }

    /// Returns a selection with the request's parameters, and no tickets yet. If the buyer has accepted a higher total
    /// after a price change, that replaces `total_max`.
    pub fn selection(&self, total_max: Option<i64>) -> Selection {
        let accepted: i64 = self.cx.value("accepted").parse().unwrap_or(0);
        Selection {
            event_id: self.event_id(),
            codes: self.codes(),
            voucher: if self.code_kind == CodeKind::Payment { self.cx.value("code") } else { "" }.to_owned(),
            total_max: total_max.map(|total| total.max(accepted)),
            group: self.cx.value("group").to_owned(),
            basket: self.cx.value("basket").to_owned(),
            ..Selection::default()
        }
    }

    /// Explains an error that the buyer can correct. `shown` is the total at the prices that the form showed.
    pub fn problem(&self, error: Error, shown: Option<i64>) -> Result<Problem, Error> {
        let new_total = match &error {
            Error::Refused(refusal) if refusal.is("PRICE_ABOVE_MAXIMUM") => refusal.number("total"),
            _ => None,
        };
        let message = match new_total.zip(shown) {
            Some((total, shown)) => {
                self.cx.tf("seats.price_changed", &[("total", &self.money(total)), ("shown", &self.money(shown))])
            }
            None => self.cx.form_error_message(error)?,
        };
        Ok(Problem { message, new_total })
    }

    pub async fn show(&self, header: Markup, title: &str, problem: Option<Problem>, body: Markup) -> Reply {
        let cx = &self.cx;
        let body = html! {
            (header)
            h1 { (title) }
            @if let Some(problem) = &problem { (ui::notice(Tone::Danger, &problem.message)) }
            @if self.is_open || cx.is_post() { (body) } @else {
                (ui::empty_state("ticket", cx.t("seats.not_on_sale"), html! {
                    a.button href=(cx.event_url(self.event_id())) { (cx.t("seats.back_to_event")) }
                }))
            }
        };
        Page::new(cx, format!("{title} · {}", cx.title(&self.sale.event)))
            .event(self.event_id())
            .style("kinds.css")
            .narrow()
            .step(Progress::Tickets)
            .rejected_if(problem.is_some())
            .show(body)
            .await
    }
}

pub async fn inventory(
    cx: &Context,
    sale: &Sale,
    trip: Option<api::Trip>,
) -> Result<Arc<api::GetInventoryResponse>, Error> {
    if !sale.offer.has_inventory && !sale.offer.has_groups {
        return Ok(Arc::default());
    }
    let request = api::GetInventoryRequest { event_id: sale.event.event_id, trip, slot_day: Some(sale.day.clone()) };
    Ok(cx.cached(request, TtlSecs(1)).await?)
}

/// Reads a number of tickets. An empty field counts as none.
pub fn count(cx: &Context, field: &str) -> Result<u32, Error> {
    if cx.value(field).is_empty() {
        return Ok(0);
    }
    cx.number(field).filter(|count| *count <= 1_000).ok_or_else(|| cx.invalid("kinds.bad_number"))
}
