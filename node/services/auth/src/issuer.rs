//! People whom somebody else vouches for: tokens of an OpenID Connect issuer, with a claim that names their role here.
//! Its keys are fetched beside the calls, never for one of them; without the issuer they are good for an hour.

mod claims;
mod config;
pub mod flow;
mod provider;
mod session;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::{Algorithm, DecodingKey};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::Value;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

pub use self::claims::Claims;
pub use self::config::IssuerConfig;
use crate::identity::{Identity, Refused};

const LOG_TARGET: &str = "onsale::access::issuer";

/// Keys are asked for this often, and at most this often when a token names one that is not known.
const FETCH_EVERY: Duration = Duration::from_secs(300);
const FETCH_APART: Duration = Duration::from_secs(30);
/// Without their issuer.
const KEYS_LIVE: Duration = Duration::from_secs(3_600);

const TOKEN_LEN_MAX: usize = 16 << 10;
/// Keys of one issuer that are looked at.
const KEYS_MAX: usize = 64;

/// All whose word is taken.
#[derive(Default)]
pub struct Issuers(BTreeMap<String, Issuer>);

impl fmt::Debug for Issuers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

struct Issuer {
    config: IssuerConfig,
    keys: ArcSwap<Known>,
    unknown_key: Notify,
}

#[derive(Default)]
struct Known {
    keys: Vec<(String, DecodingKey)>,
    /// `None`: never.
    fetched: Option<Instant>,
}

#[derive(Deserialize)]
struct KeySet {
    keys: Vec<Value>,
}

#[derive(Deserialize)]
struct WebKey {
    #[serde(default)]
    kid: String,
    kty: String,
    #[serde(default)]
    crv: String,
    #[serde(rename = "use", default)]
    purpose: String,
    #[serde(default)]
    n: String,
    #[serde(default)]
    e: String,
    #[serde(default)]
    x: String,
    #[serde(default)]
    y: String,
}

#[derive(Deserialize)]
struct Header {
    alg: String,
    #[serde(default)]
    kid: String,
    crit: Option<IgnoredAny>,
}

impl Issuers {
    pub fn new(configs: &[IssuerConfig]) -> Arc<Issuers> {
        let issuers = configs.iter().map(|config| {
            let issuer = Issuer {
                config: config.clone(),
                keys: ArcSwap::default(),
                unknown_key: Notify::new(),
            };
            (config.issuer.clone(), issuer)
        });
        Arc::new(Issuers(issuers.collect()))
    }

    /// Returns the issuers through which people sign in to the console.
    pub fn clients(&self) -> impl Iterator<Item = &IssuerConfig> {
        self.0
            .values()
            .map(|issuer| &issuer.config)
            .filter(|config| !config.client_id.is_empty())
    }

    /// Reads a bearer token of this issuer.
    pub(crate) fn read(&self, issuer: &str, token: &str, now_ms: u64) -> Result<Identity, Refused> {
        let issuer = self
            .0
            .get(issuer)
            .filter(|issuer| !issuer.config.keys.is_empty())
            .ok_or(Refused::OtherIssuer)?;
        issuer.read(token, now_ms)
    }

    /// Keeps the keys of all issuers fresh. `fetch` blocks, and gets the text at an address.
    pub fn follow(
        self: &Arc<Self>,
        fetch: impl Fn(&str) -> anyhow::Result<String> + Clone + Send + 'static,
    ) {
        for name in self.0.keys() {
            tokio::spawn(Arc::clone(self).follow_one(name.clone(), fetch.clone()));
        }
    }

