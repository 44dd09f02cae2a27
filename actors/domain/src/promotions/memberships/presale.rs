//! Keeps season tickets for members during a presale. The price list itself holds back single tickets.

use onsale_core::ids::HoldId;
use onsale_core::price::{Price, PurchaseOptions, SEASON_CLASS};
use onsale_core::rejection::Rejection;

use crate::command::{Command, Request};
use crate::sale::Sale;
use crate::sale::parts::Pricing;

impl Sale {
    pub fn presale_until_ms(&self) -> u64 {
        self.pricing().presale_until_ms()
    }

    /// Refuses a season ticket during the presale, unless the hold is a member's or its types need a code. Renewals
    /// are exempt, and so is the counter, where staff see the card.
    #[cold]
    pub(crate) fn check_season_presale(
        &self,
        request: &Request<'_>,
        hold: HoldId,
        price: &Price,
    ) -> Result<(), Rejection> {
        if self.presale_until_ms() <= self.now_ms
            || self.member_class_of(hold).is_some()
            || !matches!(request.command, Command::PlaceHold(_) | Command::ChangeHold(_))
        {
            return Ok(());
        }
        let list = self.orders.list_of(price).ok_or(Rejection::NoPrices)?;
        let needs_code = |kind: u16| list.types.get(usize::from(kind)).is_some_and(|it| it.audience.needs_code());
        match price.tickets.iter().find(|ticket| !needs_code(ticket.kind)) {
            Some(ticket) => Err(Rejection::TicketTypeNotOnSale { ticket_type: ticket.kind }),
            None => Ok(()),
        }
    }
}

impl Pricing<'_> {
    /// Returns when the presale ends, or 0 if the event has none.
    pub(crate) fn presale_until_ms(self) -> u64 {
        self.orders.prices().and_then(|it| it.list(it.version())).map_or(0, |it| it.list.presale_until_ms)
    }

    #[inline]
    pub(crate) fn is_season_with_presale(self, options: &PurchaseOptions) -> bool {
        options.member.is(SEASON_CLASS) && self.presale_until_ms() > 0
    }
}
