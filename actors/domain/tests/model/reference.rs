//! A naive reference model of a sale. It uses plain vectors and maps, recomputes every total, and caches nothing.
//!
//! It shares types with the domain, but no logic. Its idempotency table has no size limit, which `eviction` tests.
//!
//! A *run* is a range of consecutive seats. `revision` counts the changes that the real sale emits: one for each run
//! whose state changes, and one for the hold, order, phase or rules.

mod revision;

use std::collections::{BTreeMap, VecDeque};

use onsale_core::features::Feature;
use onsale_core::hold_request::HoldLine;
use onsale_core::ids::{ChannelId, HoldId, Revision, SeatRef};
use onsale_core::outcome::{Done, Outcome, SeatRun, SeatRuns};
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::rules::{ChannelRules, SaleRules};
use onsale_core::venue::Venue;

use crate::model::seating::{self, Filter, Section, State, Stock};
use crate::model::steps::{Action, Step};

/// A partner and its key for a buyer.
type Person = (u32, u128);

#[derive(Clone, Debug)]
pub struct Hold {
    pub id: u128,
    buyer: u128,
    partner: u32,
    channel: u16,
    placed_at_ms: u64,
    pub deadline_ms: u64,
    runs: Vec<SeatRun>,
}

#[derive(Clone, Debug)]
pub struct Order {
    pub id: u128,
    buyer: u128,
    partner: u32,
    channel: u16,
    runs: Vec<SeatRun>,
    pub paid: bool,
}

/// Maps a partner and an idempotency key to the request's hash and its outcome.
type Outcomes = BTreeMap<(u32, u128), (u64, Outcome)>;

const DAY_MS: u64 = 86_400_000;
/// How far a key's creation time may be ahead before it is from the future.
const AHEAD_MS: u64 = 300_000;

pub struct Reference {
    level: u32,
    /// For each line of the next request that may split, the seats that the sale has picked up to it. Placing the
    /// pieces near each other is a heuristic, so the model checks that choice instead of predicting it.
    pub splits: Vec<SeatRuns>,
    pub sections: Vec<Section>,
    pub plan_version: u32,
    retired: Vec<SeatRef>,
    rules: SaleRules,
    phase: Phase,
    pub now_ms: u64,
    pub revision: u64,
    pub holds: Vec<Hold>,
    pub orders: Vec<Order>,
    /// The ID of each hold that has ended, with the rejection that a later command for it gets.
    ended: Vec<(u128, Rejection)>,
    outcomes: Outcomes,
    /// The time, partner and key of each success, oldest first.
    successes: VecDeque<(u64, u32, u128)>,
    /// The creation time of each partner's newest evicted key.
    watermarks: BTreeMap<u32, u64>,
}

fn seat_count(runs: &[SeatRun]) -> u32 {
    runs.iter().map(|run| u32::from(run.count)).sum()
}

impl Reference {
    pub fn new(venue: &Venue, rules: SaleRules, level: u32) -> Reference {
        Reference {
            level,
            splits: Vec::new(),
            successes: VecDeque::new(),
            sections: seating::sections(venue),
            rules,
            plan_version: 0,
            retired: Vec::new(),
            phase: Phase::Announced,
            now_ms: 0,
            revision: 0,
            holds: Vec::new(),
            orders: Vec::new(),
            ended: Vec::new(),
            outcomes: BTreeMap::new(),
            watermarks: BTreeMap::new(),
        }
    }

