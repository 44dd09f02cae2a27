//! Finds the destinations that a command to an event replaces: those of its policy, and the holders of its accounts.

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

/// A partner's role, its ID, its share in millionths, and its amount for each ticket.
type Share = (&'static str, u32, u32, i64);

/// Those whom a policy pays.
#[derive(Default, PartialEq)]
struct Payees {
    account: Option<Arc<BankAccount>>,
    /// What each partner earns. Referral codes are secret, and therefore omitted.
    shares: BTreeSet<Share>,
    /// Each referrer's share with its code, which must never be logged.
    codes: BTreeSet<(Share, String)>,
    /// The default email is off. An event adopts this under the same conditions as a share.
    is_silent: bool,
}

impl Payees {
    fn of(policy: &Policy) -> Payees {
        let share = |kind: &'static str, PartnerId(id): PartnerId, ppm: u32, per_ticket: i64| {
            (ppm != 0 || per_ticket != 0).then_some((kind, id, ppm, per_ticket))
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
    let (kind, id, ppm, per_ticket) = share;
    let percent = f64::from(ppm) / 10_000.0;
    let text = match name {
        Some(name) => format!("{name} ({kind} {id}): {percent}%"),
        None => format!("{kind} {id}: {percent}%"),
    };
    match currency {
        _ if per_ticket == 0 => text,
        Some(it) => format!("{text} + {} {} per ticket", it.format_amount(per_ticket), it.code),
        None => format!("{text} + {per_ticket} minor units per ticket"),
    }
}

/// Returns the share of each section that a partner earns as a supplier.
fn supplied(policy: &Policy, partner: PartnerId) -> BTreeMap<u16, u64> {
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
        let before = supplied(old, supplier.partner);
        let earned = |section: u16| before.get(&section).copied().unwrap_or(0);
        for (section, share) in supplied(new, supplier.partner) {
            let pairs = moves.into_iter().flat_map(|it| &it.sections);
            let inherited = pairs.filter(|it| *it.1 == section).map(|it| earned(*it.0)).min();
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
        event_id: u64,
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

    /// Refuses early what setting this policy would refuse, so that a request of several steps changes nothing.
    pub fn check_destinations<'a>(&'a self, event_id: u64, policy: &'a Policy) -> BoxFuture<'a, Answer<()>> {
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
    pub fn check_copied_destinations<'a>(&'a self, event_id: u64, policy: &'a Policy) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            let organiser = self.event_entry(event_id)?.organiser;
            if let Err(problem) = self.require_owner()
                && !self.is_in_use(&organiser, Payees::of(policy), None).boxed().await?
            {
                return Err(problem.into());
            }
            Ok(())
        })
    }

    async fn holder_destination(&self, event_id: u64, new: &Holding) -> Answer<DestinationChange> {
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
        event_id: u64,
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
        let mut sections = [String::new(), String::new()];
        if !widened.is_empty() {
            let replica = self.replica(event_id)?;
            let plan = self.seat_names(&replica).await?;
            // A section that this command adds is not in the plan yet.
            let name = |index: &u16| match plan.sections.get(usize::from(*index)) {
                Some(section) => section.name.clone(),
                None => format!("#{index}"),
            };
            sections = [&*old, new].map(|policy| {
                let lists = policy.suppliers.iter().map(|it| {
                    let names = Vec::from_iter(it.sections.iter().map(name)).join(", ");
                    let percent = f64::from(it.share_ppm) / 10_000.0;
                    format!("supplier {}: {percent}% of {names}", it.partner.0)
                });
                Vec::from_iter(lists).join(" / ")
            });
            // Two sections can have one name, and equal values would not be guarded.
            if sections[0] == sections[1] {
                sections[1] += " (other sections)";
            }
        }
        let (before, after) = (Payees::of(&old), Payees::of(new));
        let (removed, added) = (before.without(&after), after.without(&before));
        let [from, to] = [before.account, after.account].map(Option::unwrap_or_default);
        let (map, organiser) = (self.map(), self.event_entry(event_id)?.organiser);
        let shares = |payees: &Payees| {
            let texts = payees.shares.iter().map(|&share| {
                let partner = map.partners.get(&share.1);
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
            .value("supplier_sections", &sections[0], &sections[1])
            .secret("referral_code", removed.codes != added.codes)
            .value("notifications", notifications(&old), notifications(new));
        // Naming any destination turns the default email off too.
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
        change.is_routine = only_adds
            && (phase == Phase::Announced || !diverts)
            && self.is_in_use(&change.organiser, added, Some(event_id)).await?;
        Ok(change)
    }

    /// Returns whether the organiser's other events already pay all these payees.
    async fn is_in_use(&self, organiser: &str, payees: Payees, except: Option<u64>) -> Answer<bool> {
        if payees == Payees::default() {
            return Ok(true);
        }
        let mut events = events_by_organiser(&self.map()).remove(organiser).unwrap_or_default();
        events.retain(|it| Some(it.0) != except);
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
        let text = super::describe_share(("seller", 7, 125_000, 150), Some("Kiosk"), pounds.as_ref());
        assert_eq!(text, "Kiosk (seller 7): 12.5% + 1.50 GBP per ticket");
    }
}
