//! Finds membership cards by customer or by code, and the benefit that they give in an event. A membership *plan* is a
//! sale whose tickets are cards. They are read at its leader, so a refund or a cancellation takes effect at once.
//! `ask_event` and `read_latest` are general, and also serve other reads at an event's leader.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use onsale_actors::codec::answer::FailureReason;
use onsale_api::sets::set_of;
use onsale_core::check_in::Reason;
use onsale_core::ids::{ChannelId, HoldId, PartnerId, SaleId};
use onsale_core::rejection::Phase;
use onsale_core::stored::Stored;
use onsale_core::ticket::Ticket;
use onsale_domain::Sale;
use onsale_domain::customers::{Customer, Key, Lookup, NodeCall};
use onsale_domain::promotions::memberships::{Card, CardSelection, CardStatus, ListPlans, Member, PlanCards};
use onsale_map::SaleState;
use onsale_tickets::{Claim, EventKey, TicketId};

use super::reads::Words;
use super::{CONTACTS_MAX, Customers, Unavailable, belongs_to, key_of, leading_replica, run_all};
use crate::archive::ArchiveSummary;
use crate::offer::Offer;
use crate::organisers::Freshness;
use crate::privacy::MasterKeys;
use crate::routing::{Router as _, read_failed};

/// The most cards of one class that add to a person's allowance.
const CARDS_MAX: usize = 100;
/// The request that reloads a shop's cached profile waits this long for the published plans.
const PUBLISHED_TIMEOUT: Duration = Duration::from_millis(200);

/// Cards by the ID of their plan.
pub type Cards = Vec<(SaleId, PlanCards)>;

impl Customers {
    pub async fn plans(&self, organiser: &str) -> Result<Vec<SaleId>, Unavailable> {
        let plans = self.query(organiser, &ListPlans).await?;
        let map = self.cluster.map();
        Ok(Vec::from_iter(plans.into_iter().filter(|it| belongs_to(&map, *it, organiser))))
    }

    /// Returns the plans that a shop may advertise, or none if no replica of the organiser answers at once. Plans in
    /// test mode count only until the organiser has a real event.
    pub async fn published_plans(&self, organiser: &str) -> Vec<SaleId> {
        if organiser.is_empty() {
            return Vec::new();
        }
        let query = self.organisers.query(organiser, &ListPlans, Freshness::Any);
        let Ok(Ok(plans)) = tokio::time::timeout(PUBLISHED_TIMEOUT, query).await else {
            return Vec::new();
        };
        let map = self.cluster.map();
        // Only a published plan in test mode needs this search.
        let is_live = LazyCell::new(|| map.sales.values().any(|it| !it.test_mode && it.organiser == organiser));
        Vec::from_iter(plans.into_iter().filter(|id| {
            let is_draft = map.listings.get(&id.0).is_some_and(|it| it.0.is_draft);
            let entry = map.sales.get(&id.0).filter(|it| it.organiser == organiser && it.state == SaleState::Opened);
            !is_draft && entry.is_some_and(|it| !it.test_mode || !*is_live)
        }))
    }

    pub async fn cards(&self, selections: Vec<(SaleId, CardSelection)>) -> Result<Cards, Unavailable> {
        let plans = Vec::from_iter(selections.iter().map(|(plan, _)| *plan));
        let reads =
            Vec::from_iter(selections.into_iter().map(|(plan, selection)| {
                self.ask_event::<Option<PlanCards>>(plan, NodeCall::Cards { selection }).boxed()
            }));
        let (results, mut all) = (run_all(reads).await, Vec::new());
        for (plan, found) in plans.into_iter().zip(results) {
            all.extend(found?.map(|it| (plan, it)));
        }
        Ok(all)
    }

    /// Reads a fact about an event at its leader, which may be another node.
    pub async fn ask_event<T: Stored>(&self, event: SaleId, call: NodeCall) -> Result<T, Unavailable> {
        T::from_bytes(&self.call_with_retries(event, call).await?).ok_or(Unavailable(event))
    }

    /// Returns the plans that know a barcode or a card number.
    pub async fn cards_with_code(&self, organiser: &str, code: &str) -> Result<Cards, Unavailable> {
        let mut found = self.cards_in_all_plans(organiser, CardSelection::Code { text: code.trim().into() }).await?;
        found.retain(|(_, it)| it.refusal.is_some() || !it.cards.is_empty());
        Ok(found)
    }

