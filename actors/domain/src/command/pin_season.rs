//! `PinSeason`: the first event asks another to promise its part in a round. Done is that promise, and only `SettleSeason`
//! ends it. A pin for a round that is over is refused.

use super::service::{Served, served};
use crate::change::Change;
use crate::ids::{OrderId, SaleId};
use crate::orders::Money;
use crate::outcome::SeatRun;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::season::{PURCHASE, Season, Share, Standing, Terms};

impl Sale {
    /// In a purchase, `seats` are those of the first event's hold. `paid` names this event and the money that a provider
    /// has taken for its part.
    pub(super) fn pin_season(
        &mut self,
        (order, round): (OrderId, u32),
        terms: &Terms,
        (seats, paid): (&[SeatRun], Option<(SaleId, Money)>),
        changes: &mut Vec<Change>,
    ) -> Served {
        match self.season(order) {
            None if round == PURCHASE => {
                let held = self.check_season_hold(order, terms.hold, terms.partner)?;
                if held.hold().seats.as_slice() != seats {
                    return Err(Rejection::SeasonSeatsDiffer);
                }
                let price = self.orders.owed_for(terms.hold);
                if paid
                    .is_some_and(|(_, paid)| paid != price.unwrap_or(Money { amount: 0, ..paid }))
                {
                    return Err(Rejection::SeasonPriceDiffers);
                }
                let season = Season {
                    share: paid.map(|(event, paid)| Share::whole(event, paid.amount)),
                    ..Season::unsold(terms.clone())
                };
                Ok(self.pin_hold(held, order, season, changes))
            }
            None => Err(Rejection::UnknownOrder),
            Some(known) if known.terms != *terms || known.is_first() => {
                Err(Rejection::OrderIdInUse)
            }
            Some(known) if known.round == round && known.is_pinned() => served(),
            Some(known) if known.round >= round => Err(Rejection::SeasonTimedOut),
            Some(known) if known.is_pinned() => Err(Rejection::SeasonUnderWay),
            Some(known) if known.standing == Standing::Unsold => Err(Rejection::UnknownOrder),
            Some(known) => {
                self.pin_order(order, known.clone(), round)?;
                served()
            }
        }
    }
}
