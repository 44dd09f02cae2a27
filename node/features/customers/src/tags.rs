//! Lists, saves and assigns the tags of an organiser's customers. An outside point of sale sees none.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::marketing::{CustomerTag, SaveTag, SavedTag, TagList, TagRule, TagSummary, parse_tag};
use onsale_api::operation::Id;
use onsale_api::operations::customers::marketing::{
    AssignCustomerTags, CreateCustomerTag, DeleteCustomerTag, ListCustomerTags, ReplaceCustomerTag,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::validate_text;
use onsale_api::responses::Applied;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_domain::customers::CHANGED;
use onsale_domain::customers::tags::{
    CountCustomers, ListTags, RULES_MAX, Rule, TAGS_MAX, Tag, TagChange, TagId, TicketFilter,
};
use onsale_units::message;
use onsale_units::text::fold;

use crate::CustomerAdmin;
use crate::directory::{Loaded, unknown};

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::list_customer_tags);
    routes.add(CustomerAdmin::create_customer_tag);
    routes.add(CustomerAdmin::replace_customer_tag);
    routes.add(CustomerAdmin::delete_customer_tag);
    routes.add(CustomerAdmin::assign_customer_tags);
}

impl CustomerAdmin {
    async fn create_customer_tag(
        &self,
        call: &Call,
        CreateCustomerTag { query, body }: CreateCustomerTag,
    ) -> Answer<SavedTag> {
        self.save_tag(&organiser_of(call, query.organiser)?, call.key, None, body).await
    }

    async fn replace_customer_tag(
        &self,
        call: &Call,
        ReplaceCustomerTag { tag_id, query, body }: ReplaceCustomerTag,
    ) -> Answer<SavedTag> {
        let id = parse_tag_id(&tag_id)?;
        self.save_tag(&organiser_of(call, query.organiser)?, call.key, Some(id), body).await
    }

    async fn list_customer_tags(&self, call: &Call, ListCustomerTags { query }: ListCustomerTags) -> Answer<TagList> {
        let organiser = &organiser_of(call, query.organiser)?;
        let client = self.customer_client()?;
        let mut list = TagList { is_complete: true, ..TagList::default() };
        if self.customer_viewer(&call.caller).is_some() {
            return Ok(list);
        }
        let refreshed = client.refresh(organiser).await;
        let tags = self.node.query_organiser(organiser, &ListTags).await?;
        let (segments, read) = client.segments(organiser, &tags, None, false).await;
        list.is_complete = refreshed.and(read).is_ok();
        (list.customers, list.subscribers) =
            self.node.query_organiser(organiser, &CountCustomers { segment: None }).await?;
        for ((tag_id, tag), segment) in tags.into_iter().zip(segments) {
            let query = CountCustomers { segment: Some(segment) };
            let (customers, subscribers) = self.node.query_organiser(organiser, &query).await?;
            let (name, rules) = (tag.name.clone(), tag.rules.iter().map(rule_view).collect());
            list.tags.push(TagSummary { tag_id, name, rules, customers, subscribers });
        }
        list.tags.sort_by_cached_key(|it| fold(&it.name));
        Ok(list)
    }

    /// Replaces a tag's name and rules. Without an ID, it creates a tag.
    async fn save_tag(
        &self,
        organiser: &str,
        key: IdempotencyKey,
        id: Option<TagId>,
        request: SaveTag,
    ) -> Answer<SavedTag> {
        let (mut tag, mut old) = (parse_tag(&request.name)?, Arc::<Tag>::default());
        if let Some(id) = id {
            let mut tags = self.node.query_organiser(organiser, &ListTags).await?;
            old = tags.remove(&id).ok_or_else(|| Problem::new(Reason::UnknownPath, message!("tag.unknown")))?;
        }
        if request.rules.len() > RULES_MAX {
            return Err(Problem::bad_request(message!("tag.rules", RULES_MAX)).into());
        }
        for rule in &request.rules {
            let rule = parse_rule(rule)?;
            // A stored rule may outlive its event.
            if !old.rules.contains(&rule) && !self.has_events_of(organiser, &rule) {
                return Err(Problem::bad_request(message!("tag.event")).into());
            }
            tag.rules.push(rule);
        }
        let taken = Problem::bad_request(message!("tag.taken"));
        self.change_tags(organiser, key, TagChange::Save { id, tag }, taken).await?;
        Ok(SavedTag { tag_id: self.marketing_tag(organiser, &request.name).await? })
    }

