//! Decides when this node sends an email about one kind of problem. It does no I/O.
//!
//! No sender is elected. When an email is due, the nodes take turns in the order of their IDs, until gossip says that
//! one has sent it. So a node that is down, or cannot reach the mail server, only delays the email.
//!
//! A problem's *subjects* are the things that it affects, such as payment accounts. Without any, it is absent.

use std::collections::BTreeSet;
use std::time::Duration;

use onsale_log::peer::v1::ProblemEmail;
use tokio::time::Instant;

use super::Kind;

const HOUR: Duration = Duration::from_secs(3_600);
const DAY: Duration = Duration::from_secs(86_400);
/// An urgent problem is announced once it has lasted this long, and any other after an hour.
const URGENT_AFTER: Duration = Duration::from_secs(120);
/// A problem is over once it has been absent for this long. The second limit bounds the emails about one that flaps.
const OVER_AFTER: Duration = Duration::from_secs(300);
const RECURRING_OVER_AFTER: Duration = Duration::from_secs(6 * 3_600);
/// How long each node has to send a due email before the next node tries.
const TURN: Duration = Duration::from_secs(60);
const RETRY_AFTER: Duration = Duration::from_secs(120);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Occasion {
    Began,
    Reminder,
    Resolved,
}

/// This node's view of the cluster in one round of polling.
pub(super) struct Round {
    pub now: Instant,
    /// The number of nodes whose turn comes first.
    pub rank: u32,
    /// False while a node is unreachable. Its problems are then unknown, not resolved.
    pub is_complete: bool,
}

pub(super) struct Schedule {
    pub kind: Kind,
    /// The latest email that any node is known to have sent. Its `sequence` counts the emails, and is 0 before the
    /// first.
    last: ProblemEmail,
    sent_at: Instant,
    /// The time for which the problem has been present, apart from short interruptions.
    duration: Duration,
    /// When the problem was last present, or could not be ruled out.
    seen_at: Instant,
    polled_at: Instant,
    /// When this node may next try to send the email that is due.
    turn_at: Option<Instant>,
}

impl Schedule {
    pub fn new(kind: Kind, now: Instant) -> Schedule {
        Schedule {
            kind,
            last: ProblemEmail { kind: kind.name.into(), ..ProblemEmail::default() },
            sent_at: now,
            duration: Duration::ZERO,
            seen_at: now,
            polled_at: now,
            turn_at: None,
        }
    }

    /// Returns the email to send now. Unless `mark_sent` follows, it is returned again after a pause.
    pub fn poll(&mut self, subjects: &BTreeSet<String>, round: &Round) -> Option<Occasion> {
        let now = round.now;
        let elapsed = now - std::mem::replace(&mut self.polled_at, now);
        if !subjects.is_empty() {
            self.duration += elapsed;
            self.seen_at = now;
        } else if now - self.seen_at >= OVER_AFTER {
            self.duration = Duration::ZERO;
        }
        // An unreachable node may still have the problem, so this round does not count towards its resolution.
        if !round.is_complete && self.is_announced() {
            self.seen_at = now;
        }
        let Some(occasion) = self.due(subjects, now) else {
            self.turn_at = None;
            return None;
        };
        // The first poll that finds the email due fixes this node's turn: at once for rank 0, and two minutes later for
        // rank 2.
        if now < *self.turn_at.get_or_insert(now + TURN * round.rank) {
            return None;
        }
        // Different pauses keep the nodes from retrying at the same time.
        self.turn_at = Some(now + RETRY_AFTER + TURN * round.rank / 4);
        Some(occasion)
    }

    fn due(&self, subjects: &BTreeSet<String>, now: Instant) -> Option<Occasion> {
        let age = now - self.sent_at;
        if subjects.is_empty() {
            let limit = if self.last.is_recurring { RECURRING_OVER_AFTER } else { OVER_AFTER };
            // Both the last email and the last sighting of the problem must be at least `limit` ago.
            let is_over = self.is_announced() && age.min(now - self.seen_at) >= limit;
            is_over.then_some(Occasion::Resolved)
        } else if !self.is_announced() {
            let limit = if self.kind.is_urgent { URGENT_AFTER } else { HOUR };
            (self.duration >= limit).then_some(Occasion::Began)
        } else if subjects.iter().any(|it| !self.last.subjects.contains(it)) {
            // One organiser's broken account must not hide another's for a day.
            (age >= HOUR).then_some(Occasion::Began)
        } else {
            (age >= DAY).then_some(Occasion::Reminder)
        }
    }

    /// Returns whether the last email reported the problem, rather than its resolution.
    fn is_announced(&self) -> bool {
        !self.last.subjects.is_empty()
    }

    pub(crate) fn mark_sent(&mut self, occasion: Occasion, mut subjects: BTreeSet<String>, now: Instant) {
        if !self.is_announced() {
            // A problem that returns within a day of its resolution is flapping.
            self.last.is_recurring = self.last.sequence > 0 && now - self.sent_at < DAY;
        }
        // Remember the earlier subjects too, so that one which returns is not announced again.
        if occasion == Occasion::Began {
            subjects.extend(self.last.subjects.iter().cloned());
        }
        self.last.subjects = subjects.into_iter().collect();
        self.last.sequence += 1;
        (self.sent_at, self.turn_at) = (now, None);
    }

