//! Keeps the cluster's requests to one payment account within the provider's rate limits.
//!
//! Each priority may use the part of a limit that higher priorities leave unused, counted over all nodes. Buyers are
//! throttled only after a 429, because an account may have higher limits than the default. The budget only computes
//! when to send; its callers sleep.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use onsale_core::ids::SaleId;
use onsale_log::peer::v1::Usage;
use onsale_units::lock;
use tokio::time::Instant;

/// Pseudo-endpoints for the account-wide limit and for the waiting rooms' shares.
const TOTAL: &str = "total";
const ROOMS: &str = "rooms";
/// A forged webhook can make a node fetch any PayPal certificate, so these requests must not affect others.
const CERTIFICATES: &str = "certificates";
/// Endpoints beyond this number share one limit.
const ENDPOINTS_MAX: usize = 64;

/// The fraction of a limit that each priority may fill. Like all arrays of three here, it is indexed by [`Priority`],
/// whose number is called its *rank*.
const FILL: [f64; 3] = [1.0, 0.95, 0.6];
/// The fraction of a limit that each priority is guaranteed.
const FLOOR: f64 = 0.04;
/// The fraction of an endpoint's limit that waiting rooms may use. The rest is for reloads and other events' buyers.
const ADMITTED: f64 = 0.8;
/// A node that uses this much of its allowance claims an equal share.
const SATURATED: f64 = 0.7;
/// Unused allowance is kept for this long.
const BURST: Duration = Duration::from_millis(200);

/// Background work reserves no further ahead, so that a burst of buyers slows it only while the burst lasts.
const HORIZON: Duration = Duration::from_secs(1);

/// A 429 multiplies the rate by this, at most once a second. The rate then regains `RECOVERY` of the limit a second.
const SLOWDOWN: f64 = 0.8;
const RECOVERY: f64 = 0.02;
/// Buyers are paced for this long after a 429.
const CAUTION: Duration = Duration::from_secs(10);
/// `Retry-After` is obeyed up to this.
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// A waiting room that has not queried its rate for this long loses its share.
const ROOM_IDLE: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Priority {
    /// A buyer's page or return, or a webhook.
    Buyer,
    /// Refunds, closing payments, and statements.
    Bulk,
    Poll,
}

impl Priority {
    pub const NAMES: [&'static str; 3] = ["buyer", "bulk", "poll"];
}

/// The request cannot be sent before its deadline.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Exhausted;

#[derive(Default)]
pub(super) struct Counts {
    pub sent: [u64; 3],
    pub rate_limited: u64,
}

pub(super) struct Budget {
    /// Limits in requests per second. Infinity means no limit.
    per_endpoint: f64,
    total: f64,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    limits: BTreeMap<String, Limit>,
    peers: Vec<Usage>,
    /// The events whose waiting rooms are admitting on this node, and when each last queried its rate.
    rooms: BTreeMap<SaleId, Instant>,
    /// The slowdown of admissions, caused by 429s on buyers' requests.
    admission: Slowdown,
    counts: Counts,
}

#[derive(Clone, Copy, Default)]
struct Limit {
    rates: [Rate; 3],
    /// The next unreserved slot of each priority.
    next: [Option<Instant>; 3],
    slowdown: Slowdown,
    paused_until: Option<Instant>,
}

/// Requests per second, as a moving average with a time constant of one second.
#[derive(Clone, Copy, Default)]
struct Rate(Option<(Instant, f64)>);

impl Rate {
    fn at(self, now: Instant) -> f64 {
        self.0.map_or(0.0, |(at, rate)| rate / (now - at).as_secs_f64().exp())
    }
}

/// The time of the last slowdown, and the rate factor just after it.
#[derive(Clone, Copy, Default)]
struct Slowdown(Option<(Instant, f64)>);

impl Slowdown {
    fn factor(self, now: Instant) -> f64 {
        self.0.map_or(1.0, |(at, factor)| (factor + RECOVERY * (now - at).as_secs_f64()).min(1.0))
    }

    fn is_within(self, time: Duration, now: Instant) -> bool {
        self.0.is_some_and(|(at, _)| now - at < time)
    }

    fn deepen(&mut self, now: Instant) {
        if !self.is_within(Duration::from_secs(1), now) {
            self.0 = Some((now, self.factor(now) * SLOWDOWN));
        }
    }
}

impl State {
    fn cluster_rate(&mut self, name: &str, now: Instant) -> f64 {
        let own = self.limit(name).rates.map(|rate| rate.at(now));
        let peers = self.peers.iter().filter(|it| it.limit == name);
        peers.map(|it| f64::from(it.requests_per_1000_s) / 1_000.0).chain(own).sum()
    }

