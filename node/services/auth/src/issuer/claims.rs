//! Validates the claims of an OIDC token, and maps them to a name, roles and an organiser.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::IssuerConfig;
use crate::identity::{Identity, Refused};
use crate::role::{Role, Roles};

/// The tolerance for clock skew.
const LEEWAY_S: f64 = 30.0;
/// An audit record must have room for the subject after the name.
const NAME_CHARS_MAX: usize = 80;

#[derive(Deserialize)]
pub struct Claims {
    iss: String,
    pub(super) sub: String,
    aud: Value,
    exp: f64,
    nbf: Option<f64>,
    #[serde(flatten)]
    pub(super) more: BTreeMap<String, Value>,
}

impl Claims {
    pub(super) fn check(&self, issuer: &str, audience: &str, now_ms: u64) -> Result<(), Refused> {
        let now_s = now_ms as f64 / 1000.0;
        if self.iss != issuer || self.sub.is_empty() {
            Err(Refused::Invalid)
        } else if !list(&self.aud).contains(&Value::from(audience)) {
            Err(Refused::OtherAudience)
        } else if self.exp + LEEWAY_S <= now_s {
            Err(Refused::Expired)
        } else if self.nbf.is_some_and(|nbf| nbf > now_s + LEEWAY_S) {
            Err(Refused::NotYet)
        } else {
            Ok(())
        }
    }

    /// Returns a claim's value or list of values. Dots select nested fields, as in `realm_access.roles`.
    pub(super) fn values(&self, name: &str) -> &[Value] {
        let nested = || {
            let mut steps = name.split('.');
            let first = self.more.get(steps.next()?)?;
            steps.try_fold(first, |object, step| object.get(step))
        };
        self.more.get(name).or_else(nested).map(list).unwrap_or_default()
    }

    /// Takes a claim from another token of the same sign-in, unless it already has a value.
    pub(super) fn adopt(&mut self, other: &Claims, name: &str) {
        if self.values(name).is_empty() {
            self.more.insert(name.into(), other.values(name).into());
        }
    }

    pub(super) fn text(&self, name: &str) -> Option<&str> {
        self.more.get(name)?.as_str().filter(|text| !text.trim().is_empty())
    }

    /// Returns the email address, unless the provider marks it as unverified. Some providers send no such mark.
    pub fn email(&self) -> Option<&str> {
        self.text("email").filter(|_| self.is_email_verified() != Some(false))
    }

    /// Returns the email address only if the provider marks it as verified.
    pub fn verified_email(&self) -> Option<&str> {
        self.text("email").filter(|_| self.is_email_verified() == Some(true))
    }

    fn is_email_verified(&self) -> Option<bool> {
        // The second claim is that of Microsoft Entra ID.
        let mark = self.more.get("email_verified").or(self.more.get("xms_edov"))?;
        Some(mark.as_bool() == Some(true) || matches!(mark.as_str(), Some("true" | "1")))
    }

    /// Returns `NAME (SUBJECT at ISSUER)`. People may be able to change their name, but not their subject.
    fn actor(&self) -> String {
        let subject = format!("{} at {}", self.sub, self.iss);
        let name = self.email().or(self.text("preferred_username"));
        let Some(name) = name.or(self.text("name")).or(self.text("unique_name")) else {
            return subject;
        };
        let letters =
            name.chars().filter(|letter| !onsale_units::text::is_forbidden(*letter) && !"()".contains(*letter));
        let name = String::from_iter(letters.take(NAME_CHARS_MAX));
        format!("{name} ({subject})")
    }

    pub(super) fn identity(&self, config: &IssuerConfig) -> Result<Identity, Refused> {
        let roles = self.values(&config.role_claim).iter().filter_map(|value| config.role(value.as_str()?));
        let roles = Roles::new(roles).ok_or(Refused::NoRole)?;
        let organiser = match self.values(&config.organiser_claim) {
            _ if !config.organiser.trim().is_empty() => Some(config.organiser.trim()),
            [] => None,
            [Value::String(name)] => Some(name.trim()).filter(|name| !name.is_empty()),
            // Treating a malformed claim as absent would grant access to every organiser's events.
            _ => return Err(Refused::NoOrganiser),
        };
        let applies = |role: &Role| organiser.is_some() || !role.needs_organiser();
        let roles = Roles::new(roles.iter().filter(applies)).ok_or(Refused::NoOrganiser)?;
        Ok(Identity::external(&self.actor(), roles, organiser.map(Into::into), (self.exp * 1000.0) as u64))
    }
}

fn list(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(values) => values,
        value => std::slice::from_ref(value),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(config: &IssuerConfig, more: Value) -> Identity {
        let more = serde_json::from_value(more).unwrap();
        let claims = Claims { iss: "idp".into(), sub: "7".into(), aud: Value::Null, exp: 0.0, nbf: None, more };
        claims.identity(config).unwrap()
    }

    #[test]
    fn roles_add_up_but_staff_roles_need_an_organiser() {
        for (organiser, roles) in [(json!("Opera"), "organiser+sre"), (Value::Null, "sre")] {
            let claims = json!({ "onsale_role": ["sre", "organiser"], "onsale_organiser": organiser });
            assert_eq!(read(&IssuerConfig::default(), claims).role.to_string(), roles);
        }
    }

    #[test]
    fn configuration_maps_groups_and_fixes_the_organiser() {
        for name in ["realm.groups", "https://a.example/groups"] {
            let roles = [("ushers".into(), "scanner".into())].into();
            let config =
                IssuerConfig { role_claim: name.into(), organiser: "Opera".into(), roles, ..IssuerConfig::default() };
            let groups = ["ushers", "operator"];
            let claims = json!({ "realm": { "groups": groups }, "https://a.example/groups": groups, "onsale_organiser": "Arena" });
            let person = read(&config, claims);
            assert_eq!(person.role, Role::Scanner);
            assert_eq!(person.organiser.as_deref(), Some("Opera"));
        }
    }

    #[test]
    fn address_without_a_mark_is_not_verified() {
        for (mut more, is_given, is_verified) in [
            (json!({}), true, false),
            (json!({ "email_verified": true }), true, true),
            (json!({ "xms_edov": true }), true, true),
            (json!({ "xms_edov": false }), false, false),
        ] {
            more["email"] = "a@b.test".into();
            let more = serde_json::from_value(more).unwrap();
            let claims = Claims { iss: "idp".into(), sub: "7".into(), aud: Value::Null, exp: 0.0, nbf: None, more };
            assert_eq!((claims.email().is_some(), claims.verified_email().is_some()), (is_given, is_verified));
        }
    }

    #[test]
    fn actor_has_the_name_and_the_subject() {
        for (mut claims, actor) in [
            (json!({}), "7 at idp"),
            (json!({ "email": "a@b.test", "name": "Anna" }), "a@b.test (7 at idp)"),
            (json!({ "email": "a@b.test", "email_verified": false, "name": "Anna (8)\n" }), "Anna 8 (7 at idp)"),
        ] {
            claims["onsale_role"] = "sre".into();
            assert_eq!(&*read(&IssuerConfig::default(), claims).key_id, actor);
        }
    }
}
