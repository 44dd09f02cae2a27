//! Builds an Apple Wallet pass: a ZIP archive of `pass.json` with the static code, the images, and a manifest of their
//! hashes. The caller supplies the manifest's signature.

use std::io::{self, Cursor, Write as _};
use std::sync::Arc;

use onsale_units::color::Rgb;
use serde_json::{Value, json};
use sha1::{Digest as _, Sha1};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use super::{Lifetime, PassContent, Style, icon, json_object};
use crate::draw::PNG_SIGNATURE;

/// The object identifier of CMS signed data, with its tag and length.
const SIGNED_DATA: [u8; 11] = [6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 7, 2];

pub fn is_pass_type_id(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b".-".contains(&byte);
    (6..=255).contains(&text.len()) && text.starts_with("pass.") && text.bytes().all(is_plain)
}

pub fn is_team_id(text: &str) -> bool {
    let is_allowed = |byte: u8| matches!(byte, b'A'..=b'Z' | b'0'..=b'9');
    text.len() == 10 && text.bytes().all(is_allowed)
}

/// Returns whether the bytes start like a DER-encoded CMS signature. It does not verify the signature.
pub fn is_signature(bytes: &[u8]) -> bool {
    let [0x30, length, rest @ ..] = bytes else { return false };
    // 0x30 starts a sequence. A length byte above 0x80 says how many more length bytes to skip.
    let content = rest.get(usize::from(length.saturating_sub(0x80))..);
    content.is_some_and(|content| content.starts_with(&SIGNED_DATA))
}

/// Where a device registers a pass and fetches its updates.
pub struct WebService {
    pub url: String,
    pub token: String,
}

/// A pass that lacks only its signature.
pub struct Pass {
    json: String,
    manifest: String,
    images: Images,
}

impl Pass {
    pub fn new(
        content: &PassContent,
        style: &Style,
        pass_type_id: &str,
        team_id: &str,
        images: &Images,
        service: Option<&WebService>,
    ) -> Pass {
        let mut pass = pass_json(content, style);
        pass["passTypeIdentifier"] = pass_type_id.into();
        pass["teamIdentifier"] = team_id.into();
        if let Some(service) = service {
            pass["webServiceURL"] = json!(service.url);
            pass["authenticationToken"] = json!(service.token);
        }
        let json = pass.to_string();
        let mut manifest: Value = images.0.iter().map(|image| (&*image.name, &*image.hash)).collect();
        manifest["pass.json"] = hex::encode(Sha1::digest(&json)).into();
        Pass { json, manifest: manifest.to_string(), images: images.clone() }
    }

    /// Returns the bytes that are to be signed.
    pub fn manifest(&self) -> &[u8] {
        self.manifest.as_bytes()
    }

    /// Returns the `.pkpass` archive. Phones reject it without a signature.
    pub fn pack(&self, signature: Option<&[u8]>) -> io::Result<Vec<u8>> {
        let texts = [("pass.json", self.json.as_bytes()), ("manifest.json", self.manifest())];
        let images = self.images.0.iter().map(|image| (&*image.name, &image.bytes[..]));
        let signature = signature.map(|signature| ("signature", signature));
        // Images are most of a pass, and are compressed already.
        let options = SimpleFileOptions::default().compression_method(CompressionMethod::Stored);
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        for (name, bytes) in texts.into_iter().chain(images).chain(signature) {
            zip.start_file(name, options)?;
            zip.write_all(bytes)?;
        }
        Ok(zip.finish()?.into_inner())
    }
}

