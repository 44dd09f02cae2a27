//! OpenID Connect's authorization code flow, with PKCE. All calls block.
//!
//! The browser keeps one random secret, from which the state, the nonce and the code verifier are derived. Nodes store
//! nothing, so any of them can finish a sign-in.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use jsonwebtoken::DecodingKey;
use onsale_units::{Message, message};
use serde::Deserialize;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use ureq::http::{Response, Uri};
use ureq::{Agent, Body};

use super::{Claims, IssuerConfig, read_keys, verify};
use crate::trust::Trust;

/// The time limit of one call to a provider.
pub const CALL_TIMEOUT: Duration = Duration::from_secs(7);
pub const DISCOVERY_PATH: &str = "/.well-known/openid-configuration";
const RESPONSE_BYTES_MAX: u64 = 1 << 20;

/// Returns an HTTP client for a URL, or why that URL must not be called.
pub type Connect = Box<dyn Fn(&str) -> Result<Agent, Message> + Send>;

/// Onsale as the client of one provider.
pub struct Client {
    pub config: IssuerConfig,
    pub connect: Connect,
}

pub struct Attempt {
    pub secret: String,
    pub redirect_uri: String,
}

#[derive(Deserialize)]
pub struct Discovery {
    pub issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    jwks_uri: String,
    userinfo_endpoint: Option<String>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
    /// An extension of AD FS, whose access tokens have another issuer than its ID tokens.
    access_token_issuer: Option<String>,
}

impl Discovery {
    fn is_ad_fs(&self) -> bool {
        self.access_token_issuer.is_some() || self.issuer.ends_with("/adfs")
    }
}

#[derive(Deserialize)]
struct Tokens {
    id_token: String,
    access_token: Option<String>,
}

/// Returns whether a URL uses HTTPS or stays on this machine.
pub fn is_secure(url: &str) -> bool {
    let url: Uri = url.parse().unwrap_or_default();
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_local = host == "localhost" || host.parse().is_ok_and(|ip: std::net::IpAddr| ip.is_loopback());
    url.scheme_str() == Some("https") || (url.scheme_str() == Some("http") && is_local)
}

/// Connects to a provider in the node's configuration, which may be on a private network.
pub fn connect_configured(url: &str) -> Result<Agent, Message> {
    if !is_secure(url) {
        return Err("the URL must begin with https://".into());
    }
    let tls = Trust::default().config().map_err(|error| error.to_string())?;
    let options = onsale_outbound::Options { tls: Some(tls), timeout: Some(CALL_TIMEOUT), ..Default::default() };
    Ok(onsale_outbound::agent(onsale_outbound::Destination::IdentityProvider, options))
}

impl Client {
    pub fn discover(&self) -> anyhow::Result<Discovery> {
        let issuer = self.config.issuer.trim_end_matches('/');
        let url = format!("{issuer}{DISCOVERY_PATH}");
        let text = self.call(&url, |agent| agent.get(&url).call())?;
        let metadata: Discovery = serde_json::from_str(&text).map_err(|_| anyhow!(message!("team.discovery", url)))?;
        ensure!(metadata.issuer.trim_end_matches('/') == issuer, message!("team.issuer", metadata.issuer));
        ensure!(is_secure(&metadata.authorization_endpoint), "the provider's sign-in page must use https://");
        Ok(metadata)
    }

