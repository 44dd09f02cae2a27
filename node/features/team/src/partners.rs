//! Adds and lists partners, and creates, lists and revokes API keys. Both are stored in the cluster map.
//!
//! Retries are recognised through the audit log, which records each change with its `Byline`: the caller (`actor`) and
//! the request's idempotency key (`call`).

use onsale_actors::sale::ReadFailure;
use onsale_admin::accounts::roles_of;
use onsale_admin::refusals::{internal, map_change_failed};
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_admin::{house_box_office, shop};
use onsale_api::call::{Answer, Caller, NewKeyParams, Refusal};
use onsale_api::operation::Reply;
use onsale_api::operations::team::partners::{CreateKey, CreatePartner, KeyId, ListKeys, ListPartners, RevokeApiKey};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::AddPartner;
use onsale_api::responses::{KeyList, KeyView, NewKey, PartnerList, PartnerView};
use onsale_api::text::time_text;
use onsale_auth::role::Role;
use onsale_auth::secret::random;
use onsale_auth::{key, username};
use onsale_cluster::author;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::IdempotencyKey;
use onsale_core::rejection::Rejection;
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PutKey, RevokeKey};
use onsale_map::{ApiKey, MapRejection, Partner, ROOT_GROUP, RootAuditLog};
use prost::Message as _;
use ring::hmac;

use crate::key_history::KeyHistory;
use crate::login::throttled;
use crate::usernames::organiser_of;
use crate::{TeamAdmin, usernames};

pub(crate) fn routes(routes: &mut Routes<'_, TeamAdmin>) {
    routes.add(TeamAdmin::list_partners);
    routes.add(TeamAdmin::create_partner);
    routes.add(TeamAdmin::list_keys);
    routes.add(TeamAdmin::create_key);
    routes.add(TeamAdmin::remove_key);
}

impl TeamAdmin {
    async fn list_partners(&self, call: &Call, _: ListPartners) -> Answer<PartnerList> {
        let map = self.node.map();
        let is_visible = |it: &&Partner| map.sellers.owner(it.id).is_none_or(|owner| call.caller.can_access(owner));
        Ok(PartnerList { partners: map.partners.values().filter(is_visible).map(view).collect() })
    }

    async fn create_partner(&self, call: &Call, CreatePartner { body }: CreatePartner) -> Answer<Reply> {
        body.check()?;
        Ok(call.json(&self.put_partner(call.key, body).await?)?.with_status(201))
    }

    /// Adds a partner. This runs on the root group's leader, so that two nodes cannot assign the same ID.
    async fn put_partner(&self, key: IdempotencyKey, request: AddPartner) -> Answer<PartnerView> {
        let AddPartner { partner_id, name, channel } = request;
        let cluster = &self.node.parts.cluster;
        if cluster.leader(ROOT_GROUP) != Some(cluster.node_id()) {
            return Err(self.node.redirect_to_leader(ROOT_GROUP));
        }
        let _guard = self.partner_id_lock.lock().await;
        // This may be a retry whose first attempt a new leader has not applied yet, so catch up first.
        let root = cluster.group(ROOT_GROUP).ok_or_else(|| self.node.redirect_to_leader(ROOT_GROUP))?;
        root.read_barrier().await.map_err(|failure| self.node.read_failed(ReadFailure::Unproved(failure)))?;
        let audit_log = cluster.audit_log();
        let earlier = blocking(move || partner_added_with(&audit_log, key)).await?;
        let map = cluster.map();
        if let Some(added) = earlier.and_then(|id| map.partners.get(&id)) {
            let is_retry = added.name == name
                && partner_id.is_none_or(|id| id == added.id)
                && channel.map_or(added.id, u32::from) == u32::from(added.channel);
            return if is_retry { Ok(view(added)) } else { Err(Problem::rejected(Rejection::KeyReused).into()) };
        }
        // The next ID follows the highest ordinary partner's. Skip those of agents (who have an `owner`), and the
        // consecutive reserved IDs of the shop and the venue's own box office.
        let reserved = [shop::partner(), house_box_office::partner()];
        let last = map.partners.values().rfind(|it| !reserved.contains(it) && map.sellers.owner(it.id).is_none());
        let mut last = last.map_or(0, |partner| partner.id);
        while map.sellers.owner(last.saturating_add(1)).is_some() {
            last += 1;
        }
        for partner in &reserved {
            if last == partner.id - 1 {
                last = partner.id;
            }
        }
        let id = partner_id.or(last.checked_add(1)).ok_or_else(|| {
            let reason = "cannot assign the next partner ID: the highest ID is in use. Specify an unused ID";
            Problem::new(Reason::Conflict, reason).permanent()
        })?;
        let channel = channel.or(u16::try_from(id).ok());
        let channel =
            channel.ok_or_else(|| Problem::bad_request("channel: is required when the partner ID is above 65535"))?;
        let partner = Partner { id, name, channel };
        if let Some(other) = map.partners.get(&id)
            && *other != partner
        {
            let reason = format!("partner {id} already exists with the name {:?}", other.name);
            return Err(Problem::new(Reason::AlreadyExists, reason).with("partner_id", id).into());
        }
        self.node.change_map(Change::PutPartner(partner.to_proto())).await?;
        Ok(view(&partner))
    }