    /// Makes the rules follow an event's renamed products. `renames` has their new names by the folded old ones.
    pub fn rename_tagged_products<'a>(
        &'a self,
        event_id: SaleId,
        key: IdempotencyKey,
        renames: &'a BTreeMap<String, String>,
    ) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            let organiser = self.node.event_entry(event_id)?.organiser;
            let series = self.node.map().series_of(event_id.0);
            let mut outcome = Ok(());
            for (id, old) in self.node.query_organiser(&organiser, &ListTags).await? {
                let rules = renamed_rules(&old.rules, event_id, series, renames);
                if rules.len() > RULES_MAX {
                    outcome = Err(Problem::bad_request(message!("tag.rules", RULES_MAX)).into());
                } else if rules != old.rules {
                    // Each event and tag needs its own key, because the events of a series may share the request's.
                    let key = IdempotencyKey(key.0 ^ (u128::from(event_id.0 as u32) << 32) ^ u128::from(id));
                    let tag = Tag { rules, ..Tag::clone(&old) };
                    let change = Box::new(TagChange::Save { id: Some(id), tag });
                    self.node.run_for_organiser(&organiser, key, Service::ChangeTags { change }).await?;
                }
            }
            outcome
        })
    }

    fn has_events_of(&self, organiser: &str, rule: &Rule) -> bool {
        let map = self.node.map();
        let mut own = map.sales.values().filter(|it| it.organiser == organiser);
        (rule.event.is_none() && rule.series.is_none())
            || own.any(|it| rule.covers(SaleId(it.sale_id), map.series_of(it.sale_id)))
    }

    async fn delete_customer_tag(
        &self,
        call: &Call,
        DeleteCustomerTag { tag_id, query }: DeleteCustomerTag,
    ) -> Answer<Applied> {
        let organiser = &organiser_of(call, query.organiser)?;
        let id = parse_tag_id(&tag_id)?;
        let in_use = Problem::new(
            Reason::Conflict,
            "an unfinished campaign uses this tag. Stop it under Messages, or wait until it is sent",
        );
        self.change_tags(organiser, call.key, TagChange::Delete { id }, in_use).await
    }

    async fn assign_customer_tags(
        &self,
        call: &Call,
        AssignCustomerTags { customer_id: Id(id), body: request }: AssignCustomerTags,
    ) -> Answer<Applied> {
        let (organiser, customer) = self.split_customer_id(&call.caller, id)?;
        let (add, remove) = (parse_tags(&request.add)?, parse_tags(&request.remove)?);
        self.change_tags(&organiser, call.key, TagChange::Assign { customer, add, remove }, unknown()).await
    }

    /// Fails with `conflict` if the change does not fit the organiser's current tags or customers.
    async fn change_tags(
        &self,
        organiser: &str,
        key: IdempotencyKey,
        change: TagChange,
        conflict: Problem,
    ) -> Answer<Applied> {
        let is = |problem: &Problem, rejection: Rejection| problem.reason == Problem::rejected(rejection).reason;
        match self.node.run_for_organiser(organiser, key, Service::ChangeTags { change: Box::new(change) }).await {
            Err(Refusal::Problem(it)) if is(&it, CHANGED) => Err(conflict.into()),
            Err(Refusal::Problem(it)) if is(&it, Rejection::TooMuchToKeep { max: TAGS_MAX as u32 }) => {
                Err(too_many().into())
            }
            result => result,
        }
    }

    /// Returns at most one tag.
    pub(crate) async fn tags_named(&self, organiser: &str, name: &str) -> Answer<BTreeMap<TagId, Arc<Tag>>> {
        let (mut tags, folded) = (self.node.query_organiser(organiser, &ListTags).await?, fold(name));
        tags.retain(|_, tag| tag.folded == folded);
        Ok(tags)
    }

    pub fn marketing_tag<'a>(&'a self, organiser: &'a str, name: &'a str) -> BoxFuture<'a, Answer<TagId>> {
        Box::pin(async move {
            let id = self.tags_named(organiser, name).await?.into_keys().next();
            Ok(id.ok_or_else(|| Problem::bad_request(message!("tag.unknown")))?)
        })
    }

    /// Returns a customer's tags, and whether all events were read.
    pub(crate) async fn tags_of(&self, loaded: &Loaded) -> Answer<(Vec<CustomerTag>, bool)> {
        let tags = self.node.query_organiser(&loaded.organiser, &ListTags).await?;
        let contacts = Vec::from_iter(loaded.customer.addresses.iter().flat_map(|it| &it.contacts).copied());
        let (client, events) = (self.customer_client()?, BTreeSet::from_iter(contacts.iter().map(|it| it.0)));
        let (segments, read) = client.segments(&loaded.organiser, &tags, Some(&events), false).await;
        let all = tags.values().zip(segments).map(|(tag, segment)| CustomerTag {
            name: tag.name.clone(),
            by_staff: loaded.marketing.tags.contains(&tag.name),
            by_rule: contacts.iter().any(|&(event, number)| segment.has_buyer(event, number)),
        });
        Ok((all.filter(|it| it.by_staff || it.by_rule).collect(), read.is_ok()))
    }
}

