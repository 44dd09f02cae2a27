//! Requests to add partners, API keys and users, and to revoke keys.

use onsale_auth::password;
use onsale_auth::role::{Right, Role};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{parse_unix_ms, require_text, validate_text};
use crate::call::{NewKeyParams, Person};
use crate::problem::{Problem, invalid};

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddPartner {
    pub partner_id: Option<u32>,
    pub name: String,
    pub channel: Option<u16>,
}

impl AddPartner {
    pub fn check(&self) -> Result<(), Problem> {
        require_text("name", &self.name)?;
        match self.partner_id {
            Some(0) => invalid(onsale_units::message!("input.one").prefixed("partner_id")),
            _ => Ok(()),
        }
    }
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct AddKey {
    /// The partner that the key sells for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partner_id: Option<u32>,
    /// Equivalent to the role `operator`.
    pub operator: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Limits the key to this organiser's events. Defaults to all events.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub organiser: Option<String>,
    /// When the key becomes valid. It expires at `until`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// A label that says who uses the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub holder: Option<String>,
    /// A username. Creates a user with a password instead of an API key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_in: Option<String>,
    /// The user's password. Generated if omitted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// For a box office: true if it is the venue's own and handles all partners' orders, false if it handles only its
    /// partner's. Defaults to false.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub all_orders: Option<bool>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RevokeKeyQuery {
    /// Also revokes the keys and users that this one created, directly or through others. It is required if any of
    /// them would stay valid.
    pub with_created: Option<bool>,
}

impl AddKey {
    pub fn into_key(self) -> Result<NewKeyParams, Problem> {
        let AddKey { partner_id, operator, role, organiser, from, until, holder, log_in, password, all_orders } = self;
        let role = match role {
            Some(text) => Role::read(&text).ok_or_else(|| {
                let roles = Role::ALL.map(Role::name).join(", ");
                Problem::bad_request(format!("role: must be one of {roles}, not {text:?}"))
            })?,
            // Without a role, exactly one of `operator` and `partner_id` must be set.
            None if operator == partner_id.is_some() => {
                return invalid(
                    "specify what the key is for: either a partner (partner_id), an \
                     operator (operator: true), or a role",
                );
            }
            None if operator => Role::Operator,
            None => Role::Partner,
        };
        if operator && role != Role::Operator {
            return invalid(format!("operator: cannot be combined with the role {role}"));
        }
        if role.may(Right::Sell) != partner_id.is_some() {
            return invalid(match partner_id {
                None => format!("partner_id: is required, because the role {role} sells on behalf of a partner"),
                Some(_) => format!("partner_id: is not allowed, because the role {role} does not sell for a partner"),
            });
        }
        if all_orders.is_some() && role != Role::BoxOffice {
            return invalid("all_orders: applies only to the role box-office");
        }
        for (field, value) in [("organiser", &organiser), ("holder", &holder)] {
            validate_text(field, value.as_deref().unwrap_or_default())?;
        }
        let organiser = organiser.unwrap_or_default().trim().to_owned();
        if role.needs_organiser() && organiser.is_empty() {
            return invalid(format!("organiser: is required for the role {role}"));
        }
        let time = |field, text: Option<String>| text.map(|text| parse_unix_ms(field, &text)).transpose();
        let from_ms = time("from", from)?.unwrap_or(0);
        let until_ms = time("until", until)?;
        if until_ms.is_some_and(|until_ms| until_ms <= from_ms) {
            return invalid("until: must be later than from");
        }
        Ok(NewKeyParams {
            partner_id,
            role,
            organiser,
            from_ms,
            until_ms: until_ms.unwrap_or(0),
            holder: holder.unwrap_or_default(),
            all_orders,
            person: person(log_in, password)?,
        })
    }
}

fn person(log_in: Option<String>, password: Option<String>) -> Result<Option<Person>, Problem> {
    let Some(name) = log_in else {
        return match password {
            Some(_) => invalid("password: requires a username in log_in"),
            None => Ok(None),
        };
    };
    let name = name.trim().to_lowercase();
    let is_allowed = |letter: char| letter.is_alphanumeric() || "._-@+".contains(letter);
    // A name of eight hexadecimal digits could be mistaken for a key ID.
    if !(2..=100).contains(&name.chars().count()) || !name.chars().all(is_allowed) || is_key_id(&name) {
        return invalid(
            "log_in: must be 2 to 100 letters, digits or any of . _ - @ +, and must not look like a key ID",
        );
    }
    let length = password.as_ref().map(|it| it.chars().count());
    if length.is_some_and(|length| !password::LEN.contains(&length)) {
        let (min, max) = (password::LEN.start(), password::LEN.end());
        return invalid(format!("password: must have {min} to {max} characters"));
    }
    Ok(Some(Person { name, password }))
}

fn is_key_id(name: &str) -> bool {
    name.len() == 8 && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}