    /// Learns of newer emails, from a peer or from before a restart.
    pub fn adopt(&mut self, emails: &[ProblemEmail], now: Instant) {
        let is_newer = |it: &&ProblemEmail| it.kind == self.kind.name && it.sequence > self.last.sequence;
        if let Some(email) = emails.iter().find(is_newer) {
            self.last = email.clone();
            self.sent_at = now.checked_sub(Duration::from_secs(email.age_s.into())).unwrap_or(now);
            self.turn_at = None;
        }
    }

    pub(crate) fn last_email(&self, now: Instant) -> Option<ProblemEmail> {
        (self.last.sequence > 0)
            .then(|| ProblemEmail { age_s: (now - self.sent_at).min(DAY).as_secs() as u32, ..self.last.clone() })
    }
}

#[cfg(test)]
mod tests {
    use super::Occasion::*;
    use super::*;

    /// Three nodes during three days. Times are in minutes.
    struct Scenario {
        kind: Kind,
        /// The subjects at a given minute, one for each character.
        subjects: fn(u32) -> &'static str,
        /// Whether the node with a given rank reaches the mail server at a given minute.
        can_send: fn(u32, u32) -> bool,
        is_complete: fn(u32) -> bool,
        first_node_restarts_at: u32,
    }

    const OUTAGE: Scenario = Scenario {
        kind: Kind::PAYMENTS_FAILING,
        subjects: |minute| if minute <= 2_000 { "a" } else { "" },
        can_send: |_, _| true,
        is_complete: |_| true,
        first_node_restarts_at: 0,
    };

    /// Runs a scenario, and returns the minute and occasion of each email that was sent.
    fn emails(scenario: Scenario) -> Vec<(u32, Occasion)> {
        let (start, mut emails) = (Instant::now(), Vec::new());
        let mut nodes = [(); 3].map(|()| Schedule::new(scenario.kind, start));
        for minute in 1..=3 * 1_440 {
            let now = start + Duration::from_secs(60) * minute;
            if minute == scenario.first_node_restarts_at {
                nodes[0] = Schedule::new(scenario.kind, now);
            }
            let subjects = BTreeSet::from_iter((scenario.subjects)(minute).chars().map(String::from));
            let gossip = Vec::from_iter(nodes.iter().filter_map(|it| it.last_email(now)));
            let is_complete = (scenario.is_complete)(minute);
            for (rank, node) in (0..).zip(&mut nodes) {
                node.adopt(&gossip, now);
                let round = Round { now, rank, is_complete };
                if let Some(occasion) = node.poll(&subjects, &round)
                    && (scenario.can_send)(rank, minute)
                {
                    node.mark_sent(occasion, subjects.clone(), now);
                    emails.push((minute, occasion));
                }
            }
        }
        emails
    }

    #[test]
    fn cluster_sends_each_email_once_even_across_a_restart() {
        let sent = emails(Scenario { first_node_restarts_at: 500, ..OUTAGE });
        // The problem is announced after 2 minutes, repeated a day (1,440 minutes) later, and resolved 5 minutes after
        // its end.
        assert_eq!(sent, [(2, Began), (1_442, Reminder), (2_005, Resolved)]);
    }

    #[test]
    fn short_problems_send_nothing() {
        let subjects = |minute: u32| if minute % 10 == 1 { "a" } else { "" };
        assert!(emails(Scenario { subjects, ..OUTAGE }).is_empty());
        let kind = Kind::NO_BACKUP;
        assert_eq!(emails(Scenario { kind, ..OUTAGE })[0], (60, Began));
    }

    #[test]
    fn failed_email_is_sent_by_the_next_node_or_later() {
        let can_send = |rank: u32, _: u32| rank > 0;
        assert_eq!(emails(Scenario { can_send, ..OUTAGE })[0], (3, Began));
        let can_send = |rank: u32, minute: u32| rank == 0 && minute >= 30;
        assert_eq!(emails(Scenario { can_send, ..OUTAGE })[0], (30, Began));
    }

    #[test]
    fn flapping_problem_is_announced_without_a_storm() {
        let occasions = |subjects: fn(u32) -> &'static str| {
            let sent = emails(Scenario { subjects, ..OUTAGE });
            Vec::from_iter(sent.into_iter().map(|(_, occasion)| occasion))
        };
        let fast = occasions(|minute| if minute % 2 == 1 { "a" } else { "" });
        assert_eq!(fast, [Began, Reminder, Reminder]);
        let slow = occasions(|minute| if minute % 20 < 10 { "a" } else { "" });
        assert_eq!(slow, [Began, Resolved, Began, Reminder, Reminder]);
    }

    #[test]
    fn second_subject_is_announced_once() {
        let subjects = |minute: u32| if minute % 200 < 100 { "a" } else { "b" };
        let sent = emails(Scenario { subjects, ..OUTAGE });
        assert_eq!(sent[..3], [(2, Began), (100, Began), (1_540, Reminder)]);
    }

    #[test]
    fn problem_is_not_resolved_while_a_node_is_unreachable() {
        let sent = emails(Scenario { is_complete: |minute| minute > 3_000, ..OUTAGE });
        assert_eq!(sent[2..], [(3_005, Resolved)]);
    }
}
