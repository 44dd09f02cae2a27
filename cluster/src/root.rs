//! Runs the cluster map as the root group: [`change`] proposes changes, and [`machine`] applies and publishes them.

pub(crate) mod change;
pub(crate) mod machine;
