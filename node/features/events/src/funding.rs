//! Stops organisers from raising the cost of a discount that the platform pays for. Only operators may do that.
//!
//! An organiser cannot change a funded price rule. If no budget caps its cost, they also cannot change the inputs of
//! its discount. Callers must hold the event's `event_locks` lock from reading the `Funding` until their command is
//! applied.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_api::call::{Answer, Caller};
use onsale_api::price_list;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::Right;
use onsale_core::ids::SaleId;
use onsale_core::orders::PriceList;
use onsale_core::price::{Kind, Limits, List, Rule, TicketType};
use onsale_domain::event::policy::Policy;
use tokio::sync::OwnedMutexGuard;

use crate::EventAdmin;

/// An event's current policy and prices, which define what the platform has agreed to fund.
pub(crate) struct Funding {
    policy: Arc<Policy>,
    prices: Option<Arc<PriceList>>,
}

impl EventAdmin {
    /// Returns the agreement that binds the caller, or `None` for an operator.
    pub(crate) async fn funding(&self, caller: &Caller, event_id: SaleId) -> Answer<Option<Funding>> {
        if caller.role.may(Right::KeepBooks) {
            return Ok(None);
        }
        let funding = self.node.query(event_id, |sale, _| Funding {
            policy: Arc::clone(sale.policy()),
            prices: sale.price_list().map(|(_, prices)| prices),
        });
        funding.await.map(Some)
    }

    /// Takes the event's lock for a change to the promo codes of a rule or ticket type.
    pub(crate) async fn lock_codes(&self, caller: &Caller, event_id: SaleId, id: &str) -> Answer<OwnedMutexGuard<()>> {
        let guard = self.node.event_locks.lock(event_id).await;
        if let Some(funding) = self.funding(caller, event_id).await? {
            funding.check_codes(id)?;
        }
        Ok(guard)
    }

    /// Refuses to move an event's start into the days or hours (the *slot*) to which a funded rule is limited.
    pub(crate) async fn check_funded_start(&self, caller: &Caller, event_id: SaleId, starts_at_ms: i64) -> Answer<()> {
        let funding = self.funding(caller, event_id).await?;
        let Some(Funding { policy, prices: Some(prices) }) = funding.filter(|funding| funding.rules().next().is_some())
        else {
            return Ok(());
        };
        let map = self.node.read_layout(event_id).await?.map;
        let starts = [self.node.event_entry(event_id)?.starts_at_ms, starts_at_ms];
        // Evaluate the price list for the old and the new start, and check the difference like an edit of the list.
        let result = self.node.parse(event_id, move || {
            let mut parsed = price_list::read_stored(&prices.source)?;
            let is_corrected = prices.list.terms.is_corrected();
            parsed.list.terms.set_corrected(is_corrected);
            let [old, new] = starts.map(|at_ms| price_list::for_event(&parsed, &map, at_ms));
            check_funded_rules(&policy.platform_pays, Some(&old?), &new?)
        });
        Ok(result.await??)
    }
}

impl Funding {
    pub(crate) fn check_prices(&self, new: &List) -> Result<(), Problem> {
        check_funded_rules(&self.policy.platform_pays, self.list(), new)
    }

    pub(crate) fn check_policy(&self, new: &Policy) -> Result<(), Problem> {
        let ids = |policy: &Policy| -> BTreeSet<String> {
            policy.platform_pays.iter().map(|id| id.to_ascii_lowercase()).collect()
        };
        if ids(new) != ids(&self.policy) {
            let reason = format!(
                "platform_pays: only an operator can change this setting. Leave it as {:?}",
                self.policy.platform_pays
            );
            return Err(Problem::new(Reason::Forbidden, reason));
        }
        // `line` is a transport route, whose fares are the prices that a discount applies to.
        match self.rules().find(|rule| rule.limits.budget.is_none()) {
            Some(rule) if new.inventory.line != self.policy.inventory.line => {
                Err(refuse_uncapped(&rule.limits.id, "change the line or its fares"))
            }
            _ => Ok(()),
        }
    }

    fn check_codes(&self, id: &str) -> Result<(), Problem> {
        let is_target = |other: &String| other.to_lowercase() == id.trim().to_lowercase();
        if self.policy.platform_pays.iter().any(is_target) {
            return Err(refuse(id, "change its promo codes"));
        }
        let mut uncapped = self.rules().filter(|rule| rule.limits.budget.is_none());
        match uncapped.find(|rule| rule.is_limited_to_types() && rule.types().any(|(_, kind)| is_target(&kind.id))) {
            Some(rule) => Err(refuse_uncapped(&rule.limits.id, "change the promo codes of its ticket types")),
            None => Ok(()),
        }
    }

