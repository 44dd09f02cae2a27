//! Runs of seats: made of single ones, joined, and taken out of one another.

use crate::ids::SeatRef;
use crate::outcome::SeatRun;
use crate::rejection::Rejection;
use crate::seating::seats::{Seats, Section};

/// Names the lowest seat that is there twice.
pub(super) fn check_distinct(sorted: &[SeatRef]) -> Result<(), Rejection> {
    let twice = sorted
        .iter()
        .zip(sorted.iter().skip(1))
        .find(|(a, b)| a == b);
    match twice {
        Some((seat, _)) => Err(Rejection::DuplicateSeat { seat: *seat }),
        None => Ok(()),
    }
}

/// Appends sorted seats as runs, neighbours by number joined. Runs that were there already are left
/// alone: those of an earlier line are reserved, and must not grow.
pub(super) fn push_seats(sorted: &[SeatRef], runs: &mut Vec<SeatRun>) {
    let follows =
        |a: &SeatRef, b: &SeatRef| a.section == b.section && a.seat.checked_add(1) == Some(b.seat);
    for neighbours in sorted.chunk_by(follows) {
        // A run counts in 16 bits, so a longer one is cut.
        for part in neighbours.chunks(usize::from(u16::MAX)) {
            if let Some(SeatRef { section, seat }) = part.first().copied() {
                let count = part.len() as u16;
                runs.push(SeatRun {
                    section,
                    count,
                    first: seat,
                });
            }
        }
    }
}

/// The seats of runs, in their sequence.
pub(super) fn seats_of(runs: &[SeatRun]) -> impl Iterator<Item = SeatRef> + '_ {
    runs.iter().flat_map(|run| {
        let end = run.first.saturating_add(run.count.into());
        (run.first..end).map(|seat| SeatRef {
            section: run.section,
            seat,
        })
    })
}

impl Seats {
    /// Returns whether the venue has this seat.
    pub(super) fn check_seat(&self, seat: SeatRef) -> Result<(), Rejection> {
        match self.layout.sections.get(usize::from(seat.section)) {
            None => Err(Rejection::UnknownSection {
                section: seat.section,
            }),
            Some(Section::General { .. }) => Err(Rejection::WrongSectionKind {
                section: seat.section,
            }),
            Some(Section::Seated { seats, .. }) if seat.seat >= *seats => {
                Err(Rejection::UnknownSeat { seat })
            }
            Some(Section::Seated { .. }) => Ok(()),
        }
    }

    /// Adds `next` to `run` if it goes on where `run` ends.
    pub(super) fn join(&self, run: &mut SeatRun, next: SeatRun) -> bool {
        let goes_on = run.section == next.section
            && (self.general(run.section).is_some()
                || run.first.saturating_add(u32::from(run.count)) == next.first);
        match run.count.checked_add(next.count) {
            Some(count) if goes_on => {
                run.count = count;
                true
            }
            _ => false,
        }
    }

    /// Sorts the runs and joins neighbours. Refuses seats that are named twice; places in general admission add up.
    pub(super) fn each_once(&self, runs: &[SeatRun]) -> Result<Vec<SeatRun>, Rejection> {
        let mut sorted = runs.to_vec();
        sorted.sort_unstable_by_key(|run| (run.section, run.first, run.count));
        let mut joined: Vec<SeatRun> = Vec::with_capacity(sorted.len());
        for run in sorted {
            if run.count == 0 {
                return Err(Rejection::EmptyHold);
            }
            let is_general = self.general(run.section).is_some();
            let run = SeatRun {
                first: if is_general { 0 } else { run.first },
                ..run
            };
            if let Some(last) = joined.last_mut() {
                let end = last.first.saturating_add(last.count.into());
                if last.section == run.section && !is_general && run.first < end {
                    let (section, seat) = (run.section, run.first);
                    let seat = SeatRef { section, seat };
                    return Err(Rejection::DuplicateSeat { seat });
                }
                if self.join(last, run) {
                    continue;
                }
            }
            joined.push(run);
        }
        match joined.is_empty() {
            true => Err(Rejection::EmptyHold),
            false => Ok(joined),
        }
    }

    /// Returns what is left of `held` without `freed`, both sorted. All that is freed must have been held.
    pub(super) fn without(
        &self,
        held: &[SeatRun],
        freed: &[SeatRun],
    ) -> Result<Vec<SeatRun>, Rejection> {
        let mut kept = Vec::new();
        let mut freed = freed.iter().copied();
        let mut next = freed.next();
        for run in held {
            let is_general = self.general(run.section).is_some();
            let mut run = *run;
            while let Some(free) = next.filter(|free| free.section == run.section) {
                let before = match free.first.checked_sub(run.first) {
                    _ if is_general => 0,
                    Some(before) => u16::try_from(before).unwrap_or(u16::MAX),
                    None => break,
                };
                let here = free.count.min(run.count.saturating_sub(before));
                if here == 0 {
                    break;
                }
                if before > 0 {
                    kept.push(SeatRun {
                        count: before,
                        ..run
                    });
                }
                let past = before.saturating_add(here);
                run.count = run.count.saturating_sub(past);
                if !is_general {
                    run.first = run.first.saturating_add(u32::from(past));
                }
                next = match free.count.saturating_sub(here) {
                    0 => freed.next(),
                    // The rest of it belongs to the next run.
                    count => Some(SeatRun {
                        count,
                        first: match is_general {
                            true => 0,
                            false => free.first.saturating_add(u32::from(here)),
                        },
                        ..free
                    }),
                };
            }
            if run.count > 0 {
                kept.push(run);
            }
        }
        match next {
            None => Ok(kept),
            Some(SeatRun { section, first, .. }) => Err(Rejection::SeatNotHeld {
                seat: SeatRef {
                    section,
                    seat: first,
                },
            }),
        }
    }
}
