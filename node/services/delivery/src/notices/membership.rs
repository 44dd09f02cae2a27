//! Words the email that reminds a member to renew.

use onsale_locale::DateStyle;
use onsale_post::NoticeKind;

use super::Writer;

impl Writer<'_> {
    /// `ends_ms` is the card's last moment.
    pub(super) fn membership_ending(&self, ends_ms: u64) -> NoticeKind {
        let local_time = self.context.performance.zone.civil(ends_ms as i64);
        let date = self.language.locale().date(DateStyle::Date, local_time);
        self.phrased("membership_ending", &[("date", &date)])
    }
}
