//! Changes to events as a cluster makes them until its upgrade to log level 4 is finished.

mod schedule_sync;
