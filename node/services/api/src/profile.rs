//! An organiser's profile as JSON, and its validation.

use std::collections::BTreeMap;

use onsale_log::v1 as pb;
use onsale_units::country::Country;
use prost::Message as _;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::{Problem, Reason, invalid};
use crate::requests::{language, validate_text};

/// The limit exists because every node keeps all profiles in its cluster map.
const PROFILE_BYTES_MAX: usize = 200_000;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OrganiserQuery {
    /// The organiser as events name it. Defaults to the key's organiser. Empty stands for events without one.
    pub organiser: Option<String>,
}

/// What buyers see of an organiser. All values are plain text, and may be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Profile {
    /// The display name. Defaults to the organiser as events name it.
    pub name: String,
    /// The ID of one of the organiser's uploads: a PNG or JPEG picture of at most 256 KiB.
    pub logo_id: String,
    /// The colour of the shop, such as `#b3123f`.
    #[serde(alias = "colour")]
    pub color: String,
    /// The address to which buyers reply.
    pub email: String,
    pub phone: String,
    pub website: String,
    /// The postal address, in up to 6 lines and 300 characters.
    pub address: String,
    /// The seller's country as an ISO 3166-1 code, such as `DE`, from which its legal duties follow. Defaults to the
    /// country that ends `address`, or else to that of `vat_number`.
    pub country: String,
    pub vat_number: String,
    /// The organiser's own words by language tag, such as `en` or `zh`.
    pub texts: BTreeMap<String, ProfileText>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ProfileText {
    /// Accompanies tickets. Up to 15 lines and 1,000 characters.
    pub message: String,
    /// Ends every email. Up to 15 lines and 1,000 characters.
    pub footer: String,
    /// The shop's terms of sale. Each legal text can have 1,000 lines and 40,000 characters.
    pub terms: String,
    /// The shop's privacy statement.
    pub privacy: String,
    /// The shop's accessibility statement.
    pub accessibility: String,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LanguageChoice {
    /// Language tags, such as `de`. The first is the default. An empty list offers every language of the shop.
    pub offered: Vec<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct OfferedLanguages {
    /// The chosen language tags, with the default first. Empty if every language of the shop is offered.
    pub offered: Vec<String>,
    /// The built-in languages, and those of this node's language files.
    pub available: Vec<AvailableLanguage>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AvailableLanguage {
    pub tag: String,
    /// The language's own name, such as `Deutsch`.
    pub name: String,
}

impl Profile {
    /// Validates everything but the logo, and returns the profile in the form that the cluster map stores.
    pub fn into_stored(self, organiser: String) -> Result<pb::PutProfile, Problem> {
        let mut texts = BTreeMap::new();
        for (tag, text) in self.texts {
            let text = pb::ProfileText {
                language: language("texts", &tag)?,
                message: multiline("texts.message", &text.message, 15, 1000)?,
                footer: multiline("texts.footer", &text.footer, 15, 1000)?,
                terms: multiline("texts.terms", &text.terms, 1000, 40_000)?,
                privacy: multiline("texts.privacy", &text.privacy, 1000, 40_000)?,
                accessibility: multiline("texts.accessibility", &text.accessibility, 1000, 40_000)?,
            };
            if texts.insert(text.language.clone(), text).is_some() {
                return invalid(format!("texts: {tag} is listed twice"));
            }
        }
        // Drop the languages that have no text.
        texts.retain(|_, text| *text != pb::ProfileText { language: text.language.clone(), ..Default::default() });
        let email = single_line("email", &self.email)?;
        if !email.is_empty() {
            onsale_units::email::to_ascii(&email).map_err(|error| Problem::bad_request(format!("email: {error}")))?;
        }
        let stored = pb::PutProfile {
            organiser,
            name: single_line("name", &self.name)?,
            logo_id: single_line("logo_id", &self.logo_id)?.to_ascii_lowercase(),
            email,
            color: parse_color(&single_line("color", &self.color)?)?,
            phone: single_line("phone", &self.phone)?,
            website: parse_website(&single_line("website", &self.website)?)?,
            address: multiline("address", &self.address, 6, 300)?,
            country: parse_country(&single_line("country", &self.country)?)?,
            vat_number: single_line("vat_number", &self.vat_number)?,
            texts: texts.into_values().collect(),
            languages: Vec::new(),
            changed_at_ms: 0,
            earlier_terms: Vec::new(),
        };
        if stored.encoded_len() > PROFILE_BYTES_MAX {
            let detail = "a profile must not exceed 200,000 bytes in total: shorten its texts";
            return Err(Problem::new(Reason::TooLarge, detail));
        }
        Ok(stored)
    }
}

impl From<pb::PutProfile> for Profile {
    fn from(stored: pb::PutProfile) -> Profile {
        let texts = stored.texts.into_iter().map(|text| {
            let pb::ProfileText { language, message, footer, terms, privacy, accessibility } = text;
            (language, ProfileText { message, footer, terms, privacy, accessibility })
        });
        Profile {
            name: stored.name,
            logo_id: stored.logo_id,
            color: stored.color,
            email: stored.email,
            phone: stored.phone,
            website: stored.website,
            address: stored.address,
            country: stored.country,
            vat_number: stored.vat_number,
            texts: texts.collect(),
        }
    }
}

fn single_line(field: &str, value: &str) -> Result<String, Problem> {
    validate_text(field, value.trim()).map(|()| value.trim().to_owned())
}

fn multiline(field: &str, value: &str, lines_max: usize, characters_max: usize) -> Result<String, Problem> {
    let value = value.trim().replace("\r\n", "\n").replace('\t', " ");
    let detail = if value.lines().count() > lines_max || value.chars().count() > characters_max {
        format!("must not exceed {lines_max} lines or {characters_max} characters")
    } else if value.split('\n').any(|line| line.contains(onsale_units::text::is_forbidden)) {
        "must not contain control characters other than line breaks".to_owned()
    } else {
        return Ok(value);
    };
    invalid(format!("{field}: {detail}"))
}

fn parse_country(input: &str) -> Result<String, Problem> {
    match Country::parse(input) {
        Some(country) => Ok(country.code().to_owned()),
        None if input.is_empty() => Ok(String::new()),
        None => invalid(format!("country: {input:?} is not a valid ISO 3166-1 code, such as DE")),
    }
}

/// Reads three or six hexadecimal digits, with or without `#`.
fn parse_color(input: &str) -> Result<String, Problem> {
    let digits = input.strip_prefix('#').unwrap_or(input).to_ascii_lowercase();
    let is_hex = digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    match digits.len() {
        0 if input.is_empty() => Ok(digits),
        3 if is_hex => Ok(format!("#{}", String::from_iter(digits.chars().flat_map(|digit| [digit; 2])))),
        6 if is_hex => Ok(format!("#{digits}")),
        _ => invalid(format!("color: {input:?} is not a valid hexadecimal colour, such as #b3123f")),
    }
}

/// Reads a web address, with or without its scheme. It becomes a link, so no other scheme is accepted.
fn parse_website(input: &str) -> Result<String, Problem> {
    if input.is_empty() {
        return Ok(String::new());
    }
    let (scheme, rest) = input.split_once("://").unwrap_or(("https", input));
    let scheme = scheme.to_ascii_lowercase();
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let (host, port) = authority.split_once(':').unwrap_or((authority, "443"));
    let is_valid = matches!(scheme.as_str(), "http" | "https")
        && !host.is_empty()
        && !host.contains(|letter: char| letter.is_ascii_punctuation() && !".-_".contains(letter))
        && port.parse::<u16>().is_ok()
        && !rest.contains(|letter: char| letter.is_whitespace() || "\"<>".contains(letter));
    is_valid.then(|| format!("{scheme}://{rest}")).ok_or_else(|| {
        Problem::bad_request(format!("website: {input:?} is not a valid URL, such as https://example.org"))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn read(body: Value) -> Result<Profile, String> {
        let profile: Profile = serde_json::from_value(body).unwrap();
        profile.into_stored(String::new()).map(Profile::from).map_err(|problem| problem.detail.into_text())
    }

    #[test]
    fn ordinary_spellings_are_accepted() {
        let texts = json!({ "zh_CN": { "message": "欢迎\r\n光临\n" }, "de": {} });
        let profile = read(json!({ "website": "opera.example/tickets ", "texts": texts })).unwrap();
        assert_eq!(profile.website, "https://opera.example/tickets");
        assert_eq!(profile.texts["zh-cn"].message, "欢迎\n光临");
        assert_eq!(profile.texts.len(), 1);
        let profile = read(json!({ "colour": " F0a", "texts": { "en": { "terms": "No dogs." } } })).unwrap();
        assert_eq!(profile.color, "#ff00aa");
        assert_eq!(profile.texts["en"].terms, "No dogs.");
        assert_eq!(read(json!({ "country": " de" })).unwrap().country, "DE");
    }

    #[test]
    fn errors_name_the_field() {
        for (field, value) in [
            ("name", json!("Opera\r\nBcc: a@example.org")),
            ("color", json!("#fff;}")),
            ("country", json!("EU")),
            ("email", json!("box office")),
            ("website", json!("javascript:alert(1)")),
            ("website", json!("ftp://example.org")),
            ("website", json!("example.org/\"x")),
            ("address", json!("line\n".repeat(7))),
            ("texts", json!({ "English": {} })),
            ("texts", json!({ "en": {}, "EN": {} })),
            ("texts", json!({ "en": { "footer": "x".repeat(1001) } })),
        ] {
            let error = read(json!({ field: value })).unwrap_err();
            assert!(error.starts_with(field), "{error}");
        }
    }
}