    pub fn apply(&mut self, at_ms: u64, step: &Step) -> Outcome {
        let now_ms = self.now_ms.max(at_ms);
        self.now_ms = now_ms;
        self.holds.sort_by_key(|hold| (hold.deadline_ms, hold.id));
        let is_due = |hold: &Hold| hold.deadline_ms <= now_ms;
        while self.holds.first().is_some_and(is_due) {
            let hold = self.holds.remove(0);
            self.set_state(&hold.runs, State::Held, State::Free);
            self.revision += hold.runs.len() as u64 + 1;
            self.ended.push((hold.id, Rejection::HoldExpired));
        }
        if let Action::Expire = step.action {
            return self.done(0, &[]);
        }
        if step.key == 0 {
            return Outcome::Rejected(Rejection::KeyMissing);
        }
        self.evict_old_keys();
        if let Some((hash, outcome)) = self.outcomes.get(&(step.partner, step.key)) {
            return if *hash == step.hash { outcome.clone() } else { Outcome::Rejected(Rejection::KeyReused) };
        }
        // A key's top 48 bits are its creation time.
        let created_at_ms = (step.key >> 80) as u64;
        if created_at_ms > now_ms + AHEAD_MS && !self.has(Feature::ProvisionalTime) {
            return Outcome::Rejected(Rejection::KeyFromFuture);
        }
        // A key this old may have been applied and then forgotten, so applying it could repeat its effect. A hold that
        // still exists proves that its confirmation was not.
        let watermark = self.watermarks.get(&step.partner);
        let is_live = |hold| self.holds.iter().any(|it| it.id == hold);
        let confirms_live_hold = matches!(step.action, Action::Confirm { hold, .. } if is_live(hold));
        if watermark.is_some_and(|watermark| created_at_ms <= *watermark)
            && !(confirms_live_hold && self.has(Feature::OldKeysStayUsable))
        {
            return Outcome::Rejected(Rejection::KeyExpired);
        }
        let outcome = self.decide(step).unwrap_or_else(Outcome::Rejected);
        self.outcomes.insert((step.partner, step.key), (step.hash, outcome.clone()));
        if matches!(outcome, Outcome::Done(_)) {
            self.successes.push_back((now_ms, step.partner, step.key));
        }
        outcome
    }

    /// Forgets successes in order after 24 hours, and raises their partners' watermarks. For a key from the future, the
    /// hours count from its creation time.
    fn evict_old_keys(&mut self) {
        while let Some(&(at_ms, partner, key)) = self.successes.front() {
            let created_at_ms = (key >> 80) as u64;
            let from_ms = if created_at_ms > at_ms + AHEAD_MS { created_at_ms } else { at_ms };
            if from_ms + DAY_MS > self.now_ms {
                break;
            }
            self.successes.pop_front();
            self.outcomes.remove(&(partner, key));
            let mark = self.watermarks.entry(partner).or_default();
            *mark = created_at_ms.max(*mark);
        }
    }

    fn has(&self, feature: Feature) -> bool {
        feature.is_active_at(self.level)
    }

    fn done(&self, deadline_ms: u64, runs: &[SeatRun]) -> Outcome {
        let revision = Revision(self.revision);
        Outcome::Done(Done { revision, deadline_ms, seats: SeatRuns::from_slice(runs) })
    }

    fn decide(&mut self, step: &Step) -> Result<Outcome, Rejection> {
        match &step.action {
            Action::Open => self.set_phase(&[Phase::Announced], Phase::Open),
            Action::Pause => self.set_phase(&[Phase::Open], Phase::Paused),
            Action::Resume => self.set_phase(&[Phase::Paused], Phase::Open),
            Action::Close => self.set_phase(&[Phase::Announced, Phase::Open, Phase::Paused], Phase::Closed),
            Action::Reopen => self.reopen(),
            Action::Revise(revision) => self.revise(revision),
            Action::SetRules(rules) => self.set_rules(rules),
            Action::Block(seats) => self.block_or_unblock(seats, State::Free, State::Blocked),
            Action::Unblock(seats) => self.block_or_unblock(seats, State::Blocked, State::Free),
            Action::Place { hold, buyer, ttl_ms, lines, seats, sections } => {
                self.place(step, *hold, *buyer, *ttl_ms, lines, seats, sections)
            }
            Action::Extend { hold, ttl_ms } => self.extend(step, *hold, *ttl_ms),
            Action::Release { hold } => {
                let at = self.find_hold(step, *hold)?;
                let hold = self.holds.remove(at);
                self.set_state(&hold.runs, State::Held, State::Free);
                self.ended.push((hold.id, Rejection::HoldReleased));
                self.revision += hold.runs.len() as u64 + 1;
                Ok(self.done(0, &hold.runs))
            }
            Action::Confirm { hold, order } => {
                let at = self.find_hold(step, *hold)?;
                if self.orders.iter().any(|other| other.id == *order) {
                    return Err(Rejection::OrderIdInUse);
                }
                let Hold { id, buyer, partner, channel, runs, .. } = self.holds.remove(at);
                self.set_state(&runs, State::Held, State::Sold);
                self.ended.push((id, Rejection::HoldConfirmed));
                self.revision += runs.len() as u64 + 1;
                let outcome = self.done(0, &runs);
                self.orders.push(Order { id: *order, buyer, partner, channel, runs, paid: true });
                Ok(outcome)
            }
            Action::Cancel { order } => {
                let at = self.orders.iter().position(|other| other.id == *order);
                let at = at.ok_or(Rejection::UnknownOrder)?;
                if self.orders[at].partner != step.partner {
                    return Err(Rejection::OrderOfAnotherPartner);
                }
                if !self.orders[at].paid {
                    return Err(Rejection::OrderCancelled);
                }
                self.orders[at].paid = false;
                let runs = self.orders[at].runs.clone();
                self.set_state(&runs, State::Sold, State::Free);
                self.revision += runs.len() as u64 + 1;
                Ok(self.done(0, &runs))
            }
            Action::Expire => Ok(self.done(0, &[])),
        }
    }

