//! `SetSchedule`: brings the event's times from the cluster map into the sale's log, so that decisions can use them.

use super::service::{Served, served};
use crate::sale::Sale;
use crate::schedule::Schedule;

impl Sale {
    pub(super) fn set_schedule(&mut self, schedule: Schedule) -> Served {
        self.changing = true;
        self.after_sale.desk.schedule = Some(schedule);
        served()
    }
}
