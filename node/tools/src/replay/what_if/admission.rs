//! Admits visitors in a scenario: either as recorded in the log, or with `AdmissionPacer`, the real leader's admission
//! controller.
//!
//! The waiting room calls admitting a visitor *releasing*. Its `ceilings` are the operator's limits.

use onsale_core::ids::VisitorId;
use onsale_core::outcome::Done;
use onsale_core::rejection::Phase;
use onsale_core::waiting_room::pace::{AdmissionLimits, AdmissionPacer, LoadSample};
use onsale_core::waiting_room::{QueueState, WaitingRoom};
use onsale_domain::command::{Command, Request};

use super::{Admission, OVERTIME_MS, Simulation};
use crate::replay::ids::internal_request;
use crate::replay::intentions::Person;

/// The admission actor's interval.
const TICK_MS: u64 = 250;
/// The cluster is assumed to keep up: its load (in thousandths) and its hold latency are low.
const BUSY: u64 = 10;
const HOLD_P99_MS: u32 = 1;
/// A scenario follows the log while its available seats differ from the real sale's by at most one in this number.
const TOLERANCE_ONE_IN: u64 = 10;

pub struct Admitter<'a> {
    admission: Admission<'a>,
    /// Runs even while admission follows the log, so that its estimates are ready when it takes over.
    pace: Option<AdmissionPacer>,
    last_tick_ms: u64,
    /// Maps the waiting room's visitor numbers to people.
    visitors: Vec<usize>,
    /// Indexed by person.
    admitted: Vec<bool>,
    released: usize,
    /// The admission times of the passes that were first used since the last tick.
    used: Vec<u64>,
    /// The number of passes used so far. `tickets` counts the tickets held with them.
    uses: u64,
    tickets: u64,
    /// The timeline of available seats, as pairs of a time and a count. It is recorded only with `Admission::Recorded`.
    pub availability: Vec<(u64, u32)>,
}

impl<'a> Admitter<'a> {
    pub fn new(admission: Admission<'a>, people: usize) -> Admitter<'a> {
        Admitter {
            admission,
            pace: None,
            last_tick_ms: 0,
            visitors: Vec::new(),
            admitted: vec![false; people],
            released: 0,
            used: Vec::new(),
            uses: 0,
            tickets: 0,
            availability: Vec::new(),
        }
    }

    pub fn is_admitted(&self, person: usize) -> bool {
        self.admitted[person]
    }

    pub(crate) fn is_simulated(&self) -> bool {
        matches!(self.admission, Admission::Simulated)
    }
}

impl Simulation<'_> {
    pub(super) fn join(&mut self, person: usize, request: Request<'_>) {
        let channel = request.channel;
        self.apply(request);
        let room = self.sale.room();
        let joined = room.map_or(0, |room| room.visitor_counts().joined);
        // The count grows only if the join was accepted and was not a retry.
        if joined > self.admitter.visitors.len() as u64 {
            self.admitter.visitors.push(person);
            self.tally.on_join(&self.sale, person, channel);
        }
    }

    pub(super) fn admit_as_recorded(&mut self, request: Request<'_>) {
        if !self.admitter.is_simulated() {
            self.admit(request);
        }
    }

    fn admit(&mut self, request: Request<'_>) {
        self.apply(request);
        while let Some(room) = self.sale.room()
            && let Some(number) = room.admitted_visitors().get(self.admitter.released)
        {
            let person = self.admitter.visitors[*number as usize];
            self.admitter.released += 1;
            self.admitter.admitted[person] = true;
            self.tally.on_admit(person, self.now_ms);
            self.on_admitted(person);
        }
    }

    /// Returns the time of the next admission tick, or `None` while nobody can be admitted.
    pub(super) fn next_tick_ms(&self) -> Option<u64> {
        let ended_ms = self.inputs.intent.ended_ms;
        let last_ms = match self.admitter.admission {
            Admission::Recorded => return None,
            Admission::WhileSimilar(_) => ended_ms,
            Admission::Simulated => ended_ms + OVERTIME_MS,
        };
        let next_ms = self.now_ms.max(self.admitter.last_tick_ms + TICK_MS);
        (next_ms <= last_ms && self.active_room().is_some()).then_some(next_ms)
    }

