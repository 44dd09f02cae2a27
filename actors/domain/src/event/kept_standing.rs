//! Keeps standing places off sale while season-ticket holders may still renew them.

use onsale_core::hold_request::HoldLine;
use onsale_core::rejection::Rejection;

use crate::sale::Sale;

impl Sale {
    /// Returns how many of a section's available places only a renewal can take.
    pub fn kept_standing(&self, section: u16) -> u32 {
        self.extensions.renewals.kept_standing.get(&section).copied().unwrap_or(0)
    }

    /// Refuses lines that would take places that are kept.
    #[inline]
    pub(crate) fn check_kept_standing(&self, lines: &[HoldLine]) -> Result<(), Rejection> {
        let renewals = &self.extensions.renewals;
        let Some(next_deadline_ms) = renewals.due_ms else {
            return Ok(());
        };
        for (section, kept) in renewals.kept_standing.iter() {
            let quantities = lines.iter().filter_map(|line| match line {
                HoldLine::General { section: wanted, quantity } if wanted == section => Some(u32::from(*quantity)),
                _ => None,
            });
            let available = self.available_places(*section);
            let free = available.saturating_sub(*kept);
            if quantities.fold(0, u32::saturating_add) > free {
                return Err(Rejection::SoldOut { free, held: available.min(*kept), next_deadline_ms });
            }
        }
        Ok(())
    }
}
