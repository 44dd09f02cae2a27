//! Lets visitors in: as the log says, or by `Pace`, the control law of a real leader.

use domain::command::{Command, Request};
use domain::ids::VisitorId;
use domain::outcome::Done;
use domain::rejection::Phase;
use domain::waiting_room::pace::{Ceilings, Look, Pace};
use domain::waiting_room::{Turn, WaitingRoom};

use super::{Admission, OVERTIME_MS, World};
use crate::replay::ids::unsigned;
use crate::replay::intentions::Person;

/// The admission actor's interval.
const LOOK_MS: u64 = 250;
/// The cluster is taken to keep up: it is hardly busy, in thousandths, and its holds are quick.
const BUSY: u64 = 10;
const HOLD_P99_MS: u32 = 1;
/// Nights are alike while their free seats differ by at most one in so many.
const ALIKE_ONE_IN: u64 = 10;

pub struct Doorman<'a> {
    admission: Admission<'a>,
    /// Looks on while the log lets people in, so that it has learned when it takes over.
    pace: Option<Pace>,
    looked_ms: u64,
    /// The person behind each number of the room.
    visitors: Vec<usize>,
    /// By person.
    is_in: Vec<bool>,
    released: usize,
    /// The fields of `Look` with these names.
    used: Vec<u64>,
    uses: u64,
    tickets: u64,
    pub free: Vec<(u64, u32)>,
}

impl<'a> Doorman<'a> {
    pub fn new(admission: Admission<'a>, people: usize) -> Doorman<'a> {
        Doorman {
            admission,
            pace: None,
            looked_ms: 0,
            visitors: Vec::new(),
            is_in: vec![false; people],
            released: 0,
            used: Vec::new(),
            uses: 0,
            tickets: 0,
            free: Vec::new(),
        }
    }

    pub fn has_let_in(&self, person: usize) -> bool {
        self.is_in[person]
    }

    pub fn steers(&self) -> bool {
        matches!(self.admission, Admission::Steered)
    }
}

impl World<'_> {
    pub(super) fn join(&mut self, person: usize, request: Request<'_>) {
        let channel = request.channel;
        self.apply(request);
        let joined = self.sale.room().map_or(0, |room| room.census().joined);
        if joined > self.doorman.visitors.len() as u64 {
            self.doorman.visitors.push(person);
            self.tally.join(&self.sale, person, channel);
        }
    }

    pub(super) fn release_as_recorded(&mut self, request: Request<'_>) {
        if !self.doorman.steers() {
            self.release(request);
        }
    }

    fn release(&mut self, request: Request<'_>) {
        self.apply(request);
        while let Some(room) = self.sale.room()
            && let Some(number) = room.released().get(self.doorman.released)
        {
            let person = self.doorman.visitors[*number as usize];
            self.doorman.released += 1;
            self.doorman.is_in[person] = true;
            self.tally.let_in(person, self.now_ms);
            self.welcome(person);
        }
    }

    /// Returns when the door is looked at next; `None` while nobody could be let in.
    pub(super) fn next_look_ms(&self) -> Option<u64> {
        let ended_ms = self.script.meant.ended_ms;
        let last_ms = match self.doorman.admission {
            Admission::Recorded => return None,
            Admission::WhileAlike(_) => ended_ms,
            Admission::Steered => ended_ms + OVERTIME_MS,
        };
        let next_ms = self.now_ms.max(self.doorman.looked_ms + LOOK_MS);
        (next_ms <= last_ms && self.busy_room().is_some()).then_some(next_ms)
    }

    /// Returns the room if somebody waits who may be let in now or with the next batch of tickets.
    fn busy_room(&self) -> Option<&WaitingRoom> {
        let room = self.sale.room()?;
        let is_open = self.sale.phase() == Phase::Open && room.is_open() && !room.is_paused();
        let (free, later) = self.sale.tickets_left(self.now_ms);
        let has_seats = later > 0 || room.may_let_in(free);
        (is_open && room.census().waiting > 0 && has_seats).then_some(room)
    }

    /// Ends a moment: compares it with the real night, and lets visitors in if a look is due.
    pub(super) fn watch_door(&mut self) {
        let (now_ms, free) = (self.now_ms, self.sale.free_to_admit());
        let door = &mut self.doorman;
        match door.admission {
            Admission::Recorded if door.free.last().is_none_or(|last| last.1 != free) => {
                door.free.push((now_ms, free));
            }
            Admission::WhileAlike(real) => {
                let before = real.partition_point(|(at_ms, _)| *at_ms <= now_ms);
                let real = real[..before].last().map_or(free, |(_, free)| *free);
                if u64::from(free.abs_diff(real)) * ALIKE_ONE_IN > u64::from(real) {
                    door.admission = Admission::Steered;
                }
            }
            _ => {}
        }
        if self.next_look_ms() != Some(now_ms) {
            return;
        }
        self.doorman.looked_ms = now_ms;
        let up_to = self.look();
        if self.doorman.steers() {
            let opened_ms = self.sale.room().map_or(0, |room| room.plan().open_at_ms);
            let after_ms = now_ms.saturating_sub(opened_ms);
            self.guesses.steered_from_ms.get_or_insert(after_ms);
            if up_to > self.doorman.released as u64 {
                self.release(unsigned(Command::ReleaseVisitors { up_to }));
            }
            self.guesses.was_cut_off = self.next_look_ms().is_none() && self.busy_room().is_some();
        }
    }

    /// Returns the number up to which a leader would let visitors in.
    fn look(&mut self) -> u64 {
        let Some(room) = self.sale.room() else {
            return 0;
        };
        let (plan, census) = (room.plan(), room.census());
        // The log does not say how busy the nodes were, only how many they did let in.
        let real = [plan.ceilings.per_minute, self.script.meant.peak_per_minute];
        let real = real.into_iter().flatten().min();
        let ceilings = Ceilings {
            per_minute: self.settings.per_minute.or(real),
            ..plan.ceilings
        };
        let (free, _) = self.sale.tickets_left(self.now_ms);
        let door = &mut self.doorman;
        let pace = door.pace.get_or_insert_with(|| Pace::new(ceilings));
        pace.set_ceilings(ceilings);
        let up_to = pace.look(&Look {
            at_ms: self.now_ms,
            waiting: census.waiting,
            released: census.released,
            at_the_desk: census.at_the_desk,
            used: &door.used,
            uses: door.uses,
            tickets: door.tickets,
            free: if room.may_let_in(free) {
                free.into()
            } else {
                0
            },
            busy: BUSY,
            hold_p99_ms: HOLD_P99_MS,
            pass_life_ms: plan.pass_life_ms,
            pass_tickets: plan.pass_tickets,
            let_in_lately: room.let_in_lately(self.now_ms),
        });
        door.used.clear();
        up_to
    }

    /// Counts a hold that was placed on a pass, as a leader's turnstile does.
    pub(super) fn count_pass(&mut self, person: &Person, done: &Done) {
        let Some(room) = self.sale.room() else { return };
        let status = room.status(VisitorId(person.buyer.0), person.partner);
        let Some(Turn::Admitted {
            ends_ms,
            tickets_left,
        }) = status.map(|status| status.turn)
        else {
            return;
        };
        let (tickets, plan) = (self.sale.counted_tickets(&done.seats), room.plan());
        self.doorman.tickets += u64::from(tickets);
        if u32::from(tickets_left) + tickets == u32::from(plan.pass_tickets) {
            self.doorman.uses += 1;
            let admitted_ms = ends_ms - u64::from(plan.pass_life_ms);
            self.doorman.used.push(admitted_ms);
        }
    }
}
