//! Pairs the phones of door staff. A pairing is a scanner API key that is limited to certain events and doors.
//!
//! The key's first secret is the pairing code, which permits nothing. The first phone that presents it replaces it with
//! a secret of its own, so a photograph of a used code is worthless.

use std::net::IpAddr;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_admin::LocalNode;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::box_office::pairing::{CreatePairing, GetDoorDevice, ListPairings};
use onsale_api::pairing::{DoorDevice, DoorEvent, EVENTS_MAX, NewPairing, PairPhone, PairedKey, Pairing, PairingList};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests;
use onsale_api::text::time_text;
use onsale_auth::key;
use onsale_auth::role::{Right, Role};
use onsale_auth::secret::random;
use onsale_core::ids::SaleId;
use onsale_engine::query::{Query, Share};
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{Access, PairingLimits, PutKey, RevokeKey};
use onsale_map::{ApiKey, SaleEntry};
use onsale_units::message;
use serde::{Deserialize, Serialize};

use crate::BoxOfficeAdmin;

const CODE_LIFETIME_MS: u64 = 600_000;
/// Leaves a phone time to upload its offline scans.
const AFTER_EVENT_MS: u64 = 86_400_000;
/// The cluster map is copied on every change, so one organiser must not be able to bloat it.
const PAIRINGS_MAX: usize = 500;
/// A group that is down must not keep a phone from the doors of the other events.
const DOOR_TIMEOUT: Duration = Duration::from_secs(4);

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::list_pairings);
    routes.add(BoxOfficeAdmin::create_pairing);
    routes.add(BoxOfficeAdmin::get_door_device);
    routes.add_query(BoxOfficeAdmin::list_cancelled);
    routes.add_query(BoxOfficeAdmin::get_entry_end);
}

#[derive(Serialize, Deserialize)]
struct ListCancelled {}

impl Query for ListCancelled {
    const NAME: &'static str = "box_office.list_cancelled";
    type Part = Vec<u64>;
}

/// Asks until when any of the events admits people.
#[derive(Serialize, Deserialize)]
struct GetEntryEnd {}

impl Query for GetEntryEnd {
    const NAME: &'static str = "box_office.get_entry_end";
    type Part = u64;
}

impl BoxOfficeAdmin {
    async fn list_pairings(&self, call: &Call, _: ListPairings) -> Answer<PairingList> {
        let (map, now_ms) = (self.node.map(), self.node.now_ms());
        let all = map.keys.values().filter_map(as_pairing);
        let own = all.filter(|(_, access, _)| call.caller.can_access(&access.organiser) && access.until_ms > now_ms);
        let mut pairings: Vec<Pairing> = own.map(|(key_id, access, limits)| view(key_id, access, limits)).collect();
        pairings.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(PairingList { pairings })
    }

    /// Creates a pairing code. If the answer is lost, the code expires unused.
    async fn create_pairing(&self, call: &Call, CreatePairing { body }: CreatePairing) -> Answer<NewPairing> {
        let caller = &call.caller;
        let request = body.checked()?;
        let mut events = Vec::new();
        for event_id in request.events.iter().copied().map(SaleId) {
            let event = self.node.event_entry(event_id)?;
            if !caller.can_access(&event.organiser) {
                return Err(Problem::unknown_event(event_id).into());
            }
            events.push(event);
        }
        let organiser = events[0].organiser.as_str();
        if events.iter().any(|event| event.organiser != organiser) {
            return Err(Problem::bad_request("events: must all belong to one organiser").into());
        }
        let limits = PairingLimits {
            until_ms: expiry_ms(&self.node, caller, request.until.as_deref(), &events).await?,
            events: request.events,
            doors: request.doors,
            is_paired: false,
        };
        make_room(&self.node, organiser).await?;
        let code = key::make(random().map_err(internal)?);
        let access = Access {
            role: Role::Scanner.to_stored().into(),
            organiser: organiser.into(),
            holder: request.name,
            source: self.team.key_source(caller)?,
            // The key expires with its code, after ten minutes at most. `pair` extends it to `limits.until_ms`.
            until_ms: limits.until_ms.min(self.node.now_ms() + CODE_LIFETIME_MS),
            pairing: Some(Box::new(limits.clone())),
            ..Access::default()
        };
        let pairing = view(&code.key_id, &access, &limits);
        let put = PutKey {
            key_id: code.key_id,
            salt: code.salt.into(),
            hash: code.hash.into(),
            access: Some(access),
            ..PutKey::default()
        };
        self.node.change_for_organiser(organiser, Change::PutKey(put)).await?;
        let base = self.node.console_url(&request.console_url);
        let link = format!("{base}/gate#pair={}", code.text);
        Ok(NewPairing {
            pairing,
            code: code.text,
            qr: onsale_tickets::svg(&link).unwrap_or_default(),
            link,
            problem: address_problem(&base),
        })
    }

