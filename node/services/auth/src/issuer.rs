//! Verifies bearer tokens from OpenID Connect issuers. A claim in the token gives the user's role. Each issuer's keys
//! are fetched in the background, never during a call, and stay valid for an hour if it is unreachable.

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

/// The regular refresh interval, and the shortest one, which applies when a token names an unknown key.
const FETCH_EVERY: Duration = Duration::from_secs(300);
const FETCH_GAP_MIN: Duration = Duration::from_secs(30);
const KEYS_TTL: Duration = Duration::from_secs(3_600);

const TOKEN_LEN_MAX: usize = 16 << 10;
/// Any further keys of an issuer are ignored.
const KEYS_MAX: usize = 64;

/// The trusted issuers, by their `iss` value.
#[derive(Default)]
pub struct Issuers(BTreeMap<String, Issuer>);

impl fmt::Debug for Issuers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

struct Issuer {
    config: IssuerConfig,
    keys: ArcSwap<KeyCache>,
    unknown_key: Notify,
}

#[derive(Default)]
struct KeyCache {
    keys: Vec<(String, DecodingKey)>,
    fetched_at: Option<Instant>,
}

#[derive(Deserialize)]
struct KeySet {
    keys: Vec<Value>,
}

/// A JSON Web Key (RFC 7517): `n` and `e` are an RSA key, and `x` and `y` a point on the curve `crv`.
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
            let issuer = Issuer { config: config.clone(), keys: ArcSwap::default(), unknown_key: Notify::new() };
            (config.issuer.clone(), issuer)
        });
        Arc::new(Issuers(issuers.collect()))
    }

    /// Returns the issuers through which people sign in to the console.
    pub fn clients(&self) -> impl Iterator<Item = &IssuerConfig> {
        self.0.values().map(|issuer| &issuer.config).filter(|config| !config.client_id.is_empty())
    }

    /// Verifies a bearer token from the named issuer, which must have a JWKS URL (`config.keys`).
    pub(crate) fn read(&self, issuer: &str, token: &str, now_ms: u64) -> Result<Identity, Refused> {
        self.0.get(issuer).filter(|it| !it.config.keys.is_empty()).ok_or(Refused::OtherIssuer)?.read(token, now_ms)
    }

    /// Spawns tasks that refresh each issuer's keys. `fetch` is a blocking HTTP GET.
    pub fn spawn_key_refresh(
        self: &Arc<Self>,
        fetch: impl Fn(&str) -> anyhow::Result<String> + Clone + Send + 'static,
    ) {
        for name in self.0.keys() {
            tokio::spawn(Arc::clone(self).refresh_keys(name.clone(), fetch.clone()));
        }
    }

    async fn refresh_keys(
        self: Arc<Self>,
        name: String,
        fetch: impl Fn(&str) -> anyhow::Result<String> + Clone + Send + 'static,
    ) {
        let Some(issuer) = self.0.get(&name).filter(|it| !it.config.keys.is_empty()) else {
            return;
        };
        loop {
            let (address, fetch) = (issuer.config.keys.clone(), fetch.clone());
            let fetched = tokio::task::spawn_blocking(move || fetch(&address)).await;
            let parsed = fetched.map_err(anyhow::Error::from).flatten().and_then(|text| read_keys(&text));
            match parsed {
                Ok(keys) => issuer.keys.store(Arc::new(KeyCache { keys, fetched_at: Some(Instant::now()) })),
                Err(error) => {
                    tracing::warn!(issuer = name, %error, "the keys of an issuer cannot be fetched")
                }
            }
            sleep(FETCH_GAP_MIN).await;
            let _sooner = timeout(FETCH_EVERY - FETCH_GAP_MIN, issuer.unknown_key.notified()).await;
        }
    }
}

fn read_keys(text: &str) -> anyhow::Result<Vec<(String, DecodingKey)>> {
    provider::install();
    let set: KeySet = serde_json::from_str(text)?;
    let keys = set.keys.into_iter().take(KEYS_MAX);
    // Unsupported key types are skipped, because a set may mix them with usable ones.
    Ok(keys.filter_map(|key| public_key(serde_json::from_value(key).ok()?)).collect())
}

fn public_key(key: WebKey) -> Option<(String, DecodingKey)> {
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
        let cache = self.keys.load();
        let is_fresh = cache.fetched_at.is_some_and(|at| at.elapsed() < KEYS_TTL);
        let keys = if is_fresh { cache.keys.as_slice() } else { &[] };
        let claims: Claims = verify(token, keys, || self.unknown_key.notify_one())?;
        claims.check(&self.config.issuer, &self.config.audience, now_ms)?;
        claims.identity(&self.config)
    }
}

