//! Authenticates a call by its API key, access token or client certificate, against the keys in the cluster map.
//! Authorisation is in `role`.
//!
//! There is no shared cache of verified keys. A connection may remember its own last one, as [`Verified`].
//!
//! An expiry of 0 means never. A key's *fingerprint* distinguishes it from a later key with the same ID.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use onsale_map::TokenId;
use subtle::ConstantTimeEq as _;
use tokio::sync::watch;

use crate::access_token::AccessClaims;
use crate::identity::{Caller, Identity, KeyRecord, Refused};
use crate::issuer::Issuers;
use crate::pass::PassKey;
use crate::role::Right;
use crate::{access_token, key};

/// The source of current API keys, which in a node is its copy of the cluster map.
pub trait Keys: Send + Sync + 'static {
    /// Returns whether the keys are up to date. A joining node first has none, and then outdated ones.
    fn are_known(&self) -> bool;
    fn find(&self, key_id: &str) -> Option<KeyRecord>;
    /// Returns a number that increases whenever keys or partners may have changed.
    fn version(&self) -> u64;
    /// Subscribes to version changes. Returns `None` until this node knows any key.
    fn versions(&self) -> Option<watch::Receiver<u64>>;

    /// Returns the Unix time against which expiry is checked.
    fn now_ms(&self) -> u64 {
        0
    }

    /// Returns whether a partner is an agent that an organiser has created.
    fn is_agent(&self, _partner: onsale_core::ids::PartnerId) -> bool {
        false
    }

    fn is_signed_out(&self, _session: TokenId) -> bool {
        false
    }

    fn signing_keys(&self) -> Vec<PassKey> {
        Vec::new()
    }
}

/// Checks keys. Cheap to clone.
#[derive(Clone)]
pub struct Authenticator {
    keys: Arc<dyn Keys>,
    issuers: Arc<Issuers>,
}

/// The last credential accepted on a connection. It stays valid until it expires or any key changes.
#[derive(Clone)]
pub struct Verified {
    authorization: Box<[u8]>,
    caller: Caller,
    /// The value of [`Keys::version`] just before the credential was checked.
    version: u64,
    during_ms: Range<u64>,
}

impl Verified {
    /// Compares in constant time, because a proxy sends several partners' calls over one connection.
    fn is_for(&self, authorization: &[u8]) -> bool {
        let pairs = self.authorization.iter().zip(authorization);
        let difference = pairs.fold(0_u8, |difference, (own, other)| difference | (own ^ other));
        let same_length = self.authorization.len().ct_eq(&authorization.len());
        (same_length & difference.ct_eq(&0)).into()
    }
}

/// The longest time between two checks of an open stream's credential.
const RECHECK_EVERY: Duration = Duration::from_secs(3600);

impl Authenticator {
    pub fn new(keys: Arc<dyn Keys>) -> Authenticator {
        Authenticator { keys, issuers: Arc::default() }
    }

    /// Also accepts tokens from these OIDC issuers.
    pub fn with_issuers(self, issuers: Arc<Issuers>) -> Authenticator {
        Authenticator { issuers, ..self }
    }

    pub fn issuers(&self) -> &Issuers {
        &self.issuers
    }

    /// Identifies a caller whose verified certificate names a key.
    pub fn identify_certified(&self, key_id: &str) -> Result<Identity, Refused> {
        self.check_validity(key_id, self.record(key_id)?)
    }

    /// Returns the partner whose key a verified certificate names.
    pub fn certified_partner(&self, key_id: &str) -> Result<Caller, Refused> {
        self.require_partner(|| self.identify_certified(key_id))
    }

    /// Authenticates a partner by its `authorization` header. Fails with `Refused::NotReady` until this node's map is
    /// up to date, because with a stale map it would reject new events and queue passes as invalid.
    pub fn partner(&self, authorization: Option<&str>) -> Result<Caller, Refused> {
        self.require_partner(|| self.identify(authorization))
    }