    fn list(&self) -> Option<&List> {
        self.prices.as_ref().map(|prices| &prices.list)
    }

    fn rules(&self) -> impl Iterator<Item = RuleRef<'_>> {
        self.policy.platform_pays.iter().filter_map(|id| RuleRef::find(self.list()?, id))
    }
}

fn refuse(id: &str, action: &str) -> Problem {
    let reason = format!(
        "the platform funds the rule {id:?}, so only an operator can {action}. Ask an operator to make this change"
    );
    Problem::new(Reason::Forbidden, reason).with("rule", id)
}

fn refuse_uncapped(id: &str, action: &str) -> Problem {
    let reason = format!(
        "the platform funds the rule {id:?} without a budget, so only an operator can {action}. Ask an \
         operator to make this change or to give the rule a budget"
    );
    Problem::new(Reason::Forbidden, reason).with("rule", id)
}

/// Checks each funded rule of a new list. A rule that was removed costs nothing more.
fn check_funded_rules(funded: &[String], old: Option<&List>, new: &List) -> Result<(), Problem> {
    for new in funded.iter().filter_map(|id| RuleRef::find(new, id)) {
        let id = &new.limits.id;
        let old = old.and_then(|old| RuleRef::find(old, id)).ok_or_else(|| refuse(id, "add it"))?;
        if let Some(action) = changed_terms(old, new) {
            return Err(refuse(id, action));
        }
        if new.limits.budget.is_none()
            && let Some(action) = indirect_increase(old, new)
        {
            return Err(refuse_uncapped(id, &action));
        }
    }
    Ok(())
}

/// Describes a change that is forbidden even if the rule has a budget.
fn changed_terms(old: RuleRef<'_>, new: RuleRef<'_>) -> Option<&'static str> {
    if !new.equals(old) {
        Some("change it")
    } else if old.rule.misses_slot && !new.rule.misses_slot {
        Some("bring the event's start into its slot")
    } else if old.list.currency != new.list.currency {
        Some("change the currency")
    } else if new.added_tax_ppm() > old.added_tax_ppm() {
        // The platform pays this tax on top of the budget.
        Some("raise the tax that is added to its tickets")
    } else {
        None
    }
}

/// Describes a change outside a rule that makes its discount larger or more widely available.
fn indirect_increase(old: RuleRef<'_>, new: RuleRef<'_>) -> Option<String> {
    let (before, after) = (&old.list.terms, &new.list.terms);
    // `floor` is the lowest discounted price, and `step` is the rounding unit.
    if after.floor() < before.floor() || after.step() != before.step() {
        return Some("lower `floor` or change `step`".into());
    }
    // A "corrected" list uses the newer price calculation, in which a bundle can apply repeatedly.
    if matches!(new.rule.kind, Kind::Bundle { .. }) && after.is_corrected() != before.is_corrected() {
        return Some("replace a list from before the upgrade, in which bundles do not repeat".into());
    }
    for (index, ticket_type) in new.types() {
        let id = &ticket_type.id;
        let old_type = old.types().find(|(_, it)| it.id.eq_ignore_ascii_case(id));
        // These are the eligible buyers, the quantity limit and the sales period.
        let conditions = |it: &TicketType| (it.audience.clone(), it.most, it.from_ms, it.until_ms);
        if new.is_limited_to_types() && old_type.is_some_and(|(_, other)| conditions(other) != conditions(ticket_type))
        {
            return Some(format!("change who can buy {id:?} tickets"));
        }
        // A new type may cost as much as the most expensive one that the rule already covers.
        let peers: Vec<_> = old_type.map_or_else(|| old.types().collect(), |same| vec![same]);
        let is_raised = |category| {
            let old_price = |peer| old.list.list_price(category, peer);
            let agreed = peers.iter().filter_map(|(peer, _)| old_price(*peer)).max();
            // A ticket that already gets the whole of a fixed discount cannot get more. With 500 off, a floor of 100
            // and no minimum total, any price from 600 up costs the platform 500, so such a price may rise.
            let is_capped = matches!(new.rule.kind, Kind::Amount { off }
                if agreed >= Some(new.rule.min_total.max(off + after.floor())));
            !is_capped && new.list.list_price(category, index) > agreed
        };
        if (0..new.list.prices.len() as u16).any(is_raised) {
            return Some(format!("raise the price of {id:?} tickets"));
        }
    }
    // Other rules that reduce the funded discount must stay as they are. Rules that need a promo code are exempt:
    // buyers can leave the code out, so the platform could never rely on them.
    let mut relied_on =
        RuleRef::all(old.list).filter(|other| other.reduces(old) && !other.limits.audience.needs_code());
    let changed = relied_on.find(|other| {
        RuleRef::find(new.list, &other.limits.id)
            .is_none_or(|now| !now.equals(*other) || !now.reduces(new) || now.alternatives() != other.alternatives())
    });
    changed.map(|rule| {
        let id = &rule.limits.id;
        format!("change, move or remove the rule {id:?}, which reduces its cost")
    })
}

