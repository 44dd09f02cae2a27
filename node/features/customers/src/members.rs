//! Lists membership plans, and lists, exports and changes their cards. A plan is an event whose tickets are the cards.

use std::collections::BTreeSet;

use futures::future::BoxFuture;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::Answer;
use onsale_api::members::{
    MemberCard, MemberList, MemberQuery, MembershipPlan, MembershipPlans, day_text, parse_period,
};
use onsale_api::operation::{Reply, TicketIndex};
use onsale_api::operations::customers::members::{ChangeMemberCard, ExportMembers, ListMembers, ListMembershipPlans};
use onsale_api::problem::Problem;
use onsale_api::reports::{CSV, Format};
use onsale_api::responses::Applied;
use onsale_api::table::{Cell, Column, Kind, Provenance};
use onsale_api::text::id_text;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::orders::vault::DisclosureKind;
use onsale_domain::promotions::memberships::{Card, CardChange, CardSelection, MembershipChange};
use onsale_engine::privacy::{Decryptor, PersonSearch};
use onsale_reports::export::Export;
use onsale_tickets::TicketId;
use onsale_units::message;
use onsale_units::text::fold;

use crate::CustomerAdmin;
use crate::directory::{Loaded, unavailable};

const ORDERS_PER_READ: usize = 500;
const CARDS_PER_COMMAND: usize = 1_000;
const PAGE: Limits = Limits { rows: 50, decrypted: 2_000 };
const EXPORT: Limits = Limits { rows: usize::MAX, decrypted: usize::MAX };

/// The numbers of cards after which a list ends.
#[derive(Clone, Copy)]
struct Limits {
    rows: usize,
    decrypted: usize,
}

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::list_membership_plans);
    routes.add(CustomerAdmin::list_members);
    routes.add(CustomerAdmin::export_members);
    routes.add(CustomerAdmin::change_member_card);
}

impl CustomerAdmin {
    async fn list_membership_plans(&self, call: &Call, _: ListMembershipPlans) -> Answer<MembershipPlans> {
        let mut plans = Vec::new();
        let client = self.customer_client()?;
        for organiser in self.organisers_with_events(&call.caller) {
            let ids = client.plans(&organiser).await.map_err(unavailable)?;
            let no_cards =
                Vec::from_iter(ids.into_iter().map(|id| (id, CardSelection::Contacts { numbers: Vec::new() })));
            for (id, found) in client.cards(no_cards).await.map_err(unavailable)? {
                plans.push(MembershipPlan {
                    event_id: id.0,
                    name: self.node.event_entry(id)?.name,
                    organiser: organiser.clone(),
                    test_mode: found.is_test,
                    is_on_sale: found.is_on_sale,
                    terms: found.plan.as_ref().into(),
                });
            }
        }
        Ok(MembershipPlans { plans })
    }

    async fn change_member_card(
        &self,
        _: &Call,
        ChangeMemberCard { event_id, order_id: order, place: TicketIndex(place), body: request }: ChangeMemberCard,
    ) -> Answer<Applied> {
        let old = self.node.query(event_id, move |sale, _| -> Result<_, Rejection> {
            let ticket = sale.tickets(order)?.into_iter().find(|it| it.number.place == place);
            Ok(sale.card_period(&ticket.ok_or(Rejection::UnknownTicket)?))
        });
        let old = old.await?.map_err(Problem::rejected)?;
        let old = old.ok_or_else(|| Problem::bad_request(message!("members.no_plan")))?;
        let period = parse_period(
            &request.valid_from.unwrap_or_else(|| day_text(old.first)),
            &request.valid_until.unwrap_or_else(|| day_text(old.last)),
        )?;
        let cards =
            vec![CardChange { order, place, period: (period != old).then_some(period), is_ended: request.is_ended }];
        self.change_memberships(event_id, MembershipChange::Cards { cards }).await
    }

    async fn change_memberships(&self, event_id: SaleId, change: MembershipChange) -> Answer<Applied> {
        self.node.run_service(event_id, IdempotencyKey::NONE, Service::ChangeMemberships { change }).await
    }

