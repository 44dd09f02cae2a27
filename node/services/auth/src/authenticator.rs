//! Who a call comes from: its `authorization` against the keys of the cluster map, whether it brings the key itself, a
//! token that stands for it, or a certificate that names it. What the caller may do is the role's matter.
//!
//! There is no shared cache of verified keys. A connection may remember its own last one, as [`Verified`].

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use subtle::ConstantTimeEq as _;
use tokio::sync::watch;

use crate::identity::{Caller, Identity, KeyRecord, Refused};
use crate::issuer::Issuers;
use crate::pass::PassKey;
use crate::role::Right;
use crate::{access_token, key};

/// The keys there are at this moment: the node's copy of the cluster map.
pub trait Keys: Send + Sync + 'static {
    /// Returns whether these are the cluster's keys. A node that joins has none yet, and then those of the past.
    fn are_known(&self) -> bool;
    fn find(&self, key_id: &str) -> Option<KeyRecord>;
    /// Rises whenever keys or partners may have changed.
    fn version(&self) -> u64;
    /// Tells each new version; `None` before this node knows any key.
    fn versions(&self) -> Option<watch::Receiver<u64>>;

    /// Unix milliseconds. Keys that end need it.
    fn now_ms(&self) -> u64 {
        0
    }

    /// What tokens that stand for keys are signed with.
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

/// The last credential that was accepted on a connection. It counts until it expires or any key changes.
#[derive(Clone)]
pub struct Verified {
    authorization: Box<[u8]>,
    caller: Caller,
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

/// An end that no clock reaches is looked at again after this.
const LOOK_AGAIN: Duration = Duration::from_secs(3600);

impl Authenticator {
    pub fn new(keys: Arc<dyn Keys>) -> Authenticator {
        Authenticator {
            keys,
            issuers: Arc::default(),
        }
    }

    /// Also lets in the people whom these issuers vouch for.
    pub fn vouched_by(self, issuers: Arc<Issuers>) -> Authenticator {
        Authenticator { issuers, ..self }
    }

    pub fn issuers(&self) -> &Issuers {
        &self.issuers
    }

    /// Identifies a caller whose verified certificate names a key.
    pub fn certified(&self, key_id: &str) -> Result<Identity, Refused> {
        self.in_time(key_id, self.record(key_id)?)
    }

    /// Returns the partner whose key a verified certificate names.
    pub fn certified_partner(&self, key_id: &str) -> Result<Caller, Refused> {
        self.seller(|| self.certified(key_id))
    }

    /// The partner that the value of an `authorization` header stands for. Nobody comes in before the keys are
    /// known: events and passes are in the same map, and would be refused for good.
    pub fn partner(&self, authorization: Option<&str>) -> Result<Caller, Refused> {
        self.seller(|| self.identify(authorization))
    }

    /// Like [`Authenticator::partner`], but does not verify the credential in `last` again.
    pub fn repeat_partner(
        &self,
        authorization: &[u8],
        last: &mut Option<Verified>,
    ) -> Result<Caller, Refused> {
        // The version is read first, so that a key that is revoked during the check is not remembered as current.
        let (version, now_ms) = (self.keys.version(), self.keys.now_ms());
        if let Some(last) = last
            && last.version == version
            && last.during_ms.contains(&now_ms)
            && last.is_for(authorization)
        {
            return Ok(last.caller.clone());
        }
        let text = str::from_utf8(authorization)
            .ok()
            .filter(|text| text.is_ascii());
        let caller = self.partner(text)?;
        let ends_ms = if caller.ends_ms == 0 {
            u64::MAX
        } else {
            caller.ends_ms
        };
        *last = Some(Verified {
            authorization: authorization.into(),
            caller: caller.clone(),
            version,
            during_ms: now_ms..ends_ms,
        });
        Ok(caller)
    }

