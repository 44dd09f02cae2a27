//! Partners and keys: entries of the cluster map.

use cluster::level::Level;
use cluster::map::{ApiKey, MapRejection, Partner};
use cluster::node::MapFailure;
use cluster::types::ROOT_GROUP;
use onsale_api::operation::{Answer, KeyToMake, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{KeyList, KeyView, NewKey, PartnerList, PartnerView};
use onsale_api::text::moment_text;
use onsale_auth::key;
use onsale_auth::role::Role;
use onsale_auth::secret::random;
use proto::log::v1 as log;
use proto::log::v1::map_change::Change;
use proto::log::v1::{PutKey, RevokeKey};

use crate::Admin;
use crate::login::not_looked;
use crate::refusals::map_failed;

/// Older versions know partners and operators only.
const LEVEL: Level = 2;

impl Admin {
    pub fn list_partners(&self) -> PartnerList {
        let map = self.parts.cluster.map();
        PartnerList {
            partners: map.partners.values().map(view).collect(),
        }
    }

    /// The root group's leader numbers new partners, so that two nodes do not give one number.
    pub async fn put_partner(
        &self,
        partner_id: Option<u32>,
        name: String,
        channel: Option<u16>,
    ) -> Answer<PartnerView> {
        let cluster = &self.parts.cluster;
        if cluster.leader(ROOT_GROUP) != Some(cluster.node_id()) {
            return Err(self.at_leader(ROOT_GROUP));
        }
        let _turn = self.numbering.lock().await;
        let map = cluster.map();
        let last = map.partners.keys().next_back().copied().unwrap_or(0);
        let id = match partner_id {
            Some(id) => id,
            None => last.checked_add(1).ok_or_else(|| {
                Problem::new(
                    Reason::Conflict,
                    "cannot assign the next partner ID: the highest ID is in use. Specify an \
                     unused ID",
                )
            })?,
        };
        let channel = match channel {
            Some(channel) => channel,
            None => u16::try_from(id).map_err(|_| {
                Problem::bad_request("channel: is required when the partner ID is above 65535")
            })?,
        };
        let partner = Partner { id, name, channel };
        if let Some(known) = map.partners.get(&id)
            && *known != partner
        {
            return Err(Problem::new(
                Reason::AlreadyExists,
                format!("partner {id} already exists with the name {:?}", known.name),
            )
            .with("partner_id", id)
            .into());
        }
        cluster
            .change_map(Change::PutPartner(partner.put()))
            .await
            .map_err(map_failed)?;
        Ok(view(&partner))
    }

    /// Those that a caller may know of.
    pub fn list_keys(&self, by: &Operator) -> KeyList {
        let map = self.parts.cluster.map();
        let keys = map.keys.values().map(key_view);
        KeyList {
            keys: keys
                .filter(|key| by.organiser.is_none() || by.knows(&key.organiser))
                .collect(),
        }
    }

    /// Makes a key for no more than whoever asks may do.
    pub async fn make_key(&self, by: &Operator, asked: KeyToMake) -> Answer<NewKey> {
        let KeyToMake {
            partner_id,
            role,
            organiser,
            from_ms,
            until_ms,
            holder,
            person,
        } = asked;
        if !by.role.may_appoint(role) || !by.knows(&organiser) {
            let own = by.organiser.as_deref().unwrap_or("all organisers");
            let why = format!(
                "your key (role {}, for {own}) cannot create this {role} key: a new key \
                 cannot have more permissions or cover other organisers. Ask an operator",
                by.role
            );
            return Err(Problem::new(Reason::Forbidden, why).into());
        }
        self.must_not_outlive(by, until_ms)?;
        let plain = from_ms == 0
            && until_ms == 0
            && organiser.is_empty()
            && holder.is_empty()
            && person.is_none();
        let access =
            (!plain || !matches!(role, Role::Partner | Role::Operator)).then(|| log::Access {
                role: role.write().into(),
                organiser,
                from_ms,
                until_ms,
                holder,
                password_hash: String::new(),
            });
        let failed = |error: anyhow::Error| Problem::new(Reason::Internal, error.to_string());
        let made = key::make(random().map_err(failed)?);
        let (put, text) = match (person, access) {
            (Some(person), Some(access)) => {
                self.must_have_reached(LEVEL)?;
                if self.parts.cluster.map().keys.contains_key(&person.name) {
                    let why = format!(
                        "the user {:?} already exists. Choose another name, or remove the \
                         user with `onsale ctl keys revoke`",
                        person.name
                    );
                    return Err(Problem::new(Reason::AlreadyExists, why).into());
                }
                let password = match person.password {
                    Some(password) => password,
                    None => made.text.rsplit('_').next().unwrap_or_default().to_owned(),
                };
                let salt = random().map_err(failed)?;
                let hash = self.passwords.hash(password.clone(), salt).await;
                let hash = hash.map_err(not_looked)?.map_err(failed)?;
                let access = log::Access {
                    password_hash: hash,
                    ..access
                };
                let put = PutKey {
                    key_id: person.name,
                    partner_id: partner_id.unwrap_or(0),
                    access: Some(access),
                    ..PutKey::default()
                };
                (put, password)
            }
            (_, access) => {
                if access.is_some() {
                    self.must_have_reached(LEVEL)?;
                }
                let put = PutKey {
                    key_id: made.key_id,
                    partner_id: partner_id.unwrap_or(0),
                    salt: made.salt.into(),
                    hash: made.hash.into(),
                    operator: role == Role::Operator && access.is_none(),
                    access,
                };
                (put, made.text)
            }
        };
        let key_id = put.key_id.clone();
        let map = self
            .parts
            .cluster
            .change_map(Change::PutKey(put))
            .await
            .map_err(map_failed)?;
        let view = map.keys.get(&key_id).map(key_view);
        Ok(NewKey {
            view: view.ok_or_else(|| {
                Problem::new(Reason::UnknownKey, "the new key has already been revoked")
            })?,
            key: text,
        })
    }

    /// Refuses a key that would last longer than the key that makes it.
    fn must_not_outlive(&self, by: &Operator, until_ms: u64) -> Result<(), Problem> {
        let map = self.parts.cluster.map();
        let own = map.keys.get(&by.key_id).and_then(|key| key.access.as_ref());
        let ends_ms = own.map_or(0, |access| access.until_ms);
        if ends_ms == 0 || (1..=ends_ms).contains(&until_ms) {
            return Ok(());
        }
        let why = format!(
            "until: must be no later than {}, when your own key expires",
            moment_text(ends_ms)
        );
        Err(Problem::new(Reason::Forbidden, why))
    }

    pub async fn remove_key(&self, by: &Operator, key_id: String) -> Answer<()> {
        if key::parse(key_id.trim()).is_some() && !self.has_key(&key_id) {
            // A secret must not reach the log.
            let why = "this is a complete API key. Specify only its ID, the eight characters after \
                 `onsale_`";
            return Err(Problem::new(Reason::UnknownKey, why).into());
        }
        if by.organiser.is_some() {
            // A key that this node has not heard of yet may be anybody's.
            let map = self.parts.cluster.map();
            let key = map
                .keys
                .get(&key_id)
                .filter(|key| by.knows(&key_view(key).organiser));
            let unknown = || map_failed(MapFailure::Rejected(MapRejection::UnknownKey));
            let role = role_of(key.ok_or_else(unknown)?);
            if !by.role.may_dismiss(role) {
                let why = format!("only an operator can revoke a key with the role {role}");
                return Err(Problem::new(Reason::Forbidden, why).into());
            }
        }
        let revoke = Change::RevokeKey(RevokeKey { key_id });
        let changed = self.parts.cluster.change_map(revoke).await;
        changed.map(|_| ()).map_err(map_failed)
    }
}

fn role_of(key: &ApiKey) -> Role {
    let plain = if key.operator {
        Role::Operator
    } else {
        Role::Partner
    };
    let named = key
        .access
        .as_ref()
        .and_then(|access| Role::of(access.role()));
    named.unwrap_or(plain)
}

fn key_view(key: &ApiKey) -> KeyView {
    let access = key.access.clone().unwrap_or_default();
    let role = role_of(key);
    let at = |ms: u64| (ms != 0).then(|| moment_text(ms));
    KeyView {
        key_id: key.key_id.clone(),
        partner_id: key.partner,
        operator: role == Role::Operator,
        role: role.name().into(),
        from: at(access.from_ms),
        until: at(access.until_ms),
        logs_in: !access.password_hash.is_empty(),
        organiser: access.organiser,
        holder: access.holder,
    }
}

fn view(partner: &Partner) -> PartnerView {
    PartnerView {
        partner_id: partner.id,
        name: partner.name.clone(),
        channel: partner.channel,
    }
}