    /// Describes the calling scanner, and the events whose tickets it may check.
    async fn get_door_device(&self, call: &Call, _: GetDoorDevice) -> Answer<DoorDevice> {
        let caller = &call.caller;
        let (limits, now_ms) = (limits(&self.node, caller)?, self.node.now_ms() as i64);
        let mut visible = self.node.events_visible_to(caller);
        visible.retain(|event| limits.as_ref().is_none_or(|it| covers(it, caller, event)));
        // Keep the undated and the running events and those that start closest to now, then list them by date.
        visible.sort_by_key(|event| match event.starts_at_ms {
            0 => 0,
            starts_at_ms if (starts_at_ms..event.details.ends_at_ms).contains(&now_ms) => 0,
            starts_at_ms => starts_at_ms.abs_diff(now_ms),
        });
        visible.truncate(EVENTS_MAX);
        visible.sort_by_key(|event| (event.starts_at_ms, event.sale_id));
        let ids = Vec::from_iter(visible.iter().map(|it| SaleId(it.sale_id)));
        let found = self.node.queries().within(DOOR_TIMEOUT).ask(ListCancelled {}, ids).await?;
        let cancelled = Vec::from_iter(found.parts.into_iter().flatten());
        let describe =
            |it: &SaleEntry| DoorEvent { entry: self.node.view(it), cancelled: cancelled.contains(&it.sale_id) };
        let events = Vec::from_iter(visible.iter().map(describe));
        Ok(DoorDevice {
            name: self.team.account(caller).0,
            is_paired: limits.is_some(),
            doors: limits.unwrap_or_default().doors,
            until_ms: caller_expiry_ms(&self.node, caller).unwrap_or(0),
            events,
        })
    }

    async fn list_cancelled(&self, _: &ListCancelled, share: &Share) -> Answer<Vec<u64>> {
        let mut cancelled = Vec::new();
        for replica in &share.events {
            if replica.remarks().await.is_ok_and(|it| it.is_cancelled) {
                cancelled.push(replica.id().0);
            }
        }
        Ok(cancelled)
    }

    async fn get_entry_end(&self, _: &GetEntryEnd, share: &Share) -> Answer<u64> {
        let mut last_ms = 0;
        for replica in &share.events {
            let end = self.node.read(replica, |sale, _| sale.retention(0).latest_ms).await;
            last_ms = last_ms.max(end.unwrap_or(0));
        }
        Ok(last_ms)
    }

    /// After a postponement, extends an event's pairings to a day after its new date. A pairing that was to end early
    /// keeps its end. `entry_ends_ms` is the end of the last entry rule on the new date.
    pub fn extend_pairings<'a>(
        &'a self,
        old: &'a SaleEntry,
        new: &'a SaleEntry,
        entry_ends_ms: u64,
    ) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            let old_until_ms = (last_time_ms(old) + AFTER_EVENT_MS).max(self.node.now_ms());
            let until_ms = last_time_ms(new).max(entry_ends_ms) + AFTER_EVENT_MS;
            let map = self.node.map();
            for before in map.keys.values() {
                if let Some((_, access, limits)) = as_pairing(before)
                    && limits.events.contains(&new.sale_id)
                    && access.organiser == new.organiser
                    && (old_until_ms..until_ms).contains(&limits.until_ms)
                {
                    let access = Access {
                        // A code that no phone has used still expires after its ten minutes.
                        until_ms: if limits.is_paired { until_ms } else { access.until_ms },
                        pairing: Some(Box::new(PairingLimits { until_ms, ..limits.clone() })),
                        ..access.clone()
                    };
                    self.team.replace_key(before, &ApiKey { access: Some(access), ..before.clone() }).await?;
                }
            }
            Ok(())
        })
    }
}

fn as_pairing(key: &ApiKey) -> Option<(&str, &Access, &PairingLimits)> {
    let access = key.access.as_ref()?;
    Some((&key.key_id, access, access.pairing.as_deref()?))
}

fn view(key_id: &str, access: &Access, limits: &PairingLimits) -> Pairing {
    Pairing {
        key_id: key_id.into(),
        name: access.holder.clone(),
        events: limits.events.clone(),
        doors: limits.doors.clone(),
        until: time_text(limits.until_ms),
        status: if limits.is_paired { "paired" } else { "waiting" },
    }
}

