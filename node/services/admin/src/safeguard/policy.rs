//! Works out which destinations a command to an event would change: the bank account, partners' shares and
//! notifications in its policy, or the holder of one of its accounts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use onsale_api::call::Answer;
use onsale_api::problem::Problem;
use onsale_api::sets::set_of;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_core::orders::payments::BankAccount;
use onsale_core::rejection::Phase;
use onsale_domain::administration::plan::reseating::TicketMoves;
use onsale_domain::administration::policy_query::GetPolicy;
use onsale_domain::command::Service;
use onsale_domain::event::policy::Policy;
use onsale_domain::money::ledger::holders::{Holders, Holding};
use onsale_engine::customers::events_by_organiser;
use onsale_engine::exchanges;
use onsale_engine::notifier::Notifications as _;
use tokio::time::timeout;

use super::{DestinationChange, Requester};
use crate::LocalNode;

/// Limits the search through an organiser's events for a caller who may add a destination anyway.
const QUICK_SEARCH_EVENTS: usize = 20;
const QUICK_SEARCH_TIMEOUT: Duration = Duration::from_secs(2);

/// What a partner earns.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Share {
    role: &'static str,
    id: u32,
    ppm: u32,
    per_ticket: i64,
}

/// Those whom a policy pays.
#[derive(Default, PartialEq)]
struct Payees {
    account: Option<Arc<BankAccount>>,
    shares: BTreeSet<Share>,
    /// Each referrer's share with its code, which must never be logged.
    codes: BTreeSet<(Share, String)>,
    /// Whether the default email is turned off, which is guarded like a new share.
    is_silent: bool,
}

impl Payees {
    fn of(policy: &Policy) -> Payees {
        let share = |role: &'static str, PartnerId(id): PartnerId, ppm: u32, per_ticket: i64| {
            (ppm != 0 || per_ticket != 0).then_some(Share { role, id, ppm, per_ticket })
        };
        let sellers = policy.sellers.iter().map(|it| share("seller", it.partner, it.share_ppm, it.per_ticket));
        let referrals = policy.referrals.iter().map(|it| share("referrer", it.partner, it.share_ppm, 0));
        let suppliers = policy.suppliers.iter().map(|it| share("supplier", it.partner, it.share_ppm, 0));
        let codes = policy
            .referrals
            .iter()
            .filter_map(|it| share("referrer", it.partner, it.share_ppm, 0).map(|share| (share, it.code.clone())));
        Payees {
            codes: codes.collect(),
            is_silent: policy.is_silent,
            account: policy.bank_transfer.as_ref().map(|it| Arc::clone(&it.account)),
            shares: sellers.chain(referrals).chain(suppliers).flatten().collect(),
        }
    }

    /// Returns what `self` has and `other` lacks.
    fn without(&self, other: &Payees) -> Payees {
        Payees {
            account: self.account.clone().filter(|_| self.account != other.account),
            shares: &self.shares - &other.shares,
            codes: &self.codes - &other.codes,
            is_silent: self.is_silent && !other.is_silent,
        }
    }
}

fn describe_share(share: Share, name: Option<&str>, currency: Option<&onsale_prices::Currency>) -> String {
    let Share { role, id, ppm, per_ticket } = share;
    let percent = f64::from(ppm) / 10_000.0;
    let text = match name {
        Some(name) => format!("{name} ({role} {id}): {percent}%"),
        None => format!("{role} {id}: {percent}%"),
    };
    match currency {
        _ if per_ticket == 0 => text,
        Some(it) => format!("{text} + {} {} per ticket", it.format_amount(per_ticket), it.code),
        None => format!("{text} + {per_ticket} minor units per ticket"),
    }
}

/// Returns the share of each section that a partner earns as a supplier.
fn shares_by_section(policy: &Policy, partner: PartnerId) -> BTreeMap<u16, u64> {
    let mut shares = BTreeMap::new();
    for supplier in policy.suppliers.iter().filter(|it| it.partner == partner) {
        for section in set_of(supplier.sections.iter().copied()) {
            *shares.entry(section).or_insert(0) += u64::from(supplier.share_ppm);
        }
    }
    shares
}

/// Lists the sections of which an existing supplier earns more. In a new hall, a section inherits the lowest share of
/// those that it replaces.
fn widened_sections(old: &Policy, new: &Policy, moves: Option<&TicketMoves>) -> BTreeSet<u16> {
    let mut widened = BTreeSet::new();
    for supplier in &old.suppliers {
        let before = shares_by_section(old, supplier.partner);
        let earned = |section: u16| before.get(&section).copied().unwrap_or(0);
        for (section, share) in shares_by_section(new, supplier.partner) {
            let pairs = moves.into_iter().flat_map(|it| &it.sections);
            let inherited = pairs.filter(|(_, to)| **to == section).map(|(from, _)| earned(*from)).min();
            if share > earned(section).max(inherited.unwrap_or(0)) {
                widened.insert(section);
            }
        }
    }
    widened
}

