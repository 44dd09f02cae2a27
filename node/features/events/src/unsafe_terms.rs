//! Finds the policy values that are less safe than the defaults, for the audit log and the list of unsafe settings.

use onsale_domain::event::options::EventOptions;
use onsale_domain::event::policy::Policy;

use crate::EventAdmin;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Term {
    LateRefunds,
    NoReservations,
    NoEmail,
    ReturnableGroups,
    GiverSeesCodes,
    OpensWithoutPrices,
}

impl EventAdmin {
    /// Describes, for the audit log, the unsafe values that a new policy has and the old one did not.
    pub(crate) fn unsafe_choices(
        &self,
        organiser: &str,
        old: (&Policy, &EventOptions),
        new: (&Policy, &EventOptions),
    ) -> Vec<&'static str> {
        let [old, new] = [old, new].map(|(policy, options)| self.unsafe_terms(organiser, policy, options));
        Vec::from_iter(new.into_iter().filter(|it| !old.contains(it)).map(|term| match term {
            Term::LateRefunds => "refunds after the start",
            Term::NoReservations => "the waiting list only notifies",
            Term::NoEmail => "no email to buyers",
            Term::OpensWithoutPrices => "a sale without prices",
            Term::GiverSeesCodes => "the giver of a ticket sees its codes",
            Term::ReturnableGroups => "group tickets can be returned",
        }))
    }

    pub fn unsafe_terms(&self, organiser: &str, policy: &Policy, options: &EventOptions) -> Vec<Term> {
        let email = self.node.policy_defaults(organiser).email;
        let terms = [
            (Term::LateRefunds, onsale_prices::policy::refunds_until_end(policy)),
            (Term::ReturnableGroups, onsale_prices::policy::returnable_group_types(policy).next().is_some()),
            (Term::NoReservations, options.waitlist_reserve_ms.is_none()),
            (Term::GiverSeesCodes, self.node.has_safe_defaults() && !options.hides_given_codes),
            (Term::OpensWithoutPrices, self.node.opening_needs_prices(organiser) && !options.opening_needs_prices),
            (Term::NoEmail, email.is_some_and(|it| policy.is_silent || it.is_missing_from(policy))),
        ];
        Vec::from_iter(terms.into_iter().filter_map(|(term, applies)| applies.then_some(term)))
    }
}
