//! Sends the emails of mailings, which give way to all others.
//!
//! Together they use at most half of a destination's connections and of its rate. They never reserve a later start, so
//! a ticket waits for at most one of them. Their failures do not open the circuit breaker, which would stop tickets.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use onsale_api::privacy::Person;
use onsale_auth::breaker::BreakerState;
use onsale_post::{DeliveryError, DestinationConfig, Notification};
use onsale_units::lock;
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep_until};

use super::{Destination, STOPPING, is_webhook, make_storable, masked, unavailable};
use crate::dispatcher::threads;

/// The timer cannot wait for less.
const TICK: Duration = Duration::from_millis(1);
/// Microsoft 365 takes 30 emails a minute. Learning that from refusals would stop tickets for the rest of a minute.
const SLOW_HOST: &str = "://smtp.office365.com";
const SLOW_INTERVAL: Duration = Duration::from_secs(2);
const DAY: Duration = Duration::from_secs(86_400);
const QUOTA_USED: &str = "the rest of the mail provider's daily quota is kept for tickets. Wait, or enter a higher quota for the mail server";

pub(super) struct Share {
    connections: Arc<Semaphore>,
    /// Mailings queue for this lock, and so take turns.
    next_start: Mutex<Instant>,
    /// The turns of the last day, if the provider has a daily quota.
    recent: Mutex<VecDeque<Instant>>,
}

/// The right to send one email now.
pub struct Turn {
    destination: Arc<Destination>,
    permits: [OwnedSemaphorePermit; 2],
}

impl Share {
    pub(super) fn new(connections: usize) -> Share {
        Share {
            connections: Arc::new(Semaphore::new((connections / 2).max(1))),
            next_start: Mutex::new(Instant::now()),
            recent: Mutex::default(),
        }
    }
}

/// Returns four fifths of a destination's daily quota, if it has one.
fn daily_share(config: &DestinationConfig, assumed: Option<u32>) -> Option<usize> {
    let quota =
        if lacks_quota(config) { assumed } else { config.per_day.or_else(|| known_quota(&config.to, &config.user)) }?;
    (quota > 0).then_some((quota - quota / 5) as usize)
}

/// Returns whether a destination is a mail server whose daily quota is neither set nor known.
pub fn lacks_quota(config: &DestinationConfig) -> bool {
    let is_server = config.to.to_ascii_lowercase().starts_with("smtp");
    is_server && config.per_day.is_none() && known_quota(&config.to, &config.user).is_none()
}

/// Returns how many emails a known provider takes from one mailbox in a day. `server` is its URL.
pub fn known_quota(server: &str, user: &str) -> Option<u32> {
    let (server, user) = (server.to_ascii_lowercase(), user.to_ascii_lowercase());
    if server.contains("://smtp.gmail.com") {
        let is_workspace =
            user.split_once('@').is_some_and(|(_, host)| !matches!(host, "gmail.com" | "googlemail.com"));
        return Some(if is_workspace { 2_000 } else { 500 });
    }
    server.contains(SLOW_HOST).then_some(10_000)
}

/// Counts an email against the daily quota. `recent` has this process's emails for all organisers, and `logged` one
/// organiser's on all nodes.
fn count_turn(recent: &mut VecDeque<Instant>, logged: u32, max: usize, now: Instant) -> Result<(), &'static str> {
    recent.drain(..recent.partition_point(|at| now.duration_since(*at) >= DAY));
    if recent.len().max(logged as usize) >= max {
        return Err(QUOTA_USED);
    }
    recent.push_back(now);
    Ok(())
}

impl Destination {
    /// Waits until there is spare capacity. The caller may give up at any time. `assumed_quota` applies to a mail server
    /// that lacks one, and `logged` is the number of the organiser's emails of the last day.
    pub async fn bulk_turn(self: Arc<Self>, assumed_quota: Option<u32>, logged: u32) -> Result<Turn, &'static str> {
        if let BreakerState::Open | BreakerState::HeldOpen = self.breaker.current_state() {
            return Err("the mail server's circuit breaker is open");
        }
        let mut own_start = self.bulk.next_start.lock().await;
        let share = Arc::clone(&self.bulk.connections).acquire_owned().await.map_err(|_| STOPPING)?;
        loop {
            let start = Instant::max(*own_start, *lock(&self.next_start));
            if start <= Instant::now() + TICK {
                break;
            }
            sleep_until(start).await;
        }
        let connection = Arc::clone(&self.connections).acquire_owned().await.map_err(|_| STOPPING)?;
        if let Some(max) = daily_share(&self.config, assumed_quota) {
            let mut recent = self.bulk.recent.lock().await;
            count_turn(&mut recent, logged, max, Instant::now())?;
        }
        let (now, interval) = (Instant::now(), Duration::from_secs(1) / self.config.per_s.max(1));
        let mut needed = interval.max(self.adapter.interval());
        if self.config.to.to_ascii_lowercase().contains(SLOW_HOST) {
            needed = needed.max(SLOW_INTERVAL);
        }
        *own_start = now.max(*own_start) + 2 * needed;
        let mut next = lock(&self.next_start);
        *next = now.max(*next) + interval;
        Ok(Turn { destination: Arc::clone(&self), permits: [share, connection] })
    }
}

impl Turn {
    /// Renders and sends an email. An error has no personal data.
    pub async fn send(self, message: Notification, to: Person, niceness: i32) -> Result<(), DeliveryError> {
        let Turn { destination, permits } = self;
        let adapter = Arc::clone(&destination.adapter);
        let sending = threads::spawn(Some(niceness), move || {
            let _permits = permits;
            adapter.deliver(&message).map(drop)
        });
        let result = sending.map_err(unavailable)?.await.map_err(unavailable)?;
        destination.metrics.count("mailing", result.as_ref().err());
        result.map_err(|mut error| {
            destination.disable_if_gone(&error);
            let text = error.cause_mut().text_mut();
            *text = masked(text, |it| to.redact(it));
            make_storable(error.cause_mut(), is_webhook(&destination.config));
            error
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mailings_leave_a_part_of_the_daily_quota() {
        let share = |to: &str, per_day| {
            daily_share(
                &DestinationConfig { to: to.into(), user: "box@opera.example".into(), per_day, ..Default::default() },
                Some(1_000),
            )
        };
        assert_eq!(
            [None, Some(0), Some(300)].map(|it| share("smtps://mail.example", it)),
            [Some(800), None, Some(240)]
        );
        assert_eq!(share("https://hooks.example", None), None);
        assert_eq!(
            daily_share(&DestinationConfig { to: "smtps://mail.example".into(), ..Default::default() }, None),
            None
        );
        let max = share("smtps://SMTP.gmail.com", None).unwrap();
        let (mut recent, now) = (VecDeque::new(), Instant::now());
        assert!(count_turn(&mut recent, 1_600, max, now).is_err(), "a restart frees no quota");
        let granted = (0..2_000).filter(|_| count_turn(&mut recent, 0, max, now).is_ok()).count();
        assert_eq!(granted, 1_600);
        count_turn(&mut recent, 0, max, now + DAY).unwrap();
    }
}