#[derive(Clone, Copy)]
struct RuleRef<'a> {
    list: &'a List,
    at: usize,
    rule: &'a Rule,
    limits: &'a Limits,
}

impl<'a> RuleRef<'a> {
    fn all(list: &'a List) -> impl Iterator<Item = RuleRef<'a>> {
        let rules = list.terms.rules().iter().zip(&list.limits).enumerate();
        rules.map(move |(at, (rule, limits))| RuleRef { list, at, rule, limits })
    }

    /// Matches the ID in the same way as the ledger.
    fn find(list: &'a List, id: &str) -> Option<RuleRef<'a>> {
        RuleRef::all(list).find(|rule| rule.limits.id.eq_ignore_ascii_case(id))
    }

    fn is_limited_to_types(self) -> bool {
        !self.rule.types.is_empty() || matches!(self.rule.kind, Kind::Bundle { .. })
    }

    fn covers(self, type_index: u16) -> bool {
        match &self.rule.kind {
            Kind::Bundle { of, .. } => of.iter().any(|(bundled, _)| *bundled == type_index),
            _ => self.rule.types.is_empty() || self.rule.types.contains(&type_index),
        }
    }

    fn types(self) -> impl Iterator<Item = (u16, &'a TicketType)> {
        (0..).zip(&self.list.types).filter(move |(type_index, _)| self.covers(*type_index))
    }

    /// Returns the highest tax rate of the rule's ticket types in parts per million, or 0 if prices include tax.
    fn added_tax_ppm(self) -> u32 {
        self.types().map(|(_, kind)| kind.tax_ppm).max().filter(|_| !self.list.taxes.included).unwrap_or(0)
    }

    /// Returns the IDs of the rules in its `best_of` group, of which only the best applies.
    fn alternatives(self) -> Vec<&'a String> {
        let group = RuleRef::all(self.list)
            .filter(|other| other.rule.best_of.is_some() && other.rule.best_of == self.rule.best_of);
        group.map(|other| &other.limits.id).collect()
    }

    /// Returns whether this rule discounts the tickets of `other` before `other` does, or instead of it.
    fn reduces(self, other: RuleRef<'_>) -> bool {
        // A corrected list groups tickets for the lowest total. So if `other` applies to groups, even a later rule can
        // change which tickets it gets.
        let decides_groups = self.list.terms.is_corrected()
            && other.rule.is_repeatable()
            && (self.rule.is_repeatable() || self.rule.is_per_ticket())
            && !other.rule.is_per_ticket();
        let can_apply = !self.rule.misses_slot || self.rule.add_on_slots.is_some();
        let competes = decides_groups || self.alternatives().contains(&&other.limits.id);
        let shares_type = self.types().any(|(index, _)| other.covers(index));
        self.at != other.at && can_apply && (self.at < other.at || competes) && shares_type
    }

    /// Compares rules of two lists, which may number their ticket types and groups differently.
    fn equals(self, other: RuleRef<'_>) -> bool {
        self.limits == other.limits && self.renumbered(other.list) == other.renumbered(other.list)
    }

    /// Returns the rule with the ticket type indexes of `like`, and without the values that depend on its list or
    /// event.
    fn renumbered(self, like: &List) -> Rule {
        let renumber = |index: &mut u16| {
            let id = &self.list.types[usize::from(*index)].id;
            let at = like.types.iter().position(|other| other.id.eq_ignore_ascii_case(id));
            *index = at.map_or(u16::MAX, |at| at as u16);
        };
        let mut rule = self.rule.clone();
        rule.types.iter_mut().for_each(renumber);
        rule.types.sort_unstable();
        rule.types.dedup();
        if let Kind::Bundle { of, .. } = &mut rule.kind {
            of.iter_mut().for_each(|(index, _)| renumber(index));
            of.sort_unstable();
        }
        rule.best_of = rule.best_of.map(|_| 0);
        rule.misses_slot = false;
        rule
    }
}

#[cfg(test)]
mod tests;