    /// Returns the waiting room if a waiting visitor could be admitted now, or when the next ticket batch is released.
    fn active_room(&self) -> Option<&WaitingRoom> {
        let room = self.sale.room()?;
        let is_open = self.sale.phase() == Phase::Open && room.is_open() && !room.is_paused();
        let (free, later) = self.sale.tickets_for_visitors(self.now_ms);
        let has_seats = later > 0 || room.can_admit(free);
        (is_open && room.visitor_counts().waiting > 0 && has_seats).then_some(room)
    }

    /// Ends a time step: compares availability with the real sale, and admits visitors if a tick is due.
    pub(super) fn update_admission(&mut self) {
        let (now_ms, free) = (self.now_ms, self.sale.available_admissions());
        let admitter = &mut self.admitter;
        let last_free = admitter.availability.last().map(|(_, free)| *free);
        match admitter.admission {
            Admission::Recorded if last_free != Some(free) => {
                admitter.availability.push((now_ms, free));
            }
            Admission::WhileSimilar(real) => {
                let before = real.partition_point(|(at_ms, _)| *at_ms <= now_ms);
                let real = real[..before].last().map_or(free, |(_, free)| *free);
                if u64::from(free.abs_diff(real)) * TOLERANCE_ONE_IN > u64::from(real) {
                    admitter.admission = Admission::Simulated;
                }
            }
            _ => {}
        }
        if self.next_tick_ms() != Some(now_ms) {
            return;
        }
        self.admitter.last_tick_ms = now_ms;
        let up_to = self.admission_target();
        if self.admitter.is_simulated() {
            let opened_ms = self.sale.room().map_or(0, |room| room.plan().open_at_ms);
            let after_ms = now_ms.saturating_sub(opened_ms);
            self.guesses.simulated_from_ms.get_or_insert(after_ms);
            if up_to > self.admitter.released as u64 {
                self.admit(internal_request(Command::ReleaseVisitors { up_to }));
            }
            // The scenario was cut off if it ran out of time while visitors could still be admitted.
            self.guesses.was_cut_off = self.next_tick_ms().is_none() && self.active_room().is_some();
        }
    }

    /// Returns the total number of visitors that a leader would have admitted by now.
    fn admission_target(&mut self) -> u64 {
        let Some(room) = self.sale.room() else {
            return 0;
        };
        let (plan, counts) = (room.plan(), room.visitor_counts());
        // The log does not record the nodes' load, so use the real peak rate as their capacity.
        let real = [plan.ceilings.per_minute, self.inputs.intent.peak_per_minute];
        let real = real.into_iter().flatten().min();
        let ceilings = AdmissionLimits { per_minute: self.settings.per_minute.or(real), ..plan.ceilings };
        let (free, _) = self.sale.tickets_for_visitors(self.now_ms);
        let admitter = &mut self.admitter;
        let pace = admitter.pace.get_or_insert_with(|| AdmissionPacer::new(ceilings));
        pace.set_ceilings(ceilings);
        let up_to = pace.sample(&LoadSample {
            at_ms: self.now_ms,
            waiting: counts.waiting,
            released: counts.released,
            active: counts.active,
            used: &admitter.used,
            uses: admitter.uses,
            tickets: admitter.tickets,
            free: if room.can_admit(free) { free.into() } else { 0 },
            busy: BUSY,
            hold_p99_ms: HOLD_P99_MS,
            pass_ttl_ms: plan.pass_ttl_ms,
            pass_tickets: plan.pass_tickets,
            let_in_lately: room.recently_admitted(self.now_ms),
        });
        admitter.used.clear();
        up_to
    }

    /// Reports a hold that was placed with a pass to the admission controller, as the leader does.
    pub(super) fn count_pass(&mut self, person: &Person, done: &Done) {
        let Some(room) = self.sale.room() else { return };
        let status = room.status(VisitorId(person.buyer.0), person.partner);
        let Some(QueueState::Admitted { ends_ms, tickets_left }) = status.map(|status| status.turn) else {
            return;
        };
        let (tickets, plan) = (self.sale.counted_tickets(&done.seats), room.plan());
        self.admitter.tickets += u64::from(tickets);
        // If this hold accounts for all the tickets spent from the pass, it is the first use.
        if u32::from(tickets_left) + tickets == u32::from(plan.pass_tickets) {
            self.admitter.uses += 1;
            let admitted_ms = ends_ms - u64::from(plan.pass_ttl_ms);
            self.admitter.used.push(admitted_ms);
        }
    }
}