    fn limit(&mut self, name: &str) -> &mut Limit {
        let fits = self.limits.len() < ENDPOINTS_MAX || self.limits.contains_key(name);
        // All further endpoints share the entry with the empty name.
        let key = if fits { name } else { "" };
        self.limits.entry(key.to_owned()).or_default()
    }
}

impl Budget {
    /// `kind` is `None` for a sandbox. A configured limit of 0 means none.
    pub fn new(kind: Option<&str>, requests_per_s: Option<u32>) -> Budget {
        // Stripe documents 25 for an endpoint and 100 in all. The others' 50 is an assumption, which a 429 corrects.
        let (default, total_factor) = match kind {
            Some("stripe") => (25, 4.0),
            Some(_) => (50, f64::INFINITY),
            None => (0, f64::INFINITY),
        };
        let per_endpoint = match requests_per_s.unwrap_or(default) {
            0 => f64::INFINITY,
            rate => rate.into(),
        };
        Budget { per_endpoint, total: per_endpoint * total_factor, state: Mutex::default() }
    }

    pub fn is_limited(&self) -> bool {
        self.per_endpoint.is_finite()
    }

    /// Returns when to try again, if background requests are already reserved beyond `HORIZON`.
    pub fn backlog(&self, endpoint: &str, priority: Priority, now: Instant) -> Option<Instant> {
        let mut state = lock(&self.state);
        let [total, own] = [TOTAL, endpoint].map(|name| state.limit(name).next[priority as usize]);
        let at = total.max(own)?.checked_sub(HORIZON)?;
        (priority != Priority::Buyer && at > now).then_some(at)
    }

    /// Reserves one request, and returns when it may be sent.
    pub fn reserve(
        &self,
        endpoint: &str,
        priority: Priority,
        now: Instant,
        deadline: Instant,
    ) -> Result<Instant, Exhausted> {
        let (mut state, rank) = (lock(&self.state), priority as usize);
        let earliest = now.checked_sub(BURST).unwrap_or(now);
        let (mut send_at, mut reserved) = (now, Vec::new());
        // The request needs a slot in both limits. Neither is reserved unless both meet the deadline.
        for name in [TOTAL, endpoint] {
            let limit = *state.limit(name);
            let mut slot = limit.paused_until.map_or(earliest, |until| until.max(earliest));
            // Buyers are paced only after a recent 429. Pacing spaces the slots by 1 / allowance: 50 ms at 20 requests
            // a second.
            if priority != Priority::Buyer || limit.slowdown.is_within(CAUTION, now) {
                slot = limit.next[rank].map_or(slot, |next| next.max(slot));
                let allowance = self.allowance(name, &limit, rank, &state.peers, now);
                reserved.push((name, slot + Duration::from_secs_f64(allowance.recip())));
            }
            send_at = send_at.max(slot);
        }
        if send_at > deadline.max(now) {
            return Err(Exhausted);
        }
        for (name, next) in reserved {
            state.limit(name).next[rank] = Some(next);
        }
        Ok(send_at)
    }

    /// Counts a request that is about to be sent. Returns false if a pause has begun since it was reserved.
    pub fn spend(&self, endpoint: &str, priority: Priority, now: Instant) -> bool {
        let mut state = lock(&self.state);
        if state.limit(endpoint).paused_until > Some(now) {
            return false;
        }
        state.counts.sent[priority as usize] += 1;
        for name in [TOTAL, endpoint] {
            let rate = &mut state.limit(name).rates[priority as usize];
            *rate = Rate(Some((now, rate.at(now) + 1.0)));
        }
        true
    }

    /// Learns from a response's status and its `Retry-After` header.
    pub fn observe(&self, endpoint: &str, priority: Priority, status: u16, retry_after: &str, now: Instant) {
        let mut state = lock(&self.state);
        // Only this endpoint pauses: a webhook, which anybody can send, must not stop the checkout.
        if let (429 | 503, Ok(pause_s)) = (status, retry_after.parse()) {
            state.limit(endpoint).paused_until = Some(now + Duration::from_secs(pause_s).min(PAUSE_MAX));
        }
        if status == 429 {
            state.counts.rate_limited += 1;
            state.limit(endpoint).slowdown.deepen(now);
            // A 429 may not name its limit. If this endpoint is busy enough to explain it, others keep their rate.
            if state.cluster_rate(endpoint, now) < SATURATED * self.per_endpoint {
                state.limit(TOTAL).slowdown.deepen(now);
            }
            if priority == Priority::Buyer && endpoint != CERTIFICATES {
                state.admission.deepen(now);
            }
        }
    }

