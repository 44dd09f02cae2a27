//! Shared helpers for `Service`, the commands outside the purchase path. They are rare, so they form one boxed variant
//! of `Command`.

mod envelopes;

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::rejection::Rejection;

use super::{Request, Service};
use crate::exchanges::make_deal::Payer;
use crate::sale::Sale;
use crate::sale::after_sale::TEXT_MAX;

impl Sale {
    #[cold]
    pub(super) fn apply_service(
        &mut self,
        request: &Request<'_>,
        service: &Service,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let before = self.calendar().description_basis();
        let seats = service.apply(self, request, changes)?;
        let names = if let Service::RevisePlan { revision } = service { Some(&revision.new_names) } else { None };
        self.announce_changes(&before, names);
        self.has_after_sale = true;
        Ok(self.done(0, seats))
    }
}

impl Service {
    /// Returns the first log level that can store the command with these values.
    pub(super) fn level(&self) -> u32 {
        let level = self.kind().about().level.max(self.extensions_level());
        match self {
            Service::MakeDeal { params } if matches!(params.payer, Payer::Quoted { .. }) => {
                level.max(Feature::QuotedDeals.level())
            }
            Service::HoldAtCounter { cart, .. }
            | Service::HoldForOrder { cart, .. }
            | Service::HoldRenewal { cart, .. }
                if !cart.options.amounts.is_empty() =>
            {
                level.max(Feature::ChosenAmounts.level())
            }
            Service::HoldAddOns { options, .. } if !options.amounts.is_empty() => {
                level.max(Feature::ChosenAmounts.level())
            }
            Service::HoldAtCounter { cart, .. } if !cart.sections.is_empty() => {
                level.max(Feature::CounterSections.level())
            }
            Service::RevisePlan { revision } if !revision.new_names.is_empty() => {
                level.max(Feature::ChangedTickets.level())
            }
            _ => level,
        }
    }
}

impl From<Service> for super::Command<'static> {
    fn from(service: Service) -> Self {
        super::Command::Service(Box::new(service))
    }
}

/// The seats that a command has released or sold, or its rejection.
pub(crate) type CommandResult = Result<SeatRuns, Rejection>;

/// Returns the success of a command that affects no seats.
pub(crate) fn success() -> CommandResult {
    Ok(SeatRuns::default())
}

/// Rejects a length above the limit of what a sale stores.
pub(crate) fn check_len(len: usize, max: usize) -> Result<(), Rejection> {
    if len > max {
        return Err(Rejection::TooMuchToKeep { max: max as u32 });
    }
    Ok(())
}

pub(crate) fn check_texts<'a>(texts: impl IntoIterator<Item = &'a String>) -> Result<(), Rejection> {
    texts.into_iter().try_for_each(|text| check_len(text.len(), TEXT_MAX))
}