/// Returns when the caller's own key expires, if it does.
fn caller_expiry_ms(node: &LocalNode, caller: &Caller) -> Option<u64> {
    let map = node.map();
    let until_ms = map.keys.get(&caller.key_id)?.access.as_ref()?.until_ms;
    (until_ms != 0).then_some(until_ms)
}

/// Returns when a pairing expires: at `until`, or by default a day after its last event. It never outlives the caller's
/// key.
async fn expiry_ms(
    node: &LocalNode,
    caller: &Caller,
    until: Option<&str>,
    events: &[SaleEntry],
) -> Result<u64, Problem> {
    let Some(until) = until else {
        // Entry rules may admit people for days after the start.
        let ids = Vec::from_iter(events.iter().map(|it| SaleId(it.sale_id)));
        let entry_ends = node.queries().within(DOOR_TIMEOUT).ask(GetEntryEnd {}, ids).await?.parts;
        let last_ms = events.iter().map(last_time_ms).chain(entry_ends).fold(node.now_ms(), u64::max);
        let limit_ms = caller_expiry_ms(node, caller).unwrap_or(u64::MAX);
        return Ok(limit_ms.min(last_ms + AFTER_EVENT_MS));
    };
    let until_ms = requests::parse_unix_ms("until", until)?;
    if until_ms <= node.now_ms() {
        return Err(Problem::bad_request(message!("team.past")));
    }
    node.must_not_outlive(caller, until_ms)?;
    Ok(until_ms)
}

fn last_time_ms(event: &SaleEntry) -> u64 {
    event.starts_at_ms.max(event.details.ends_at_ms).max(0) as u64
}

/// Enforces the limit on an organiser's pairings, and removes up to two expired ones. Removing two for each new pairing
/// shrinks a backlog, while bounding the work of one request.
async fn make_room(node: &LocalNode, organiser: &str) -> Result<(), Problem> {
    let (map, now_ms) = (node.map(), node.confirmed_ms());
    let (expired, current): (Vec<_>, Vec<_>) = (map.keys.values().filter_map(as_pairing))
        .filter(|(_, access, _)| access.organiser == organiser)
        .partition(|(_, access, _)| access.until_ms <= now_ms);
    if current.len() >= PAIRINGS_MAX {
        return Err(Problem::bad_request(message!("pairing.full")));
    }
    for (key_id, ..) in expired.into_iter().take(2) {
        let revoke = Change::RevokeKey(RevokeKey { key_id: key_id.into() });
        // Another request may have removed it already.
        let _ = node.change_for_organiser(organiser, revoke).await;
    }
    Ok(())
}

/// Returns why a phone cannot use the door page at this address.
fn address_problem(url: &str) -> Option<&'static str> {
    let url = url.to_ascii_lowercase();
    let (scheme, rest) = url.split_once("://")?;
    let host = match rest.strip_prefix('[') {
        Some(rest) => rest.split(']').next()?,
        None => rest.split([':', '/']).next()?,
    };
    let is_local = |ip: IpAddr| ip.is_loopback() || ip.is_unspecified();
    if host.rsplit('.').next() == Some("localhost") || host.parse::<IpAddr>().is_ok_and(is_local) {
        Some("loopback")
    } else {
        (scheme != "https").then_some("not_https")
    }
}

/// Exchanges a pairing code for the phone's key.
pub fn pair(admin: &BoxOfficeAdmin, request: PairPhone) -> BoxFuture<'_, Result<PairedKey, Problem>> {
    Box::pin(async move {
        if !(16..=128).contains(&request.device.len()) {
            return Err(Problem::bad_request("device: must have 16 to 128 random ASCII characters"));
        }
        // A node that is not ready may not know the code yet, so it must not call the code invalid.
        let refusal = || {
            if admin.node.health().is_ready {
                Problem::new(Reason::Unauthenticated, message!("pairing.code"))
            } else {
                Problem::new(Reason::NotReady, "this node is not ready to pair phones. Try again shortly")
            }
        };
        let map = admin.node.map();
        let code = key::parse(request.code.trim()).ok_or_else(refusal)?;
        let before = map.keys.get(code.key_id).ok_or_else(refusal)?;
        let current = as_pairing(before).filter(|(_, access, _)| access.until_ms > admin.node.now_ms());
        let (_, access, limits) = current.ok_or_else(refusal)?;
        let phone_key = key::derive(code, &request.device, &before.salt);
        let is_stored = |text: &str| key::parse(text).is_some_and(|it| key::matches(it, &before.salt, &before.hash));
        // The phone's key is derived from the code and the device, so a retry by the same phone succeeds again.
        if is_stored(&phone_key.text) {
            return Ok(PairedKey { key: phone_key.text });
        }
        if limits.is_paired || !is_stored(request.code.trim()) {
            return Err(refusal());
        }
        let access = Access {
            until_ms: limits.until_ms,
            pairing: Some(Box::new(PairingLimits { is_paired: true, ..limits.clone() })),
            ..access.clone()
        };
        let after = ApiKey { hash: phone_key.hash, access: Some(access), ..before.clone() };
        admin.team.replace_own_key(before, &after, "/v1/gate/pair").await?;
        Ok(PairedKey { key: phone_key.text })
    })
}

