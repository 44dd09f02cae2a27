//! The unsafe installation-wide defaults of earlier releases. An upgrade keeps them, so that it stops nothing that
//! worked, and an operator drops each when ready. A new installation has none.

pub use onsale_log::v1::KeptDefault;

use super::{Map, MapRejection};
use crate::level::{self, Level};

/// What an upgrade to `level::KEPT_DEFAULTS` keeps. Replay depends on this list, so a later level needs its own.
const KEPT: &[KeptDefault] = &[
    KeptDefault::OpenMetrics,
    KeptDefault::OptionalSecondFactor,
    KeptDefault::Plaintext,
    KeptDefault::UnprotectedSessions,
    KeptDefault::SharedHost,
    KeptDefault::UncheckedLinks,
    KeptDefault::UnlimitedEmail,
    KeptDefault::UnlimitedPartners,
    KeptDefault::BareNumbers,
    KeptDefault::NoRefundNotices,
];

impl Map {
    /// Returns whether an earlier release's default still applies.
    pub fn keeps(&self, default: KeptDefault) -> bool {
        self.log_level() < level::KEPT_DEFAULTS || self.kept_defaults.contains(&default)
    }

    /// Recognises an upgrade by its starting level, since a new cluster goes straight from the first to the highest.
    pub(super) fn keep_defaults_if_upgraded(&mut self, raised: Level) {
        if (level::FIRST + 1..level::KEPT_DEFAULTS).contains(&self.log_level()) && raised >= level::KEPT_DEFAULTS {
            self.kept_defaults.extend(KEPT);
            self.sales_clearance = onsale_log::v1::SalesClearance::Upgraded;
        }
    }

    pub(super) fn drop_kept_default(&mut self, default: i32) -> Result<(), MapRejection> {
        let default = KeptDefault::try_from(default).map_err(|_| MapRejection::BadValue)?;
        self.kept_defaults.remove(&default);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::map_change::Change;

    use super::*;

    fn raised(levels: &[Level]) -> Map {
        let mut map = Map::default();
        for level in levels {
            map.apply(&Change::RaiseLevel(level::to_proto(*level).unwrap())).unwrap();
        }
        Map::decode(map.encode()).unwrap()
    }

    #[test]
    fn only_an_upgraded_installation_keeps_unsafe_defaults() {
        for default in KEPT {
            assert!(!raised(&[level::KEPT_DEFAULTS]).keeps(*default));
            assert!(raised(&[level::SERVED]).keeps(*default));
            assert!(raised(&[level::SERVED, level::KEPT_DEFAULTS]).keeps(*default));
        }
    }

    #[test]
    fn dropped_default_stays_dropped_after_a_restore() {
        let (mut restored, mut later) = (raised(&[level::SERVED]), raised(&[level::SERVED, level::KEPT_DEFAULTS]));
        later.apply(&Change::DropKeptDefault(KeptDefault::OpenMetrics.into())).unwrap();
        restored.rewind(&later, &Default::default());
        assert!(!restored.keeps(KeptDefault::OpenMetrics) && restored.keeps(KeptDefault::Plaintext));
    }
}
