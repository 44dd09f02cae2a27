//! Reports how a request arrived behind the proxies, for the rehearsal with which a node tests its public setup. The
//! node proves that it has this shop's secret with a preview link for event 0, which does not exist.

use serde_json::json;

use crate::prelude::*;
use crate::{address, preview, token};

pub fn routes(routes: &mut Routes) {
    routes.get_and_post("/e/{event}/preview/{token}/{name}", echo);
}

async fn echo(cx: Context) -> Reply {
    if !matches!(preview::event_id(&cx), Ok(0)) {
        let refusal = Response::new("text/plain", "This link is not valid.\n");
        return Ok(refusal.status(404).header("onsale-echo", "refused"));
    }
    let (request, proxies) = (cx.request(), &cx.config().trusted_proxies);
    let client = request.peer.map(|peer| address::client(peer, &request.headers, proxies));
    let forwarded = request.headers.get_all("x-forwarded-for");
    let forwarded = Vec::from_iter(forwarded.iter().filter_map(|it| it.to_str().ok()));
    let response = Response::json(&json!({
        "serial": u128::from_le_bytes(token::random()).to_string(),
        "now_ms": now_ms(),
        "origin": cx.origin(),
        "peer": request.peer,
        "client": client,
        "forwarded": forwarded.join(","),
        "cdn_client": cx.header("cf-connecting-ip").or(cx.header("true-client-ip")),
        "query": cx.query_string(),
        "has_cookie": cx.buyer_cookie().is_some(),
        "body": cx.value("text"),
    }));
    Ok(match cx.param("name") {
        // It has the name of the waiting room's state, so that a proxy applies the same rules.
        "room.json" => response.short_lived(),
        "cookie" => {
            cx.buyer();
            response
        }
        _ => response,
    })
}