    /// Like [`Authenticator::partner`], but does not verify the credential in `last` again.
    pub fn partner_cached(&self, authorization: &[u8], last: &mut Option<Verified>) -> Result<Caller, Refused> {
        // The version is read first, so that a key that is revoked during the check is not remembered as current.
        let (version, now_ms) = (self.keys.version(), self.keys.now_ms());
        if let Some(last) = last
            && last.version == version
            && last.during_ms.contains(&now_ms)
            && last.is_for(authorization)
        {
            return Ok(last.caller.clone());
        }
        let text = str::from_utf8(authorization).ok().filter(|text| text.is_ascii());
        let caller = self.partner(text)?;
        let ends_ms = if caller.ends_ms == 0 { u64::MAX } else { caller.ends_ms };
        *last = Some(Verified {
            authorization: authorization.into(),
            caller: caller.clone(),
            version,
            during_ms: now_ms..ends_ms,
        });
        Ok(caller)
    }

    fn require_partner(&self, identify: impl FnOnce() -> Result<Identity, Refused>) -> Result<Caller, Refused> {
        if !self.keys.are_known() {
            return Err(Refused::NotReady);
        }
        let identity = identify()?;
        let partner = identity.partner.filter(|_| identity.role.may(Right::Sell));
        let partner = partner.ok_or(Refused::SellsNothing)?;
        // An agent's staff sell only in the console.
        if identity.role.may(Right::SellAtCounter) && self.keys.is_agent(partner.id) {
            return Err(Refused::SellsNothing);
        }
        Ok(Caller {
            partner: partner.id,
            channel: partner.channel,
            name: partner.name.into(),
            role: identity.role,
            organiser: identity.organiser,
            key_id: identity.key_id,
            fingerprint: identity.fingerprint,
            ends_ms: identity.ends_ms,
        })
    }

    /// Authenticates any caller by its `authorization` header.
    pub fn identify(&self, authorization: Option<&str>) -> Result<Identity, Refused> {
        let value = authorization.ok_or(Refused::Missing)?;
        let (scheme, text) = value.split_once(' ').ok_or(Refused::Invalid)?;
        let text = text.trim();
        if !scheme.eq_ignore_ascii_case("bearer") {
            return Err(Refused::Invalid);
        }
        if let Some(text) = key::parse(text) {
            let record = self.record(text.key_id)?;
            // A record with a password is a user's account, which must sign in instead of presenting a key.
            if record.password.is_some() || !key::matches(text, &record.salt, &record.hash) {
                return Err(Refused::Invalid);
            }
            return self.check_validity(text.key_id, record);
        }
        self.by_token(text)
    }

    /// The cluster's own tokens are valid while their key is unchanged. Others are verified against their issuer.
    fn by_token(&self, text: &str) -> Result<Identity, Refused> {
        let now_ms = self.keys.now_ms();
        let issuer = access_token::issuer_of(text).ok_or(Refused::Invalid)?;
        match issuer.as_str() {
            access_token::ISSUER => {
                let claims = self.read_token(text, now_ms)?;
                // A single sign-on session has no stored key. Its token carries the roles.
                if let Some(person) = self.issuers.session(&claims) {
                    let is_ready = self.keys.are_known();
                    return is_ready.then_some(person).ok_or(Refused::NotReady);
                }
                let record = self.record(&claims.key_id)?;
                if !claims.is_for(record.fingerprint()) {
                    return Err(Refused::Invalid);
                }
                let mut identity = self.check_validity(&claims.key_id, record)?;
                // Access ends when the token or its key expires, whichever comes first.
                identity.ends_ms = match identity.ends_ms {
                    0 => claims.ends_ms,
                    ends_ms => ends_ms.min(claims.ends_ms),
                };
                Ok(identity)
            }
            _ if !self.keys.are_known() => Err(Refused::NotReady),
            other => self.issuers.read(other, text, now_ms),
        }
    }

    /// Returns the keys that sign access tokens and password links, oldest first.
    pub fn signing_keys(&self) -> Vec<PassKey> {
        self.keys.signing_keys()
    }