    /// Returns the address of the provider's sign-in page.
    pub fn start(&self, attempt: &Attempt) -> anyhow::Result<String> {
        let page = self.discover()?.authorization_endpoint;
        let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(self.derive("verifier", attempt)));
        let query = serde_urlencoded::to_string([
            ("response_type", "code"),
            ("client_id", self.config.client_id.as_str()),
            ("redirect_uri", attempt.redirect_uri.as_str()),
            ("scope", format!("openid {}", self.config.scopes.join(" ")).trim_end()),
            ("state", self.derive("state", attempt).as_str()),
            ("nonce", self.derive("nonce", attempt).as_str()),
            ("code_challenge", challenge.as_str()),
            ("code_challenge_method", "S256"),
        ])?;
        let separator = if page.contains('?') { '&' } else { '?' };
        Ok(format!("{page}{separator}{query}"))
    }

    /// Returns the signed-in user's claims. `response` is the query string of the provider's redirect.
    pub fn finish(&self, attempt: &Attempt, response: &str, now_ms: u64) -> anyhow::Result<Claims> {
        let code = self.code(attempt, response)?;
        let provider = self.discover()?;
        let tokens = self.redeem(&provider, attempt, &code)?;
        let keys = read_keys(&self.call(&provider.jwks_uri, |agent| agent.get(&provider.jwks_uri).call())?)?;
        let claims =
            verify(&tokens.id_token, &keys, || ()).context("cannot verify the signature of the provider's ID token")?;
        let mut claims = self.accept(claims, &provider.issuer, attempt, now_ms)?;
        let Some(token) = &tokens.access_token else {
            return Ok(claims);
        };
        let is_complete = self.add_user_info(&mut claims, &provider, token)?;
        let access = self.access_claims(token, &keys, &provider, &claims.sub, now_ms);
        ensure!(
            is_complete || access.is_some() || provider.is_ad_fs(),
            "the provider's UserInfo endpoint refuses its own access token. Allow the client to read it"
        );
        // By default, Keycloak and AD FS put roles only into the access token. The organiser that limits them must
        // come along.
        if (!is_complete || claims.values(&self.config.role_claim).is_empty())
            && let Some(access) = access
        {
            claims.adopt(&access, &self.config.role_claim);
            claims.adopt(&access, &self.config.organiser_claim);
        }
        // AD FS sends only the user principal name, which administrators assign. Elsewhere, people may choose theirs.
        if provider.is_ad_fs()
            && let Some(upn) = claims.more.get("upn").cloned()
        {
            claims.more.entry("email".into()).or_insert(upn);
            // Its addresses come from the same directory.
            claims.more.entry("email_verified".into()).or_insert(true.into());
        }
        Ok(claims)
    }

    /// Adds the claims that the provider left out of the ID token. Returns false if UserInfo refuses the access token,
    /// as that of AD FS does. Any other failure is an error, because a missing claim may be one that limits access.
    fn add_user_info(&self, claims: &mut Claims, provider: &Discovery, token: &str) -> anyhow::Result<bool> {
        let Some(url) = &provider.userinfo_endpoint else {
            return Ok(true);
        };
        let mut is_refused = false;
        let text = self.call(url, |agent| {
            let request = agent.get(url).header("authorization", format!("Bearer {token}"));
            request.call().inspect(|response| is_refused = response.status() == 401)
        });
        if is_refused {
            return Ok(false);
        }
        let mut more: BTreeMap<String, Value> = serde_json::from_str(&text?)
            .map_err(|_| anyhow!("the URL {url} did not return plain JSON. Turn off signed UserInfo responses"))?;
        ensure!(
            more.get("sub").and_then(Value::as_str) == Some(claims.sub.as_str()),
            "the URL {url} describes another person than the ID token"
        );
        // The ID token's signed claims take precedence.
        more.append(&mut claims.more);
        claims.more = more;
        Ok(true)
    }

    /// Returns an access token's claims, if the provider signed it for this client and person, and it is still valid.
    fn access_claims(
        &self,
        token: &str,
        keys: &[(String, DecodingKey)],
        provider: &Discovery,
        subject: &str,
        now_ms: u64,
    ) -> Option<Claims> {
        let mut fields: serde_json::Map<String, Value> = verify(token, keys, || ()).ok()?;
        // The audience is an API, such as Keycloak's `account`, so check the party that the token was issued to.
        let party = ["azp", "appid", "client_id"].into_iter().find_map(|name| fields.get(name))?.clone();
        fields.insert("aud".into(), party);
        // AD FS names no subject here. The token came in one response with the ID token.
        fields.entry("sub").or_insert(subject.into());
        let claims: Claims = serde_json::from_value(fields.into()).ok()?;
        let issuer = provider.access_token_issuer.as_ref().unwrap_or(&provider.issuer);
        claims.check(issuer, &self.config.client_id, now_ms).ok()?;
        (claims.sub == subject).then_some(claims)
    }

    fn code(&self, attempt: &Attempt, response: &str) -> anyhow::Result<String> {
        let mut fields: BTreeMap<String, String> = serde_urlencoded::from_str(response)?;
        let is_ours = |issuer: &String| issuer.trim_end_matches('/') == self.config.issuer.trim_end_matches('/');
        ensure!(
            fields.get("state") == Some(&self.derive("state", attempt)) && fields.get("iss").is_none_or(is_ours),
            message!("team.attempt")
        );
        if let Some(error) = fields.get("error_description").or(fields.get("error")) {
            bail!(message!("team.refused", error));
        }
        fields.remove("code").context("the provider sent no authorization code. Allow that flow for the client")
    }

    fn accept(&self, claims: Claims, issuer: &str, attempt: &Attempt, now_ms: u64) -> anyhow::Result<Claims> {
        let client_id = self.config.client_id.as_str();
        claims.check(issuer, client_id, now_ms).context("cannot accept the provider's ID token")?;
        ensure!(
            claims.text("nonce") == Some(self.derive("nonce", attempt).as_str())
                && claims.text("azp").is_none_or(|party| party == client_id),
            message!("team.attempt")
        );
        Ok(claims)
    }

    fn redeem(&self, provider: &Discovery, attempt: &Attempt, code: &str) -> anyhow::Result<Tokens> {
        let id = self.config.client_id.as_str();
        let secret = self.config.client_secret.as_str();
        let verifier = self.derive("verifier", attempt);
        let mut form = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", attempt.redirect_uri.as_str()),
            ("code_verifier", verifier.as_str()),
        ];
        let methods = provider.token_endpoint_auth_methods_supported.as_ref();
        let takes_basic = methods.is_none_or(|all| all.iter().any(|method| method == "client_secret_basic"));
        // Both halves are form-encoded (RFC 6749, section 2.3.1).
        let basic = STANDARD.encode(serde_urlencoded::to_string([(id, secret)])?.replace('=', ":"));
        let text = self.call(&provider.token_endpoint, |agent| {
            let mut request = agent.post(&provider.token_endpoint);
            if secret.is_empty() {
                form.push(("client_id", id));
            } else if takes_basic {
                request = request.header("authorization", format!("Basic {basic}"));
            } else {
                form.extend([("client_id", id), ("client_secret", secret)]);
            }
            request.send_form(form)
        })?;
        serde_json::from_str(&text)
            .map_err(|_| anyhow!("the provider sent no ID token. Allow the scope openid for the client"))
    }

    /// Derives the state, nonce or code verifier from the browser's secret, bound to this provider and client.
    fn derive(&self, purpose: &str, attempt: &Attempt) -> String {
        let parts = [purpose, &self.config.issuer, &self.config.client_id, &attempt.redirect_uri, &attempt.secret];
        URL_SAFE_NO_PAD.encode(Sha256::digest(parts.join("\n")))
    }

    fn call(
        &self,
        url: &str,
        send: impl FnOnce(Agent) -> Result<Response<Body>, ureq::Error>,
    ) -> anyhow::Result<String> {
        let unreachable = |cause: Message| anyhow!(message!("team.reach", url, cause));
        let agent = (self.connect)(url).map_err(unreachable)?;
        let mut response = send(agent).map_err(|error| unreachable(error.to_string().into()))?;
        let text = response.body_mut().with_config().limit(RESPONSE_BYTES_MAX).read_to_string();
        let text = text.map_err(|error| unreachable(error.to_string().into()))?;
        if response.status().is_success() {
            return Ok(text);
        }
        let body: Value = serde_json::from_str(&text).unwrap_or_default();
        match body["error"].as_str() {
            Some("invalid_client" | "unauthorized_client") => bail!(message!("team.client")),
            Some("invalid_grant") => bail!("the provider's code has expired or was already used. Try again"),
            _ => bail!(message!("team.status", url, response.status().as_u16())),
        }
    }
}