    async fn follow_one(
        self: Arc<Self>,
        name: String,
        fetch: impl Fn(&str) -> anyhow::Result<String> + Clone + Send + 'static,
    ) {
        let Some(issuer) = self
            .0
            .get(&name)
            .filter(|issuer| !issuer.config.keys.is_empty())
        else {
            return;
        };
        loop {
            let (address, fetch) = (issuer.config.keys.clone(), fetch.clone());
            let fetched = tokio::task::spawn_blocking(move || fetch(&address)).await;
            let known = fetched
                .map_err(anyhow::Error::from)
                .flatten()
                .and_then(|text| read_keys(&text));
            match known {
                Ok(keys) => issuer.keys.store(Arc::new(Known {
                    keys,
                    fetched: Some(Instant::now()),
                })),
                Err(error) => {
                    tracing::warn!(target: LOG_TARGET, issuer = name, %error, "the keys of an issuer cannot be fetched")
                }
            }
            sleep(FETCH_APART).await;
            let _sooner = timeout(FETCH_EVERY - FETCH_APART, issuer.unknown_key.notified()).await;
        }
    }
}

fn read_keys(text: &str) -> anyhow::Result<Vec<(String, DecodingKey)>> {
    provider::install();
    let set: KeySet = serde_json::from_str(text)?;
    let keys = set.keys.into_iter().take(KEYS_MAX);
    // Kinds that nobody here knows stand beside those that are meant.
    Ok(keys
        .filter_map(|key| public(serde_json::from_value(key).ok()?))
        .collect())
}

fn public(key: WebKey) -> Option<(String, DecodingKey)> {
    // Some issuers pad these, although RFC 7518 does not allow it.
    let [n, e, x, y] = [&key.n, &key.e, &key.x, &key.y].map(|text| text.trim_end_matches('='));
    if key.purpose == "enc" {
        return None;
    }
    let public = match (key.kty.as_str(), key.crv.as_str()) {
        ("RSA", _) => DecodingKey::from_rsa_components(n, e),
        ("EC", "P-256" | "P-384") => DecodingKey::from_ec_components(x, y),
        ("OKP", "Ed25519") => DecodingKey::from_ed_components(x),
        _ => return None,
    };
    Some((key.kid, public.ok()?))
}

impl Issuer {
    fn read(&self, token: &str, now_ms: u64) -> Result<Identity, Refused> {
        let known = self.keys.load();
        let is_fresh = known
            .fetched
            .is_some_and(|fetched| fetched.elapsed() < KEYS_LIVE);
        let keys = if is_fresh { known.keys.as_slice() } else { &[] };
        let claims = verify(token, keys, || self.unknown_key.notify_one())?;
        claims.check(&self.config.issuer, &self.config.audience, now_ms)?;
        claims.identity(&self.config)
    }
}

/// Returns the claims if the signature is valid. The token's algorithm must suit the kind of key.
///
/// `jsonwebtoken::decode` does not fit: it refuses the algorithm name `Ed25519` and reads the system clock.
fn verify(
    token: &str,
    keys: &[(String, DecodingKey)],
    on_unknown_key: impl FnOnce(),
) -> Result<Claims, Refused> {
    let (signed, signature) = token
        .rsplit_once('.')
        .filter(|_| token.len() <= TOKEN_LEN_MAX)
        .ok_or(Refused::Invalid)?;
    let (header, body) = signed.split_once('.').ok_or(Refused::Invalid)?;
    let Header { alg, kid, crit } = decode(header)?;
    let algorithm = match alg.as_str() {
        "Ed25519" => Algorithm::EdDSA,
        name => name
            .parse()
            .ok()
            .filter(|_| !name.starts_with("HS"))
            .ok_or(Refused::OtherAlgorithm)?,
    };
    // A set of one key needs no names.
    let Some((_, key)) = keys.iter().find(|(id, _)| *id == kid || kid.is_empty()) else {
        on_unknown_key();
        return Err(Refused::Invalid);
    };
    if crit.is_some()
        || !jsonwebtoken::crypto::verify(signature, signed.as_bytes(), key, algorithm)
            .unwrap_or(false)
    {
        return Err(Refused::Invalid);
    }
    decode(body)
}