/// Returns the limits of a paired phone, or `None` for any other caller.
pub(crate) fn limits(node: &LocalNode, caller: &Caller) -> Result<Option<PairingLimits>, Problem> {
    if caller.role != Role::Scanner {
        return Ok(None);
    }
    let map = node.map();
    match map.keys.get(&caller.key_id) {
        Some(key) => Ok(as_pairing(key).map(|(.., limits)| limits.clone())),
        // The key was revoked during this request. Fail, because `None` would mean that it is unrestricted.
        None if key::is_id(&caller.key_id) => Err(Problem::new(Reason::Unauthenticated, message!("api.key"))),
        None => Ok(None),
    }
}

/// Returns whether a pairing applies to an event. It stops applying if the event moves to another organiser.
fn covers(limits: &PairingLimits, caller: &Caller, event: &SaleEntry) -> bool {
    limits.events.contains(&event.sale_id) && event.organiser == caller.tenant()
}

/// Restricts a paired phone to checking the tickets of its events. This runs for every request.
pub fn check_paired_access(
    node: &LocalNode,
    caller: &Caller,
    right: Right,
    event_id: Option<SaleId>,
) -> Result<(), Problem> {
    let Some(limits) = limits(node, caller)? else { return Ok(()) };
    if !limits.is_paired {
        let reason = "a pairing code is not an API key. Open its link on the phone";
        return Err(Problem::new(Reason::Unauthenticated, reason));
    }
    if let Some(event_id) = event_id
        && !covers(&limits, caller, &node.event_entry(event_id)?)
    {
        return Err(Problem::unknown_event(event_id));
    }
    if right == Right::CheckTickets { Ok(()) } else { Err(check_in_only_error()) }
}

pub(crate) fn check_in_only_error() -> Problem {
    Problem::new(Reason::Forbidden, "a paired phone can only check tickets at its doors. Use the console for this")
}

/// Restricts a paired phone to the gates of its own doors.
pub(crate) fn check_gates<'a>(
    node: &LocalNode,
    caller: &Caller,
    gates: impl IntoIterator<Item = &'a str>,
) -> Result<(), Problem> {
    let doors = limits(node, caller)?.unwrap_or_default().doors;
    let mut gates = Vec::from_iter(gates);
    gates.dedup();
    let is_allowed = |gate: &str| doors.iter().any(|door| belongs_to(gate, door));
    if doors.is_empty() || gates.into_iter().all(is_allowed) {
        return Ok(());
    }
    Err(Problem::new(Reason::Forbidden, message!("pairing.door", doors.join(", "))))
}

/// Only a number may follow the door's name, because `North East` can be a different door from `North`.
fn belongs_to(gate: &str, door: &str) -> bool {
    let unnumbered = gate.trim().trim_end_matches(char::is_numeric).trim_end_matches([' ', '-', '_', '#']);
    onsale_units::text::same(door, gate) || onsale_units::text::same(door, unnumbered)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phones_need_https_at_an_address_that_they_can_reach() {
        for (url, problem) in [
            ("http://127.0.0.1:7200", Some("loopback")),
            ("https://LOCALHOST/tickets", Some("loopback")),
            ("https://[::1]:7200", Some("loopback")),
            ("https://0.0.0.0:7200", Some("loopback")),
            ("http://192.168.1.20:7200", Some("not_https")),
            ("https://localhost.example/tickets", None),
        ] {
            assert_eq!(address_problem(url), problem, "{url}");
        }
    }

    #[test]
    fn numbered_gate_belongs_to_its_door() {
        for (gate, door) in
            [("North 1", "north"), ("north-1", "North 1"), ("SUED2", "Süd"), ("北门1", "北门"), ("7", "7")]
        {
            assert!(belongs_to(gate, door), "{gate}");
        }
        for (gate, door) in [("North East", "north"), ("north", "North 1"), ("Gate 12", "Gate 1"), ("8", "7")] {
            assert!(!belongs_to(gate, door), "{gate}");
        }
    }
}
