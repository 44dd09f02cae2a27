//! The waiting room.
//!
//! A visitor's place in the queue is stored in an encrypted token (`Entry`). Their position is computed from that token
//! and the room's cached state, so only visitors near the head of the queue cause calls to the engine.
//!
//! In a *fair* room, a signed-in person has one place, and everybody else waits in the slow lane.
//!
//! In a *high-demand* room, visitors name the attendees when they join, and those names are *binding*: tickets are sold
//! only to them.

mod batch;
mod challenge;
mod draw;
mod entrance;
mod entry;
pub mod join;
mod names;
mod overview;
mod position;
mod proof;
mod screening;
mod waiting;

use self::entry::Entry;
pub use self::screening::Screening;
use crate::prelude::*;

/// Whether a visitor may choose tickets now.
pub enum Gate {
    /// There is a pass if the event has a waiting room.
    Open(Option<Pass>),
    /// The full path of the page to send the visitor to.
    Queue(String),
}

pub struct Pass {
    pub buyer: [u8; 16],
    pub token: String,
    pub tickets_max: u32,
    /// The number of tickets that the visitor asked for when joining.
    pub party: u32,
    /// The people whom the visitor named in the queue.
    pub holders: Vec<api::Holder>,
    /// Tickets may be sold only to `holders`.
    pub is_binding: bool,
}

pub fn routes(routes: &mut Routes) {
    routes.public("/e/{event}/queue", TtlSecs(2), entrance::public_page);
    routes.public("/e/{event}/room.json", TtlSecs(2), overview::json);
    routes.get("/e/{event}/queue/join", entrance::private_page);
    routes.post("/e/{event}/queue/join", entrance::submit);
    routes.get("/q/{token}", waiting::page);
    routes.get("/q/{token}/status.json", waiting::status);
    routes.get("/q/{token}/proof", proof::page);
    routes.post("/q/{token}/notify", waiting::notify);
    routes.post("/q/{token}/names", waiting::save_names);
    routes.post("/q/{token}/leave", waiting::leave);
}

pub async fn room(cx: &Context, event_id: u64) -> Result<Option<Arc<api::Room>>, Error> {
    if cx.event(event_id).await?.waiting_room.is_none() {
        return Ok(None);
    }
    let read = async {
        let request = api::GetRoomRequest { event_id };
        let mut room = cx.call(request).await?.room.ok_or(Error::NotFound)?;
        position::widen_wait(&mut room);
        let size = prost::Message::encoded_len(&room);
        Ok::<_, Error>((room, size))
    };
    let room = cx.get_or_load(event_id, Duration::from_secs(1), read).await?;
    if let Some(ttl) = overview::ttl_near_draw(&room, confirmed_ms()) {
        cx.shorten::<api::Room>(event_id, ttl);
    }
    Ok(Some(room))
}

/// Returns the key under which this visitor buys through the event's waiting room.
pub fn buyer(cx: &Context, event_id: u64) -> [u8; 16] {
    Entry::from_request(cx, event_id).map_or_else(|| join::anonymous_key(cx, event_id), |entry| entry.visitor)
}

/// Returns the people whom a buyer named in a high-demand queue, if this is that buyer's browser.
pub(crate) fn registered_guests(cx: &Context, event_id: u64, buyer: &[u8]) -> Vec<api::Holder> {
    let entry = Entry::from_cookie(cx, event_id).filter(|it| it.is_binding && it.visitor == buyer);
    entry.map(|entry| entry.holders("")).unwrap_or_default()
}

/// Claims the visitor's pass. Their queue token comes from the parameter `place`, or else from the cookie.
pub async fn gate(cx: &Context, event_id: u64) -> Result<Gate, Error> {
    if cx.event(event_id).await?.waiting_room.is_none() {
        return Ok(Gate::Open(None));
    }
    let entrance = || Ok(Gate::Queue(cx.url(format!("/e/{event_id}/queue"))));
    let Some(entry) = Entry::from_request(cx, event_id) else {
        return entrance();
    };
    // Tolerate a failure, because an overloaded engine sheds reads of the room before it sheds claims.
    let room = room(cx, event_id).await.ok().flatten();
    let is_binding = room.as_ref().map_or(entry.is_binding, |room| room.high_demand);
    // The visitor joined before the room required names, and must now register them.
    if is_binding && !entry.is_binding {
        return entrance();
    }
    let pass = match claim(cx, &entry).await {
        // Binding names belong to one queue number, so they do not count for a pass with another number.
        Ok(pass) if !is_binding || pass.number == entry.number => pass,
        Err(refusal) if refusal.is_unavailable() => return Err(refusal.into()),
        _ => return Ok(Gate::Queue(cx.url(entry.exact_status_path(cx)))),
    };
    let allowed = room.map_or(pass.tickets_left.max(entry.party), |room| room.pass_tickets);
    Ok(Gate::Open(Some(Pass {
        buyer: entry.visitor,
        token: pass.pass_token,
        tickets_max: if is_binding { entry.party } else { allowed },
        party: entry.party.min(allowed),
        holders: entry.holders(""),
        is_binding,
    })))
}

/// Asks the engine at most once for each request, because both a picker and its hold need the pass.
async fn claim(cx: &Context, entry: &Entry) -> Result<api::ClaimResponse, Refusal> {
    let (event_id, claimed) = (entry.event_id, &cx.request().pass);
    if let Some((_, pass)) = claimed.get().filter(|(claimed_for, _)| *claimed_for == event_id) {
        return Ok(pass.clone());
    }
    let visitor = entry.visitor_key();
    let pass = cx.call(api::ClaimRequest { event_id, visitor }).await?;
    claimed.get_or_init(|| (event_id, pass.clone()));
    Ok(pass)
}
