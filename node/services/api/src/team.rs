//! Team members, invitations and passwords as JSON. Types that hold a secret do not implement `Debug`.

use onsale_auth::role::{Role, Roles};
use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;

const EMAIL_CHARS_MAX: usize = 100;
const URL_BYTES_MAX: usize = 255;

#[derive(Serialize, JsonSchema)]
pub struct Team {
    pub members: Vec<TeamMember>,
    /// The roles that the caller may give.
    pub grantable_roles: Vec<&'static str>,
    /// The organisers within the caller's scope that have events, keys or a profile.
    pub organisers: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct TeamMember {
    /// Identifies the member in paths.
    pub key_id: String,
    /// The name for signing in, usually an email address.
    pub username: String,
    pub name: String,
    pub roles: Vec<&'static str>,
    /// Empty means all organisers.
    pub organiser: String,
    /// `invited`, `invitation_expired`, `active` or `expired`.
    pub status: &'static str,
    /// When the member's access ends.
    pub until: Option<String>,
    /// Whether the caller may change this member and create a password link.
    pub can_edit: bool,
    pub can_remove: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InviteMember {
    pub email: String,
    #[serde(default)]
    pub name: String,
    pub roles: Vec<String>,
    /// Defaults to the caller's organiser.
    pub organiser: Option<String>,
    /// When the member's access ends. Defaults to never.
    pub until: Option<String>,
    /// The language of the email, such as `zh`.
    #[serde(default)]
    pub language: String,
    /// The console's URL, for this member's links. `http.public_url` takes precedence.
    #[serde(default)]
    pub console_url: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EditMember {
    #[serde(default)]
    pub name: String,
    pub roles: Vec<String>,
    /// When the member's access ends, or null for never. If omitted, it stays as it is.
    #[serde(default, deserialize_with = "crate::requests::stated")]
    #[schemars(with = "Option<String>")]
    pub until: Option<Option<String>>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RenewLink {
    /// The language of the email, such as `zh`.
    pub language: String,
    /// The console's URL, for this member's links. `http.public_url` takes precedence.
    pub console_url: String,
}

/// A link with which a member sets a password once.
#[derive(Serialize, JsonSchema)]
pub struct MemberLink {
    pub member: TeamMember,
    pub link: String,
    pub expires_at: String,
    /// Whether a mail server accepted the email. If not, pass the link on yourself.
    pub emailed: bool,
    /// Why sending failed. Null if it succeeded, or if there is no mail server or email address.
    pub email_error: Option<Message>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ForgotPassword {
    pub email: String,
    /// The language of the email, such as `zh`.
    #[serde(default)]
    pub language: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordLink {
    /// The part of the link after the equals sign.
    pub token: String,
}

/// A new password, with either a link's token or the username and the current password.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetPassword {
    pub token: Option<String>,
    pub name: Option<String>,
    pub password: Option<String>,
    pub new_password: String,
    /// For a user with a second factor: a code from the authenticator app, or a recovery code.
    pub code: Option<String>,
}

/// Reads the roles of a member of this organiser's team.
pub fn roles(names: &[String], organiser: &str) -> Result<Roles, Problem> {
    let parse = |name: &String| match Role::read(name) {
        None | Some(Role::Partner) => {
            Err(format!("roles: must be among organiser, box-office, scanner, operator, auditor and sre, not {name:?}"))
        }
        Some(role) if role.needs_organiser() && organiser.is_empty() => {
            Err(format!("organiser: is required for the role {role}"))
        }
        Some(role) => Ok(role),
    };
    let roles: Result<Vec<Role>, String> = names.iter().map(parse).collect();
    Roles::new(roles.map_err(Problem::bad_request)?).ok_or_else(|| Problem::bad_request("roles: choose at least one"))
}

pub fn username(email: &str) -> Result<String, Problem> {
    let address = onsale_units::email::to_ascii(email)
        .map_err(|error| Problem::bad_request(onsale_units::message!("team.email", error)))?;
    if address.chars().count() > EMAIL_CHARS_MAX || address.contains(['/', '%', '~', ':']) {
        return Err(Problem::bad_request("email: must have at most 100 characters, and none of / % ~ :"));
    }
    Ok(address.to_lowercase())
}

/// Checks the console's URL, which may be empty, and removes its final slash.
pub fn console_url(input: &str) -> Result<&str, &'static str> {
    let url = input.trim().trim_end_matches('/');
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "-._~:/[]%".contains(letter);
    let is_web = url.split_once("://").is_some_and(|(scheme, rest)| {
        matches!(&*scheme.to_ascii_lowercase(), "http" | "https")
            && !rest.starts_with('/')
            && rest.chars().all(is_allowed)
    });
    if url.is_empty() || (is_web && url.len() <= URL_BYTES_MAX) {
        Ok(url)
    } else {
        Err("must be a URL such as https://office.example, of at most 255 ASCII characters and without a query")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn console_url_is_a_plain_web_address() {
        assert_eq!(console_url(" https://a.example/office/ "), Ok("https://a.example/office"));
        for url in ["a.example", "https://", "ftp://a", "https://a@b", "https://a/#b", "https://a/?b", "https://a b"] {
            assert!(console_url(url).is_err(), "{url}");
        }
    }
}