fn decode<T: DeserializeOwned>(part: &str) -> Result<T, Refused> {
    let json = URL_SAFE_NO_PAD.decode(part).map_err(|_| Refused::Invalid)?;
    serde_json::from_slice(&json).map_err(|_| Refused::Invalid)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use ring::rand::SystemRandom;
    use ring::signature::{
        ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, Ed25519KeyPair, KeyPair as _,
    };

    use super::*;
    use crate::role::{Role, Roles};

    const NOW_MS: u64 = 1_800_000_000_000;
    const NOW_S: u64 = NOW_MS / 1000;

    fn config() -> IssuerConfig {
        IssuerConfig {
            issuer: "https://login.example".into(),
            audience: "onsale".into(),
            keys: "https://login.example/keys".into(),
            ..IssuerConfig::default()
        }
    }

    /// An issuer with a key of each kind that can be made here.
    struct House {
        issuers: Arc<Issuers>,
        ed: Ed25519KeyPair,
        ec: EcdsaKeyPair,
    }

    impl House {
        fn new() -> House {
            let random = SystemRandom::new();
            let ed = Ed25519KeyPair::from_seed_unchecked(&[3; 32]).unwrap();
            let algorithm = &ECDSA_P256_SHA256_FIXED_SIGNING;
            let ec = EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap();
            let ec = EcdsaKeyPair::from_pkcs8(algorithm, ec.as_ref(), &random).unwrap();
            let text = |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes);
            let point = ec.public_key().as_ref();
            let keys = format!(
                r#"{{"keys": [{{"kty": "oct", "k": "x"}}, {{"kty": "OKP", "crv": "Ed25519", "kid": "ed", "x": "{}"}},
                    {{"kty": "EC", "crv": "P-256", "kid": "ec", "use": "sig", "x": "{}", "y": "{}"}}]}}"#,
                text(ed.public_key().as_ref()),
                text(&point[1..33]),
                text(&point[33..])
            );
            let issuers = Issuers::new(&[config()]);
            let known = Known {
                keys: read_keys(&keys).unwrap(),
                fetched: Some(Instant::now()),
            };
            assert_eq!(known.keys.len(), 2);
            issuers
                .0
                .values()
                .next()
                .unwrap()
                .keys
                .store(Arc::new(known));
            House { issuers, ed, ec }
        }

        fn read(&self, header: &str, claims: &str) -> Result<(Roles, Option<Arc<str>>), Refused> {
            let body = format!(
                "{}.{}",
                URL_SAFE_NO_PAD.encode(header),
                URL_SAFE_NO_PAD.encode(claims)
            );
            let signature = match header.contains("ES256") {
                true => self
                    .ec
                    .sign(&SystemRandom::new(), body.as_bytes())
                    .unwrap()
                    .as_ref()
                    .to_vec(),
                false => self.ed.sign(body.as_bytes()).as_ref().to_vec(),
            };
            let token = format!("{body}.{}", URL_SAFE_NO_PAD.encode(signature));
            let read = self.issuers.read("https://login.example", &token, NOW_MS);
            read.map(|identity| (identity.role, identity.organiser))
        }
    }

    const ED: &str = r#"{"alg": "EdDSA", "kid": "ed"}"#;

    fn claims(more: &str) -> String {
        format!(
            r#"{{"iss": "https://login.example", "sub": "anna", "aud": ["other", "onsale"], "exp": {},
                "onsale_role": "auditor"{more}}}"#,
            NOW_S + 60
        )
    }

    #[tokio::test]
    async fn people_come_in_with_the_role_that_their_issuer_names() {
        let house = House::new();
        assert_eq!(
            house.read(ED, &claims("")),
            Ok((Role::Auditor.into(), None))
        );
        let es = r#"{"alg": "ES256", "kid": "ec", "typ": "JWT"}"#;
        assert_eq!(
            house.read(es, &claims("")),
            Ok((Role::Auditor.into(), None))
        );
        let organiser =
            claims(r#", "onsale_organiser": "City Theatre""#).replace("auditor", "Box Office");
        let known = house.read(ED, &organiser);
        assert_eq!(
            known,
            Ok((Role::BoxOffice.into(), Some("City Theatre".into())))
        );
    }

    #[tokio::test]
    async fn unusual_headers_are_accepted() {
        for header in [
            r#"{"alg": "Ed25519", "kid": "ed"}"#,
            r#"{"alg": "EdDSA", "nonce": 7}"#,
        ] {
            assert!(House::new().read(header, &claims("")).is_ok(), "{header}");
        }
    }

    #[tokio::test]
    async fn claims_may_be_lists() {
        let listed = claims(r#", "onsale_organiser": ["Opera"]"#)
            .replace(r#""auditor""#, r#"["offline_access", "Auditor"]"#);
        let known = House::new().read(ED, &listed);
        assert_eq!(known, Ok((Role::Auditor.into(), Some("Opera".into()))));
    }

    #[tokio::test]
    async fn what_is_not_said_for_us_and_now_is_refused() {
        let house = House::new();
        let good = claims("");
        let exp = format!("{}", NOW_S + 60);
        for (claims, why) in [
            (
                good.replace("\"onsale\"", "\"shop\""),
                Refused::OtherAudience,
            ),
            (
                good.replace(&exp, &format!("{}", NOW_S - 60)),
                Refused::Ended,
            ),
            (
                claims(&format!(r#", "nbf": {}"#, NOW_S + 60)),
                Refused::NotYet,
            ),
            (good.replace("\"exp\"", "\"end\""), Refused::Invalid),
            (good.replace("\"aud\"", "\"for\""), Refused::Invalid),
            (good.replace("auditor", "admin"), Refused::NoRole),
            (good.replace("auditor", "partner"), Refused::NoRole),
            (good.replace("auditor", "organiser"), Refused::NoOrganiser),
            (claims(r#", "onsale_organiser": 17"#), Refused::NoOrganiser),
            (
                claims(r#", "onsale_organiser": ["A", "B"]"#),
                Refused::NoOrganiser,
            ),
            (
                good.replace("login.example", "other.example"),
                Refused::Invalid,
            ),
        ] {
            assert_eq!(house.read(ED, &claims), Err(why), "{claims}");
        }
        for header in [
            r#"{"alg": "none", "kid": "ed"}"#,
            r#"{"alg": "HS256", "kid": "ed"}"#,
        ] {
            assert_eq!(house.read(header, &good), Err(Refused::OtherAlgorithm));
        }
        for header in [
            r#"{"alg": "RS256", "kid": "ed"}"#,
            r#"{"alg": "EdDSA", "kid": "other"}"#,
            r#"{"alg": "EdDSA", "kid": "ed", "crit": ["b64"]}"#,
        ] {
            assert_eq!(house.read(header, &good), Err(Refused::Invalid), "{header}");
        }
        let other = house.issuers.read("https://other.example", "a.b.c", NOW_MS);
        assert_eq!(other.unwrap_err(), Refused::OtherIssuer);
    }

    #[tokio::test(start_paused = true)]
    async fn keys_are_fetched_beside_the_calls_and_again_when_a_new_one_is_named() {
        let issuers = Issuers::new(&[config()]);
        let fetched = Arc::new(AtomicU64::new(0));
        let count = Arc::clone(&fetched);
        issuers.follow(move |address| {
            assert_eq!(address, "https://login.example/keys");
            count.fetch_add(1, Ordering::SeqCst);
            Ok(r#"{"keys": []}"#.into())
        });
        let until = async |times| {
            while fetched.load(Ordering::SeqCst) < times {
                sleep(Duration::from_secs(1)).await;
            }
        };
        until(1).await;
        let begun = Instant::now();
        let header = URL_SAFE_NO_PAD.encode(ED);
        for _ in 0..1000 {
            let token = format!("{header}.e30.e30");
            let _refused = issuers.read("https://login.example", &token, NOW_MS);
        }
        until(2).await;
        assert!(
            begun.elapsed() >= FETCH_APART - Duration::from_secs(2)
                && begun.elapsed() < FETCH_EVERY
        );
    }
}