    fn seller(
        &self,
        identify: impl FnOnce() -> Result<Identity, Refused>,
    ) -> Result<Caller, Refused> {
        if !self.keys.are_known() {
            return Err(Refused::Unknown);
        }
        let Identity {
            key_id,
            role,
            organiser,
            partner,
            ends_ms,
            mark,
        } = identify()?;
        let partner = partner
            .filter(|_| role.may(Right::Sell))
            .ok_or(Refused::SellsNothing)?;
        Ok(Caller {
            partner: partner.id,
            channel: partner.channel,
            name: partner.name.into(),
            role,
            organiser,
            key_id,
            mark,
            ends_ms,
        })
    }

    /// Who the value of an `authorization` header stands for.
    pub fn identify(&self, authorization: Option<&str>) -> Result<Identity, Refused> {
        let value = authorization.ok_or(Refused::Missing)?;
        let (scheme, text) = value.split_once(' ').ok_or(Refused::Invalid)?;
        let text = text.trim();
        if !scheme.eq_ignore_ascii_case("bearer") {
            return Err(Refused::Invalid);
        }
        if let Some(text) = key::parse(text) {
            let record = self.record(text.key_id)?;
            if record.password.is_some() || !key::matches(text, &record.salt, &record.hash) {
                return Err(Refused::Invalid);
            }
            return self.in_time(text.key_id, record);
        }
        self.by_token(text)
    }

    /// A token of this cluster stands for a key as long as that is the same; others' for whom their issuer says.
    fn by_token(&self, text: &str) -> Result<Identity, Refused> {
        let now_ms = self.keys.now_ms();
        match access_token::issuer_of(text)
            .ok_or(Refused::Invalid)?
            .as_str()
        {
            access_token::ISSUER => {
                let stands = access_token::read(&self.keys.signing_keys(), text, now_ms)?;
                if let Some(person) = self.issuers.session(&stands) {
                    return self
                        .keys
                        .are_known()
                        .then_some(person)
                        .ok_or(Refused::Unknown);
                }
                let record = self.record(&stands.key_id)?;
                if !stands.is_for(record.mark()) {
                    return Err(Refused::Invalid);
                }
                let mut identity = self.in_time(&stands.key_id, record)?;
                identity.ends_ms = match identity.ends_ms {
                    0 => stands.ends_ms,
                    ends_ms => ends_ms.min(stands.ends_ms),
                };
                Ok(identity)
            }
            _ if !self.keys.are_known() => Err(Refused::Unknown),
            other => self.issuers.read(other, text, now_ms),
        }
    }

    fn record(&self, key_id: &str) -> Result<KeyRecord, Refused> {
        self.keys
            .find(key_id)
            .ok_or_else(|| match self.keys.are_known() {
                true => Refused::Invalid,
                false => Refused::Unknown,
            })
    }

    fn in_time(&self, key_id: &str, record: KeyRecord) -> Result<Identity, Refused> {
        let now_ms = self.keys.now_ms();
        if record.until_ms != 0 && record.until_ms <= now_ms {
            Err(Refused::Ended)
        } else if record.from_ms > now_ms {
            Err(Refused::NotYet)
        } else {
            Ok(Identity::of(key_id, record))
        }
    }

    /// A token that stands for a key for so long; `None` while nothing can be signed.
    pub fn stand_in(&self, key_id: &str, life: Duration) -> Option<(String, u64)> {
        let record = self.keys.find(key_id)?;
        let now_ms = self.keys.now_ms();
        access_token::sign(
            &self.keys.signing_keys(),
            key_id,
            record.mark(),
            life,
            now_ms,
        )
    }

    /// The hash of a person's password, and until when it opens anything.
    pub fn password(&self, name: &str) -> Option<Arc<str>> {
        let record = self.keys.find(name)?;
        let password = record
            .password
            .clone()
            .filter(|hash| crate::password::is_set(hash))?;
        self.in_time(name, record).ok().map(|_| password)
    }

    /// The map version that [`Authenticator::still_valid`] should be asked again after.
    pub fn version(&self) -> u64 {
        self.keys.version()
    }