    /// Finds cards by words of a name or an email address, or by a phone number.
    pub async fn cards_with_words(&self, organiser: &str, text: &str) -> Result<Cards, Unavailable> {
        self.cards_in_all_plans(organiser, CardSelection::Words { text: text.trim().into() }).await
    }

    async fn cards_in_all_plans(&self, organiser: &str, selection: CardSelection) -> Result<Cards, Unavailable> {
        let plans = self.plans(organiser).await?;
        let selections = Vec::from_iter(plans.into_iter().map(|plan| (plan, selection.clone())));
        self.cards(selections).await
    }

    /// Returns the cards of the customer with a verified address. A merged duplicate's address gets only its own cards.
    pub async fn cards_with_key(&self, organiser: &str, key: Key) -> Result<Cards, Unavailable> {
        let plans = self.plans(organiser).await?;
        if plans.is_empty() {
            return Ok(Vec::new());
        }
        let feeds = Vec::from_iter(plans.iter().map(|plan| {
            self.call(*plan, &NodeCall::Feed { organiser: organiser.into(), events: vec![*plan], is_quick: true })
        }));
        // If this fails, only the cards of the last seconds are missing.
        run_all(feeds).await;
        let (_, mut found) = self.find(organiser, Lookup::Keys { keys: vec![key] }, CONTACTS_MAX).await?;
        let Some(mut customer) = found.pop() else {
            return Ok(Vec::new());
        };
        if customer.addresses.iter().any(|it| it.key == key && it.is_merged) {
            customer.addresses.retain(|it| it.key == key);
        }
        self.cards_of(organiser, &plans, &customer).await
    }

    pub async fn cards_of(&self, organiser: &str, plans: &[SaleId], customer: &Customer) -> Result<Cards, Unavailable> {
        let selections = Vec::from_iter(plans.iter().filter_map(|plan| {
            let contacts = customer.addresses.iter().flat_map(|it| &it.contacts);
            let numbers = Vec::from_iter(contacts.filter(|(event, _)| event == plan).map(|(_, number)| *number));
            (!numbers.is_empty()).then_some((*plan, CardSelection::Contacts { numbers }))
        }));
        let mut all = self.cards(selections).await?;
        // After a restore, a mirrored number may stand for somebody else.
        for (plan, found) in &mut all {
            found.cards.retain(|card| {
                let key = self.key_of_card(organiser, *plan, card);
                customer.addresses.iter().any(|it| Some(it.key) == key)
            });
        }
        Ok(all)
    }

    pub fn key_of_card(&self, organiser: &str, plan: SaleId, card: &Card) -> Option<Key> {
        let master = self.router.master_file().read().ok()?;
        let person = master.decrypt_person(plan, card.contact.as_ref()?).ok()?;
        key_of(&master, organiser, PartnerId(0), &person)
    }

    /// Returns the membership with the best offer in an event, and its member tickets left apart from a hold. Returns
    /// `None` if no valid card has any left.
    pub async fn benefit(
        &self,
        event: SaleId,
        cards: &Cards,
        channel: ChannelId,
        hold: Option<HoldId>,
    ) -> Result<Option<(Member, u32)>, Unavailable> {
        let is_test = self.router.event(event).is_some_and(|it| it.test_mode);
        let members = members_of(cards, is_test);
        if members.is_empty() {
            return Ok(None);
        }
        self.ask_event(event, NodeCall::Benefit { members, channel, hold }).await
    }

    pub(super) async fn read_latest(
        &self,
        event: SaleId,
        read: impl FnOnce(&Sale, u64) -> Vec<u8> + Send + 'static,
    ) -> Result<Bytes, FailureReason> {
        let replica = leading_replica(&self.router, event).await?;
        let bytes = replica.read_or_cached(read, |_: &ArchiveSummary| None).await;
        bytes.map(Bytes::from).map_err(read_failed)
    }

    pub(super) async fn read_cards(&self, event: SaleId, selection: CardSelection) -> Result<Bytes, FailureReason> {
        let master = self.router.master_file().read().ok();
        self.read_latest(event, move |sale, now_ms| select(sale, event, selection, master, now_ms).to_bytes()).await
    }