fn notifications(policy: &Policy) -> String {
    if policy.is_silent { "[]".to_owned() } else { policy.destinations.join(", ") }
}

/// Returns an account's recorded holder. An operator's latest correction takes precedence.
fn holder(holders: &Holders, is_account: impl Fn(&Holding) -> bool) -> Option<&str> {
    let records = holders.records.iter().filter(|it| is_account(it));
    Some(&records.max_by_key(|it| it.is_override)?.organiser)
}

impl LocalNode {
    /// Returns `None` at once for a command that cannot change a destination.
    pub(crate) fn destination_in_command<'a>(
        &'a self,
        event_id: SaleId,
        command: &'a Service,
    ) -> Option<BoxFuture<'a, Answer<DestinationChange>>> {
        let policy = match command {
            Service::SetPolicy { policy } | Service::SetPolicyWithOptions { policy, .. } => policy,
            Service::RevisePlan { revision } => &revision.policy.as_ref()?.policy,
            Service::Reschedule { new } => new.policy.as_ref()?,
            Service::RecordHolders { holdings } => {
                let correction = holdings.iter().find(|it| it.is_override)?;
                return Some(self.holder_destination(event_id, correction).boxed());
            }
            _ => return None,
        };
        let moves = match command {
            Service::RevisePlan { revision } => revision.moves.as_ref(),
            _ => None,
        };
        Some(self.policy_destination(event_id, policy, moves).boxed())
    }

    /// Checks in advance that the caller may set this policy, so that a request does not fail halfway.
    pub fn check_destinations<'a>(&'a self, event_id: SaleId, policy: &'a Policy) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            if let Err(problem) = self.require_owner()
                && self.policy_destination(event_id, policy, None).boxed().await?.is_guarded()
            {
                return Err(problem.into());
            }
            Ok(())
        })
    }

    /// Does the same for a new event that will get the policy of this one.
    pub fn check_copied_destinations<'a>(&'a self, event_id: SaleId, policy: &'a Policy) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            let organiser = self.event_entry(event_id)?.organiser;
            if let Err(problem) = self.require_owner()
                && !self.is_already_paid(&organiser, Payees::of(policy), None).boxed().await?
            {
                return Err(problem.into());
            }
            Ok(())
        })
    }

    async fn holder_destination(&self, event_id: SaleId, new: &Holding) -> Answer<DestinationChange> {
        let holders = self.query(event_id, |sale, _| Arc::clone(&sale.extensions().holders)).await?;
        let old = holder(&holders, |it| it.provider == new.provider && it.iban == new.iban);
        let account = if new.iban.is_empty() { new.provider.as_str() } else { &new.iban };
        let text = |holder: &str| match holder {
            "" => format!("{account}: platform"),
            name => format!("{account}: organiser {name}"),
        };
        let change = self.event_destination(event_id)?;
        Ok(change.value("account_holder", old.map(text).unwrap_or_default(), text(&new.organiser)))
    }

    async fn policy_destination(
        &self,
        event_id: SaleId,
        new: &Policy,
        moves: Option<&TicketMoves>,
    ) -> Answer<DestinationChange> {
        let (old, phase, currency) = self
            .query(event_id, |sale, _| {
                let currency =
                    sale.price_list().and_then(|(_, it)| onsale_prices::Currency::from_code(&it.list.currency));
                (Arc::clone(sale.policy()), sale.phase(), currency)
            })
            .await?;
        let widened = widened_sections(&old, new, moves);
        let [old_sections, new_sections] =
            if widened.is_empty() { Default::default() } else { self.describe_suppliers(event_id, &old, new).await? };
        let (before, after) = (Payees::of(&old), Payees::of(new));
        let (removed, added) = (before.without(&after), after.without(&before));
        let [from, to] = [before.account, after.account].map(Option::unwrap_or_default);
        let (map, organiser) = (self.map(), self.event_entry(event_id)?.organiser);
        let shares = |payees: &Payees| {
            let texts = payees.shares.iter().map(|&share| {
                let partner = map.partners.get(&share.id);
                let known = partner.filter(|it| map.sellers.is_known_to(&organiser, it.id));
                describe_share(share, known.map(|it| it.name.as_str()), currency.as_ref())
            });
            Vec::from_iter(texts).join(", ")
        };
        let mut change = self
            .event_destination(event_id)?
            .value("iban", &from.iban, &to.iban)
            .value("account_holder", &from.holder, &to.holder)
            .value("bic", &from.bic, &to.bic)
            .value("bank_name", &from.bank_name, &to.bank_name)
            .value("partner_shares", shares(&removed), shares(&added))
            .value("supplier_sections", old_sections, new_sections)
            .secret("referral_code", removed.codes != added.codes)
            .value("notifications", notifications(&old), notifications(new));

        // A change *diverts* if it adds a share or a referral code, or turns email off. A list of notification
        // destinations can turn it off too, because the list replaces the default email.
        let [had_email, has_email] =
            [&*old, new].map(|it| !it.is_silent && self.dispatcher().sends_email(&change.organiser, &it.destinations));
        let diverts =
            !added.shares.is_empty() || !added.codes.is_empty() || added.is_silent || (had_email && !has_email);
        // A policy can name only the notification destinations that are set up for its organiser.
        let only_adds = removed.account.is_none()
            && removed.shares.is_empty()
            && removed.codes.is_empty()
            && widened.is_empty()
            && old.destinations.iter().all(|it| new.destinations.contains(it));
        change.is_notable = diverts && Requester::current().is_some_and(|it| it.is_temporary);
        // A routine change removes nothing, and adds only payees that the organiser's other events already have. It may
        // divert only before the sale opens.
        change.is_routine = only_adds
            && (phase == Phase::Announced || !diverts)
            && self.is_already_paid(&change.organiser, added, Some(event_id)).await?;
        Ok(change)
    }

    /// Describes the suppliers' sections in both policies. The two texts always differ.
    async fn describe_suppliers(&self, event_id: SaleId, old: &Policy, new: &Policy) -> Answer<[String; 2]> {
        let replica = self.replica(event_id)?;
        let plan = self.seat_names(&replica).await?;
        // A section that this command adds is not in the plan yet.
        let name = |index: &u16| match plan.sections.get(usize::from(*index)) {
            Some(section) => section.name.clone(),
            None => format!("#{index}"),
        };
        let [before, mut after] = [old, new].map(|policy| {
            let lists = policy.suppliers.iter().map(|it| {
                let names = Vec::from_iter(it.sections.iter().map(name)).join(", ");
                let percent = f64::from(it.share_ppm) / 10_000.0;
                format!("supplier {}: {percent}% of {names}", it.partner.0)
            });
            Vec::from_iter(lists).join(" / ")
        });
        // Two sections can have one name, and equal values would not be guarded.
        if before == after {
            after += " (other sections)";
        }
        Ok([before, after])
    }

    /// Returns whether the organiser's other events already pay all these payees.
    ///
    /// A temporary caller is refused otherwise, so all events are searched. Any other caller gets a quick search.
    async fn is_already_paid(&self, organiser: &str, payees: Payees, except: Option<SaleId>) -> Answer<bool> {
        if payees == Payees::default() {
            return Ok(true);
        }
        let mut events = events_by_organiser(&self.map()).remove(organiser).unwrap_or_default();
        events.retain(|it| Some(*it) != except);
        events.reverse(); // Newest first.
        if Requester::current().is_some_and(|it| it.is_temporary) {
            return self.find_payees(organiser, payees, events).await;
        }
        events.truncate(QUICK_SEARCH_EVENTS);
        let search = timeout(QUICK_SEARCH_TIMEOUT, self.find_payees(organiser, payees, events));
        Ok(matches!(search.await, Ok(Ok(true))))
    }

    async fn find_payees(&self, organiser: &str, mut missing: Payees, events: Vec<SaleId>) -> Answer<bool> {
        for event in events {
            let (holders, policy) = match exchanges::read(&**self.router(), event, GetPolicy).boxed().await {
                Ok(Ok(found)) => found,
                Err(failure @ onsale_actors::codec::answer::FailureReason::NoLeader) => {
                    return Err(Problem::failed(failure, 0).into());
                }
                // It is frozen, or has just been deleted.
                _ => continue,
            };
            let mut used = Payees::of(&policy);
            // An event that was moved here may still have its former organiser's account.
            used.account = used.account.filter(|account| {
                holder(&holders, |it| it.iban == account.iban).is_none_or(|name| ["", organiser].contains(&name))
            });
            missing = missing.without(&used);
            if missing == Payees::default() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn share_names_its_partner_and_currency() {
        let pounds = onsale_prices::Currency::from_code("GBP");
        let share = super::Share { role: "seller", id: 7, ppm: 125_000, per_ticket: 150 };
        let text = super::describe_share(share, Some("Kiosk"), pounds.as_ref());
        assert_eq!(text, "Kiosk (seller 7): 12.5% + 1.50 GBP per ticket");
    }
}