    /// Verifies one of the cluster's own tokens, without looking up its key.
    pub fn read_token(&self, token: &str, now_ms: u64) -> Result<AccessClaims, Refused> {
        let claims = access_token::read(&self.keys.signing_keys(), token, now_ms)?;
        if self.keys.is_signed_out(claims.id()) { Err(Refused::Expired) } else { Ok(claims) }
    }

    fn record(&self, key_id: &str) -> Result<KeyRecord, Refused> {
        match self.keys.find(key_id) {
            Some(record) => Ok(record),
            None if self.keys.are_known() => Err(Refused::Invalid),
            None => Err(Refused::NotReady),
        }
    }

    fn check_validity(&self, key_id: &str, record: KeyRecord) -> Result<Identity, Refused> {
        let now_ms = self.keys.now_ms();
        if record.until_ms != 0 && record.until_ms <= now_ms {
            Err(Refused::Expired)
        } else if record.from_ms > now_ms {
            Err(Refused::NotYet)
        } else {
            Ok(Identity::from_key(key_id, record))
        }
    }

    /// Returns an access token for a key and its expiry, or `None` if the key or a signing key is missing.
    pub fn issue_token(&self, key_id: &str, ttl: Duration) -> Option<(String, u64)> {
        let record = self.keys.find(key_id)?;
        let now_ms = self.keys.now_ms();
        access_token::sign(&self.signing_keys(), key_id, record.fingerprint(), ttl, now_ms, None)
    }

    /// Returns a user's password hash, if one is set and the account is currently valid.
    pub fn password_hash(&self, name: &str) -> Option<Arc<str>> {
        let record = self.keys.find(name)?;
        let password = record.password.clone().filter(|hash| crate::password::is_set(hash))?;
        self.check_validity(name, record).ok().map(|_| password)
    }

    /// Returns the map's version. [`Authenticator::still_valid`] should be checked again when it changes.
    pub fn version(&self) -> u64 {
        self.keys.version()
    }

    /// Returns whether the credential of an open stream is still valid.
    pub fn still_valid(&self, caller: &Caller) -> bool {
        let has_ended = caller.ends_ms != 0 && caller.ends_ms <= self.keys.now_ms();
        !has_ended
            && self.keys.find(&caller.key_id).is_some_and(|record| {
                record.fingerprint() == &caller.fingerprint[..]
                    && record.organiser == caller.organiser
                    && record
                        .partner
                        .is_some_and(|partner| partner.id == caller.partner && partner.channel == caller.channel)
            })
    }

    /// Resolves when the caller's credential expires or is revoked.
    pub async fn until_invalid(&self, caller: &Caller) -> Refused {
        let check = || {
            let is_valid = self.still_valid(caller);
            let time_left = match caller.ends_ms {
                0 => RECHECK_EVERY,
                ends_ms => Duration::from_millis(ends_ms.saturating_sub(self.keys.now_ms())),
            };
            if time_left.is_zero() {
                return Err(Refused::Expired);
            }
            is_valid.then_some(time_left).ok_or(Refused::Invalid)
        };
        self.until_refused(check).await
    }

