//! Turns the errors of pricing into the rejections that callers get.

use crate::price::PricingError;
use crate::rejection::Rejection;

impl From<PricingError> for Rejection {
    fn from(error: PricingError) -> Rejection {
        match error {
            PricingError::Uneven { named, tickets } => Rejection::TicketTypesUneven { named, tickets },
            PricingError::UnknownType { at } => Rejection::UnknownTicketType { at },
            PricingError::UnknownCode { at } => Rejection::UnknownCode { at },
            PricingError::CodeUsedUp { at } => Rejection::CodeUsedUp { at },
            PricingError::NotSoldHere { category, kind } => {
                Rejection::TicketTypeNotSoldHere { ticket_type: kind, category }
            }
            PricingError::AmountNotAllowed { most, .. } => Rejection::AmountNotAllowed { most: most.unsigned_abs() },
            PricingError::NotNow { kind } => Rejection::TicketTypeNotOnSale { ticket_type: kind },
            PricingError::ForOthers { kind } => Rejection::TicketTypeForOthers { ticket_type: kind },
            PricingError::TooMany { kind, most: limit } => {
                Rejection::TooManyOfTicketType { ticket_type: kind, most: limit }
            }
        }
    }
}