    async fn list_keys(&self, call: &Call, _: ListKeys) -> Answer<KeyList> {
        let map = self.node.map();
        let history = self.key_history().await?;
        let keys = map.keys.values().filter(|key| call.caller.can_access(organiser_of(key)));
        Ok(KeyList { keys: keys.map(|key| key_view(key, &call.caller, &history)).collect() })
    }

    async fn key_history(&self) -> Result<KeyHistory, Problem> {
        let audit_log = self.node.parts.cluster.audit_log();
        blocking(move || KeyHistory::read(&audit_log)).await
    }

    /// Creates a key, which cannot have more permissions than the caller.
    ///
    /// A retry gets the same key. Secrets are not stored, so after a restart or at another node it gets a replacement.
    async fn create_key(&self, call: &Call, CreateKey { body }: CreateKey) -> Answer<Reply> {
        let caller = &call.caller;
        let (request_key, request) = (call.key, body.into_key()?);
        let NewKeyParams { partner_id, role, organiser, from_ms, until_ms, holder, person, all_orders } = request;
        if !caller.role.may_appoint(role) || !caller.can_access(&organiser) {
            let own = caller.organiser.as_deref().unwrap_or("all organisers");
            let reason = format!(
                "your key (role {}, for {own}) cannot create this {role} key: a new key \
                 cannot have more permissions or cover other organisers. Ask an operator",
                caller.role
            );
            return Err(Problem::new(Reason::Forbidden, reason).into());
        }
        if partner_id.is_some_and(|id| !self.node.map().sellers.is_known_to(&organiser, id)) {
            let reason = "organiser: this partner is an organiser's agent. Bind its key to that organiser";
            return Err(Problem::bad_request(reason).into());
        }
        // The venue's built-in box office is no outside point of sale.
        let is_outside = role == Role::BoxOffice && partner_id != Some(house_box_office::partner().id);
        let all_orders = all_orders.or(is_outside.then_some(onsale_api::defaults::BOX_OFFICE_KEY_HANDLES_ALL_ORDERS));
        self.node.must_not_outlive(caller, until_ms)?;
        self.node.require_confirmation()?;
        let source = self.key_source(caller)?;
        // A partner's or operator's key without restrictions needs no `Access` record.
        let is_plain = from_ms == 0
            && until_ms == 0
            && organiser.is_empty()
            && holder.is_empty()
            && source.is_empty()
            && person.is_none();
        let access = (!is_plain || !matches!(role, Role::Partner | Role::Operator)).then(|| log::Access {
            role: role.to_stored().into(),
            organiser: organiser.clone(),
            from_ms,
            until_ms,
            holder,
            all_orders,
            source,
            ..Default::default()
        });
        // Derive the key from this process's random seed and the request, so that a retry yields the same key.
        let fresh = random().map_err(internal)?;
        let seed = hmac::Key::new(hmac::HMAC_SHA512, self.key_seed.get_or_init(|| fresh));
        let request_id = format!("{} {}", request_key.0, caller.key_id);
        let bytes = hmac::sign(&seed, request_id.as_bytes());
        let new_key = key::make(std::array::from_fn(|index| bytes.as_ref()[index]));
        let earlier = self.key_added_with(caller, request_key).await?;
        // Build the map entry, and the secret to return: a person's password, or else the API key.
        let (put, secret) = match (person, access) {
            (Some(person), Some(access)) => {
                let key_id = match &earlier {
                    Some(key_id) if username::without_suffix(key_id) == person.name => key_id.clone(),
                    _ => usernames::new_id(&self.node.map(), &person.name, &organiser)?,
                };
                // Without a chosen password, use the secret part of the derived key.
                let generated = new_key.text.rsplit('_').next().unwrap_or_default();
                let password = person.password.unwrap_or_else(|| generated.to_owned());
                let salt = std::array::from_fn(|index| new_key.salt[index]);
                let hash = self.passwords.hash(password.clone(), salt).await.map_err(throttled)?.map_err(internal)?;
                let access = log::Access { password_hash: hash, ..access };
                let put =
                    PutKey { key_id, partner_id: partner_id.unwrap_or(0), access: Some(access), ..PutKey::default() };
                (put, password)
            }
            (_, access) => {
                let put = PutKey {
                    key_id: new_key.key_id,
                    partner_id: partner_id.unwrap_or(0),
                    salt: new_key.salt.into(),
                    hash: new_key.hash.into(),
                    operator: role == Role::Operator && access.is_none(),
                    access,
                };
                (put, new_key.text)
            }
        };
        if partner_id == Some(u32::from(onsale_delivery::links::ID)) {
            self.node.add_shop_partner().await.map_err(map_change_failed)?;
        }
        let key_id = put.key_id.clone();
        let mut map = self.node.map();
        // Store the key, unless an earlier attempt stored exactly this one. If that attempt had the same settings but
        // another secret, its key is replaced.
        if map.keys.get(&key_id).is_none_or(|it| it.to_proto() != put) {
            if let Some(earlier) = earlier {
                let first = map
                    .keys
                    .get(&earlier)
                    .filter(|first| without_secret(first.to_proto()) == without_secret(put.clone()));
                let first = first.ok_or_else(|| Problem::rejected(Rejection::KeyReused))?;
                self.revoke(caller, &earlier, Some(first)).await?;
            }
            let put = self.node.parts.cluster.change_map(Change::PutKey(put));
            let choices = Vec::from_iter((all_orders == Some(true)).then_some("a key for all partners' orders"));
            let put = self.node.choose_unsafely(&organiser, &choices, Box::pin(put));
            map = author::with_organiser(&organiser, put).await.map_err(map_change_failed)?;
        }
        let history = self.key_history().await?;
        let view = map.keys.get(&key_id).map(|key| key_view(key, caller, &history));
        let created = NewKey {
            view: view.ok_or_else(|| Problem::new(Reason::UnknownKey, "the new key has already been revoked"))?,
            key: secret,
            warnings: self.key_warnings(caller, &organiser, until_ms),
        };
        Ok(call.json(&created)?.with_status(201))
    }

