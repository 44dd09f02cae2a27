//! Gives members their benefits in person: member tickets at the counter, and entry at the door. A membership *plan* is
//! an event whose tickets are the members' *cards*.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_admin::commands::seller;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::members::{MemberMatch, MemberMatches};
use onsale_api::operations::customers::members::FindMembers;
use onsale_api::problem::Problem;
use onsale_api::requests::{self, Redeem};
use onsale_core::check_in::Reason;
use onsale_core::ids::{ChannelId, HoldId, IdempotencyKey, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::orders::vault::DisclosureKind;
use onsale_domain::promotions::memberships::{CardStatus, Member, PlanCards, Visit};
use onsale_engine::offer::Offer;
use onsale_tickets::{TicketId, Verdict};
use onsale_units::{Message, message};

use crate::CustomerAdmin;
use crate::directory::unavailable;

const MATCHES_MAX: usize = 10;
/// If the plans do not answer in this time, a code that the event does not know stays invalid.
const DOOR_TIMEOUT: Duration = Duration::from_secs(4);

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::find_members);
}

impl CustomerAdmin {
    async fn find_members(&self, call: &Call, FindMembers { event_id, body }: FindMembers) -> Answer<MemberMatches> {
        let (client, entry, channel) =
            (self.customer_client()?, self.node.event_entry(event_id)?, seller(&call.caller).1);
        let replica = self.node.leading_replica(event_id)?;
        // Try the query as a card's code first, and then as search words.
        let mut all = client.cards_with_code(&entry.organiser, &body.q).await.map_err(unavailable)?;
        if let Some(reason) = all.iter().find_map(|(_, it)| it.refusal) {
            return Err(Problem::bad_request(void_card(reason)).into());
        }
        if all.is_empty() {
            requests::validate_text("q", &body.q)?;
            all = client.cards_with_words(&entry.organiser, &body.q).await.map_err(unavailable)?;
        }
        // Split the results into one entry per card, which makes `cards[0]` safe below.
        let mut cards = Vec::new();
        for (plan, mut found) in all {
            for card in std::mem::take(&mut found.cards) {
                cards.push((plan, PlanCards { cards: vec![card], ..found.clone() }));
            }
        }
        cards.retain(|(_, it)| entry.test_mode || !it.is_test);
        cards.sort_by_key(|(_, it)| it.cards[0].status != CardStatus::Active);
        cards.truncate(MATCHES_MAX);
        let plans = BTreeSet::from_iter(cards.iter().map(|(plan, _)| *plan));
        self.audit_contacts(plans, DisclosureKind::List).await?;
        let mut matches = Vec::new();
        for (plan, found) in cards {
            let card = &found.cards[0];
            let mut row = MemberMatch {
                member: self.member_card(plan, card)?,
                tickets_left: 0,
                ticket_types: Vec::new(),
                admits: card.status == CardStatus::Active && found.plan.admits_to(event_id),
            };
            if let Some((member, left)) = self.benefit_of(event_id, plan, found, channel, None).await? {
                let types = self.node.read(&replica, move |sale, now_ms| {
                    let offer = Offer::of(sale, Some(&[]), channel, now_ms).for_member(member.class);
                    let for_members = offer.types().filter(|(_, it)| !it.audience.members.is_empty());
                    Vec::from_iter(for_members.map(|(_, it)| it.id.clone()))
                });
                (row.tickets_left, row.ticket_types) = (left, types.await?);
            }
            matches.push(row);
        }
        Ok(MemberMatches { matches })
    }

    /// Returns a valid card's member and the member tickets that are left, counting its customer's other cards too.
    async fn benefit_of(
        &self,
        event_id: SaleId,
        plan: SaleId,
        found: PlanCards,
        channel: ChannelId,
        hold: Option<HoldId>,
    ) -> Answer<Option<(Member, u32)>> {
        let (client, organiser) = (self.customer_client()?, self.node.event_entry(event_id)?.organiser);
        let Some(card) = found.cards.first().filter(|it| it.status == CardStatus::Active) else { return Ok(None) };
        let mut cards = match client.key_of_card(&organiser, plan, card) {
            Some(key) => Box::pin(client.cards_with_key(&organiser, key)).await.map_err(unavailable)?,
            None => Vec::new(),
        };
        cards.push((plan, found));
        Ok(client.benefit(event_id, &cards, channel, hold).await.map_err(unavailable)?)
    }

