//! The valid and invalid credentials of the permission matrix, and a mock OIDC issuer.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::{Signer as _, SigningKey};
use serde_json::json;

use super::fixture::{CIRCUS, OPERA, TestNode, now_ms, rfc3339};
use crate::admin::client::{ApiCall, until};

/// A token from `/oauth/token` lasts ten minutes, which is less than the matrix takes on a slow machine.
const RENEW_AFTER: Duration = Duration::from_secs(120);

/// A credential, with the role and organiser that it should authenticate as.
pub struct Credential {
    pub name: &'static str,
    /// The value of the `authorization` header, if one is sent.
    pub header: Option<String>,
    /// `None` if the credential is invalid.
    pub role: Option<&'static str>,
    pub organiser: Option<&'static str>,
    /// The request that renews a short-lived token, and when it is next due.
    renewal: Option<(String, Instant)>,
}

impl Credential {
    /// Looks the permission up in the reviewed list, `rights.txt`, so that it is independent of the code under test.
    pub fn has_permission(&self, right: &str) -> bool {
        let lines = include_str!("../../../services/auth/src/rights.txt").lines();
        let mut roles = lines.filter_map(|line| line.split_once(": "));
        roles.any(|(role, rights)| Some(role) == self.role && rights.split(' ').any(|it| it == right))
    }
}

fn now_s() -> u64 {
    now_ms() / 1000
}

fn issuer_key() -> SigningKey {
    SigningKey::from_bytes(&[9; 32])
}

/// Starts a mock issuer and returns its URL. One response serves as both its key set and its discovery document.
pub fn start_issuer() -> String {
    let key = URL_SAFE_NO_PAD.encode(issuer_key().verifying_key().to_bytes());
    let address = onsale_mocks::http::serve(move |_, stream| {
        let url = format!("http://{}/keys", stream.local_addr()?);
        onsale_mocks::http::respond(stream, 200, onsale_mocks::accounts::issuer_document(&url, &key))
    });
    format!("http://{address}/keys")
}

fn token(key: &SigningKey, audience: &str, expires_s: u64) -> String {
    let claims = json!({
        "iss": "https://login.example", "sub": "anna", "aud": audience, "exp": expires_s, "onsale_role": "auditor",
    });
    let header = r#"{"alg":"EdDSA","kid":"one"}"#;
    let body = format!("{}.{}", URL_SAFE_NO_PAD.encode(header), URL_SAFE_NO_PAD.encode(claims.to_string()));
    let signature = key.sign(body.as_bytes()).to_bytes();
    format!("{body}.{}", URL_SAFE_NO_PAD.encode(signature))
}

impl TestNode {
    /// Creates one credential of each kind.
    pub fn credentials(&mut self) -> Vec<Credential> {
        let signer = &issuer_key();
        let partner = json!(self.partner_id);
        let soon = now_s() + 2;
        let bearer = |text: &str| Some(format!("Bearer {text}"));
        let credential = |name, header, role, organiser| Credential { name, header, role, organiser, renewal: None };
        let (_, expired) = self.add_key(json!({ "role": "operator", "until": rfc3339(soon * 1000) }));
        let (_, future) = self.add_key(json!({ "role": "operator", "from": "2099-01-01T00:00:00Z" }));
        let (revoked_id, revoked) = self.add_key(json!({ "role": "operator" }));
        self.call_ok("DELETE", &format!("/v1/keys/{revoked_id}"), "");
        let jwt = |audience, expires_s| bearer(&token(signer, audience, expires_s));
        let (past, later) = (now_s() - 3600, now_s() + 3600);
        let mut all = vec![
            credential("nothing", None, None, None),
            credential("garbage", bearer("garbage"), None, None),
            credential("expired key", bearer(&expired), None, None),
            credential("future key", bearer(&future), None, None),
            credential("revoked key", bearer(&revoked), None, None),
            credential("wrong audience", jwt("elsewhere", later), None, None),
            credential("expired token", jwt("onsale", past), None, None),
            credential("auditor token", jwt("onsale", later), Some("auditor"), None),
        ];
        for (name, role, organiser) in [
            ("operator", "operator", None),
            ("sre", "sre", None),
            ("auditor", "auditor", None),
            ("organiser", "organiser", Some(OPERA)),
            ("scanner", "scanner", Some(OPERA)),
            ("box office", "box-office", Some(OPERA)),
            ("another organiser", "organiser", Some(CIRCUS)),
            ("another's box office", "box-office", Some(CIRCUS)),
            ("another's operator", "operator", Some(CIRCUS)),
        ] {
            let partner_id = (role == "box-office").then_some(&partner);
            let all_orders = partner_id.map(|_| true);
            let spec =
                json!({ "role": role, "organiser": organiser, "partner_id": partner_id, "all_orders": all_orders });
            let (_, key) = self.add_key(spec);
            all.push(credential(name, bearer(&key), Some(role), organiser));
        }
        let (_, key) = self.add_key(json!({ "partner_id": partner }));
        all.push(credential("partner", bearer(&key), Some("partner"), None));
        // The cluster issues its own tokens in exchange for OAuth client credentials or a user's password.
        let operator = self.local.operator_key().to_owned();
        self.secrets.push(operator);
        let (key_id, key) = self.add_key(json!({ "role": "sre" }));
        let grant = format!("grant_type=client_credentials&client_id={key_id}&client_secret={key}");
        let mut exchanged = credential("own token of an sre", None, Some("sre"), None);
        exchanged.renewal = Some((grant, Instant::now()));
        self.renew(&mut exchanged);
        all.push(exchanged);
        let (name, password) = self.add_key(json!({ "role": "organiser", "organiser": OPERA, "log_in": "Anna" }));
        assert_eq!(name, "anna");
        let session = self.post_anonymous("/v1/log-in", &json!({ "name": "ANNA ", "password": password }).to_string());
        all.push(credential(
            "own token of an organiser, by password",
            bearer(&session["token"]),
            Some("organiser"),
            Some(OPERA),
        ));
        self.secrets.push(session["token"].clone());
        until("the key has expired", || (now_s() > soon).then_some(()));
        all
    }

    /// Replaces a short-lived token well before it expires.
    pub fn renew(&mut self, credential: &mut Credential) {
        if let Some((grant, due)) = &mut credential.renewal
            && *due <= Instant::now()
        {
            *due = Instant::now() + RENEW_AFTER;
            let token = self.post_anonymous("/oauth/token", grant)["access_token"].clone();
            credential.header = Some(format!("Bearer {token}"));
            self.secrets.push(token);
        }
    }

    /// Posts without a credential, and returns the string fields of the response.
    fn post_anonymous(&self, path: &str, body: &str) -> BTreeMap<String, String> {
        let response = ApiCall::anonymous("POST", path).body(body).send_to(&self.local.nodes()[0].http_address);
        assert_eq!(response.status, 200, "{path}: {}", response.text());
        let object = response.json().as_object().cloned().unwrap();
        let texts = object.into_iter().filter_map(|(name, value)| Some((name, value.as_str()?.to_owned())));
        texts.collect()
    }
}