fn too_many() -> Problem {
    Problem::bad_request(message!("tag.limit", TAGS_MAX))
}

fn parse_tags(names: &[String]) -> Result<Vec<Tag>, Problem> {
    if names.len() > TAGS_MAX {
        return Err(too_many());
    }
    names.iter().map(|name| parse_tag(name)).collect()
}

fn parse_rule(rule: &TagRule) -> Result<Rule, Problem> {
    let (product, ticket_type) = (rule.product.trim().to_owned(), rule.ticket_type.trim().to_owned());
    validate_text("product", &product)?;
    validate_text("ticket_type", &ticket_type)?;
    Ok(Rule { event: rule.event_id.map(SaleId), series: rule.series_id, ticket: TicketFilter { product, ticket_type } })
}

fn rule_view(rule: &Rule) -> TagRule {
    TagRule {
        event_id: rule.event.map(|id| id.0),
        series_id: rule.series,
        product: rule.ticket.product.clone(),
        ticket_type: rule.ticket.ticket_type.clone(),
    }
}

/// A rule for several events also keeps the old name, which the others may still use.
fn renamed_rules(old: &[Rule], event: SaleId, series: Option<u64>, renames: &BTreeMap<String, String>) -> Vec<Rule> {
    let mut rules = Vec::new();
    for rule in old {
        let mut new = rule.clone();
        if rule.covers(event, series)
            && !rule.ticket.product.is_empty()
            && let Some(name) = renames.get(&fold(&rule.ticket.product))
        {
            new.ticket.product.clone_from(name);
        }
        let kept = rule.event.is_none().then(|| rule.clone());
        for rule in kept.into_iter().chain([new]) {
            if !rules.contains(&rule) {
                rules.push(rule);
            }
        }
    }
    rules
}

/// Returns the organiser that a request names, or else the caller's.
pub(crate) fn organiser_of(call: &Call, name: Option<String>) -> Result<String, Problem> {
    Ok(onsale_admin::caller::organiser(name, &call.caller)?.unwrap_or_default())
}

fn parse_tag_id(text: &str) -> Result<TagId, Problem> {
    text.parse().map_err(|_| Problem::bad_request("tag_id: must be a number from the list of tags"))
}