    pub fn change_cards<'a>(&'a self, event_id: SaleId, cards: &'a [CardChange]) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            for cards in cards.chunks(CARDS_PER_COMMAND) {
                self.change_memberships(event_id, MembershipChange::Cards { cards: cards.to_vec() }).await?;
            }
            Ok(())
        })
    }

    /// Changes older cards as a part of an import, if it has added any, so that an undo restores their dates.
    pub fn redate_cards<'a>(
        &'a self,
        event_id: SaleId,
        import: Option<u128>,
        cards: &'a [CardChange],
    ) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            let is_recorded = onsale_core::features::Feature::UndoneCardDates.is_active_at(self.node.map().log_level());
            let Some(import) = import.filter(|_| is_recorded) else {
                return self.change_cards(event_id, cards).await;
            };
            // An empty list is recorded too, which distinguishes the import from those of earlier releases.
            for start in (0..cards.len().max(1)).step_by(CARDS_PER_COMMAND) {
                let cards = Vec::from_iter(cards[start..].iter().take(CARDS_PER_COMMAND).copied());
                self.change_memberships(event_id, MembershipChange::ImportedDates { import, cards }).await?;
            }
            Ok(())
        })
    }

    async fn list_members(&self, _: &Call, ListMembers { event_id, query }: ListMembers) -> Answer<MemberList> {
        self.matching_members(event_id, query, PAGE).await
    }

    /// Returns the cards as CSV, which the import reads again.
    async fn export_members(&self, _: &Call, ExportMembers { event_id, query }: ExportMembers) -> Answer<Reply> {
        let list = self.matching_members(event_id, query, EXPORT).await?;
        let write = move || {
            let names =
                ["name", "email", "phone", "member_number", "onsale_card", "valid_from", "valid_until", "status"];
            let rows = Vec::from_iter(list.members.into_iter().map(|it| {
                let texts = [it.name, it.email, it.phone, it.member_number, it.card, it.valid_from, it.valid_until];
                Vec::from_iter(texts.into_iter().chain([it.status.into()]).map(Cell::Text))
            }));
            Export::new(Format::Csv, &Provenance::default(), &names.map(|name| Column::new(name, Kind::Text)))?
                .write(&rows)
        };
        Ok(Reply::file(CSV, blocking(write).await?.map_err(internal)?).uncached())
    }

    /// Returns the newest cards first. A page ends with a whole order.
    ///
    /// It takes whole words and numbers from the indexes. Only if they match nobody, it decrypts the members to find
    /// a part of a word.
    async fn matching_members(&self, event_id: SaleId, query: MemberQuery, limits: Limits) -> Answer<MemberList> {
        let replica = self.node.fresh_replica(event_id).await?;
        let count = self.node.read(&replica, |sale, _| sale.membership_plan().map_or(0, |_| sale.orders_placed()));
        let mut end = count.await?.min(query.page.unwrap_or(u32::MAX));
        let (text, mut exact) = (query.q.trim().to_owned(), BTreeSet::new());
        let mut parts = Vec::from_iter(text.split_whitespace().take(8).map(fold));
        if !text.is_empty() && end > 0 {
            let master = self.node.event_master_key(&replica).await?;
            let person = master.map(|it| PersonSearch::new(it, event_id, &text));
            let find = move |sale: &Sale, now_ms| exact_cards(sale, event_id, &text, person.as_ref(), now_ms);
            exact = self.node.read(&replica, find).await?;
        }
        if !exact.is_empty() {
            parts.clear();
        }
        let exact_orders = BTreeSet::from_iter(exact.iter().map(|it| it.order));
        let orders_below = |end: u32| {
            if exact_orders.is_empty() {
                Vec::from_iter((0..end).rev().take(ORDERS_PER_READ))
            } else {
                Vec::from_iter(exact_orders.range(..end).rev().take(ORDERS_PER_READ).copied())
            }
        };
        let plan = self.node.event_entry(event_id)?.name;
        let (decryptor, mut members, mut decrypted) = (self.node.decryptor(event_id), Vec::new(), 0);
        let mut orders = orders_below(end);
        while !orders.is_empty() && members.len() < limits.rows && decrypted < limits.decrypted {
            let page = self.node.read(&replica, move |sale, now_ms| {
                Vec::from_iter(orders.into_iter().map(|index| (index, cards_in(sale, index, now_ms))))
            });
            for (index, order) in page.await? {
                if members.len() >= limits.rows {
                    break;
                }
                end = index;
                let (number, mut cards) = order.unwrap_or_default();
                cards.retain(|card| {
                    (exact.is_empty() || exact.contains(&card.number))
                        && query.status.as_ref().is_none_or(|it| it == card.status.name())
                });
                decrypted += cards.len();
                for card in &cards {
                    let row =
                        MemberCard { member_number: number.clone(), ..describe(event_id, &plan, card, &decryptor)? };
                    let texts = [&row.name, &row.email, &row.phone, &row.card, &number];
                    if parts.iter().all(|part| texts.iter().any(|text| fold(text).contains(part))) {
                        members.push(row);
                    }
                }
            }
            orders = orders_below(end);
        }
        if !members.is_empty() {
            self.node.audit_read(event_id, DisclosureKind::List).await?;
        }
        Ok(MemberList { members, next_page: (!orders.is_empty()).then_some(end) })
    }

    pub fn member_card(&self, plan: SaleId, card: &Card) -> Result<MemberCard, Problem> {
        describe(plan, &self.node.event_entry(plan)?.name, card, &self.node.decryptor(plan))
    }

    /// Returns the cards among the orders of a customer that the caller may see.
    pub(crate) async fn memberships_of(&self, loaded: &Loaded) -> Answer<Vec<MemberCard>> {
        let client = self.customer_client()?;
        let plans = client.plans(&loaded.organiser).await.map_err(unavailable)?;
        let (all, mut rows) = (client.cards_of(&loaded.organiser, &plans, &loaded.customer).await, Vec::new());
        for (plan, found) in all.map_err(unavailable)? {
            for card in &found.cards {
                if loaded.contacts.iter().any(|it| (it.event, it.contact.order) == (plan, Some(card.order))) {
                    rows.push(self.member_card(plan, card)?);
                }
            }
        }
        rows.sort_by(|a, b| b.valid_until.cmp(&a.valid_until));
        Ok(rows)
    }
}