    /// Attaches a card's member to the hold that a cart is about to get. Without a card, it detaches the member.
    pub fn attach_counter_member<'a>(
        &'a self,
        caller: &'a Caller,
        event_id: SaleId,
        new: HoldId,
        replaces: Option<HoldId>,
        code: Option<String>,
    ) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            if code.is_none() && replaces.is_none() {
                return Ok(());
            }
            let replica = self.node.leading_replica(event_id)?;
            let read = self.node.read(&replica, move |sale, now_ms| {
                let live = replaces.filter(|id| sale.hold(*id).is_some_and(|it| it.deadline_ms > now_ms));
                let hold = live.unwrap_or(new);
                // A reservation keeps its member, who need not show the card again.
                (hold, sale.member_class_of(hold).is_some() && sale.reservation_contact(hold).is_none())
            });
            let (hold, must_detach) = read.await?;
            let member = match code {
                None if !must_detach => return Ok(()),
                None => None,
                Some(code) => {
                    let (client, organiser) = (self.customer_client()?, self.node.event_entry(event_id)?.organiser);
                    let refused = || Problem::bad_request(message!("members.no_benefit"));
                    let found = client.cards_with_code(&organiser, &code).await.map_err(unavailable)?.pop();
                    let (plan, found) = found.ok_or_else(refused)?;
                    let benefit = self.benefit_of(event_id, plan, found, seller(caller).1, Some(hold));
                    let (member, _) = benefit.await?.ok_or_else(refused)?;
                    Some(Box::new(member))
                }
            };
            let command = Service::AttachMember { hold, member };
            self.node.command_as(seller(caller), event_id, IdempotencyKey::NONE, command.into()).await?;
            Ok(())
        })
    }

    /// Checks a membership card in or out. Returns `None` if the scan is not of a card.
    pub fn redeem_card<'a>(
        &'a self,
        event_id: SaleId,
        key: IdempotencyKey,
        request: &'a Redeem,
    ) -> BoxFuture<'a, Answer<Option<Verdict>>> {
        Box::pin(async move {
            let (Ok(client), Some(text)) = (self.customer_client(), request.code.as_ref().or(request.number.as_ref()))
            else {
                return Ok(None);
            };
            let entry = self.node.event_entry(event_id)?;
            let Ok(Ok(all)) = tokio::time::timeout(DOOR_TIMEOUT, client.cards_with_code(&entry.organiser, text)).await
            else {
                return Ok(None);
            };
            let admits = |plan: SaleId, found: &PlanCards| {
                (plan == event_id || found.plan.admits_to(event_id)) && (entry.test_mode || !found.is_test)
            };
            // An imported barcode may be in several plans.
            let best = all.into_iter().max_by_key(|(plan, it)| {
                (admits(*plan, it), it.cards.iter().any(|it| it.status == CardStatus::Active))
            });
            let Some((plan, found)) = best else { return Ok(None) };
            let Some(card) = found.cards.first() else {
                return Ok(found.refusal.map(|reason| Verdict::refusal(reason, void_card(reason))));
            };
            // A number is easier to guess, so it must not pass as a barcode.
            if request.code.is_some() && TicketId::parse_display_number(plan, text.trim()).ok() == Some(card.number) {
                return Ok(None);
            }
            let row = self.member_card(plan, card)?;
            let (replica, gate) = (self.node.replica(event_id)?, request.gate_name());
            let is_general = self.node.read(&replica, move |sale, _| is_general_gate(sale, &gate));
            let may_enter = is_general.await? && admits(plan, &found);
            let verdict = match card.status {
                CardStatus::Upcoming => {
                    Verdict::refusal(Reason::InvalidTime, message!("members.early", row.valid_from))
                }
                CardStatus::Expired => {
                    Verdict::refusal(Reason::InvalidTime, message!("members.expired", row.valid_until))
                }
                CardStatus::Ended => Verdict::refusal(Reason::Canceled, void_card(Reason::Canceled)),
                CardStatus::Suspended => Verdict::refusal(Reason::Blocked, message!("gate.blocked")),
                CardStatus::Active if !may_enter => Verdict::refusal(Reason::Product, message!("members.no_entry")),
                CardStatus::Active => {
                    let visit = Visit { day: found.today, scan_id: request.scan_id_or(key), is_exit: request.exit };
                    let needs_place = found.plan.needs_place;
                    self.record_visit(event_id, Service::RecordVisit { card: card.key, visit, needs_place }).await?
                }
            };
            Ok(Some(Verdict { ticket_type: row.plan, place: row.card, holder: row.name, ..verdict }))
        })
    }

    async fn record_visit(&self, event_id: SaleId, command: Service) -> Answer<Verdict> {
        let problem = match self.node.run_service(event_id, IdempotencyKey::NONE, command).await {
            Ok(_) => return Ok(Verdict { passes: true, ..Verdict::default() }),
            Err(Refusal::Problem(problem)) => problem,
            Err(redirect) => return Err(redirect),
        };
        // Only the kinds of rejection are compared, so the zeros in `SoldOut` are placeholders.
        let is = |rejection| problem.reason == Problem::rejected(rejection).reason;
        if is(Rejection::EntryRefused) {
            Ok(Verdict::refusal(Reason::AlreadyRedeemed, message!("members.inside")))
        } else if is(Rejection::SoldOut { free: 0, held: 0, next_deadline_ms: 0 }) {
            Ok(Verdict::refusal(Reason::Rules, message!("members.full")))
        } else if is(Rejection::DocumentNeeded) {
            Ok(Verdict::refusal(Reason::Product, message!("members.no_entry")))
        } else if is(Rejection::EventCancelled) {
            Ok(Verdict::event_cancelled())
        } else {
            Err(problem.into())
        }
    }
}

/// Returns false if the entry rules keep a gate for certain ticket types or sections.
fn is_general_gate(sale: &Sale, gate: &str) -> bool {
    let rules = &sale.policy().entry.rules;
    let is_reserved = onsale_core::check_in::is_at_door(gate, sale.reserved_doors());
    rules.is_empty()
        || rules.iter().any(|it| {
            if it.doors.is_empty() {
                !is_reserved
            } else {
                it.types.is_empty() && it.sections.is_empty() && it.is_at_gate(gate)
            }
        })
}

fn void_card(reason: Reason) -> Message {
    if reason == Reason::Revoked { message!("members.replaced") } else { message!("members.ended") }
}
