//! Issues an organiser's gift cards, and lists, finds and blocks them.

use futures::future::BoxFuture;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::gift_cards::{
    ConvertedVouchers, GiftCard, GiftCardEntry, GiftCardLiability, GiftCardList, GiftCardQuery, GiftCardRefund,
};
use onsale_api::operations::money::gift_cards::{
    ConvertVouchers, ListGiftCards, LookUpGiftCard, RefundToGiftCard, SetGiftCardStatus,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{self, TakeBack, VoucherCode};
use onsale_api::responses::Applied;
use onsale_api::text::{id_text, time_text};
use onsale_api::voucher;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_domain::money::gift_cards::{CardView, EntryKind, FindCards, Issue, ListCards};

use crate::MoneyAdmin;
use crate::refunds::notes::refund_with_note;

const CARDS_PER_CALL: usize = 1_000;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::list_gift_cards);
    routes.add(MoneyAdmin::look_up_gift_card);
    routes.add(MoneyAdmin::set_gift_card_status);
    routes.add(MoneyAdmin::convert_vouchers);
    routes.add(MoneyAdmin::refund_to_gift_card);
}

impl MoneyAdmin {
    async fn list_gift_cards(&self, call: &Call, ListGiftCards { query }: ListGiftCards) -> Answer<GiftCardList> {
        let organiser = organiser(&call.caller, &query)?;
        let list = ListCards { is_test: query.test_mode, up_to: query.page.unwrap_or(u32::MAX) };
        let page = self.node.query_organiser(organiser, &list).await?;
        let liability = page.liability.into_iter().map(|((currency, decimals), amount)| GiftCardLiability {
            currency: String::from_utf8_lossy(&currency).into(),
            decimals,
            amount,
        });
        let is_own = |id: &SaleId| self.node.event_entry(*id).is_ok_and(|it| it.organiser == organiser);
        Ok(GiftCardList {
            liability: liability.collect(),
            selling_event_ids: page.sellers.iter().copied().filter(is_own).map(|id| id.0).collect(),
            next_page: page.cards.last().map(|it| it.number - 1).filter(|it| *it > 0),
            cards: page.cards.iter().map(|it| self.describe_gift_card(it)).collect(),
        })
    }