    /// Returns the ID of the key or user that an earlier attempt at this request added.
    pub(crate) async fn key_added_with(&self, caller: &Caller, request_key: IdempotencyKey) -> Answer<Option<String>> {
        // Once this empty entry is applied here, so is any earlier attempt.
        author::scope(None, self.node.record_call()).await.map_err(map_change_failed)?;
        let (audit_log, actor) = (self.node.parts.cluster.audit_log(), caller.key_id.clone());
        let find = move || {
            let own = added_with(&audit_log, "put_key", request_key).filter(|(it, _)| *it == actor);
            let (_, subject) = own.last()?;
            subject.strip_prefix("key ").map(String::from)
        };
        Ok(blocking(find).await?)
    }

    /// Revokes a key. `with_created` adds the keys that it created, even if it is already revoked itself.
    async fn remove_key(&self, call: &Call, RevokeApiKey { key_id: KeyId(key_id), query }: RevokeApiKey) -> Answer<()> {
        let caller = &call.caller;
        let with_created = query.with_created;
        if key::parse(key_id.trim()).is_some() && !self.node.has_key(&key_id) {
            // A secret must not reach the log.
            let reason = "this is a complete API key. Specify only its ID, the eight characters after `onsale_`";
            return Err(Problem::new(Reason::UnknownKey, reason).into());
        }
        let map = self.node.map();
        let key = usernames::find_for(&map, &key_id, caller);
        if let Some(key) = key.filter(|key| with_created.is_none() && self.may_remove(caller, key)) {
            self.refuse_if_created_keys_remain(caller, key).await?;
        }
        let with_created = with_created.unwrap_or(false);
        // A removed owner would no longer be notified of changes.
        if with_created || key.is_some_and(|key| key.hash.is_empty()) {
            self.node.require_confirmation()?;
        }
        let result = self.revoke(caller, &key_id, key).await;
        let is_unknown = matches!(&result, Err(Refusal::Problem(problem)) if problem.is(Reason::UnknownKey));
        // An unknown key may have been revoked earlier, so its descendants are still looked for.
        if !with_created || result.is_err() && !is_unknown {
            return result;
        }
        // A revoked user's ID may or may not have had the organiser's suffix, so try both.
        let mut creators = match key {
            Some(key) => vec![key.key_id.clone()],
            None => vec![username::with_suffix(&key_id, caller.tenant()), key_id],
        };
        // An ID that is still in use belongs to somebody whom the caller cannot revoke.
        creators.retain(|id| key.is_some() || !map.keys.contains_key(id));
        let mut outcome = result;
        // Repeat until no descendant is left, because each can create more keys until it is revoked.
        loop {
            let (history, map) = (self.key_history().await?, self.node.map());
            let created: Vec<&ApiKey> = (creators.iter().flat_map(|id| history.descendants(id)))
                .filter_map(|id| map.keys.get(id))
                .filter(|key| caller.can_access(organiser_of(key)) && self.may_remove(caller, key))
                .collect();
            if created.is_empty() {
                return outcome;
            }
            for key in created {
                // It may just have ended with the member who created it.
                if self.node.map().keys.contains_key(&key.key_id) {
                    self.revoke(caller, &key.key_id, Some(key)).await?;
                }
            }
            outcome = Ok(());
        }
    }

