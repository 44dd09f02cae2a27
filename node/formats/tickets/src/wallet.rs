//! Builds Apple Wallet and Google Wallet passes. This file has the content that both show, and `apple` and `google`
//! have their formats. Nothing here does I/O.

pub mod apple;
pub mod cms;
pub mod google;
mod icon;

use std::fmt;

use onsale_core::ids::SaleId;
use onsale_locale::Language;
use onsale_units::color::Brand;
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair};

use crate::TicketId;

/// The information on the face of a ticket's pass. Empty fields are omitted.
#[derive(Clone, Default)]
pub struct PassContent {
    pub event_id: SaleId,
    /// See [`serial`].
    pub serial: String,
    /// A void pass has no code, seat or holder.
    pub is_void: bool,
    pub event: String,
    pub organiser: String,
    pub venue: String,
    /// The venue's address on one line.
    pub address: String,
    pub city: String,
    /// RFC 3339 with the venue's offset.
    pub starts_at: Option<String>,
    pub ends_at: Option<String>,
    pub arrival: Option<Arrival>,
    pub lifetime: Lifetime,
    /// The number that staff type at the door, like `1042-3-KQFMB`.
    pub number: String,
    pub ticket_type: String,
    pub holder: String,
    pub seats: Vec<Seat>,
    /// The static code.
    pub code: String,
    /// The pattern of the rotating code, which begins with the ticket's id, and its key in base 16.
    pub rotating_pattern: String,
    pub rotating_key: String,
}

/// The end of a trip, in the local time of its last stop.
#[derive(Clone)]
pub struct Arrival {
    /// RFC 3339 with the stop's offset.
    pub at: String,
    /// The same time for people to read.
    pub text: String,
}

/// How long a wallet must keep a pass at hand. By itself, it files a pass as expired soon after its start.
#[derive(Clone, Default)]
pub enum Lifetime {
    /// The ticket is used within hours of its start.
    #[default]
    Short,
    /// The pass expires at this time, in RFC 3339.
    Until(String),
    Unlimited,
}

/// Returns a serial number that changes on reissue, so that a wallet never confuses a new ticket with a revoked one.
pub fn serial(event_id: SaleId, ticket: TicketId) -> String {
    format!("{event_id}-{ticket}")
}

/// Returns the ticket that a serial number of this event names.
pub fn read_serial(event_id: SaleId, serial: &str) -> Option<TicketId> {
    serial.strip_prefix(&format!("{event_id}-"))?.parse().ok()
}

/// How a pass looks. The default is English, in the default colour.
#[derive(Clone, Default)]
pub struct Style {
    pub language: Language,
    pub brand: Brand,
    pub is_at_table: bool,
}

impl Style {
    fn label(&self, name: &str) -> String {
        let name = if name == "row" && self.is_at_table { "table" } else { name };
        self.language.text(&format!("common.wallet.{name}")).to_owned()
    }
}

/// One place of a ticket. General admission has only a section.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Seat {
    pub section: String,
    pub row: String,
    pub number: String,
}

impl PassContent {
    /// Returns the name at the top of the pass, which both wallets require.
    fn issuer(&self) -> &str {
        let mut names = [&self.organiser, &self.venue].into_iter();
        names.find(|name| !name.is_empty()).unwrap_or(&self.event)
    }

    fn location(&self) -> String {
        if self.address.contains(&self.city) {
            self.address.clone()
        } else if self.address.is_empty() {
            self.city.clone()
        } else {
            format!("{}, {}", self.address, self.city)
        }
    }

    fn places(&self, style: &Style) -> String {
        let name =
            |seat: &Seat| style.language.seats(&seat.section, &seat.row, [seat.number.as_str(); 2], style.is_at_table);
        Vec::from_iter(self.seats.iter().map(name)).join("\n")
    }
}

impl fmt::Display for Seat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = [&*self.section, &self.row, &self.number].into_iter();
        f.write_str(&Vec::from_iter(parts.filter(|part| !part.is_empty())).join(" / "))
    }
}