#[cfg(test)]
mod provider_tests;

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn client() -> (Client, Attempt) {
        let config = IssuerConfig { issuer: "idp".into(), client_id: "console".into(), ..IssuerConfig::default() };
        let connect: Connect = Box::new(|_| Err("offline".into()));
        let attempt = Attempt { secret: "one".into(), redirect_uri: "here".into() };
        (Client { config, connect }, attempt)
    }

    #[test]
    fn response_must_belong_to_the_attempt() {
        let (client, mut attempt) = client();
        let response = format!("code=a%2Fb&state={}", client.derive("state", &attempt));
        assert_eq!(client.code(&attempt, &response).unwrap(), "a/b");
        for more in ["&iss=other", "&error=access_denied"] {
            let response = format!("{response}{more}");
            assert!(client.code(&attempt, &response).is_err(), "{more}");
        }
        assert!(client.code(&attempt, "code=a").is_err());
        attempt.secret = "two".into();
        assert!(client.code(&attempt, &response).is_err());
    }

    #[test]
    fn id_token_must_belong_to_the_client_and_the_attempt() {
        let (client, attempt) = client();
        let accepts = |name: &str, value: Value| {
            let mut claims = json!({ "iss": "idp", "sub": "7", "aud": "console", "exp": 200, "nonce": client.derive("nonce", &attempt) });
            claims[name] = value;
            let claims = serde_json::from_value(claims).unwrap();
            client.accept(claims, "idp", &attempt, 100_000).is_ok()
        };
        assert!(accepts("azp", json!("console")));
        assert!(!accepts("exp", json!(1)) && !accepts("nonce", Value::Null));
        for name in ["iss", "aud", "azp", "nonce"] {
            assert!(!accepts(name, json!("other")), "{name}");
        }
    }

    #[test]
    fn plain_http_is_secure_only_on_loopback() {
        assert!(is_secure("https://idp.example/a"));
        assert!(is_secure("http://localhost") && is_secure("http://[::1]:1/"));
        for url in ["http://idp.example", "javascript:a", "idp.example", ""] {
            assert!(!is_secure(url), "{url}");
        }
    }
}