    /// Makes the caller decide about the keys that would outlive their creator: they may be a thief's, or a successor.
    async fn refuse_if_created_keys_remain(&self, caller: &Caller, key: &ApiKey) -> Result<(), Problem> {
        const NAMED_MAX: usize = 20;
        let (history, map) = (self.key_history().await?, self.node.map());
        let ends_with_it = |created: &ApiKey| created.access.as_ref().is_some_and(|it| it.source == key.key_id);
        let remaining: Vec<&str> = (history.descendants(&key.key_id).into_iter())
            .filter_map(|id| map.keys.get(id))
            .filter(|it| !ends_with_it(it) && caller.can_access(organiser_of(it)) && self.may_remove(caller, it))
            .map(|it| username::strip_own_suffix(&it.key_id, caller.organiser.as_deref()))
            .collect();
        if remaining.is_empty() {
            return Ok(());
        }
        let more = if remaining.len() > NAMED_MAX { " and more" } else { "" };
        Err(Problem::bad_request(format!(
            "with_created: is required, because this key has created {}{more}. If it has leaked, revoke those too \
             (true, or --with-created). Otherwise keep them (false, or --keep-created). Nothing was revoked",
            remaining[..remaining.len().min(NAMED_MAX)].join(", ")
        )))
    }

    /// Revokes one key. `key` is the entry to which `name` resolves on this node, if any.
    async fn revoke(&self, caller: &Caller, name: &str, key: Option<&ApiKey>) -> Answer<()> {
        if caller.organiser.is_some() {
            // A key that has not reached this node yet may belong to any organiser.
            let unknown = || map_change_failed(MapFailure::Rejected(MapRejection::UnknownKey));
            let key = key.ok_or_else(unknown)?;
            let role = roles_of(key);
            if !caller.role.may_manage(role) {
                let reason = format!("only an operator can revoke a key with the role {role}");
                return Err(Problem::new(Reason::Forbidden, reason).into());
            }
            if !self.may_remove(caller, key) {
                return Err(crate::members::exceeds_own_access().into());
            }
        }
        let key_id = key.map_or(name, |key| &key.key_id).to_owned();
        let change = Change::RevokeKey(RevokeKey { key_id });
        let revoke = self.node.parts.cluster.change_map(change);
        author::with_organiser(key.map_or("", organiser_of), revoke).await.map_err(map_change_failed)?;
        Box::pin(self.end_indirect_access()).await
    }

