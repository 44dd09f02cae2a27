//! Issues an organiser's gift cards, and lists, finds and blocks them.

use onsale_api::gift_cards::{
    ChangeGiftCard, ConvertedVouchers, GiftCard, GiftCardEntry, GiftCardLiability, GiftCardList, GiftCardQuery,
    GiftCardRefund,
};
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Applied;
use onsale_api::text::{id_text, time_text};
use onsale_api::voucher;
use onsale_domain::command::Service;
use onsale_domain::gift_cards::{CardView, EntryKind, FindCards, Issue, ListCards};
use onsale_domain::ids::{IdempotencyKey, OrderId, SaleId};
use onsale_domain::rejection::Rejection;
use onsale_domain::venue::SectionPlan;

use super::refunds::notes::refund_with_note;
use crate::Admin;
use crate::refusals::internal;

const CARDS_PER_CALL: usize = 1_000;

impl Admin {
    pub async fn list_gift_cards(&self, caller: &Operator, query: GiftCardQuery) -> Answer<GiftCardList> {
        let organiser = organiser(caller, &query)?;
        let list = ListCards { is_test: query.test_mode, up_to: query.page.unwrap_or(u32::MAX) };
        let page = self.query_organiser(organiser, &list).await?;
        let liability = page.liability.into_iter().map(|((currency, decimals), amount)| GiftCardLiability {
            currency: String::from_utf8_lossy(&currency).into(),
            decimals,
            amount,
        });
        let is_own = |id: &u64| self.event_entry(*id).is_ok_and(|it| it.organiser == organiser);
        Ok(GiftCardList {
            liability: liability.collect(),
            selling_event_ids: page.sellers.iter().map(|it| it.0).filter(is_own).collect(),
            next_page: page.cards.last().map(|it| it.number - 1).filter(|it| *it > 0),
            cards: page.cards.iter().map(|it| self.describe_gift_card(it)).collect(),
        })
    }