    /// Returns the payments per second that an event's waiting room may cause. Admitting rooms get equal shares.
    pub(crate) fn payments_per_s(&self, event: SaleId, is_admitting: bool, now: Instant) -> f64 {
        let mut state = lock(&self.state);
        state.rooms.retain(|other, at| *other != event && now - *at < ROOM_IDLE);
        let remote = state.peers.iter().filter(|it| it.limit == ROOMS);
        let others = state.rooms.len() as f64 + remote.map(|it| f64::from(it.claims)).sum::<f64>();
        if is_admitting {
            state.rooms.insert(event, now);
        }
        self.per_endpoint * ADMITTED * state.admission.factor(now) / (others + 1.0)
    }

    /// Returns this node's usage, to be gossiped to its peers. It is empty for an idle account.
    pub fn usage(&self, account: &str, now: Instant) -> Vec<Usage> {
        if !self.is_limited() {
            return Vec::new();
        }
        let state = lock(&self.state);
        // `claims` is the number of equal shares that this node wants: one per waiting room, or one if it is saturated.
        let row = |limit: &str, rank: usize, rate: f64, claims: usize| Usage {
            account: account.to_owned(),
            limit: limit.to_owned(),
            priority: rank as u32,
            requests_per_1000_s: (rate * 1_000.0) as u32,
            claims: claims as u32,
        };
        let rooms = state.rooms.values().filter(|at| now - **at < ROOM_IDLE);
        let mut rows = vec![row(ROOMS, 0, 0.0, rooms.count())];
        for (name, limit) in &state.limits {
            for (rank, rate) in limit.rates.iter().map(|rate| rate.at(now)).enumerate() {
                let allowance = self.allowance(name, limit, rank, &state.peers, now);
                let is_saturated = rate >= SATURATED * allowance || limit.next[rank] > Some(now + BURST);
                rows.push(row(name, rank, rate, is_saturated.into()));
            }
        }
        rows.retain(|row| row.requests_per_1000_s > 0 || row.claims > 0);
        rows
    }

    pub(crate) fn set_peers(&self, usage: Vec<Usage>) {
        lock(&self.state).peers = usage;
    }

    /// Returns the counts since the last call.
    pub(crate) fn take_counts(&self) -> Counts {
        std::mem::take(&mut lock(&self.state).counts)
    }

    /// Returns the requests per second that this node may send at one priority.
    fn allowance(&self, name: &str, limit: &Limit, rank: usize, peers: &[Usage], now: Instant) -> f64 {
        let capacity = if name == TOTAL { self.total } else { self.per_endpoint };
        let mut left = capacity * FILL[rank];
        if rank != Priority::Buyer as usize {
            left *= limit.slowdown.factor(now);
        }
        // Subtract what higher priorities use. Peers that are saturated at this priority share the rest equally, and
        // the others keep what they use. With a limit of 100, buyers using 35 and one saturated peer, bulk requests get
        // (95 - 35) / 2 = 30 a second.
        left -= limit.rates[..rank].iter().map(|rate| rate.at(now)).sum::<f64>();
        let mut shares = 1.0;
        let same_limit = peers.iter().filter(|it| it.limit == name);
        for peer in same_limit.filter(|it| it.priority as usize <= rank) {
            if peer.priority as usize == rank && peer.claims > 0 {
                shares += 1.0;
            } else {
                left -= f64::from(peer.requests_per_1000_s) / 1_000.0;
            }
        }
        left.max(capacity * FLOOR) / shares
    }
}

/// Names the endpoint of a request by its method and its path without IDs. The name has no secret.
pub(super) fn endpoint(method: &str, url: &str) -> String {
    let address = url.split('?').next().unwrap_or_default();
    if address.contains("/notifications/certs/") {
        return CERTIFICATES.into();
    }
    let is_id =
        |part: &str| part.len() > 32 || part.contains(|it: char| it.is_ascii_digit() || it.is_ascii_uppercase());
    // The first three parts are the scheme, an empty string and the host.
    let words = address.split('/').skip(3).take(8).map(|part| if is_id(part) { "*" } else { part });
    format!("{method} {}", words.collect::<Vec<_>>().join("/"))
}