fn pass_json(content: &PassContent, style: &Style) -> Value {
    let (places, location) = (content.places(style), content.location());
    let secondary = match &content.seats[..] {
        [seat] => fields(
            style,
            &[("section", "section", &seat.section), ("row", "row", &seat.row), ("seat", "seat", &seat.number)],
        ),
        _ => fields(style, &[("seats", "places", &places.replace('\n', " · "))]),
    };
    let mut back = fields(
        style,
        &[
            ("number", "ticket", &content.number),
            ("places", "places", &places),
            if content.address.is_empty() {
                ("city", "city", content.city.as_str())
            } else {
                ("address", "address", location.as_str())
            },
        ],
    );
    for field in &mut back {
        // Wallet would turn whatever looks like an address into a link.
        field["dataDetectorTypes"] = json!([]);
    }
    let text = |text: &str| json!(text);
    let seats = content.seats.iter().map(|seat| {
        json_object([("seatSection", &seat.section), ("seatRow", &seat.row), ("seatNumber", &seat.number)], text)
    });
    let color = |Rgb([red, green, blue]): Rgb| format!("rgb({red}, {green}, {blue})");
    let auxiliary: [(&str, &str, &str); 3] = [
        ("venue", "venue", &content.venue),
        ("type", "type", &content.ticket_type),
        ("holder", "name", &content.holder),
    ];
    let mut auxiliary = fields(style, &auxiliary);
    if let Some(arrival) = &content.arrival {
        let mut field = time_field("arrival", &arrival.at);
        field["label"] = style.label("arrival").to_uppercase().into();
        auxiliary.insert(0, field);
    }
    let description = style.language.fill("common.wallet.description", &[("event", &content.event)]);
    let mut pass = json!({
        "formatVersion": 1,
        "serialNumber": content.serial,
        "organizationName": content.issuer(),
        "description": description,
        "backgroundColor": color(style.brand.fill),
        "foregroundColor": color(style.brand.on_fill),
        "labelColor": color(style.brand.on_fill),
        "groupingIdentifier": content.event_id.to_string(),
        "sharingProhibited": true,
        "eventTicket": {
            "primaryFields": fields(style, &[("event", "event", &content.event)]),
            "secondaryFields": secondary,
            "auxiliaryFields": auxiliary,
            "backFields": back,
        },
        "semantics": json_object([("eventName", &content.event), ("venueName", &content.venue)], text),
    });
    pass["semantics"]["seats"] = seats.collect();
    if let Some(end) = &content.ends_at {
        pass["semantics"]["eventEndDate"] = json!(end);
    }
    if let Some(start) = &content.starts_at {
        pass["semantics"]["eventStartDate"] = json!(start);
        pass["eventTicket"]["headerFields"] = json!([time_field("start", start)]);
    }
    // Wallet files a pass as expired about a day after its relevant date, whatever its expiration date is.
    match (&content.lifetime, &content.starts_at) {
        (Lifetime::Short, Some(start)) => pass["relevantDate"] = json!(start),
        (Lifetime::Until(expiry), _) => pass["expirationDate"] = json!(expiry),
        (Lifetime::Short | Lifetime::Unlimited, _) => {}
    }
    if content.is_void {
        pass["voided"] = json!(true);
    } else {
        pass["barcodes"] = json!([{
            "format": "PKBarcodeFormatQR",
            "message": content.code,
            "messageEncoding": "iso-8859-1",
            "altText": content.number,
        }]);
    }
    pass
}

fn time_field(key: &str, at: &str) -> Value {
    json!({
        "key": key,
        "value": at,
        "dateStyle": "PKDateStyleShort",
        "timeStyle": "PKDateStyleShort",
        // Show the local time of the venue or the stop, wherever the phone is.
        "ignoresTimeZone": true,
        // The lock screen announces a new time.
        "changeMessage": "%@",
    })
}

fn fields(style: &Style, rows: &[(&str, &str, &str)]) -> Vec<Value> {
    let shown = rows.iter().filter(|(_, _, value)| !value.is_empty());
    shown
        .map(|(key, label, value)| json!({ "key": key, "label": style.label(label).to_uppercase(), "value": value }))
        .collect()
}

/// The images that all passes share. The default is a plain icon. Cheap to clone.
#[derive(Clone)]
pub struct Images(Arc<[Image]>);

struct Image {
    name: String,
    bytes: Vec<u8>,
    hash: String,
}

impl Images {
    /// Returns the names of the files that an event ticket can show.
    pub fn names() -> impl Iterator<Item = String> {
        let kinds = ["icon", "logo", "strip", "background", "thumbnail"].into_iter();
        kinds.flat_map(|kind| ["", "@2x", "@3x"].map(|scale| format!("{kind}{scale}.png")))
    }

    /// Takes PNG files by name. Wallet refuses a pass without `icon.png`.
    pub fn new(files: Vec<(String, Vec<u8>)>) -> Result<Images, String> {
        if let Some((name, _)) = files.iter().find(|(_, bytes)| !bytes.starts_with(PNG_SIGNATURE)) {
            return Err(format!("{name} is not a PNG file"));
        }
        if !files.iter().any(|(name, _)| name == "icon.png") {
            return Err("has no icon.png".into());
        }
        Ok(Images::hashed(files))
    }

    fn hashed(files: impl IntoIterator<Item = (String, Vec<u8>)>) -> Images {
        let images =
            files.into_iter().map(|(name, bytes)| Image { hash: hex::encode(Sha1::digest(&bytes)), name, bytes });
        Images(images.collect())
    }
}

impl Default for Images {
    fn default() -> Images {
        // The first three names are the icon's, at scales 1, 2 and 3.
        Images::hashed(Images::names().zip([1, 2, 3].map(icon::draw)))
    }
}
