//! The messages between the events of a season ticket. Each event reports what is left of its share of the payment, and
//! the first event announces disputes. A share only falls and a dispute only advances, so both can be resent.

use std::collections::BTreeMap;

use onsale_core::ids::{OrderId, SaleId};

use super::round::SUBJECT;
use crate::command::Message;
use crate::orders::season_part::{DisputeStatus, Season, SeasonStatus, Share};
use crate::protocol::Finding;
use crate::sale::Sale;

const SHARES_PER_MESSAGE_MAX: usize = 512;

impl Sale {
    /// Has the first event refund the amount by which this event's share has fallen.
    pub(crate) fn report_share(&mut self, order: OrderId) {
        if self.season(order).and_then(Season::unreported).is_some() {
            self.send_share(order);
            self.change_share(order, |share| share.reported = share.left);
        }
    }

    pub(super) fn send_share(&mut self, order: OrderId) {
        let Some(season) = self.season(order) else { return };
        let Some(Share { event, left, .. }) = season.share else { return };
        let first = season.terms.first;
        if event == first {
            self.refund_share(order, event, left);
        } else {
            self.send(first, Message::SeasonShares { shares: vec![(order, left)] });
        }
    }

    pub(crate) fn receive_season_shares(&mut self, peer: SaleId, shares: &[(OrderId, i64)]) {
        for &(order, left) in shares {
            let Some(season) = self.season(order) else { continue };
            // A share that has risen means that its event has lost a return which was refunded here. Only staff know
            // the tickets. Returning them again refunds nothing more.
            let has_risen = season.standing == SeasonStatus::Sold
                && !self.order_book().is_charged_back(order, season)
                && season.kept.iter().any(|(event, kept)| *event == peer && *kept < left);
            if has_risen {
                let orders = vec![(season.terms.first, order), (peer, order)];
                self.report_discrepancy(SUBJECT, orders, Finding::Kept { peer });
            } else {
                self.refund_share(order, peer, left);
            }
        }
    }

    pub(crate) fn announce_dispute(&mut self, order: OrderId) {
        if let Some(season) = self.season(order).filter(|it| it.has_dispute_to_announce()).cloned() {
            self.send_dispute(order, season);
        }
    }

    fn send_dispute(&mut self, order: OrderId, mut season: Season) {
        let status = season.dispute.status;
        for event in &season.others {
            self.send(*event, Message::SeasonDispute { order, status });
        }
        season.dispute.announced = status;
        self.put_season(order, season);
    }

    /// Sends the shares and the disputes of all sold season tickets again.
    pub(crate) fn restate_seasons(&mut self) {
        let (mut shares, mut disputed) = (BTreeMap::<SaleId, Vec<_>>::new(), Vec::new());
        let all = self.seasons.iter().flat_map(|it| it.all());
        let lost = all.filter(|(_, it)| it.is_coordinator() && !it.final_refunds.is_empty());
        for (order, season) in Vec::from_iter(lost.map(|(order, it)| (order, it.clone()))) {
            self.send_season_refunds(order, &season);
        }
        let all = self.seasons.iter().flat_map(|it| it.all());
        for (order, season) in all.filter(|(_, it)| it.standing == SeasonStatus::Sold) {
            if season.is_coordinator() {
                if season.dispute.announced != DisputeStatus::Undisputed {
                    disputed.push((order, season.clone()));
                }
            } else if let Some(share) = season.share {
                shares.entry(season.terms.first).or_default().push((order, share.left));
            }
        }
        for (first, shares) in shares {
            for shares in shares.chunks(SHARES_PER_MESSAGE_MAX).map(Vec::from) {
                self.send(first, Message::SeasonShares { shares });
            }
        }
        for (order, season) in disputed {
            self.send_dispute(order, season);
        }
    }
}