    fn set_phase(&mut self, from: &[Phase], to: Phase) -> Result<Outcome, Rejection> {
        if !from.contains(&self.phase) {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        self.phase = to;
        self.revision += 1;
        Ok(self.done(0, &[]))
    }

    /// Resets a test-mode sale: deletes the orders and frees each run of sold seats.
    fn reopen(&mut self) -> Result<Outcome, Rejection> {
        if !self.rules.test_mode {
            return Err(Rejection::OnlyInTestMode);
        }
        if self.phase == Phase::Announced {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        self.orders.clear();
        for section in &mut self.sections {
            match section {
                Section::General { sold, .. } => {
                    self.revision += u64::from(*sold > 0);
                    *sold = 0;
                }
                Section::Seats(seats) => {
                    let mut previous_sold = false;
                    for seat in seats {
                        let sold = seat.state == State::Sold;
                        self.revision += u64::from(sold && !previous_sold);
                        previous_sold = sold;
                        if sold {
                            seat.state = State::Free;
                        }
                    }
                }
            }
        }
        // The reset is one change, and returning to the open phase is another.
        self.revision += 1 + u64::from(self.phase != Phase::Open);
        self.phase = Phase::Open;
        Ok(self.done(0, &[]))
    }

    fn set_rules(&mut self, rules: &SaleRules) -> Result<Outcome, Rejection> {
        let floors: u64 = rules.channels.iter().map(|it| u64::from(it.floor)).sum();
        let capacities = self.sections.iter().map(|section| match section {
            Section::Seats(seats) => seats.len() as u64,
            Section::General { capacity, .. } => u64::from(*capacity),
        });
        let total = capacities.sum::<u64>() - self.retired.len() as u64;
        let bad_channel =
            |channel: &ChannelRules| channel.floor > channel.cap || channel.hold_ttl_ms > rules.hold_lifetime_max_ms;
        let sorted = rules.channels.is_sorted_by(|a, b| a.channel < b.channel);
        if rules.hold_ttl_ms == 0
            || rules.hold_ttl_ms > rules.hold_lifetime_max_ms
            || rules.hold_seats_max == 0
            || !sorted
            || rules.channels.iter().any(bad_channel)
            || floors > total
        {
            return Err(Rejection::RulesInvalid);
        }
        let test_mode = if self.has(Feature::LeavingTestMode) { self.rules.test_mode } else { rules.test_mode };
        self.rules = SaleRules { test_mode, ..rules.clone() };
        self.revision += 1;
        Ok(self.done(0, &[]))
    }

    fn seat_state(&self, seat: &SeatRef) -> Result<State, Rejection> {
        let section = seat.section;
        match self.sections.get(usize::from(section)) {
            None => Err(Rejection::UnknownSection { section }),
            Some(Section::General { .. }) => Err(Rejection::WrongSectionKind { section }),
            Some(Section::Seats(seats)) => match seats.get(seat.seat as usize) {
                None => Err(Rejection::UnknownSeat { seat: *seat }),
                Some(found) => Ok(found.state),
            },
        }
    }

    /// Checks that the seats exist and are distinct, and returns them sorted.
    fn check_seats(&self, seats: &[SeatRef]) -> Result<Vec<SeatRef>, Rejection> {
        for seat in seats {
            self.seat_state(seat)?;
        }
        let mut sorted = seats.to_vec();
        sorted.sort();
        match sorted.windows(2).find(|pair| pair[0] == pair[1]) {
            Some(pair) => Err(Rejection::DuplicateSeat { seat: pair[0] }),
            None => Ok(sorted),
        }
    }

    fn block_or_unblock(&mut self, seats: &[SeatRef], from: State, to: State) -> Result<Outcome, Rejection> {
        if seats.is_empty() {
            return Err(Rejection::EmptyHold);
        }
        for seat in seats {
            self.seat_state(seat)?;
            if self.retired.contains(seat) {
                return Err(Rejection::UnknownSeat { seat: *seat });
            }
        }
        let sorted = self.check_seats(seats)?;
        for seat in seats {
            if self.seat_state(seat)? != from {
                return Err(match from {
                    State::Free => Rejection::SeatNotFree { seat: *seat },
                    _ => Rejection::SeatNotBlocked { seat: *seat },
                });
            }
        }
        let runs = self.to_runs(&sorted, &BTreeMap::new());
        self.set_state(&runs, from, to);
        self.revision += runs.len() as u64;
        Ok(self.done(0, &runs))
    }

    /// Converts sorted seats, and general-admission counts by section, to runs.
    fn to_runs(&self, sorted: &[SeatRef], general: &BTreeMap<u16, u16>) -> Vec<SeatRun> {
        let mut runs: Vec<SeatRun> =
            general.iter().map(|(section, count)| SeatRun { section: *section, count: *count, first: 0 }).collect();
        for seat in sorted {
            let preceding = runs
                .iter_mut()
                .find(|run| run.section == seat.section && run.first + u32::from(run.count) == seat.seat);
            match preceding {
                Some(run) => run.count += 1,
                None => runs.push(SeatRun { section: seat.section, count: 1, first: seat.seat }),
            }
        }
        runs.sort_by_key(|run| (run.section, run.first));
        runs
    }

    fn set_state(&mut self, runs: &[SeatRun], from: State, to: State) {
        for run in runs {
            match &mut self.sections[usize::from(run.section)] {
                Section::Seats(seats) => {
                    for seat in &mut seats[run.first as usize..][..usize::from(run.count)] {
                        assert_eq!(seat.state, from);
                        seat.state = to;
                    }
                }
                Section::General { held, sold, .. } => {
                    let count = u32::from(run.count);
                    *held =
                        *held + if to == State::Held { count } else { 0 } - if from == State::Held { count } else { 0 };
                    *sold =
                        *sold + if to == State::Sold { count } else { 0 } - if from == State::Sold { count } else { 0 };
                }
            }
        }
    }

    fn find_hold(&self, step: &Step, id: u128) -> Result<usize, Rejection> {
        let Some(at) = self.holds.iter().position(|hold| hold.id == id) else {
            // If an ID was reused, its latest ending counts. At older levels, a release or expiry comes first.
            let latest = |confirmed: bool| {
                self.ended.iter().rev().find(|(ended, reason)| {
                    *ended == id
                        && (self.has(Feature::LatestHoldEnding) || (*reason == Rejection::HoldConfirmed) == confirmed)
                })
            };
            return Err(latest(false).or(latest(true)).map_or(Rejection::UnknownHold, |(_, reason)| *reason));
        };
        if self.holds[at].partner == step.partner { Ok(at) } else { Err(Rejection::HoldOfAnotherPartner) }
    }

    fn channel(&self, channel: u16) -> ChannelRules {
        let mut channels = self.rules.channels.iter();
        let listed = channels.find(|rules| rules.channel.0 == channel);
        let unlisted = ChannelRules { channel: ChannelId(channel), floor: 0, cap: u32::MAX, hold_ttl_ms: 0 };
        listed.copied().unwrap_or(unlisted)
    }

    /// Returns the requested TTL, or else the channel's, or else the sale's. 0 means that one is not set.
    fn ttl_ms(&self, channel: u16, requested_ms: u32) -> u64 {
        let channel_ms = self.channel(channel).hold_ttl_ms;
        u64::from(match (requested_ms, channel_ms) {
            (0, 0) => self.rules.hold_ttl_ms,
            (0, ttl_ms) => ttl_ms,
            (ttl_ms, _) => ttl_ms,
        })
    }

    fn extend(&mut self, step: &Step, id: u128, ttl_ms: u32) -> Result<Outcome, Rejection> {
        if !matches!(self.phase, Phase::Open | Phase::Paused) {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        let at = self.find_hold(step, id)?;
        let deadline_ms = self.now_ms + self.ttl_ms(self.holds[at].channel, ttl_ms);
        let latest_deadline_ms = self.holds[at].placed_at_ms + u64::from(self.rules.hold_lifetime_max_ms);
        if deadline_ms > self.holds[at].deadline_ms {
            if deadline_ms > latest_deadline_ms {
                return Err(Rejection::ExtensionTooLong { latest_deadline_ms });
            }
            self.holds[at].deadline_ms = deadline_ms;
        }
        self.revision += 1;
        let Hold { deadline_ms, runs, .. } = self.holds[at].clone();
        Ok(self.done(deadline_ms, &runs))
    }

    /// Returns the key under which a buyer's tickets are counted, or `None` for an anonymous buyer.
    fn person(&self, partner: u32, buyer: u128) -> Option<Person> {
        if !self.has(Feature::BuyersPerPartner) {
            return Some((0, buyer));
        }
        (buyer != 0).then_some((if self.rules.shared_buyers { 0 } else { partner }, buyer))
    }

    /// Returns the person, channel and seat count of each hold and paid order.
    fn usage(&self) -> Vec<(Option<Person>, u16, u32)> {
        let held =
            self.holds.iter().map(|hold| (self.person(hold.partner, hold.buyer), hold.channel, seat_count(&hold.runs)));
        let paid = self.orders.iter().filter(|order| order.paid);
        held.chain(paid.map(|order| (self.person(order.partner, order.buyer), order.channel, seat_count(&order.runs))))
            .collect()
    }

    fn check_limits(&self, step: &Step, buyer: u128, requested: u32) -> Result<(), Rejection> {
        let (usage, person, channel) = (self.usage(), self.person(step.partner, buyer), step.channel);
        let of_buyer = usage.iter().filter(|(other, ..)| person.is_some() && *other == person);
        let already: u32 = of_buyer.map(|(.., seats)| seats).sum();
        let limit = self.rules.buyer_limit;
        if limit > 0 && already + requested > limit {
            return Err(Rejection::LimitPerBuyer { limit, already });
        }
        if self.rules.channels.is_empty() {
            return Ok(());
        }
        let used_by = |channel: u16| -> i64 {
            let of_channel = usage.iter().filter(|(_, other, _)| *other == channel);
            of_channel.map(|(.., seats)| i64::from(*seats)).sum()
        };
        let mut channels: Vec<u16> = usage.iter().map(|(_, channel, _)| *channel).collect();
        channels.sort();
        channels.dedup();
        let sellable: i64 = self
            .sections
            .iter()
            .map(|section| match section {
                Section::Seats(seats) => seats.iter().filter(|seat| seat.state != State::Blocked).count() as i64,
                Section::General { capacity, .. } => i64::from(*capacity),
            })
            .sum();
        let channel_rules = self.rules.channels.iter();
        let floors: i64 = channel_rules.map(|it| i64::from(it.floor)).sum();
        // Each channel is guaranteed its floor. Seats above the floors come from a shared pool.
        let pool_used: i64 =
            channels.iter().map(|channel| (used_by(*channel) - i64::from(self.channel(*channel).floor)).max(0)).sum();
        let pool_left = ((sellable - floors).max(0) - pool_used).max(0);
        let rules = self.channel(channel);
        // Find the remaining quota by adding one seat at a time. A channel that has used 3 seats of a floor of 5, with
        // 4 left in the pool, can take 2 + 4 more unless its cap is lower.
        let mut left = 0_u32;
        while left < 100_000 {
            let total = used_by(channel) + i64::from(left) + 1;
            let from_pool =
                (total - i64::from(rules.floor)).max(0) - (used_by(channel) - i64::from(rules.floor)).max(0);
            if total > i64::from(rules.cap) || from_pool > pool_left {
                break;
            }
            left += 1;
        }
        if requested > left { Err(Rejection::ChannelQuota { left }) } else { Ok(()) }
    }

    #[allow(clippy::too_many_arguments)] // A struct would duplicate `Action::Place`.
    fn place(
        &mut self,
        step: &Step,
        id: u128,
        buyer: u128,
        ttl_ms: u32,
        lines: &[HoldLine],
        seats: &[SeatRef],
        sections: &[u16],
    ) -> Result<Outcome, Rejection> {
        if self.phase != Phase::Open {
            return Err(Rejection::NotOnSale { phase: self.phase });
        }
        if self.holds.iter().any(|hold| hold.id == id) {
            return Err(Rejection::HoldIdInUse);
        }
        // Validate in the same order as the real sale, so that both report the same rejection.
        let (mut requested, mut chosen, mut listed, mut empty) = (0_u32, 0_usize, 0_usize, false);
        for line in lines {
            let n = match line {
                HoldLine::Seats { count } => {
                    chosen += usize::from(*count);
                    *count
                }
                HoldLine::BestAvailable { quantity, section_count, .. } => {
                    listed += usize::from(*section_count);
                    *quantity
                }
                HoldLine::General { quantity, .. } => *quantity,
            };
            empty |= n == 0;
            requested += u32::from(n);
        }
        if empty || requested == 0 || chosen != seats.len() || listed != sections.len() {
            return Err(Rejection::EmptyHold);
        }
        if requested > self.rules.hold_seats_max {
            return Err(Rejection::TooManySeats { asked: requested, max: self.rules.hold_seats_max });
        }
        let ttl_ms = self.ttl_ms(step.channel, ttl_ms);
        if ttl_ms > u64::from(self.rules.hold_lifetime_max_ms) {
            let latest_deadline_ms = self.now_ms + u64::from(self.rules.hold_lifetime_max_ms);
            return Err(Rejection::ExtensionTooLong { latest_deadline_ms });
        }
        self.check_seats(seats)?;
        let check_kind = |section: u16, seated: bool| match self.sections.get(usize::from(section)) {
            None => Err(Rejection::UnknownSection { section }),
            Some(found) if matches!(found, Section::Seats(_)) != seated => Err(Rejection::WrongSectionKind { section }),
            Some(_) => Ok(()),
        };
        for section in sections {
            check_kind(*section, true)?;
        }
        for line in lines {
            if let HoldLine::General { section, .. } = line {
                check_kind(*section, false)?;
            }
        }
        self.check_limits(step, buyer, requested)?;
        // Pick the seats, undo the temporary marks, and then hold them.
        let before = self.sections.clone();
        let result = self.pick(lines, seats, sections);
        self.sections = before;
        let (mut picked, general) = result?;
        picked.sort();
        let runs = self.to_runs(&picked, &general);
        self.set_state(&runs, State::Free, State::Held);
        self.revision += runs.len() as u64 + 1;
        let deadline_ms = self.now_ms + ttl_ms;
        let outcome = self.done(deadline_ms, &runs);
        self.holds.push(Hold {
            id,
            buyer,
            partner: step.partner,
            channel: step.channel,
            placed_at_ms: self.now_ms,
            deadline_ms,
            runs,
        });
        Ok(outcome)
    }

    /// Returns the retry time for a sold-out rejection: the next expiry, or 0 if no matching seat is `held`.
    fn next_deadline_ms(&self, held: u32) -> u64 {
        let next = self.holds.iter().map(|hold| hold.deadline_ms).min();
        if held > 0 { next.unwrap_or(0) } else { 0 }
    }

    /// Picks seats for each line, and marks them as sold so that later lines skip them. The caller must undo the marks.
    fn pick(
        &mut self,
        lines: &[HoldLine],
        seats: &[SeatRef],
        sections: &[u16],
    ) -> Result<(Vec<SeatRef>, BTreeMap<u16, u16>), Rejection> {
        let (mut picked, mut general) = (Vec::new(), BTreeMap::new());
        let (mut seats, mut sections) = (seats.iter(), sections.iter());
        for (number, line) in lines.iter().enumerate() {
            match line {
                HoldLine::Seats { count } => {
                    let chosen: Vec<SeatRef> = seats.by_ref().take(usize::from(*count)).copied().collect();
                    let in_state = |states: &[State]| -> Vec<SeatRef> {
                        chosen.iter().copied().filter(|seat| states.contains(&self.seat_state(seat).unwrap())).collect()
                    };
                    let taken = in_state(&[State::Held, State::Sold]);
                    if let Some(seat) = taken.first() {
                        return Err(Rejection::SeatTaken {
                            seat: *seat,
                            count: taken.len() as u16,
                            which: seat_mask(&chosen, &taken),
                        });
                    }
                    let blocked = in_state(&[State::Blocked]);
                    if let Some(seat) = blocked.first() {
                        return Err(Rejection::SeatBlocked {
                            seat: *seat,
                            count: blocked.len() as u16,
                            which: seat_mask(&chosen, &blocked),
                        });
                    }
                    for seat in &chosen {
                        let section = usize::from(seat.section);
                        self.mark_picked(section, seat.seat as usize, 1, &mut picked);
                    }
                }
                HoldLine::General { section, quantity } => {
                    let Section::General { capacity, held, sold } = &mut self.sections[usize::from(*section)] else {
                        unreachable!()
                    };
                    let free = *capacity - *held - *sold;
                    if free < u32::from(*quantity) {
                        let held = *held;
                        return Err(Rejection::SoldOut { free, held, next_deadline_ms: self.next_deadline_ms(held) });
                    }
                    *sold += u32::from(*quantity);
                    *general.entry(*section).or_default() += quantity;
                }
                HoldLine::BestAvailable { quantity, category, section_count, accessible, split } => {
                    let only_in: Vec<u16> = sections.by_ref().take(usize::from(*section_count)).copied().collect();
                    let filter = Filter { accessible: *accessible, category: *category, sections: &only_in };
                    let split = split.then(|| self.splits[number].clone());
                    self.pick_best(usize::from(*quantity), &filter, split, &mut picked)?;
                }
            }
        }
        Ok((picked, general))
    }

    fn mark_picked(&mut self, section: usize, first: usize, n: usize, picked: &mut Vec<SeatRef>) {
        let Section::Seats(seats) = &mut self.sections[section] else { unreachable!() };
        for (at, seat) in seats.iter_mut().enumerate().skip(first).take(n) {
            seat.state = State::Sold;
            picked.push(SeatRef { section: section as u16, seat: at as u32 });
        }
    }

    fn pick_best(
        &mut self,
        n: usize,
        filter: &Filter<'_>,
        split: Option<SeatRuns>,
        picked: &mut Vec<SeatRef>,
    ) -> Result<(), Rejection> {
        if let Some((section, first)) = seating::best_for_party(&self.sections, filter, n, self.level) {
            self.mark_picked(section, first, n, picked);
            return Ok(());
        }
        let Stock { free, held, runs } = seating::stock(&self.sections, filter);
        if self.has(Feature::NoSuchSeats) && !seating::has_match(&self.sections, filter) {
            return Err(Rejection::NoSuchSeats);
        }
        if (free as usize) < n {
            return Err(Rejection::SoldOut { free, held, next_deadline_ms: self.next_deadline_ms(held) });
        }
        let pieces = split.as_ref().and_then(|_| seating::split(&runs, n));
        let Some((section, sizes)) = pieces else {
            let longest = runs.iter().map(|(_, len)| *len).max().unwrap_or(0) as u16;
            return Err(Rejection::NotEnoughAdjacent { longest, free });
        };
        let runs = split.iter().flat_map(SeatRuns::as_slice);
        let seats = runs
            .flat_map(|run| (0..u32::from(run.count)).map(|at| SeatRef { section: run.section, seat: run.first + at }));
        let chosen = Vec::from_iter(seats.filter(|seat| self.seat_state(seat).is_ok() && !picked.contains(seat)));
        if self.has(Feature::NearbySplits)
            && seating::is_valid_split(&self.sections, filter, (section, &sizes), &chosen)
        {
            for seat in chosen {
                self.mark_picked(usize::from(seat.section), seat.seat as usize, 1, picked);
            }
            return Ok(());
        }
        let only = section.map(|section| vec![section as u16]);
        let narrowed = Filter { sections: only.as_deref().unwrap_or(filter.sections), ..*filter };
        for size in sizes {
            let (section, first) = seating::best(&self.sections, &narrowed, size).expect("a piece fits");
            self.mark_picked(section, first, size, picked);
        }
        Ok(())
    }

    pub fn hold_ids(&self) -> Vec<HoldId> {
        let mut holds = Vec::from_iter(self.holds.iter().map(|it| (it.deadline_ms, it.id)));
        holds.sort();
        holds.into_iter().map(|(_, id)| HoldId(id)).collect()
    }
}

/// Returns a bitmask of the `chosen` seats that are in `subset`. Bit 0 is the first such seat.
fn seat_mask(chosen: &[SeatRef], subset: &[SeatRef]) -> u64 {
    let from_first = chosen.iter().skip_while(|seat| !subset.contains(seat));
    let bits = from_first.take(64).enumerate();
    bits.filter(|(_, seat)| subset.contains(seat)).fold(0, |bits, (at, _)| bits | 1 << at)
}