    /// Warns if a new API key has already expired, or if its organiser's name resembles another's.
    pub(crate) fn key_warnings(&self, caller: &Caller, organiser: &str, until_ms: u64) -> Vec<String> {
        let mut warnings = Vec::new();
        // 0 means never.
        if (1..=self.node.now_ms()).contains(&until_ms) {
            warnings.push("`until` has passed, so the key cannot be used".into());
        }
        // Organisers' names must match exactly, because they separate tenants. A near match is probably a mistake.
        let map = self.node.map();
        let others = map.sales.values().map(|sale| &sale.organiser);
        let others = others.filter(|other| !organiser.is_empty() && *other != organiser && caller.can_access(other));
        let mut others = std::collections::BTreeSet::from_iter(others).into_iter();
        if let Some(other) = others.find(|other| onsale_units::text::same(other, organiser)) {
            warnings.push(format!(
                "the key does not cover the events of {other:?}, because that name is spelled or encoded differently. \
                 To cover them, create a key with a copy of that name"
            ));
        }
        warnings
    }
}

/// Returns the actor and subject of each change made with an idempotency key. A change and its record share a log entry.
fn added_with<'a>(
    audit_log: &'a RootAuditLog,
    change: &'a str,
    key: IdempotencyKey,
) -> impl Iterator<Item = (String, &'a str)> {
    let records = audit_log.iter().filter(move |record| record.change == change && record.rejection == 0);
    records.filter_map(move |record| {
        let principal = log::Byline::decode(record.principal.clone()).ok()?;
        (principal.call[..] == key.0.to_be_bytes()).then_some((principal.actor, record.subject.as_str()))
    })
}

fn partner_added_with(audit_log: &RootAuditLog, key: IdempotencyKey) -> Option<u32> {
    let (_, subject) = added_with(audit_log, "put_partner", key).next()?;
    subject.strip_prefix("partner ")?.parse().ok()
}

/// Removes what differs between two attempts at one request.
fn without_secret(mut put: PutKey) -> PutKey {
    // An API key's ID, salt and hash are all generated with its secret. A user keeps the ID, and only the password hash
    // differs.
    if !put.hash.is_empty() {
        (put.key_id, put.salt, put.hash) = Default::default();
    } else if let Some(access) = &mut put.access {
        access.password_hash.clear();
    }
    put
}

fn key_view(key: &ApiKey, caller: &Caller, history: &KeyHistory) -> KeyView {
    let shown = |key_id: &str| username::strip_own_suffix(key_id, caller.organiser.as_deref()).to_owned();
    let (creator, created_ms) = history.creation(&key.key_id).unzip();
    let access = key.access.clone().unwrap_or_default();
    let role = roles_of(key);
    let at = |ms: u64| (ms != 0).then(|| time_text(ms));
    KeyView {
        key_id: shown(&key.key_id),
        partner_id: key.partner,
        operator: role.has(Role::Operator),
        role: role.name().into(),
        more_roles: role.iter().skip(1).map(|role| role.name().into()).collect(),
        from: at(access.from_ms),
        until: at(access.until_ms),
        logs_in: !access.password_hash.is_empty(),
        organiser: access.organiser,
        holder: access.holder,
        all_orders: access.all_orders,
        created_by: creator.map(|creator| shown(&creator.key_id)),
        created_at: created_ms.map(time_text),
        creator_revoked: creator.is_some_and(|creator| creator.is_revoked),
    }
}

fn view(partner: &Partner) -> PartnerView {
    PartnerView { partner_id: partner.id, name: partner.name.clone(), channel: partner.channel }
}