    /// Whether a caller that came in earlier, and stays on its stream, may still call.
    pub fn still_valid(&self, caller: &Caller) -> bool {
        let has_ended = caller.ends_ms != 0 && caller.ends_ms <= self.keys.now_ms();
        !has_ended
            && self.keys.find(&caller.key_id).is_some_and(|record| {
                record.mark() == &caller.mark[..]
                    && record.organiser == caller.organiser
                    && record.partner.is_some_and(|partner| {
                        partner.id == caller.partner && partner.channel == caller.channel
                    })
            })
    }

    /// Resolves when a caller that came in earlier may call no more.
    pub async fn shut(&self, caller: &Caller) -> Refused {
        let check = || {
            let is_valid = self.still_valid(caller);
            let left = match caller.ends_ms {
                0 => LOOK_AGAIN,
                ends_ms => Duration::from_millis(ends_ms.saturating_sub(self.keys.now_ms())),
            };
            if left.is_zero() {
                return Err(Refused::Ended);
            }
            is_valid.then_some(left).ok_or(Refused::Invalid)
        };
        self.until_refused(check).await
    }

    /// Resolves when `check` fails, which is how all HTTP and gRPC streams end after a revocation. The check runs
    /// whenever keys change, and after the time that it last returned.
    pub async fn until_refused<E>(&self, check: impl Fn() -> Result<Duration, E>) -> E {
        let mut versions = self.keys.versions();
        loop {
            let left = match check() {
                Ok(left) => left,
                Err(refused) => return refused,
            };
            let changed = async {
                match &mut versions {
                    Some(versions) => versions.changed().await.is_ok(),
                    None => false,
                }
            };
            let goes_on = tokio::select! {
                changed = changed => changed,
                () = tokio::time::sleep(left.min(LOOK_AGAIN)) => true,
            };
            if !goes_on {
                // Nobody changes keys any more: the node goes down.
                return std::future::pending().await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Mutex;

    use crate::role::Role;

    use crate::identity::PartnerRecord;

    use domain::ids::{ChannelId, PartnerId};

    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;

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

    fn record(made: &key::NewKey, operator: bool) -> KeyRecord {
        let partner = PartnerRecord {
            id: PartnerId(7),
            channel: ChannelId(3),
            name: "box office".into(),
        };
        let record = KeyRecord::of_partner(partner, made.salt.clone(), made.hash.clone());
        match operator {
            false => record,
            true => KeyRecord {
                partner: None,
                role: Role::Operator.into(),
                ..record
            },
        }
    }

    #[test]
    fn a_node_that_joins_tells_nobody_that_a_key_is_not_valid() {
        let partner = key::make([1; 36]);
        let table = Table::new([]);
        table.1.send_replace(0);
        let door = Authenticator::new(table.clone());
        let bearer = format!("Bearer {}", partner.text);
        assert_eq!(door.partner(Some(&bearer)), Err(Refused::Unknown));
        table.change(|keys| {
            keys.insert(partner.key_id.clone(), record(&partner, false));
        });
        assert!(door.partner(Some(&bearer)).is_ok());
    }

    #[test]
    fn remembered_key_counts_until_it_expires_or_keys_change() {
        let made = key::make([1; 36]);
        let expiring = KeyRecord {
            until_ms: NOW_MS + 5,
            ..record(&made, false)
        };
        let table = Table::new([(made.key_id.clone(), expiring)]);
        let door = Authenticator::new(table.clone());
        let (bearer, mut last) = (format!("Bearer {}", made.text), None);
        let mut accepts = |text: &str| door.repeat_partner(text.as_bytes(), &mut last).is_ok();
        assert!(accepts(&bearer));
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
    fn only_the_right_key_opens() {
        let (partner, operator) = (key::make([1; 36]), key::make([2; 36]));
        let table = Table::new([
            (partner.key_id.clone(), record(&partner, false)),
            (operator.key_id.clone(), record(&operator, true)),
        ]);
        let door = Authenticator::new(table.clone());
        let bearer = |text: &str| format!("Bearer {text}");
        let caller = door.partner(Some(&bearer(&partner.text))).expect("valid");
        assert_eq!(
            (caller.partner, caller.channel),
            (PartnerId(7), ChannelId(3))
        );
        assert_eq!(door.partner(None), Err(Refused::Missing));
        for wrong in [
            partner.text.clone(),
            bearer("nonsense"),
            format!("Basic {}", partner.text),
            bearer(&partner.text.replace("01010101_01", "01010101_02")),
            bearer(&key::make([3; 36]).text),
        ] {
            assert_eq!(door.partner(Some(&wrong)), Err(Refused::Invalid), "{wrong}");
        }
        let role = |text: &str| {
            door.identify(Some(&bearer(text)))
                .map(|identity| identity.role)
        };
        assert_eq!(role(&partner.text), Ok(Role::Partner.into()));
        assert_eq!(role(&operator.text), Ok(Role::Operator.into()));
        assert_eq!(
            door.partner(Some(&bearer(&operator.text))),
            Err(Refused::SellsNothing)
        );
        assert!(door.still_valid(&caller));
        table.change(|keys| drop(keys.remove(&partner.key_id)));
        assert!(!door.still_valid(&caller));
    }

    #[tokio::test]
    async fn the_door_shuts_behind_a_caller_whose_key_is_taken_away() {
        let (first, second) = (key::make([1; 36]), key::make([2; 36]));
        let table = Table::new([
            (first.key_id.clone(), record(&first, false)),
            (second.key_id.clone(), record(&second, false)),
        ]);
        let door = Authenticator::new(table.clone());
        let bearer = format!("Bearer {}", first.text);
        let caller = door.partner(Some(&bearer)).expect("valid");
        let shut = door.shut(&caller);
        tokio::pin!(shut);
        assert!(futures::poll!(&mut shut).is_pending());
        table.change(|keys| drop(keys.remove(&second.key_id)));
        assert!(futures::poll!(&mut shut).is_pending(), "another's key");
        table.change(|keys| drop(keys.remove(&first.key_id)));
        assert_eq!(shut.await, Refused::Invalid);
        assert_eq!(door.shut(&caller).await, Refused::Invalid, "at once");
    }

    #[test]
    fn a_key_opens_from_its_begin_to_its_end() {
        let made = key::make([1; 36]);
        let opens = |from_ms, until_ms| {
            let record = KeyRecord {
                from_ms,
                until_ms,
                ..record(&made, false)
            };
            let door = Authenticator::new(Table::new([(made.key_id.clone(), record)]));
            door.partner(Some(&format!("Bearer {}", made.text)))
                .map(|_| ())
        };
        assert_eq!(opens(0, 0), Ok(()));
        assert_eq!(opens(NOW_MS, NOW_MS + 1), Ok(()));
        assert_eq!(opens(0, NOW_MS), Err(Refused::Ended));
        assert_eq!(opens(NOW_MS + 1, 0), Err(Refused::NotYet));
    }

    #[test]
    fn a_token_stands_for_its_key_until_that_is_another() {
        let (first, second) = (key::make([1; 36]), key::make([2; 36]));
        let table = Table::new([(first.key_id.clone(), record(&first, true))]);
        let door = Authenticator::new(table.clone());
        let (token, ends_ms) = door
            .stand_in(&first.key_id, Duration::from_secs(600))
            .unwrap();
        let bearer = format!("Bearer {token}");
        let identity = door.identify(Some(&bearer)).unwrap();
        assert_eq!(
            (identity.role, identity.ends_ms),
            (Role::Operator.into(), ends_ms)
        );
        assert_eq!(ends_ms, NOW_MS + 600_000);
        table.change(|keys| drop(keys.insert(first.key_id.clone(), record(&second, true))));
        assert_eq!(door.identify(Some(&bearer)), Err(Refused::Invalid));
    }

    #[test]
    fn a_certificate_opens_as_long_as_its_key_does() {
        let made = key::make([1; 36]);
        let table = Table::new([(made.key_id.clone(), record(&made, false))]);
        let door = Authenticator::new(table.clone());
        assert!(door.certified_partner(&made.key_id).is_ok());
        table.change(BTreeMap::clear);
        assert_eq!(door.certified_partner(&made.key_id), Err(Refused::Invalid));
    }
}
