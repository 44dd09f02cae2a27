//! Lists an event's imports, and undoes one in all of its events.

use std::sync::Arc;

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::imports::{ImportList, PastImport};
use onsale_api::operation::Id;
use onsale_api::operations::events::imports::{ListImports, UndoImport};
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::id_text;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::administration::import::Record;
use onsale_domain::command::Service;
use onsale_domain::customers::NodeCall;
use onsale_domain::protocol::Status;
use onsale_engine::query::{Query, Share};
use onsale_units::{Message, message};
use serde::{Deserialize, Serialize};

use super::POLL_INTERVAL;
use crate::EventAdmin;

const NAMED_ORDERS_MAX: usize = 10;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::list_imports);
    routes.add(EventAdmin::undo_import);
    routes.add_query(EventAdmin::list_used_orders);
}

#[derive(Serialize, Deserialize)]
struct ListUsedOrders {
    import: u128,
}

impl Query for ListUsedOrders {
    const NAME: &'static str = "events.list_used_orders";
    type Part = Vec<String>;
}

fn already_used(detail: impl Into<Message>) -> Refusal {
    Problem::rejected(Rejection::TicketUsed).with_explanation(detail).into()
}

impl EventAdmin {
    async fn list_imports(&self, _: &Call, ListImports { event_id }: ListImports) -> Answer<ImportList> {
        let history = self.node.query(event_id, |sale, _| Arc::clone(&sale.extensions().imports)).await?;
        let is_plan = self.is_membership_plan(event_id).await?;
        let imports = history.iter().rev().map(|it| PastImport::new(it, is_plan)).collect();
        Ok(ImportList { imports, has_gift_cards: true })
    }

    async fn undo_import(
        &self,
        _: &Call,
        UndoImport { event_id, import_id: Id(id) }: UndoImport,
    ) -> Answer<PastImport> {
        let (record, organiser) = (self.import_record(event_id, id).await?, self.organiser_of(event_id)?);
        let mut deleted = Vec::new();
        for event in &record.events {
            match self.node.event_entry(*event) {
                Ok(entry) if entry.organiser == organiser => {}
                Ok(_) => return Err(Problem::new(Reason::Conflict, message!("import.undo_moved")).permanent().into()),
                Err(_) => deleted.push(*event),
            }
        }
        self.check_orders_unused(event_id, id).await?;
        if record.undone_at_ms.is_none() {
            self.check_vouchers_unspent(event_id, &record).await?;
            self.check_member_cards_unused(event_id, &record).await?;
        }

        let command = Service::UndoImport { id, event: event_id, deleted };
        self.node.run_service(event_id, IdempotencyKey::NONE, command).await?;
        loop {
            // The flag says whether this event has finished the transaction.
            match self.node.query(event_id, move |sale, _| sale.import_undo_status(id)).await? {
                Some((Status::Committed, true)) => break,
                Some((Status::Aborted { refusal }, _)) => {
                    self.check_orders_unused(refusal.event, id).await?;
                    return Err(Problem::rejected(refusal.why).with("event_id", refusal.event).into());
                }
                Some((_, false)) => tokio::time::sleep(POLL_INTERVAL).await,
                _ => return Err(Problem::unknown_outcome().into()),
            }
        }
        if record.card_issuer.is_some() {
            self.await_delivery(event_id).await;
        }
        self.node.forget_mapping(&organiser, &id_text(id)).await.map_err(|_| Problem::unknown_outcome())?;
        let undone = self.import_record(event_id, id).await?;
        Ok(PastImport::new(&undone, self.is_membership_plan(event_id).await?))
    }

    async fn is_membership_plan(&self, event_id: SaleId) -> Answer<bool> {
        self.node.query(event_id, |sale, _| sale.membership_plan().is_some()).await
    }

    async fn import_record(&self, event_id: SaleId, id: u128) -> Answer<Arc<Record>> {
        let record = self.node.query(event_id, move |sale, _| sale.import_record(id).cloned()).await?;
        Ok(record.ok_or_else(|| Problem::new(Reason::UnknownPath, message!("import.undo_unknown")))?)
    }

    async fn list_used_orders(&self, query: &ListUsedOrders, share: &Share) -> Answer<Vec<String>> {
        let (id, mut numbers) = (query.import, Vec::new());
        for replica in &share.events {
            let read = self.node.read(replica, move |sale, _| {
                let orders = sale.used_orders_of_import(id).take(NAMED_ORDERS_MAX);
                Vec::from_iter(orders.filter_map(|it| Some(sale.order_history(it)?.number.to_string())))
            });
            numbers.extend(read.await?);
        }
        Ok(numbers)
    }

    /// Fails, naming the orders, if imported ones have been used.
    async fn check_orders_unused(&self, event_id: SaleId, id: u128) -> Answer<()> {
        let found = self.node.queries().ask(ListUsedOrders { import: id }, vec![event_id]).await?;
        let numbers = found.parts.concat();
        if numbers.is_empty() {
            return Ok(());
        }
        let event = self.import_performance(&self.node.event_entry(event_id)?);
        let date = event.starts_at.map(|it| it.strftime(" %Y-%m-%d %H:%M").to_string());
        Err(already_used(message!(
            "import.undo_used",
            format!("{}{}", event.name, date.unwrap_or_default()),
            numbers.join(", ")
        )))
    }

    async fn check_vouchers_unspent(&self, event_id: SaleId, record: &Record) -> Answer<()> {
        let vouchers = record.vouchers.clone();
        let is_spent = if record.card_issuer.is_some() {
            let keys = vouchers.iter().map(|(key, _)| *key).collect();
            let cards = self.money.find_gift_cards(event_id, keys).await?;
            cards.iter().flatten().any(|it| it.balance - it.reserved() < it.issued)
        } else {
            self.node
                .query(event_id, move |sale, _| {
                    vouchers.iter().any(|(key, amount)| sale.voucher(*key) != Some(*amount))
                })
                .await?
        };
        if is_spent {
            return Err(already_used(message!("import.undo_spent")));
        }
        Ok(())
    }

    /// A membership card is used in other events, which keep its visits and member tickets.
    async fn check_member_cards_unused(&self, event_id: SaleId, record: &Arc<Record>) -> Answer<()> {
        let shared = Arc::clone(record);
        let cards = self.node.query(event_id, move |sale, now_ms| {
            let orders = sale.membership_plan().map_or(&[][..], |_| &shared.orders);
            let tickets = orders.iter().flat_map(|it| sale.tickets(*it).unwrap_or_default());
            Vec::from_iter(tickets.filter_map(|it| Some(sale.member_card(&it, now_ms)?.key)))
        });
        let cards = cards.await?;
        if cards.is_empty() {
            return Ok(());
        }
        for other in self.other_events_since(&self.node.event_entry(event_id)?, record.at_ms) {
            let call = NodeCall::CardUse { cards: cards.clone() };
            if self.query_other_event::<bool>(SaleId(other.sale_id), call).await? {
                return Err(already_used(message!("import.undo_member", other.name)));
            }
        }
        Ok(())
    }
}
