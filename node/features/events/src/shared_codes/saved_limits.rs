//! When a saved price list changes a promo code's limit, changes the limit that is shared between events to match.

use onsale_api::call::Answer;
use onsale_core::ids::SaleId;
use onsale_core::price::List;
use onsale_core::promo_codes::shared::Terms;
use onsale_domain::command::Service;
use onsale_units::{Message, message};

use super::{ALL_OFFERS, limits};
use crate::EventAdmin;

impl EventAdmin {
    /// Changes the shared limits that equal those of the event's present list to those of `new`. Returns notes.
    ///
    /// Call this before storing `new`, because a retry would afterwards find no difference.
    pub(crate) async fn follow_saved_limits(&self, event_id: SaleId, new: &List) -> Answer<Vec<Message>> {
        let read = self.node.query(event_id, |sale, _| {
            let offers = Vec::from_iter(sale.shared_offers().map(|(_, id, terms)| (id, terms.target.clone())));
            (offers, sale.price_list().map(|(_, it)| it))
        });
        let (offers, Some(old)) = read.await? else { return Ok(Vec::new()) };
        let (entry, mut notes) = (self.node.event_entry(event_id)?, Vec::new());
        for (id, target) in offers {
            let [Some(old), Some(new)] = [&old.list, new].map(|list| Terms::from_list(list, target.clone(), None))
            else {
                continue;
            };
            if limits(&old) == limits(&new) {
                continue;
            }
            let overview = self.node.query_organiser(&entry.organiser, &ALL_OFFERS).await?;
            let Some(shared) = overview.offers.into_iter().find(|it| it.id == id).map(|it| it.terms) else { continue };
            // Trying something in test mode must not change the limits of the organiser's other events.
            let may_follow = !entry.test_mode || shared.series.is_some();
            let terms = if may_follow { followed(&shared, &old, &new) } else { shared.clone() };
            if keeps_lower_limit(&terms, &old, &new) {
                notes.push(message!("shared.stays", target.id));
            }
            if terms != shared {
                let key = self.offer_key(&terms);
                self.node
                    .run_for_organiser(&entry.organiser, key, Service::ShareOffer { offer: Some(id), terms })
                    .await?;
                notes.push(message!("shared.followed", target.id));
            }
        }
        Ok(notes)
    }
}

/// A limit that is removed from one list stays shared, so that used codes do not work again in the other events.
fn followed(shared: &Terms, old: &Terms, new: &Terms) -> Terms {
    fn follow<T: Copy + PartialEq>(shared: Option<T>, old: Option<T>, new: Option<T>) -> Option<T> {
        if shared.is_some() && shared == old { new.or(shared) } else { shared }
    }
    let has_one_currency = shared.currency == old.currency && shared.currency == new.currency;
    Terms {
        uses: follow(shared.uses, old.uses, new.uses),
        uses_per_code: follow(shared.uses_per_code, old.uses_per_code, new.uses_per_code),
        budget: if has_one_currency { follow(shared.budget, old.budget, new.budget) } else { shared.budget },
        ..shared.clone()
    }
}

/// Returns whether a shared limit is below one that the event has just changed.
fn keeps_lower_limit(shared: &Terms, old: &Terms, new: &Terms) -> bool {
    let mut all = limits(shared).into_iter().zip(limits(old)).zip(limits(new));
    all.any(|((shared, old), new)| old != new && shared.is_some_and(|shared| new.is_none_or(|new| shared < new)))
}