/// Returns the claims if the signature is valid. The token's algorithm must suit the kind of key.
///
/// `jsonwebtoken::decode` does not fit: it refuses the algorithm name `Ed25519` and reads the system clock.
fn verify<T: DeserializeOwned>(
    token: &str,
    keys: &[(String, DecodingKey)],
    on_unknown_key: impl FnOnce(),
) -> Result<T, Refused> {
    let (signed, signature) =
        token.rsplit_once('.').filter(|_| token.len() <= TOKEN_LEN_MAX).ok_or(Refused::Invalid)?;
    let (header, body) = signed.split_once('.').ok_or(Refused::Invalid)?;
    let Header { alg, kid, crit } = decode(header)?;
    // HMAC algorithms are refused, because a public key must never serve as their secret.
    let algorithm = match alg.as_str() {
        "Ed25519" => Algorithm::EdDSA,
        name => name.parse().ok().filter(|_| !name.starts_with("HS")).ok_or(Refused::OtherAlgorithm)?,
    };
    // An issuer with a single key may omit `kid`.
    let Some((_, key)) = keys.iter().find(|(id, _)| *id == kid || kid.is_empty()) else {
        on_unknown_key();
        return Err(Refused::Invalid);
    };
    // `crit` lists mandatory extensions, and none is supported.
    if crit.is_some() || !jsonwebtoken::crypto::verify(signature, signed.as_bytes(), key, algorithm).unwrap_or(false) {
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
    use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, Ed25519KeyPair, KeyPair as _};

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

    /// An issuer with an Ed25519 and a P-256 key. ring cannot generate RSA keys.
    struct TestIssuer {
        issuers: Arc<Issuers>,
        ed: Ed25519KeyPair,
        ec: EcdsaKeyPair,
    }

    impl TestIssuer {
        fn new() -> TestIssuer {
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
            let cache = KeyCache { keys: read_keys(&keys).unwrap(), fetched_at: Some(Instant::now()) };
            assert_eq!(cache.keys.len(), 2);
            issuers.0[&config().issuer].keys.store(Arc::new(cache));
            TestIssuer { issuers, ed, ec }
        }

        fn read(&self, header: &str, claims: &str) -> Result<(Roles, Option<Arc<str>>), Refused> {
            let encode = |text: &str| URL_SAFE_NO_PAD.encode(text);
            let body = format!("{}.{}", encode(header), encode(claims));
            let signature = if header.contains("ES256") {
                self.ec.sign(&SystemRandom::new(), body.as_bytes()).unwrap()
            } else {
                self.ed.sign(body.as_bytes())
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
    async fn role_and_organiser_come_from_the_claims() {
        let idp = TestIssuer::new();
        for header in [ED, r#"{"alg": "ES256", "kid": "ec", "typ": "JWT"}"#] {
            let user = idp.read(header, &claims(""));
            assert_eq!(user, Ok((Role::Auditor.into(), None)));
        }
        let organiser = claims(r#", "onsale_organiser": "City Theatre""#).replace("auditor", "Box Office");
        let user = idp.read(ED, &organiser);
        assert_eq!(user, Ok((Role::BoxOffice.into(), Some("City Theatre".into()))));
    }

    #[tokio::test]
    async fn unusual_headers_are_accepted() {
        for header in [r#"{"alg": "Ed25519", "kid": "ed"}"#, r#"{"alg": "EdDSA", "nonce": 7}"#] {
            let user = TestIssuer::new().read(header, &claims(""));
            assert!(user.is_ok(), "{header}");
        }
    }

    #[tokio::test]
    async fn claims_may_be_lists() {
        let listed =
            claims(r#", "onsale_organiser": ["Opera"]"#).replace(r#""auditor""#, r#"["offline_access", "Auditor"]"#);
        let user = TestIssuer::new().read(ED, &listed);
        assert_eq!(user, Ok((Role::Auditor.into(), Some("Opera".into()))));
    }

    #[tokio::test]
    async fn invalid_claims_and_headers_are_refused() {
        let idp = TestIssuer::new();
        let good = claims("");
        let exp = format!("{}", NOW_S + 60);
        for (claims, error) in [
            (good.replace("\"onsale\"", "\"shop\""), Refused::OtherAudience),
            (good.replace(&exp, &format!("{}", NOW_S - 60)), Refused::Expired),
            (claims(&format!(r#", "nbf": {}"#, NOW_S + 60)), Refused::NotYet),
            (good.replace("\"exp\"", "\"end\""), Refused::Invalid),
            (good.replace("\"aud\"", "\"for\""), Refused::Invalid),
            (good.replace("auditor", "admin"), Refused::NoRole),
            (good.replace("auditor", "partner"), Refused::NoRole),
            (good.replace("auditor", "organiser"), Refused::NoOrganiser),
            (claims(r#", "onsale_organiser": 17"#), Refused::NoOrganiser),
            (claims(r#", "onsale_organiser": ["A", "B"]"#), Refused::NoOrganiser),
            (good.replace("login.example", "other.example"), Refused::Invalid),
        ] {
            assert_eq!(idp.read(ED, &claims), Err(error), "{claims}");
        }
        for header in [r#"{"alg": "none", "kid": "ed"}"#, r#"{"alg": "HS256", "kid": "ed"}"#] {
            assert_eq!(idp.read(header, &good), Err(Refused::OtherAlgorithm));
        }
        for header in [
            r#"{"alg": "RS256", "kid": "ed"}"#,
            r#"{"alg": "EdDSA", "kid": "other"}"#,
            r#"{"alg": "EdDSA", "kid": "ed", "crit": ["b64"]}"#,
        ] {
            assert_eq!(idp.read(header, &good), Err(Refused::Invalid), "{header}");
        }
        let other = idp.issuers.read("https://other.example", "a.b.c", NOW_MS);
        assert_eq!(other.unwrap_err(), Refused::OtherIssuer);
    }

    #[tokio::test(start_paused = true)]
    async fn unknown_key_triggers_a_rate_limited_refresh() {
        let issuers = Issuers::new(&[config()]);
        let fetched = Arc::new(AtomicU64::new(0));
        let count = Arc::clone(&fetched);
        issuers.spawn_key_refresh(move |address| {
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
        let start = Instant::now();
        let header = URL_SAFE_NO_PAD.encode(ED);
        for _ in 0..1000 {
            let token = format!("{header}.e30.e30");
            let _refused = issuers.read("https://login.example", &token, NOW_MS);
        }
        until(2).await;
        assert!(start.elapsed() >= FETCH_GAP_MIN - Duration::from_secs(2));
        assert!(start.elapsed() < FETCH_EVERY);
    }
}
