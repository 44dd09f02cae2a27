//! Finds the personal data that belongs to an email address (see `Sale::owner_of`): the purchases that have the address
//! now, with their attendees and earlier contacts. Purchases whose address was changed to another are left out.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_api::privacy::{Criterion, Field, Person};
use onsale_api::sets::set_of;
use onsale_core::ids::SaleId;
use onsale_domain::orders::vault::Origin;
use onsale_log::peer::v1::FoundEnvelope;
use onsale_map::{GroupId, Indexes};
use tokio::time::Instant;

use super::{
    CONCURRENT_EVENTS, ENTRIES_MAX, Entry, Findings, IfUnavailable, LOG_TARGET, Requester, Search, SearchFailure,
    buyers, check_limit,
};
use crate::routing::Router;
use crate::{customers, shops};

/// How long a list that may have gaps waits for a group that has not answered.
const UNANSWERED_TIMEOUT: Duration = Duration::from_secs(1);

impl Search {
    /// Lets Onsale's own shop see the orders that the organiser itself has sold, and what staff have entered.
    pub fn across_channels(self) -> Search {
        let is_own_shop = self.partner.is_some_and(|it| shops::is_own_shop(self.router.cluster(), it));
        Search { includes_in_house: is_own_shop, includes_staff: self.includes_staff || is_own_shop, ..self }
    }

    /// Leaves out the purchases that were reported as somebody else's.
    pub fn without_disowned(self) -> Search {
        Search { skips_disowned: true, ..self }
    }

    /// Returns the entries of an address's purchases, gifts and subscriptions.
    pub(crate) async fn of_address(&self, mail: &str) -> Result<Findings, SearchFailure> {
        if !self.router.is_ready() {
            return Err(SearchFailure::NotReady);
        }
        let (search, mut findings) = (self.following_owners(), Findings::default());
        search.add_matches(&Criterion::Text(Field::Mail, mail.into()), self.events.of(None), &mut findings).await?;
        findings.matched.retain(|it| findings.entries.contains_key(it));
        Ok(findings)
    }

