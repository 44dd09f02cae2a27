//! Single sign-on as JSON. Types that hold a secret do not implement `Debug`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An organiser's OpenID Connect provider.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetIdentityProvider {
    /// The name on the sign-in button.
    pub name: String,
    /// The issuer URL, or that of its discovery document.
    pub issuer: String,
    pub client_id: String,
    /// If absent, the stored secret is kept, unless the issuer or the client ID changes. Empty for a public client.
    pub client_secret: Option<String>,
    /// Accepts an address that the provider does not mark as verified. This is unsafe if its users can choose their
    /// address. If absent, it is false, or stays as it is for the same issuer.
    pub trust_unverified_email: Option<bool>,
}

#[derive(Serialize, JsonSchema)]
pub struct IdentityProvider {
    pub name: String,
    /// Empty if no provider is set up.
    pub issuer: String,
    pub client_id: String,
    pub has_secret: bool,
    pub trust_unverified_email: bool,
    /// The value of `http.public_url`, which may be empty. The redirect URI is the console's URL plus `/sso/callback`.
    pub console_url: String,
}

#[derive(Serialize, JsonSchema)]
pub struct SignOnOptions {
    pub providers: Vec<SignOnOption>,
}

#[derive(Serialize, JsonSchema)]
pub struct SignOnOption {
    pub provider: String,
    pub name: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StartSignOn {
    /// A value from `GET /v1/sso`.
    pub provider: String,
    /// The console's URL. `http.public_url` takes precedence.
    pub console_url: String,
}

#[derive(Serialize, JsonSchema)]
pub struct SignOnStarted {
    /// The provider's sign-in page.
    pub url: String,
    /// The browser keeps this until it returns.
    pub secret: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FinishSignOn {
    /// The request that started the sign-in.
    pub start: StartSignOn,
    pub secret: String,
    /// The query string with which the provider sent the browser back.
    pub response: String,
}
