//! Bodies of the calls about partners and keys.

use onsale_auth::password;
use onsale_auth::role::{Right, Role};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{instant, text};
use crate::operation::{KeyToMake, Person};
use crate::problem::Problem;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddPartner {
    pub partner_id: Option<u32>,
    pub name: String,
    pub channel: Option<u16>,
}

impl AddPartner {
    pub fn check(&self) -> Result<(), Problem> {
        text("name", &self.name, true)?;
        match self.partner_id {
            Some(0) => Err(Problem::bad_request("partner_id: must be 1 or more")),
            _ => Ok(()),
        }
    }
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct AddKey {
    /// In whose name it sells.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partner_id: Option<u32>,
    /// As the role operator.
    pub operator: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Of whose events; without it of all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub organiser: Option<String>,
    /// From when to when it is good.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// Who has it, for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub holder: Option<String>,
    /// A person's name to log in with, in place of a key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_in: Option<String>,
    /// That person's password; without it one is made.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
}

impl AddKey {
    pub fn into_key(self) -> Result<KeyToMake, Problem> {
        let AddKey {
            partner_id,
            operator,
            role,
            organiser,
            from,
            until,
            holder,
            log_in,
            password,
        } = self;
        let role = match role {
            Some(text) => Role::read(&text).ok_or_else(|| {
                let roles = Role::ALL.map(Role::name).join(", ");
                Problem::bad_request(format!("role: must be one of {roles}, is {text:?}"))
            })?,
            None if operator == partner_id.is_some() => {
                return Err(Problem::bad_request(
                    "a key is either a partner's (partner_id), or an operator's (operator: true), or has a role",
                ));
            }
            None if operator => Role::Operator,
            None => Role::Partner,
        };
        if operator && role != Role::Operator {
            return Err(Problem::bad_request(format!(
                "operator: is not the role {role}"
            )));
        }
        match (role.may(Right::Sell), partner_id) {
            (true, None) => {
                let why = format!("partner_id: the role {role} sells in a partner's name");
                return Err(Problem::bad_request(why));
            }
            (false, Some(_)) => {
                return Err(Problem::bad_request(format!(
                    "partner_id: the role {role} sells nothing"
                )));
            }
            _ => {}
        }
        for (field, value) in [("organiser", &organiser), ("holder", &holder)] {
            text(field, value.as_deref().unwrap_or_default(), false)?;
        }
        let organiser = organiser.unwrap_or_default().trim().to_owned();
        if role.needs_organiser() && organiser.is_empty() {
            let why = format!("organiser: must say for whose events the role {role} is");
            return Err(Problem::bad_request(why));
        }
        let at = |field, text: Option<String>| text.map(|text| instant(field, &text)).transpose();
        let from_ms = at("from", from)?.unwrap_or(0);
        let until_ms = at("until", until)?;
        if until_ms.is_some_and(|until_ms| until_ms <= from_ms) {
            return Err(Problem::bad_request("until: must be later than from"));
        }
        Ok(KeyToMake {
            partner_id,
            role,
            organiser,
            from_ms,
            until_ms: until_ms.unwrap_or(0),
            holder: holder.unwrap_or_default(),
            person: person(log_in, password)?,
        })
    }
}

fn person(log_in: Option<String>, password: Option<String>) -> Result<Option<Person>, Problem> {
    let Some(name) = log_in else {
        return match password {
            Some(_) => Err(Problem::bad_request(
                "password: needs log_in, the name that goes with it",
            )),
            None => Ok(None),
        };
    };
    let name = name.trim().to_lowercase();
    let is_plain = |letter: char| letter.is_alphanumeric() || "._-@+".contains(letter);
    // Eight letters could be the id of a key.
    if !(2..=100).contains(&name.chars().count()) || !name.chars().all(is_plain) || is_key_id(&name)
    {
        let why = "log_in: must be 2 to 100 letters, digits or any of . _ - @ +, and no key's id";
        return Err(Problem::bad_request(why));
    }
    let is_long = |password: &String| password::LEN.contains(&password.chars().count());
    if password.as_ref().is_some_and(|password| !is_long(password)) {
        let (least, most) = (password::LEN.start(), password::LEN.end());
        return Err(Problem::bad_request(format!(
            "password: must have {least} to {most} characters"
        )));
    }
    Ok(Some(Person { name, password }))
}

fn is_key_id(name: &str) -> bool {
    name.len() == 8 && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}
