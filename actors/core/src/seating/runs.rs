//! Builds, merges and subtracts runs of consecutive seats.

use crate::ids::SeatRef;
use crate::outcome::SeatRun;
use crate::rejection::Rejection;
use crate::seating::seats::{Seats, Section};

/// Rejects the first seat that appears twice.
pub(super) fn check_distinct(sorted: &[SeatRef]) -> Result<(), Rejection> {
    let mut pairs = sorted.iter().zip(sorted.iter().skip(1));
    match pairs.find(|(a, b)| a == b) {
        Some((seat, _)) => Err(Rejection::DuplicateSeat { seat: *seat }),
        None => Ok(()),
    }
}

/// Appends sorted seats as runs. Existing runs are never extended, because those of an earlier request line are already
/// reserved.
pub(super) fn push_seats(sorted: &[SeatRef], runs: &mut Vec<SeatRun>) {
    let follows = |a: &SeatRef, b: &SeatRef| a.section == b.section && a.seat.checked_add(1) == Some(b.seat);
    for neighbours in sorted.chunk_by(follows) {
        // A run's count is 16 bits wide, so split longer ones.
        for part in neighbours.chunks(usize::from(u16::MAX)) {
            if let Some(SeatRef { section, seat }) = part.first().copied() {
                let count = part.len() as u16;
                runs.push(SeatRun { section, count, first: seat });
            }
        }
    }
}

pub(super) fn to_runs(sorted: &[SeatRef]) -> Vec<SeatRun> {
    let mut runs = Vec::new();
    push_seats(sorted, &mut runs);
    runs
}

pub(super) fn contains(sorted: &[SeatRun], SeatRef { section, seat }: SeatRef) -> bool {
    // Only the first run that does not end before the seat can contain it.
    let run = sorted.get(sorted.partition_point(|run| (run.section, run.end()) <= (section, seat)));
    run.is_some_and(|run| run.section == section && run.first <= seat)
}

pub(super) fn seats_of(runs: &[SeatRun]) -> impl Iterator<Item = SeatRef> + '_ {
    runs.iter().flat_map(|run| (run.first..run.end()).map(|seat| SeatRef { section: run.section, seat }))
}

impl Seats {
    pub(super) fn check_seat(&self, seat: SeatRef) -> Result<(), Rejection> {
        let section = seat.section;
        match self.layout.sections.get(usize::from(section)) {
            None => Err(Rejection::UnknownSection { section }),
            Some(Section::General { .. }) => Err(Rejection::WrongSectionKind { section }),
            Some(Section::Seated { seats, .. }) if seat.seat >= *seats => Err(Rejection::UnknownSeat { seat }),
            Some(Section::Seated { .. }) => Ok(()),
        }
    }

    /// Merges `next` into `run` if they are contiguous. Returns whether it did.
    pub(super) fn join(&self, run: &mut SeatRun, next: SeatRun) -> bool {
        // General-admission places have no numbers, so any two runs of such a section are contiguous.
        let is_contiguous =
            run.section == next.section && (self.general(run.section).is_some() || run.end() == next.first);
        match run.count.checked_add(next.count) {
            Some(count) if is_contiguous => {
                run.count = count;
                true
            }
            _ => false,
        }
    }

    /// Sorts the runs and joins neighbours. Refuses seats that are named twice; places in general admission add up.
    pub(super) fn normalize(&self, runs: &[SeatRun]) -> Result<Vec<SeatRun>, Rejection> {
        let mut sorted = runs.to_vec();
        sorted.sort_unstable_by_key(|run| (run.section, run.first, run.count));
        let mut joined: Vec<SeatRun> = Vec::with_capacity(sorted.len());
        for run in sorted {
            if run.count == 0 {
                return Err(Rejection::EmptyHold);
            }
            let is_general = self.general(run.section).is_some();
            let run = SeatRun { first: if is_general { 0 } else { run.first }, ..run };
            if let Some(last) = joined.last_mut() {
                if last.section == run.section && !is_general && run.first < last.end() {
                    let seat = SeatRef { section: run.section, seat: run.first };
                    return Err(Rejection::DuplicateSeat { seat });
                }
                if self.join(last, run) {
                    continue;
                }
            }
            joined.push(run);
        }
        if joined.is_empty() { Err(Rejection::EmptyHold) } else { Ok(joined) }
    }

    /// Subtracts `freed` from `held`, both sorted. Rejects any freed seat that is not held.
    /// For example, seats 1-6 minus seats 3-4 leave the runs 1-2 and 5-6.
    pub(super) fn subtract(&self, held: &[SeatRun], freed: &[SeatRun]) -> Result<Vec<SeatRun>, Rejection> {
        let mut remaining = Vec::new();
        let mut freed = freed.iter().copied();
        let mut next = freed.next();
        // Walk both lists together. Each freed run cuts a held run into the seats before it, which remain, the overlap,
        // which is dropped, and a tail, which is compared with the next freed run.
        for run in held {
            let is_general = self.general(run.section).is_some();
            let mut run = *run;
            while let Some(free) = next.filter(|free| free.section == run.section) {
                let before = match free.first.checked_sub(run.first) {
                    _ if is_general => 0,
                    Some(before) => u16::try_from(before).unwrap_or(u16::MAX),
                    // The freed run starts at a seat that is not held. It stays in `next`, and is rejected below.
                    None => break,
                };
                let overlap = free.count.min(run.count.saturating_sub(before));
                if overlap == 0 {
                    break;
                }
                if before > 0 {
                    remaining.push(SeatRun { count: before, ..run });
                }
                let consumed = before.saturating_add(overlap);
                run.count = run.count.saturating_sub(consumed);
                if !is_general {
                    run.first = run.first.saturating_add(u32::from(consumed));
                }
                next = match free.count.saturating_sub(overlap) {
                    0 => freed.next(),
                    // The rest of it belongs to the next run.
                    count => Some(SeatRun {
                        count,
                        first: if is_general { 0 } else { free.first.saturating_add(u32::from(overlap)) },
                        ..free
                    }),
                };
            }
            if run.count > 0 {
                remaining.push(run);
            }
        }
        match next {
            None => Ok(remaining),
            Some(SeatRun { section, first, .. }) => {
                Err(Rejection::SeatNotHeld { seat: SeatRef { section, seat: first } })
            }
        }
    }
}
