//! Explains a group offer, whose tickets need a minimum number of buyers, or the state of the group to which the
//! visitor was invited.

use super::products::Product;
use super::visit::PickerRequest;
use crate::prelude::*;

const COOKIE: &str = "invitation";
const NAME_BYTES_MAX: usize = 256;

pub async fn explain(picker: &PickerRequest, inventory: &api::GetInventoryResponse) -> Markup {
    let Some(terms) = &inventory.groups else {
        return html! {};
    };
    let cx = &picker.cx;
    let types = Vec::from_iter(terms.ticket_types.iter().map(|name| picker.type_name(name))).join(cx.t("kinds.comma"));
    let hours = terms.within_ms / 3_600_000;
    let within = if terms.within_ms.is_multiple_of(3_600_000) {
        cx.tn("kinds.hours", hours)
    } else {
        cx.tn("kinds.minutes", terms.within_ms / 60_000)
    };
    let buyers = &terms.buyers;
    let offer = cx.tf("kinds.group_offer", &[("types", &types), ("buyers", buyers), ("within", &within)]);
    if cx.value("group").is_empty() {
        return ui::notice(Tone::Info, offer);
    }
    let request = api::GetGroupRequest { event_id: picker.event_id(), group: cx.value("group").to_owned() };
    match cx.cached(request, TtlSecs(1)).await {
        Ok(group) if group.state() == api::GroupState::Waiting => {
            let joined = group.order_ids.len();
            let time = cx.date_time(group.until_ms, picker.zone());
            let text =
                cx.tf("kinds.invited", &[("types", &types), ("joined", &joined), ("buyers", buyers), ("time", &time)]);
            ui::notice(Tone::Success, text)
        }
        Err(refusal) if refusal.is_unavailable() => ui::notice(Tone::Info, offer),
        _ => ui::notice(
            Tone::Warning,
            html! {
                (cx.t("kinds.group_closed")) " "
                a href=(cx.url(format!("/e/{}/tickets", picker.event_id()))) { (cx.t("kinds.new_group")) }
            },
        ),
    }
}

/// Restricts an invited visitor to the group's ticket types and add-ons. Other tickets can be added to the basket
/// later.
pub(crate) fn restrict(cx: &Context, inventory: &api::GetInventoryResponse, products: &mut [Product]) {
    let is_invited = !cx.value("group").is_empty() && cx.value("basket").is_empty();
    let Some(terms) = inventory.groups.as_ref().filter(|_| is_invited) else {
        return;
    };
    for product in products.iter_mut().filter(|product| !product.is_add_on) {
        product.prices.retain(|price| {
            let mut group_types = terms.ticket_types.iter();
            group_types.any(|id| id.eq_ignore_ascii_case(&price.ticket_type))
        });
    }
}

/// Remembers an invitation while its visitor is in the waiting room.
pub(crate) fn keep_invitation(cx: &Context, event_id: u64) {
    let group = cx.value("group");
    if (1..=NAME_BYTES_MAX).contains(&group.len()) {
        cx.set_sealed_cookie(COOKIE, &(event_id, group));
    }
}

/// Returns the path of the invitation with which an admitted visitor came, once.
pub(crate) fn resume_invitation(cx: &Context, event_id: u64) -> Option<String> {
    let (invited_to, group): (u64, String) = cx.sealed_cookie(COOKIE)?;
    if invited_to != event_id || cx.is_post() {
        return None;
    }
    cx.delete_cookie(COOKIE);
    let query = encode_query([("group", group)]);
    (!cx.has("group")).then(|| format!("/e/{event_id}/tickets?{query}&{}", cx.query_string()))
}
