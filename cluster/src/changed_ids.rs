//! A bounded list of the IDs that changed last, from which an index is updated without a scan.

use std::collections::VecDeque;

const IDS_MAX: usize = 4_096;

#[derive(Default)]
pub struct ChangedIds {
    ids: VecDeque<u64>,
    /// The position after the last ID.
    end: u64,
}

impl ChangedIds {
    pub fn record(&mut self, id: u64) {
        if self.ids.len() == IDS_MAX {
            self.ids.pop_front();
        }
        self.ids.push_back(id);
        self.end += 1;
    }

    /// Records that anything may have changed.
    pub(crate) fn record_all(&mut self) {
        self.ids.clear();
        self.end += 1;
    }

    /// Returns the IDs since a reader's position, which starts at 0, and advances it. `None` stands for all IDs.
    pub fn read(&self, position: &mut u64) -> Option<Vec<u64>> {
        let count = self.end.checked_sub(std::mem::replace(position, self.end))?;
        let first = self.ids.len().checked_sub(count.try_into().ok()?)?;
        Some(self.ids.range(first..).copied().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reader_gets_each_id_once_or_learns_that_it_missed_some() {
        let (mut changed, mut position) = (ChangedIds::default(), 0);
        changed.record(7);
        assert_eq!(changed.read(&mut position), Some(vec![7]));
        assert_eq!(changed.read(&mut position), Some(vec![]));
        changed.record_all();
        changed.record(8);
        assert_eq!(changed.read(&mut position), None);
        (0..=IDS_MAX as u64).for_each(|id| changed.record(id));
        assert_eq!(changed.read(&mut position), None);
        changed.record(9);
        assert_eq!(changed.read(&mut position), Some(vec![9]));
    }
}