    pub async fn look_up_gift_card(&self, caller: &Operator, query: GiftCardQuery, code: &str) -> Answer<GiftCard> {
        let found = self.gift_card_with_code(organiser(caller, &query)?, query.test_mode, code);
        let card = found.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownVoucher))?;
        Ok(self.describe_gift_card(&card))
    }

    pub async fn change_gift_card(
        &self,
        caller: &Operator,
        key: IdempotencyKey,
        query: GiftCardQuery,
        (number, change): (u32, ChangeGiftCard),
    ) -> Answer<Applied> {
        let is_test = query.test_mode;
        let command = match (change.is_blocked, change.is_honoured) {
            (Some(is_blocked), None) => Service::BlockGiftCard { is_test, number, is_blocked },
            (None, Some(is_honoured)) => {
                self.require_level(onsale_domain::Feature::SuspendedTickets.level())?;
                Service::HonourGiftCard { is_test, number, is_honoured }
            }
            _ => return Err(Problem::bad_request("set exactly one of `is_blocked` and `is_honoured`").into()),
        };
        self.run_for_organiser(organiser(caller, &query)?, key, command).await
    }

    pub async fn sell_gift_cards(&self, caller: &Operator, event_id: u64, key: IdempotencyKey) -> Answer<Applied> {
        let is_undated = self.event_entry(event_id)?.starts_at_ms == 0;
        let is_suitable = self.query(event_id, move |sale, _| {
            let mut sections = sale.venue().sections.iter();
            is_undated && sale.can_sell_gift_cards() && sections.all(|it| matches!(it, SectionPlan::General { .. }))
        });
        if !is_suitable.await? {
            let reason = "gift cards need an event with prices without tax, and with no date, seats, holds or orders. \
                Create a new event for them";
            return Err(Problem::new(Reason::Conflict, reason).permanent().into());
        }
        if !self.query(event_id, |sale, _| sale.sells_gift_cards()).await? {
            self.forbid_card_transfers(caller, event_id, key).await?;
        }
        self.issue_gift_cards(event_id, Issue::Sell).await
    }

    pub async fn convert_vouchers(&self, event_id: u64) -> Answer<ConvertedVouchers> {
        let all = self.query(event_id, |sale, _| sale.convertible_vouchers()).await?;
        let mut result = ConvertedVouchers::default();
        for keys in all.chunks(CARDS_PER_CALL) {
            let cards = self.find_gift_cards(event_id, keys.to_vec()).await?;
            // After a restore, the organiser keeps what was spent from a card whose conversion is undone.
            let is_issued = |card: &CardView| card.entries.iter().any(|(_, it)| it.kind != EntryKind::Payment);
            let unused = keys.iter().zip(cards).filter(|(_, card)| !card.as_ref().is_some_and(is_issued));
            let vouchers = Vec::from_iter(unused.map(|(key, _)| *key));
            result.converted += vouchers.len() as u32;
            result.skipped += (keys.len() - vouchers.len()) as u32;
            self.issue_gift_cards(event_id, Issue::Convert { vouchers }).await?;
        }
        Ok(result)
    }

    pub async fn refund_to_gift_card(
        &self,
        (event_id, order): (u64, OrderId),
        key: IdempotencyKey,
        places: Vec<u16>,
        reason: &str,
    ) -> Answer<GiftCardRefund> {
        let refund = async {
            self.issue_gift_cards(event_id, Issue::Prepare).await?;
            self.run_service(event_id, key, Service::RefundToGiftCard { order, places }).await
        };
        refund_with_note(self, (event_id, order), key, reason, Box::pin(refund)).await?;
        let card = self.query(event_id, move |sale, _| sale.refund_gift_card(order)).await?;
        let (code, amount) = card.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?;
        Ok(GiftCardRefund { code, amount })
    }

    /// Returns the card of the event's organiser for each key. Afterwards, the organiser has an actor.
    pub(crate) async fn find_gift_cards(&self, event_id: u64, keys: Vec<u128>) -> Answer<Vec<Option<CardView>>> {
        let (entry, mut cards) = (self.event_entry(event_id)?, Vec::new());
        self.ensure_organiser(&entry.organiser).await?;
        for keys in keys.chunks(CARDS_PER_CALL) {
            let query = FindCards { is_test: entry.test_mode, keys: keys.to_vec() };
            cards.extend(self.query_organiser(&entry.organiser, &query).await?);
        }
        Ok(cards)
    }

    /// Returns the event's organiser and its card, unless the event has a voucher of its own with this code.
    pub(crate) async fn gift_card_for(&self, event_id: u64, code: &str) -> Answer<Option<(SaleId, CardView)>> {
        let (entry, keys) = (self.event_entry(event_id)?, voucher::keys(code));
        let is_voucher = self.query(event_id, move |sale, _| keys.iter().any(|key| sale.spendable(*key) > 0));
        if is_voucher.await? {
            return Ok(None);
        }
        let card = self.gift_card_with_code(&entry.organiser, entry.test_mode, code).await?;
        Ok(card.map(|card| (SaleId::of_organiser(&entry.organiser, 0), card)))
    }

    async fn gift_card_with_code(&self, organiser: &str, is_test: bool, code: &str) -> Answer<Option<CardView>> {
        let query = FindCards { is_test, keys: voucher::keys(code) };
        Ok(self.query_organiser(organiser, &query).await?.into_iter().flatten().next())
    }

    async fn issue_gift_cards(&self, event_id: u64, issue: Issue) -> Answer<Applied> {
        let organiser = self.ensure_organiser(&self.event_entry(event_id)?.organiser).await?;
        let secret = onsale_auth::secret::random().map_err(internal)?;
        let command = Service::IssueGiftCards { organiser, secret, issue };
        self.run_service(event_id, IdempotencyKey(0), command).await
    }

    fn describe_gift_card(&self, card: &CardView) -> GiftCard {
        let mut entries = card.entries.clone();
        entries.retain(|(_, it)| (it.credited, it.debited) != (0, 0));
        // An order's ID begins with its time.
        entries.sort_by_key(|((_, order), it)| (it.kind == EntryKind::Payment, *order));
        let entries = entries.into_iter().map(|((event, order), entry)| GiftCardEntry {
            kind: match entry.kind {
                EntryKind::Payment => "payment",
                EntryKind::Sale => "sale",
                EntryKind::Refund => "refund",
                EntryKind::Import => "import",
            },
            event_id: event.0,
            event_name: self.event_entry(event.0).map(|it| it.name).unwrap_or_default(),
            order_id: (order.0 != 0).then(|| id_text(order.0)),
            credited: entry.credited,
            debited: entry.debited,
            written_off: entry.written_off,
            is_suspended: entry.is_suspended,
        });
        GiftCard {
            number: card.number,
            code_ending: card.ending(),
            currency: String::from_utf8_lossy(&card.unit.0).into(),
            decimals: card.unit.1,
            issued_at: time_text(card.issued_at_ms),
            issued: card.issued,
            balance: card.balance,
            reserved: card.reserved(),
            is_blocked: card.is_blocked,
            is_disputed: card.is_disputed(),
            is_honoured: card.is_honoured,
            entries: entries.collect(),
        }
    }
}

fn organiser<'a>(caller: &'a Operator, query: &'a GiftCardQuery) -> Result<&'a str, Problem> {
    let name = query.organiser.as_deref().or(caller.organiser.as_deref()).unwrap_or_default();
    if !caller.can_access(name) {
        let reason = "these gift cards belong to another organiser. Leave `organiser` out";
        return Err(Problem::new(Reason::Forbidden, reason));
    }
    Ok(name)
}