    pub(super) async fn read_benefit(
        &self,
        event: SaleId,
        members: Vec<Member>,
        channel: ChannelId,
        hold: Option<HoldId>,
    ) -> Result<Bytes, FailureReason> {
        let read = move |sale: &Sale, now_ms| {
            let classes = sale.member_classes();
            let mut usable = Vec::from_iter(members.into_iter().filter_map(|member| {
                let left = member.tickets_max.saturating_sub(sale.member_tickets(&member.cards, hold));
                (left > 0 && classes.iter().any(|it| member.class.is(it))).then_some((member, left))
            }));
            usable.sort_by_cached_key(|(member, _)| {
                let offer = Offer::of(sale, Some(&[]), channel, now_ms).for_member(member.class);
                (offer.types_open_at_ms(), offer.range().map_or(i64::MAX, |(lowest, _)| lowest))
            });
            usable.into_iter().next().to_bytes()
        };
        self.read_latest(event, read).await
    }
}

/// Groups the valid cards by class. Cards that were bought with test money count only in test events.
fn members_of(cards: &Cards, is_test: bool) -> Vec<Member> {
    let mut members = BTreeMap::new();
    for (_, found) in cards.iter().filter(|(_, it)| is_test || !it.is_test) {
        let class = found.plan.class;
        for card in found.cards.iter().filter(|it| it.status == CardStatus::Active) {
            let member = members.entry(class.as_str().to_ascii_lowercase()).or_insert(Member {
                class,
                cards: BTreeSet::new(),
                tickets_max: 0,
            });
            if member.cards.len() < CARDS_MAX && member.cards.insert(card.key) && !card.is_superseded {
                member.tickets_max += u32::from(found.plan.tickets_per_event);
            }
        }
        // A renewed card counts by itself if its renewal is not among these.
        if let Some(member) = members.get_mut(&class.as_str().to_ascii_lowercase()).filter(|it| it.tickets_max == 0) {
            member.tickets_max = found.plan.tickets_per_event.into();
        }
    }
    members.into_values().collect()
}

fn select(
    sale: &Sale,
    event: SaleId,
    selection: CardSelection,
    master: Option<Arc<MasterKeys>>,
    now_ms: u64,
) -> Option<PlanCards> {
    let plan = sale.membership_plan()?.clone();
    let (cards, refusal) = match selection {
        CardSelection::Contacts { numbers } => (sale.cards_of(&set_of(numbers), now_ms), None),
        CardSelection::Words { text } => {
            let words = Words::new(master?, &text);
            let owners = words.matches(sale, event).filter_map(|number| sale.owner_of(number));
            (sale.cards_of(&owners.take(CARDS_MAX).collect(), now_ms), None)
        }
        CardSelection::Code { text } => match ticket_with_code(sale, event, &text, now_ms) {
            Some(Ok(ticket)) => (Vec::from_iter(sale.member_card(&ticket, now_ms)), None),
            other => (Vec::new(), other.and_then(Result::err)),
        },
    };
    Some(PlanCards {
        is_test: sale.rules().test_mode,
        is_on_sale: sale.phase_at(now_ms) == Phase::Open,
        today: plan.day(now_ms),
        plan,
        cards,
        refusal,
    })
}

/// Returns `None` if the text is not a barcode or card number of this plan.
fn ticket_with_code(sale: &Sale, event_id: SaleId, text: &str, now_ms: u64) -> Option<Result<Ticket, Reason>> {
    let signed = sale.ticket_secret().and_then(|secret| EventKey::new(event_id, secret).verify(text, now_ms).ok());
    let claim = signed
        .map(Claim::Code)
        .or_else(|| Claim::imported_in(sale, onsale_domain::administration::import::barcode_key(text)));
    let (number, code) = match claim {
        Some(Claim::Code(code)) => (code.ticket.number, Some(code)),
        Some(Claim::Number(number)) => (number, None),
        // A number without its check letters would match in every event.
        _ if text.ends_with(char::is_alphabetic) && text.parse::<TicketId>().is_err() => {
            let Some(number) = TicketId::find(sale, event_id, text) else {
                return TicketId::find_any(sale, event_id, text).map(|_| Err(Reason::Revoked));
            };
            (number, None)
        }
        _ => return None,
    };
    let Ok(ticket) = sale.ticket(number) else {
        return Some(Err(Reason::Canceled));
    };
    let is_replaced = code.is_some_and(|it| {
        it.ticket != TicketId::from(&ticket) || !it.is_rotating && sale.is_rotating_only(ticket.order)
    });
    Some(if is_replaced { Err(Reason::Revoked) } else { Ok(ticket) })
}
