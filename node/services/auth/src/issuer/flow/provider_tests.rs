//! Signs in at mocks of the default behaviour of Keycloak and AD FS.

use onsale_mocks::http::{Request, respond};
use ring::signature::{Ed25519KeyPair, KeyPair as _};
use serde_json::json;

use super::*;
use crate::role::Role;

const SEED: u8 = 1;

/// What a provider adds to its discovery document and its tokens.
struct Provider {
    discovery: Value,
    id: Value,
    access: Value,
    /// The seed of the key that signs the access token.
    access_seed: u8,
    user_info_status: u16,
}

fn keycloak() -> Provider {
    Provider {
        discovery: json!({}),
        id: json!({ "preferred_username": "staff" }),
        access: json!({ "sub": "7", "aud": "account", "azp": "console", "realm_access": { "roles": ["offline_access", "auditor"] } }),
        access_seed: SEED,
        user_info_status: 200,
    }
}

fn ad_fs() -> Provider {
    let issuer = "http://fs.example/adfs/services/trust";
    Provider {
        discovery: json!({ "access_token_issuer": issuer }),
        id: json!({ "upn": "staff@opera.example", "unique_name": "OPERA\\staff" }),
        access: json!({ "iss": issuer, "aud": "microsoft:identityserver:console", "appid": "console", "role": "auditor" }),
        access_seed: SEED,
        user_info_status: 401,
    }
}

fn merged(mut object: Value, more: &Value) -> String {
    object.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    object.to_string()
}

fn key(seed: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).unwrap()
}

fn sign(seed: u8, claims: &str) -> String {
    let text = [r#"{"alg": "EdDSA"}"#, claims].map(|part| URL_SAFE_NO_PAD.encode(part)).join(".");
    format!("{text}.{}", URL_SAFE_NO_PAD.encode(key(seed).sign(text.as_bytes())))
}

fn sign_in(provider: Provider, role_claim: &str) -> anyhow::Result<(Claims, IssuerConfig)> {
    let listener = onsale_mocks::listen();
    let url = format!("http://{}", listener.local_addr()?);
    let config = IssuerConfig {
        issuer: url.clone(),
        client_id: "console".into(),
        role_claim: role_claim.into(),
        ..IssuerConfig::default()
    };
    let agent = connect_configured(&url);
    let client = Client { config, connect: Box::new(move |_| agent.clone()) };
    let attempt = Attempt { secret: "one".into(), redirect_uri: url.clone() };
    let id = json!({ "iss": url, "sub": "7", "aud": "console", "exp": 200, "nonce": client.derive("nonce", &attempt) });
    let access = merged(json!({ "iss": url, "exp": 200 }), &provider.access);
    let tokens = json!({ "id_token": sign(SEED, &merged(id, &provider.id)), "access_token": sign(provider.access_seed, &access) });
    let keys =
        json!({ "keys": [{ "kty": "OKP", "crv": "Ed25519", "x": URL_SAFE_NO_PAD.encode(key(SEED).public_key()) }] });
    let mut discovery = json!({ "issuer": url });
    for name in ["authorization_endpoint", "token_endpoint", "jwks_uri", "userinfo_endpoint"] {
        discovery[name] = format!("{url}/{name}").into();
    }
    let discovery = merged(discovery, &provider.discovery);
    let _server = onsale_mocks::Server::start(listener, move |stream| {
        loop {
            match Request::read(stream)?.path() {
                "/token_endpoint" => respond(stream, 200, tokens.to_string()),
                "/jwks_uri" => respond(stream, 200, keys.to_string()),
                "/userinfo_endpoint" => respond(stream, provider.user_info_status, r#"{"sub": "7"}"#),
                _ => respond(stream, 200, &discovery),
            }?;
        }
    });
    let response = format!("code=a&state={}", client.derive("state", &attempt));
    Ok((client.finish(&attempt, &response, 100_000)?, client.config))
}

#[test]
fn access_token_gives_roles_together_with_their_organiser() {
    for (mut provider, role_claim) in [(keycloak(), "realm_access.roles"), (ad_fs(), "role")] {
        provider.access["onsale_organiser"] = "Opera".into();
        let (claims, config) = sign_in(provider, role_claim).unwrap();
        let person = claims.identity(&config).unwrap();
        assert_eq!(person.role, Role::Auditor);
        assert_eq!(person.organiser.as_deref(), Some("Opera"));
    }
}

#[test]
fn invalid_access_token_gives_no_role() {
    let has_role = |provider| {
        let (claims, config) = sign_in(provider, "realm_access.roles").unwrap();
        claims.identity(&config).is_ok()
    };
    assert!(has_role(keycloak()));
    assert!(!has_role(Provider { access_seed: 2, ..keycloak() }));
    for (name, value) in [("iss", json!("other")), ("azp", json!("other")), ("sub", json!("8")), ("exp", json!(1))] {
        let mut provider = keycloak();
        provider.access[name] = value;
        assert!(!has_role(provider), "{name}");
    }
}

#[test]
fn principal_name_is_an_address_only_at_ad_fs() {
    assert_eq!(sign_in(ad_fs(), "role").unwrap().0.verified_email(), Some("staff@opera.example"));
    let other = Provider { id: ad_fs().id, ..keycloak() };
    assert_eq!(sign_in(other, "role").unwrap().0.email(), None);
}

#[test]
fn refused_user_info_needs_a_valid_access_token_in_its_place() {
    for (user_info_status, access_seed, succeeds) in [(401, SEED, true), (401, 2, false), (503, SEED, false)] {
        let provider = Provider { access_seed, user_info_status, ..keycloak() };
        assert_eq!(sign_in(provider, "role").is_ok(), succeeds);
    }
}