    async fn look_up_gift_card(
        &self,
        call: &Call,
        LookUpGiftCard { query, body: VoucherCode { code } }: LookUpGiftCard,
    ) -> Answer<GiftCard> {
        let found = self.gift_card_with_code(organiser(&call.caller, &query)?, query.test_mode, &code);
        let card = found.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownVoucher))?;
        Ok(self.describe_gift_card(&card))
    }

    async fn set_gift_card_status(
        &self,
        call: &Call,
        SetGiftCardStatus { card_number: number, query, body: change }: SetGiftCardStatus,
    ) -> Answer<Applied> {
        let is_test = query.test_mode;
        let command = match (change.is_blocked, change.is_honoured) {
            (Some(is_blocked), None) => Service::BlockGiftCard { is_test, number, is_blocked },
            (None, Some(is_honoured)) => {
                self.node.require_level(onsale_core::features::Feature::SuspendedTickets.level())?;
                Service::HonourGiftCard { is_test, number, is_honoured }
            }
            _ => return Err(Problem::bad_request("set exactly one of `is_blocked` and `is_honoured`").into()),
        };
        self.node.run_for_organiser(organiser(&call.caller, &query)?, call.key, command).await
    }

    async fn convert_vouchers(
        &self,
        _: &Call,
        ConvertVouchers { event_id }: ConvertVouchers,
    ) -> Answer<ConvertedVouchers> {
        let all = self.node.query(event_id, |sale, _| sale.convertible_vouchers()).await?;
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

    async fn refund_to_gift_card(
        &self,
        call: &Call,
        RefundToGiftCard { event_id, order_id: order, body: TakeBack { places, reason } }: RefundToGiftCard,
    ) -> Answer<GiftCardRefund> {
        requests::require_text("reason", &reason)?;
        let places = requests::ticket_indexes("places", &places)?;
        let refund = async {
            self.issue_gift_cards(event_id, Issue::Prepare).await?;
            self.node.run_service(event_id, call.key, Service::RefundToGiftCard { order, places }).await
        };
        refund_with_note(&self.node, event_id, order, call.key, &reason, Box::pin(refund)).await?;
        let card = self.node.query(event_id, move |sale, _| sale.refund_gift_card(order)).await?;
        let (code, amount) = card.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?;
        Ok(GiftCardRefund { code, amount })
    }

    /// Returns the card of the event's organiser for each key. Afterwards, the organiser has an actor.
    pub fn find_gift_cards(&self, event_id: SaleId, keys: Vec<u128>) -> BoxFuture<'_, Answer<Vec<Option<CardView>>>> {
        Box::pin(async move {
            let (entry, mut cards) = (self.node.event_entry(event_id)?, Vec::new());
            self.node.ensure_organiser(&entry.organiser).await?;
            for keys in keys.chunks(CARDS_PER_CALL) {
                let query = FindCards { is_test: entry.test_mode, keys: keys.to_vec() };
                cards.extend(self.node.query_organiser(&entry.organiser, &query).await?);
            }
            Ok(cards)
        })
    }

    /// Returns the event's organiser and its card, unless the event has a voucher of its own with this code.
    pub fn gift_card_for<'a>(
        &'a self,
        event_id: SaleId,
        code: &'a str,
    ) -> BoxFuture<'a, Answer<Option<(SaleId, CardView)>>> {
        Box::pin(async move {
            let (entry, keys) = (self.node.event_entry(event_id)?, voucher::keys(code));
            let is_voucher = self.node.query(event_id, move |sale, _| keys.iter().any(|key| sale.spendable(*key) > 0));
            if is_voucher.await? {
                return Ok(None);
            }
            let card = self.gift_card_with_code(&entry.organiser, entry.test_mode, code).await?;
            Ok(card.map(|card| (SaleId::of_organiser(&entry.organiser), card)))
        })
    }

    async fn gift_card_with_code(&self, organiser: &str, is_test: bool, code: &str) -> Answer<Option<CardView>> {
        let query = FindCards { is_test, keys: voucher::keys(code) };
        Ok(self.node.query_organiser(organiser, &query).await?.into_iter().flatten().next())
    }

    pub fn issue_gift_cards(&self, event_id: SaleId, issue: Issue) -> BoxFuture<'_, Answer<Applied>> {
        Box::pin(async move {
            let organiser = self.node.ensure_organiser(&self.node.event_entry(event_id)?.organiser).await?;
            let secret = onsale_auth::secret::random().map_err(internal)?;
            let command = Service::IssueGiftCards { organiser, secret, issue };
            self.node.run_service(event_id, IdempotencyKey::NONE, command).await
        })
    }

    fn describe_gift_card(&self, card: &CardView) -> GiftCard {
        let mut entries = card.entries.clone();
        entries.retain(|(_, it)| it.credited != 0 || it.debited != 0);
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
            event_name: self.node.event_entry(event).map(|it| it.name).unwrap_or_default(),
            order_id: (order.0 != 0).then(|| id_text(order.0)),
            credited: entry.credited,
            debited: entry.debited,
            written_off: entry.written_off,
            is_suspended: entry.is_suspended,
        });
        let (currency, decimals) = &card.unit;
        GiftCard {
            number: card.number,
            code_ending: card.ending(),
            currency: String::from_utf8_lossy(currency).into(),
            decimals: *decimals,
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

fn organiser<'a>(caller: &'a Caller, query: &'a GiftCardQuery) -> Result<&'a str, Problem> {
    let name = query.organiser.as_deref().or(caller.organiser.as_deref()).unwrap_or_default();
    if !caller.can_access(name) {
        let reason = "these gift cards belong to another organiser. Leave `organiser` out";
        return Err(Problem::new(Reason::Forbidden, reason));
    }
    Ok(name)
}
