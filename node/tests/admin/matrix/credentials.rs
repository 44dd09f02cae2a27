//! Everything that a caller may show, right or wrong, and an issuer of tokens on loopback.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::{Signer as _, SigningKey};
use serde_json::json;

use super::house::{House, OTHERS, OURS, moment, now_ms};
use crate::admin::ask::{Asked, until};

/// A token from `/oauth/token` lasts ten minutes, which is less than the matrix takes on a slow machine.
const RENEW_AFTER: Duration = Duration::from_secs(120);

/// A credential, and what its holder is known as.
pub struct Credential {
    pub name: &'static str,
    /// The value of the header; `None`: nothing is sent.
    pub shows: Option<String>,
    /// `None`: nobody is let in with it.
    pub role: Option<&'static str>,
    pub organiser: Option<&'static str>,
    /// The request that renews a short-lived token, and when it is next due.
    renewal: Option<(String, Instant)>,
}

impl Credential {
    /// Reads the list of rights that reviewers see, not the code that decides.
    pub fn may(&self, right: &str) -> bool {
        let lines = include_str!("../../../services/auth/src/rights.txt").lines();
        let mut roles = lines.filter_map(|line| line.split_once(": "));
        roles.any(|(role, rights)| {
            Some(role) == self.role && rights.split(' ').any(|has| has == right)
        })
    }
}

fn now_s() -> u64 {
    now_ms() / 1000
}

fn login() -> SigningKey {
    SigningKey::from_bytes(&[9; 32])
}

/// Answers every request with an issuer's keys and discovery document in one.
pub fn issuer() -> String {
    let key = URL_SAFE_NO_PAD.encode(login().verifying_key().to_bytes());
    let address = mocks::http::serve(move |_, stream| {
        let url = format!("http://{}/keys", stream.local_addr()?);
        mocks::http::respond(stream, 200, mocks::accounts::issuer_document(&url, &key))
    });
    format!("http://{address}/keys")
}

fn token(key: &SigningKey, audience: &str, ends_s: u64) -> String {
    let claims = json!({
        "iss": "https://login.example", "sub": "anna", "aud": audience, "exp": ends_s, "onsale_role": "auditor",
    });
    let header = r#"{"alg":"EdDSA","kid":"one"}"#;
    let body = format!(
        "{}.{}",
        URL_SAFE_NO_PAD.encode(header),
        URL_SAFE_NO_PAD.encode(claims.to_string())
    );
    let signature = key.sign(body.as_bytes()).to_bytes();
    format!("{body}.{}", URL_SAFE_NO_PAD.encode(signature))
}

impl House {
    /// All that somebody may come with.
    pub fn credentials(&mut self) -> Vec<Credential> {
        let login = &login();
        let partner = json!(self.partner_id);
        let soon = now_s() + 2;
        let bearer = |text: &str| Some(format!("Bearer {text}"));
        let credential = |name, shows, role, organiser| Credential {
            name,
            shows,
            role,
            organiser,
            renewal: None,
        };
        let (_, ended) = self.key(json!({ "role": "operator", "until": moment(soon * 1000) }));
        let (_, not_yet) = self.key(json!({ "role": "operator", "from": "2099-01-01T00:00:00Z" }));
        let (revoked_id, revoked) = self.key(json!({ "role": "operator" }));
        self.done("DELETE", &format!("/v1/keys/{revoked_id}"), "");
        let mut all = vec![
            credential("nothing", None, None, None),
            credential("garbage", bearer("garbage"), None, None),
            credential("an ended key", bearer(&ended), None, None),
            credential("a key of later", bearer(&not_yet), None, None),
            credential("a revoked key", bearer(&revoked), None, None),
            credential(
                "a token for others",
                bearer(&token(login, "elsewhere", now_s() + 3600)),
                None,
                None,
            ),
            credential(
                "an ended token",
                bearer(&token(login, "onsale", now_s() - 3600)),
                None,
                None,
            ),
            credential(
                "an auditor's token",
                bearer(&token(login, "onsale", now_s() + 3600)),
                Some("auditor"),
                None,
            ),
        ];
        for (name, role, organiser) in [
            ("operator", "operator", None),
            ("sre", "sre", None),
            ("auditor", "auditor", None),
            ("organiser", "organiser", Some(OURS)),
            ("scanner", "scanner", Some(OURS)),
            ("box office", "box-office", Some(OURS)),
            ("another organiser", "organiser", Some(OTHERS)),
            ("another's box office", "box-office", Some(OTHERS)),
            ("another's operator", "operator", Some(OTHERS)),
        ] {
            let sells = (role == "box-office").then_some(&partner);
            let (_, key) =
                self.key(json!({ "role": role, "organiser": organiser, "partner_id": sells }));
            all.push(credential(name, bearer(&key), Some(role), organiser));
        }
        let (_, key) = self.key(json!({ "partner_id": partner }));
        all.push(credential("partner", bearer(&key), Some("partner"), None));
        // Tokens that stand for a key: by OAuth's client credentials, and by a person's password.
        let operator = self.local.operator_key().to_owned();
        self.secrets.push(operator);
        let (key_id, key) = self.key(json!({ "role": "sre" }));
        let grant = format!("grant_type=client_credentials&client_id={key_id}&client_secret={key}");
        let mut exchanged = credential("own token of an sre", None, Some("sre"), None);
        exchanged.renewal = Some((grant, Instant::now()));
        self.renew(&mut exchanged);
        all.push(exchanged);
        let (name, password) =
            self.key(json!({ "role": "organiser", "organiser": OURS, "log_in": "Anna" }));
        assert_eq!(name, "anna");
        let entered = self.open(
            "/v1/log-in",
            &json!({ "name": "ANNA ", "password": password }).to_string(),
        );
        all.push(credential(
            "own token of an organiser, by password",
            bearer(&entered["token"]),
            Some("organiser"),
            Some(OURS),
        ));
        self.secrets.push(entered["token"].clone());
        until("the key has ended", || (now_s() > soon).then_some(()));
        all
    }

    /// Replaces a short-lived token well before it expires.
    pub fn renew(&mut self, credential: &mut Credential) {
        if let Some((grant, due)) = &mut credential.renewal
            && *due <= Instant::now()
        {
            *due = Instant::now() + RENEW_AFTER;
            let token = self.open("/oauth/token", grant)["access_token"].clone();
            credential.shows = Some(format!("Bearer {token}"));
            self.secrets.push(token);
        }
    }

    /// A call that needs no key, and the texts of its answer.
    fn open(&self, path: &str, body: &str) -> BTreeMap<String, String> {
        let answer = Asked::nobody("POST", path)
            .body(body)
            .send_to(&self.local.nodes()[0].http_address);
        assert_eq!(answer.status, 200, "{path}: {}", answer.text());
        let object = answer.json().as_object().cloned().expect("is an object");
        let texts = object
            .into_iter()
            .filter_map(|(name, value)| Some((name, value.as_str()?.to_owned())));
        texts.collect()
    }
}
