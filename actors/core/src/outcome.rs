//! The outcome of a command: a success or a deterministic rejection.

use crate::ids::Revision;
use crate::rejection::Rejection;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Done(Done),
    Rejected(Rejection),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Done {
    /// The sale's revision after this command (of its first execution, for a retry).
    pub revision: Revision,
    /// The deadline of the hold that was placed or extended, in Unix milliseconds of log time. Otherwise 0.
    pub deadline_ms: u64,
    /// The seats that were held, sold or released.
    pub seats: SeatRuns,
}

/// `count` seats of one section from `first` on; for general admission `first` is 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct SeatRun {
    pub section: u16,
    pub count: u16,
    pub first: u32,
}

impl SeatRun {
    /// Returns the seat after the last one.
    #[inline]
    pub(crate) fn end(&self) -> u32 {
        self.first.saturating_add(self.count.into())
    }
}

/// A list of runs. A single run is stored inline, because most holds have only one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SeatRuns {
    One(SeatRun),
    Many(Box<[SeatRun]>),
}

impl Default for SeatRuns {
    fn default() -> Self {
        SeatRuns::Many(Box::default())
    }
}

impl SeatRuns {
    pub fn from_slice(runs: &[SeatRun]) -> SeatRuns {
        match runs {
            [run] => SeatRuns::One(*run),
            runs => SeatRuns::Many(runs.into()),
        }
    }

    #[inline]
    pub fn as_slice(&self) -> &[SeatRun] {
        match self {
            SeatRuns::One(run) => core::slice::from_ref(run),
            SeatRuns::Many(runs) => runs,
        }
    }

    #[inline]
    pub fn seats(&self) -> u32 {
        self.as_slice().iter().map(|run| u32::from(run.count)).sum()
    }
}