fn rsa_sign(key: &RsaKeyPair, message: &[u8]) -> Option<Vec<u8>> {
    let (rng, mut signature) = (SystemRandom::new(), vec![0; key.public().modulus_len()]);
    key.sign(&RSA_PKCS1_SHA256, &rng, message, &mut signature).is_ok().then_some(signature)
}

fn json_object<const N: usize>(
    fields: [(&str, &str); N],
    value: impl Fn(&str) -> serde_json::Value,
) -> serde_json::Value {
    fields.into_iter().filter(|(_, text)| !text.is_empty()).map(|(name, text)| (name, value(text))).collect()
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use serde_json::{Value, json};

    use super::*;

    fn face(seats: &[[&str; 3]]) -> PassContent {
        let seats = seats.iter().map(|seat| seat.map(String::from));
        PassContent {
            event_id: SaleId(7),
            serial: serial(SaleId(7), "1-2-0-9f3a21".parse().unwrap()),
            event: "Aida \"<b>\"".into(),
            number: "1-2".into(),
            seats: seats.map(|[section, row, number]| Seat { section, row, number }).collect(),
            rotating_pattern: "1-2-0-9f3a21.{totp_value_0}.{totp_timestamp_seconds}".into(),
            ..PassContent::default()
        }
    }

    fn passes(face: &PassContent) -> (google::Pass, Value) {
        let pass = apple::Pass::new(face, &Style::default(), "pass.a", "EXAMPLE123", &apple::Images::default(), None);
        let mut archive = zip::ZipArchive::new(Cursor::new(pass.pack(None).unwrap())).unwrap();
        let contents = serde_json::from_reader(archive.by_name("pass.json").unwrap()).unwrap();
        (google::Pass::new(face, &Style::default(), "33"), contents)
    }

    #[test]
    fn only_the_pass_that_stays_on_the_phone_has_the_name() {
        let (google, apple) = passes(&PassContent { holder: "Ada Example".into(), ..face(&[]) });
        assert!(!format!("{} {}", google.class, google.object).contains("Ada"));
        assert!(apple.to_string().contains("Ada Example"));
    }

    #[test]
    fn a_pass_shows_all_its_places_and_no_empty_field() {
        let (google, apple) = passes(&face(&[["Floor", "", ""]]));
        assert_eq!(
            google.object["seatInfo"],
            json!({ "section": { "defaultValue": { "language": "en", "value": "Floor" } } })
        );
        let seats = &apple["semantics"]["seats"];
        assert_eq!(*seats, json!([{ "seatSection": "Floor" }]));
        let title = &apple["eventTicket"]["primaryFields"][0];
        assert_eq!(title["value"], "Aida \"<b>\"");

        let (google, apple) = passes(&face(&[["Friday", "A", "1"], ["Saturday", "", ""]]));
        let module = &google.object["textModulesData"][0];
        assert_eq!(module["body"], "Friday, Row A, Seat 1\nSaturday");
        let field = &apple["eventTicket"]["secondaryFields"][0];
        assert_eq!(field["value"], "Friday, Row A, Seat 1 · Saturday");
        assert_eq!(apple["semantics"]["seats"].as_array().unwrap().len(), 2);
    }

    #[test]
    fn apple_pass_has_readable_text_on_the_organisers_colour() {
        let style = Style { brand: Brand::of("#ffee00"), is_at_table: true, ..Style::default() };
        let (face, images) = (face(&[["Hall", "3", "1"]]), apple::Images::default());
        let pass = apple::Pass::new(&face, &style, "pass.a", "EXAMPLE123", &images, None);
        let archive = String::from_utf8_lossy(&pass.pack(None).unwrap()).into_owned();
        assert!(archive.contains(r#""backgroundColor":"rgb(255, 238, 0)""#));
        assert!(archive.contains(r#""foregroundColor":"rgb(0, 0, 0)""#));
        assert!(archive.contains(r#""label":"TABLE""#));
    }

    #[test]
    fn passes_show_the_address_and_the_end() {
        for address in ["Main Street 1", "Main Street 1, Berlin"] {
            let end = "2099-07-01T22:00:00+02:00";
            let (google, apple) = passes(&PassContent {
                venue: "Opera".into(),
                address: address.into(),
                city: "Berlin".into(),
                ends_at: Some(end.into()),
                ..face(&[])
            });
            let expected = "Main Street 1, Berlin";
            let venue = &google.class["venue"];
            assert_eq!(venue["address"]["defaultValue"]["value"], expected);
            assert_eq!(apple["eventTicket"]["backFields"][1]["value"], expected);
            assert_eq!(google.class["dateTime"]["end"], end);
            assert_eq!(apple["semantics"]["eventEndDate"], end);
        }
    }

    #[test]
    fn pass_of_a_long_ticket_does_not_expire_after_its_start() {
        let (start, expiry) = ("2099-07-01T12:00:00+02:00", "2099-07-05T00:00:00+02:00");
        let with = |lifetime| passes(&PassContent { starts_at: Some(start.into()), lifetime, ..face(&[]) });
        let (_, apple) = with(Lifetime::Short);
        assert_eq!((&apple["relevantDate"], &apple["expirationDate"]), (&json!(start), &Value::Null));
        let (google, apple) = with(Lifetime::Until(expiry.into()));
        assert_eq!((&apple["relevantDate"], &apple["expirationDate"]), (&Value::Null, &json!(expiry)));
        assert_eq!(google.object["validTimeInterval"]["end"]["date"], expiry);
        let (google, apple) = with(Lifetime::Unlimited);
        assert!(apple["relevantDate"].is_null() && apple["expirationDate"].is_null());
        assert!(google.class["dateTime"].is_null());
    }

    #[test]
    fn passes_show_the_arrival_and_a_patch_clears_what_is_gone() {
        let arrival = Arrival { at: "2099-07-02T08:10:00+03:00".into(), text: "2099-07-02 08:10".into() };
        let (google, apple) = passes(&PassContent { arrival: Some(arrival.clone()), ..face(&[["Deck", "", ""]]) });
        assert_eq!(apple["eventTicket"]["auxiliaryFields"][0]["value"], arrival.at);
        assert_eq!(google.object["textModulesData"][0]["body"], arrival.text);
        let fields = google::Patch::from(google).fields;
        assert_eq!(fields["seatInfo"].get("row"), Some(&Value::Null));
        assert_eq!(fields.get("validTimeInterval"), Some(&Value::Null));
        assert_eq!(fields["rotatingBarcode"]["type"], "QR_CODE");
    }

    #[test]
    fn edition_changes_with_the_pass_and_a_void_one_has_no_key() {
        let edition = |seat, moves| passes(&face(&[["Hall", "1", seat]])).0.edition(moves);
        assert_eq!(edition("1", 0), edition("1", 0));
        assert!(edition("1", 0) != edition("2", 0) && edition("1", 0) != edition("1", 2));
        let void = passes(&PassContent { is_void: true, ..face(&[]) }).0;
        let patch = google::Patch::from(void.with_edition(10));
        assert_eq!(patch.pass.object_id(), "33.7-1-2-0-9f3a21-0000000a");
        assert_eq!(patch.fields, json!({ "state": "INACTIVE" }));
        assert_eq!(patch.pass.object.get("rotatingBarcode"), None);
    }

    #[test]
    fn reissue_changes_the_pass_id_and_new_date_changes_the_class_id() {
        let mut face = face(&[]);
        let (google, apple) = passes(&face);
        assert_eq!(google.object["id"], "33.7-1-2-0-9f3a21");
        assert_eq!(apple["serialNumber"], "7-1-2-0-9f3a21");
        assert_eq!(google.object["classId"], google.class["id"]);
        face.serial = face.serial.replace("-0-", "-1-");
        let (reissued, _) = passes(&face);
        assert_eq!(reissued.object["id"], "33.7-1-2-1-9f3a21");
        assert_eq!(reissued.class, google.class);
        face.starts_at = Some("2099-07-01T19:30:00+02:00".into());
        assert_ne!(passes(&face).0.class["id"], google.class["id"]);
    }
}
