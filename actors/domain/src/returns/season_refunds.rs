//! A season ticket has a *part* in each event, and its payment is in the first. After a lost dispute, this lowers each
//! part's refunded total to what the chargeback has not replaced.

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::{Deal, Payee, Repayment};

use crate::command::Message;
use crate::orders::season_part::Season;
use crate::sale::Sale;
use crate::sale::parts::Commitments;

impl Sale {
    /// Tells each part how much of its `refunds` a lost dispute has not replaced.
    pub(crate) fn replace_season_refunds(
        &mut self,
        order: OrderId,
        mut refunds: Vec<(SaleId, i64)>,
        replaced: &[Repayment],
    ) {
        let Some(mut season) = self.season(order).filter(|_| !refunds.is_empty()).cloned() else {
            return;
        };
        for (event, amount) in &mut refunds {
            *amount = amount.saturating_sub(Repayment::total(replaced, |it| it == Payee::SeasonPart { event: *event }));
        }
        season.final_refunds = refunds;
        self.send_season_refunds(order, &season);
        self.put_season(order, season);
        self.cap_season_refunds(order);
    }

    pub(crate) fn send_season_refunds(&mut self, order: OrderId, season: &Season) {
        for &(event, amount) in season.final_refunds.iter().filter(|(event, _)| season.others.contains(event)) {
            self.send(event, Message::SeasonRefunds { order, amount });
        }
    }

    /// A refund may still come between the lost dispute and the cancellation, and is never paid.
    pub(crate) fn cap_season_refunds(&mut self, order: OrderId) {
        let own = |season: &Season| {
            let own_event = season.share?.event;
            season.final_refunds.iter().find(|(event, _)| *event == own_event).copied()
        };
        if let Some((_, max)) = self.season(order).and_then(own) {
            self.lower_refunded_total(order, self.order_book().refunded_total(order).saturating_sub(max));
        }
    }
}

impl Commitments<'_> {
    /// Returns what the first event has refunded, or owes, for each part.
    pub(crate) fn season_refunds(self, order: OrderId) -> Vec<(SaleId, i64)> {
        let deal = self.book.payment(order).and_then(|it| it.deal.as_deref());
        let (Some(season), Some(Deal::AcrossEvents { parts })) = (self.season(order), deal) else {
            return Vec::new();
        };
        let pairs = parts.iter().zip(&season.kept);
        pairs.map(|(&(event, price), &(_, kept))| (event, price.saturating_sub(kept))).collect()
    }
}
