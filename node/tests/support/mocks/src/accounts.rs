//! Answers the requests with which a node tests an organiser's Stripe key or OpenID Connect provider.

use std::io;
use std::net::TcpStream;

use serde_json::json;

use crate::http::{Request, respond};

const ISSUER_KEY: &str = "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo";

/// Acts as an empty Stripe account below `/v1/`, and as an OpenID Connect provider elsewhere.
pub fn answer(request: &Request, stream: &TcpStream, stripe_key: &str) -> io::Result<()> {
    if !request.target.starts_with("/v1/") {
        let url = format!("http://{}", stream.local_addr()?);
        respond(stream, 200, issuer_document(&url, ISSUER_KEY))
    } else if request.header("authorization") == format!("Bearer {stripe_key}") {
        respond(stream, 200, r#"{"object":"list","data":[]}"#)
    } else {
        respond(stream, 401, "{}")
    }
}

/// Returns a discovery document that is also the key set, with one Ed25519 key in base64url.
pub fn issuer_document(url: &str, public_key: &str) -> String {
    let document = json!({
        "issuer": url, "authorization_endpoint": url, "token_endpoint": url, "jwks_uri": url,
        "keys": [{ "kty": "OKP", "crv": "Ed25519", "kid": "one", "x": public_key }],
    });
    document.to_string()
}