/// Returns the cards that have this card number or member number, or whose person matches. Returns none for a name
/// that is too common for the index.
fn exact_cards(
    sale: &Sale,
    event_id: SaleId,
    text: &str,
    person: Option<&PersonSearch>,
    now_ms: u64,
) -> BTreeSet<TicketNumber> {
    let cards_of = |index: u32| cards_in(sale, index, now_ms).unwrap_or_default().1;
    let mut found = BTreeSet::new();
    if let Some(person) = person {
        let Some(orders) = person.candidate_orders(sale) else { return found };
        let is_theirs = |card: &Card| card.contact.iter().chain(&card.holder).any(|it| person.matches(it));
        found.extend(orders.into_iter().flat_map(cards_of).filter(is_theirs).map(|card| card.number));
    }
    if let Some(number) = TicketId::find(sale, event_id, text) {
        found.extend(cards_of(number.order).iter().map(|card| card.number).filter(|it| *it == number));
    }
    // Member numbers have no index, but are not encrypted either.
    if text.contains(char::is_numeric) && !text.contains(['@', ' ']) {
        let numbered = sale.orders().filter(|it| it.payment.as_bytes().eq_ignore_ascii_case(text.as_bytes()));
        let imported = numbered.filter(|it| sale.is_imported(it.id));
        let orders = imported.filter_map(|it| sale.printed_number(it.id)?.checked_sub(1));
        found.extend(orders.flat_map(cards_of).map(|card| card.number));
    }
    found
}

/// Returns an order's imported member number, and its cards.
fn cards_in(sale: &Sale, index: u32, now_ms: u64) -> Option<(String, Vec<Card>)> {
    let id = sale.nth_order(index)?;
    let order = sale.order(id).filter(|_| sale.is_imported(id));
    let number = order.map(|it| String::from_utf8_lossy(it.payment.as_bytes()).into_owned());
    let cards = sale.tickets(id).ok()?.into_iter().filter_map(|it| sale.member_card(&it, now_ms));
    Some((number.unwrap_or_default(), cards.collect()))
}

fn describe(event_id: SaleId, plan: &str, card: &Card, decryptor: &Decryptor) -> Result<MemberCard, Problem> {
    let contact = decryptor.decrypt(card.contact.as_ref()).map_err(Problem::rejected)?;
    let holder = decryptor.decrypt(card.holder.as_ref()).map_err(Problem::rejected)?.name;
    Ok(MemberCard {
        event_id: event_id.0,
        plan: plan.into(),
        order_id: id_text(card.order.0),
        place: u32::from(card.number.place) + 1,
        card: TicketId::current_number(event_id, card.number, card.order, card.number_ending()),
        member_number: String::new(),
        name: if holder.is_empty() { contact.name } else { holder },
        email: contact.mail,
        phone: contact.phone,
        valid_from: day_text(card.period.first),
        valid_until: day_text(card.period.last),
        status: card.status.name(),
    })
}