    /// Like `of_address`, but visits only the events that may have the address. That is enough to list its orders, but
    /// not for an erasure, which must know every event with personal data.
    pub fn of_buyer<'a>(
        &'a self,
        mail: &'a str,
        if_unavailable: IfUnavailable,
    ) -> BoxFuture<'a, Result<Findings, SearchFailure>> {
        Box::pin(async move {
            let cluster = self.router.cluster();
            if !self.router.is_ready() {
                return Err(SearchFailure::NotReady);
            }
            let third = self.deadline.saturating_duration_since(Instant::now()) / 3;
            let candidates = buyers::candidates(&*self.router, &self.events, mail, third).await;
            let Some((mut candidates, map)) = candidates.zip(cluster.map(|it| it.map())) else {
                return self.of_address(mail).await;
            };
            if !candidates.unanswered.is_empty() {
                let unknown = map.sales.values().filter(|it| candidates.unanswered.contains(&it.group));
                candidates.events.extend(unknown.map(|it| SaleId(it.sale_id)));
            }
            let (mut search, mut findings) = (self.following_owners(), Findings::default());
            if if_unavailable == IfUnavailable::Fail {
                candidates.events.append(&mut candidates.frozen);
            } else {
                // The caller still has to read the orders.
                search.deadline -= third;
            }
            findings.is_partial = candidates.frozen.iter().any(|id| self.events.contains(*id));
            candidates.events.retain(|id| self.events.contains(*id));
            tracing::debug!(target: LOG_TARGET, "searching {} events", candidates.events.len());

            let wanted = Criterion::Text(Field::Mail, mail.into());
            if if_unavailable == IfUnavailable::Fail {
                search.read_matches(&wanted, Vec::from_iter(candidates.events), &mut findings).await?;
            } else {
                let (mut by_group, mut reads) = (BTreeMap::<GroupId, Vec<SaleId>>::new(), Vec::new());
                for entry in candidates.events.iter().filter_map(|id| map.sales.get(&id.0)) {
                    by_group.entry(entry.group).or_default().push(SaleId(entry.sale_id));
                }
                for (group, events) in by_group {
                    let patience = candidates.unanswered.contains(&group).then_some(UNANSWERED_TIMEOUT);
                    reads.push(search.read_available(&wanted, events, patience));
                }
                for found in customers::run_all(reads).await {
                    findings.add(found?);
                }
                check_limit(findings.entries.len(), ENTRIES_MAX)?;
            }
            findings.matched.retain(|it| findings.entries.contains_key(it));
            Ok(findings)
        })
    }

    /// Reads one group's events until one is unavailable. With `patience`, the group has that long to return the first.
    fn read_available<'a>(
        &'a self,
        wanted: &'a Criterion,
        mut events: Vec<SaleId>,
        patience: Option<Duration>,
    ) -> BoxFuture<'a, Result<Findings, SearchFailure>> {
        Box::pin(async move {
            let (mut findings, mut result) = (Findings::default(), Ok(()));
            if let Some(patience) = patience {
                let search = Search { deadline: self.deadline.min(Instant::now() + patience), ..self.clone() };
                result = search.read_matches(wanted, Vec::from_iter(events.pop()), &mut findings).await;
            }
            if result.is_ok() {
                result = self.read_matches(wanted, events, &mut findings).await;
            }
            match result {
                Err(SearchFailure::Unread(_)) => findings.is_partial = true,
                result => result?,
            }
            Ok(findings)
        })
    }

    /// Adds the entries of the customers that staff have merged into the one with this address.
    pub async fn add_merged(
        &self,
        mail: &str,
        requester: Requester,
        findings: &mut Findings,
    ) -> Result<(), SearchFailure> {
        let is_staff = requester == Requester::Staff;
        let organisers = set_of(findings.entries().filter_map(|it| self.events.organiser(it.event_id)));
        for organiser in organisers {
            let merged = customers::merged_contacts(&*self.router, organiser, mail, is_staff).await?;
            findings.entries.extend(self.of_contacts(&merged).await?.entries);
        }
        Ok(())
    }

    /// Returns these contacts, given by event and entry number, and the entries that they own.
    pub async fn of_contacts(&self, contacts: &[(SaleId, u32)]) -> Result<Findings, SearchFailure> {
        let (search, mut findings) = (self.following_owners(), Findings::default());
        let master = self.router.master_file().read().ok();
        let mut visible = contacts.to_vec();
        visible.retain(|(event_id, _)| self.events.contains(*event_id));
        let (search, master) = (&search, master.as_deref());
        let queries = stream::iter(visible).map(|(event_id, number)| async move {
            search.in_event(event_id, master, &Criterion::Entry(event_id, number)).await
        });
        let mut answers = queries.buffer_unordered(CONCURRENT_EVENTS);
        while let Some(found) = answers.try_next().await? {
            findings.add(found);
            check_limit(findings.entries.len(), ENTRIES_MAX)?;
        }
        findings.entries.retain(|_, entry| self.is_visible(entry));
        findings.matched.retain(|it| findings.entries.contains_key(it));
        Ok(findings)
    }

    /// Returns everything that an export or an erasure covers for an address.
    pub async fn find_owned(&self, mail: &str, requester: Requester) -> Result<Findings, SearchFailure> {
        let mut findings = self.of_address(mail).await?;
        self.add_merged(mail, requester, &mut findings).await?;
        // Follow the subjects (customer IDs) of the direct matches. Only staff may follow one to all its entries, and
        // not if it is the shop's: that derives from the address first typed, which may be a stranger's. Any other
        // leads only to the names with which a visitor joined a waiting room.
        let is_match = |it: &Entry| findings.matched.contains(&(it.event_id, it.number));
        let is_trusted = |it: &Entry| {
            requester == Requester::Staff
                && !(may_be_from_shop(&it.person.subject)
                    && (!it.person.order_url.is_empty() || shops::is_own_shop(self.router.cluster(), it.kept.partner)))
        };
        let others = self.of_subjects(&findings, |it| is_match(it) && is_trusted(it)).await?;
        let mut entrants = self.of_subjects(&findings, |it| is_match(it) && !is_trusted(it)).await?;
        entrants.entries.retain(|_, it| matches!(it.kept.origin, Origin::Entrant { .. }));
        findings.add(others);
        findings.add(entrants);
        self.add_replaced(&mut findings).await?;
        Ok(findings)
    }

    pub(super) fn following_owners(&self) -> Search {
        Search { follows_owners: true, ..self.clone() }
    }
}

impl Findings {
    /// Completes an erasure: removes the erased addresses from the organisers' customers, and extends its receipt.
    pub async fn scrub_customers(&self, router: &dyn Router, indexes: &mut Indexes) -> Result<(), SearchFailure> {
        let mut actors = Vec::from_iter(self.events.iter().filter_map(|(id, has_data)| has_data.then_some(*id)));
        actors.extend(self.marketing.keys().map(|name| SaleId::of_organiser(name)));
        Ok(customers::scrub(router, actors, indexes).await?)
    }
}

/// Returns whether a found envelope is the wanted person's. It normally counts as its owner's, so it is wanted only
/// through that owner. If it has another customer ID from a partner, it is wanted only as a direct match instead.
pub(super) fn is_wanted(found: &FoundEnvelope, person: &Person) -> bool {
    let is_separate = found.has_other_subject && !may_be_from_shop(&person.subject);
    if found.is_through_owner { !is_separate } else { is_separate || !found.has_other_owner }
}

/// The shop's subjects are empty, or 32 hexadecimal digits.
fn may_be_from_shop(subject: &str) -> bool {
    matches!(subject.len(), 0 | 32) && subject.bytes().all(|byte| byte.is_ascii_hexdigit())
}