    /// Resolves when `check` fails, which is how all HTTP and gRPC streams end after a revocation. The check runs
    /// whenever keys change, and after the time that it last returned.
    pub async fn until_refused<E>(&self, check: impl Fn() -> Result<Duration, E>) -> E {
        let mut versions = self.keys.versions();
        loop {
            let time_left = match check() {
                Ok(time_left) => time_left,
                Err(refused) => return refused,
            };
            let changed = async {
                match &mut versions {
                    Some(versions) => versions.changed().await.is_ok(),
                    None => false,
                }
            };
            let is_running = tokio::select! {
                changed = changed => changed,
                () = tokio::time::sleep(time_left.min(RECHECK_EVERY)) => true,
            };
            if !is_running {
                // The keys can no longer change, because the node is shutting down.
                return std::future::pending().await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Mutex;

    use onsale_core::ids::{ChannelId, PartnerId};

    use super::*;
    use crate::identity::PartnerRecord;
    use crate::role::Role;

    const NOW_MS: u64 = 1_800_000_000_000;

    /// The keys by ID, and their version. Version 0 means that they are not known yet.
    struct Table(Mutex<BTreeMap<String, KeyRecord>>, watch::Sender<u64>);

    impl Table {
        fn new(records: impl IntoIterator<Item = (String, KeyRecord)>) -> Arc<Table> {
            let records = records.into_iter().collect();
            Arc::new(Table(Mutex::new(records), watch::Sender::new(1)))
        }

        fn change(&self, change: impl FnOnce(&mut BTreeMap<String, KeyRecord>)) {
            change(&mut self.0.lock().unwrap());
            self.1.send_modify(|version| *version += 1);
        }
    }

    impl Keys for Table {
        fn are_known(&self) -> bool {
            *self.1.borrow() > 0
        }
        fn find(&self, key_id: &str) -> Option<KeyRecord> {
            self.0.lock().unwrap().get(key_id).cloned()
        }
        fn version(&self) -> u64 {
            *self.1.borrow()
        }
        fn versions(&self) -> Option<watch::Receiver<u64>> {
            Some(self.1.subscribe())
        }
        fn now_ms(&self) -> u64 {
            NOW_MS
        }
        fn signing_keys(&self) -> Vec<PassKey> {
            vec![PassKey::new([5; 32], 0)]
        }
    }

    fn record(issued: &key::NewKey, operator: bool) -> KeyRecord {
        let partner = PartnerRecord { id: PartnerId(7), channel: ChannelId(3), name: "box office".into() };
        let record = KeyRecord::of_partner(partner, issued.salt.clone(), issued.hash.clone());
        if operator { KeyRecord { partner: None, role: Role::Operator.into(), ..record } } else { record }
    }

    #[test]
    fn joining_node_does_not_report_keys_as_invalid() {
        let partner = key::make([1; 36]);
        let table = Table::new([]);
        table.1.send_replace(0);
        let auth = Authenticator::new(table.clone());
        let bearer = format!("Bearer {}", partner.text);
        assert_eq!(auth.partner(Some(&bearer)), Err(Refused::NotReady));
        table.change(|keys| {
            keys.insert(partner.key_id.clone(), record(&partner, false));
        });
        assert!(auth.partner(Some(&bearer)).is_ok());
    }

    #[test]
    fn remembered_key_counts_until_it_expires_or_keys_change() {
        let issued = key::make([1; 36]);
        let expiring = KeyRecord { until_ms: NOW_MS + 5, ..record(&issued, false) };
        let table = Table::new([(issued.key_id.clone(), expiring)]);
        let auth = Authenticator::new(table.clone());
        let (bearer, mut last) = (format!("Bearer {}", issued.text), None);
        let mut accepts = |text: &str| auth.partner_cached(text.as_bytes(), &mut last).is_ok();
        assert!(accepts(&bearer));
        // Remove the key without raising the version, so that only the remembered result can accept it.
        table.0.lock().unwrap().clear();
        assert!(accepts(&bearer), "the key is not looked up again");
        let short = &bearer[..bearer.len() - 1];
        for wrong in ["", short, &format!("{short}2"), &format!("{bearer}0")] {
            assert!(!accepts(wrong), "{wrong}");
        }
        table.change(|_| ());
        assert!(!accepts(&bearer));
        assert_eq!(last.unwrap().during_ms, NOW_MS..NOW_MS + 5);
    }

    #[test]
    fn only_the_exact_key_is_accepted() {
        let (partner, operator) = (key::make([1; 36]), key::make([2; 36]));
        let table = Table::new([
            (partner.key_id.clone(), record(&partner, false)),
            (operator.key_id.clone(), record(&operator, true)),
        ]);
        let auth = Authenticator::new(table.clone());
        let bearer = |text: &str| format!("Bearer {text}");
        let caller = auth.partner(Some(&bearer(&partner.text))).expect("valid");
        assert_eq!(caller.partner, PartnerId(7));
        assert_eq!(caller.channel, ChannelId(3));
        assert_eq!(auth.partner(None), Err(Refused::Missing));
        for wrong in [
            partner.text.clone(),
            bearer("nonsense"),
            format!("Basic {}", partner.text),
            bearer(&partner.text.replace("01010101_01", "01010101_02")),
            bearer(&key::make([3; 36]).text),
        ] {
            assert_eq!(auth.partner(Some(&wrong)), Err(Refused::Invalid), "{wrong}");
        }
        let role = |text: &str| auth.identify(Some(&bearer(text))).map(|it| it.role);
        assert_eq!(role(&partner.text), Ok(Role::Partner.into()));
        assert_eq!(role(&operator.text), Ok(Role::Operator.into()));
        assert_eq!(auth.partner(Some(&bearer(&operator.text))), Err(Refused::SellsNothing));
        assert!(auth.still_valid(&caller));
        table.change(|keys| drop(keys.remove(&partner.key_id)));
        assert!(!auth.still_valid(&caller));
    }

    #[tokio::test]
    async fn stream_ends_when_its_key_is_revoked() {
        let (first, second) = (key::make([1; 36]), key::make([2; 36]));
        let table = Table::new([
            (first.key_id.clone(), record(&first, false)),
            (second.key_id.clone(), record(&second, false)),
        ]);
        let auth = Authenticator::new(table.clone());
        let bearer = format!("Bearer {}", first.text);
        let caller = auth.partner(Some(&bearer)).expect("valid");
        let mut ended = std::pin::pin!(auth.until_invalid(&caller));
        assert!(futures::poll!(&mut ended).is_pending());
        table.change(|keys| drop(keys.remove(&second.key_id)));
        assert!(futures::poll!(&mut ended).is_pending(), "a different key");
        table.change(|keys| drop(keys.remove(&first.key_id)));
        assert_eq!(ended.await, Refused::Invalid);
        assert_eq!(auth.until_invalid(&caller).await, Refused::Invalid, "at once");
    }

    #[test]
    fn key_is_accepted_only_within_its_validity_period() {
        let issued = key::make([1; 36]);
        let check = |from_ms, until_ms| {
            let record = KeyRecord { from_ms, until_ms, ..record(&issued, false) };
            let auth = Authenticator::new(Table::new([(issued.key_id.clone(), record)]));
            auth.partner(Some(&format!("Bearer {}", issued.text))).map(|_| ())
        };
        assert_eq!(check(0, 0), Ok(()));
        assert_eq!(check(NOW_MS, NOW_MS + 1), Ok(()));
        assert_eq!(check(0, NOW_MS), Err(Refused::Expired));
        assert_eq!(check(NOW_MS + 1, 0), Err(Refused::NotYet));
    }

    #[test]
    fn token_is_void_once_its_key_is_replaced() {
        let (first, second) = (key::make([1; 36]), key::make([2; 36]));
        let table = Table::new([(first.key_id.clone(), record(&first, true))]);
        let auth = Authenticator::new(table.clone());
        let (token, ends_ms) = auth.issue_token(&first.key_id, Duration::from_secs(600)).unwrap();
        let bearer = format!("Bearer {token}");
        let identity = auth.identify(Some(&bearer)).unwrap();
        assert_eq!(identity.role, Role::Operator);
        assert_eq!(identity.ends_ms, ends_ms);
        assert_eq!(ends_ms, NOW_MS + 600_000);
        table.change(|keys| drop(keys.insert(first.key_id.clone(), record(&second, true))));
        assert_eq!(auth.identify(Some(&bearer)), Err(Refused::Invalid));
    }

    #[test]
    fn certificate_is_void_once_its_key_is_revoked() {
        let issued = key::make([1; 36]);
        let table = Table::new([(issued.key_id.clone(), record(&issued, false))]);
        let auth = Authenticator::new(table.clone());
        assert!(auth.certified_partner(&issued.key_id).is_ok());
        table.change(BTreeMap::clear);
        assert_eq!(auth.certified_partner(&issued.key_id), Err(Refused::Invalid));
    }
}
