//! The switch for deliberate bugs, which prove that the simulation would find real ones.
//!
//! Code checks `planted` at the place of each bug. Without its crate's `bugs` feature, that is the constant `false`. With
//! the feature, each thread can enable one bug, since a simulation runs on one thread.

/// Defines the `Bug` enum, each bug's name in reports, and the functions `plant` and `planted`.
#[macro_export]
macro_rules! deliberate_bugs {
    ($($(#[$doc:meta])* $bug:ident => $name:literal,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[cfg_attr(not(feature = "bugs"), allow(dead_code))] // some are used only with the feature
        pub enum Bug { $($(#[$doc])* $bug,)* }

        #[cfg(feature = "bugs")]
        impl Bug {
            pub const ALL: &[Bug] = &[$(Bug::$bug,)*];

            pub fn name(self) -> &'static str {
                match self { $(Bug::$bug => $name,)* }
            }
        }

        #[cfg(feature = "bugs")]
        mod switch {
            use std::cell::Cell;

            use super::Bug;

            thread_local! {
                static PLANTED: Cell<Option<Bug>> = const { Cell::new(None) };
            }

            /// Enables a bug on this thread. `None` disables it again.
            pub fn plant(bug: Option<Bug>) {
                PLANTED.set(bug);
            }

            pub fn planted(bug: Bug) -> bool {
                // The thread-local is unavailable while the thread exits.
                PLANTED.try_with(Cell::get).is_ok_and(|planted| planted == Some(bug))
            }
        }

        #[cfg(feature = "bugs")]
        pub use switch::plant;
        #[cfg(feature = "bugs")]
        pub use switch::planted;

        #[cfg(not(feature = "bugs"))]
        #[inline(always)]
        pub const fn planted(_: Bug) -> bool {
            false
        }
    };
}
