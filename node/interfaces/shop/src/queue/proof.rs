//! Shows the values that let a visitor find their entry in the published evidence of the queue's shuffle.

use super::entry::Entry;
use crate::prelude::*;
use crate::sign_in;

/// A proof costs the engine about a thousand hashes.
const PROOFS: Limit = Limit::new("queue_proof", 20, Duration::from_secs(60));

pub async fn page(cx: Context) -> Reply {
    let entry = Entry::from_path(&cx)?;
    cx.check_rate_limit(&PROOFS, &sign_in::client(&cx, sign_in::WHOLE_SHOP), 1)?;
    let request = api::ProofRequest { event_id: entry.event_id, visitor: entry.visitor_key() };
    let proof = cx.call(request).await?;
    let title = cx.t("queue.draw.entry");
    let body = html! {
        section.card {
            h1 { (title) }
            p.muted { (cx.t("queue.draw.list")) }
            dl.queue-proof {
                dt { (cx.t("queue.draw.number")) } dd { (proof.number) }
                dt { (cx.t("queue.draw.visitor")) } dd id="visitor" { (hex::encode(&proof.listed_as)) }
                @if !proof.salt.is_empty() {
                    dt { (cx.t("queue.draw.source")) } dd id="source" { (hex::encode(&proof.salt)) (hex::encode(entry.visitor)) }
                }
                dt { (cx.t("queue.draw.commitment")) } dd { (hex::encode(&proof.commitment)) }
            }
            a.button href=(cx.url(entry.path(&cx))) { (cx.t("queue.draw.back")) }
        }
    };
    Page::new(&cx, title).event(entry.event_id).narrow().style("queue.css").show(body).await
}
