//! The seller and the buyer of a document, with the parts of their addresses and their identifiers.

use onsale_api::privacy::Person;
use onsale_domain::money::invoicing::Document;
use onsale_units::country::Country;

/// The codes of the Electronic Address Scheme under which Peppol knows each country's VAT numbers.
const VAT_SCHEMES: &str = "AT9914 BG9926 CH9927 CY9928 CZ9929 DE9930 EE9931 EL9933 ES9920 FR9957 GB9932 HR9934 HU9910 \
    IE9935 IT0211 LI9936 LT9937 LU9938 LV9939 MT9943 NL9944 PL9945 PT9946 RO9947 SI9949 SK9950";
const BELGIAN_ENTERPRISES: &str = "0208";

/// Any text may be empty.
#[derive(Default)]
pub struct Party {
    /// The company, or else the person.
    pub name: String,
    /// The person at a company.
    pub contact: String,
    /// The address as it is printed.
    pub address: String,
    pub street: String,
    pub postcode: String,
    pub city: String,
    pub country: &'static str,
    /// The VAT number or the tax number, as it was typed.
    pub typed_number: String,
    /// A VAT number with its country's prefix, without separators.
    pub vat_id: String,
    /// A number that is not a VAT number.
    pub tax_number: String,
    pub email: String,
    pub phone: String,
    /// The address in the Peppol network, and its scheme.
    pub endpoint: String,
    pub endpoint_scheme: &'static str,
}

impl Party {
    pub fn seller(document: &Document) -> Party {
        let seller = &document.heading.seller;
        let mut party = Party::from_text(&seller.name, &seller.address, &seller.vat_number);
        if let Some(particulars) = &document.particulars {
            party.country = Country::parse(&particulars.seller_country).map_or("", Country::code);
            party.email.clone_from(&particulars.seller_email);
            party.phone.clone_from(&particulars.seller_phone);
        }
        party
    }

    /// A buyer whose details name no country is taken to be in the seller's.
    pub fn buyer(document: &Document, person: &Person, seller: &Party) -> Party {
        let mut party = Party::from_text(&person.name, &person.invoice_to, &person.vat_number);
        let billing = &person.billing;
        if document.particulars.is_some() && !billing.is_empty() {
            if !billing.company.is_empty() {
                party.contact = std::mem::replace(&mut party.name, billing.company.clone());
            }
            party.address = billing.address_lines().join("\n");
            party.street.clone_from(&billing.street);
            party.postcode.clone_from(&billing.postcode);
            party.city.clone_from(&billing.city);
            party.country = Country::parse(&billing.country).map_or(party.country, Country::code);
        }
        if party.name.is_empty() && document.particulars.is_some() {
            party.name = person.invoice_to.split([',', '\n']).next().unwrap_or_default().into();
        }
        if party.country.is_empty() {
            party.country = seller.country;
        }
        party
    }

    /// Reads an address that is one text. It finds the city only in a last line such as `10115 Berlin`.
    fn from_text(name: &str, address: &str, typed_number: &str) -> Party {
        let mut lines = Vec::from_iter(address.split([',', '\n']).map(str::trim).filter(|it| !it.is_empty()));
        let named = Country::of_address(address);
        if named.is_some() {
            lines.pop();
        }
        let is_postcode = |it: &str| it.len() >= 4 && it.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-');
        let last = lines.last().copied().filter(|_| lines.len() > 1);
        let place = last.and_then(|it| it.split_once(' ')).filter(|(first, _)| is_postcode(first));
        if place.is_some() {
            lines.pop();
        }
        let (postcode, city) = place.unwrap_or_default();
        let registered = Country::of_vat_number(typed_number);
        let (vat_id, tax_number) = match registered {
            Some(_) => (typed_number.replace(|it: char| !it.is_ascii_alphanumeric(), "").to_uppercase(), String::new()),
            None => (String::new(), typed_number.to_owned()),
        };
        let (endpoint_scheme, endpoint) = endpoint(&vat_id).unwrap_or_default();
        Party {
            name: name.into(),
            address: address.into(),
            street: lines.join(", "),
            postcode: postcode.into(),
            city: city.into(),
            country: named.or(registered).map_or("", Country::code),
            typed_number: typed_number.into(),
            vat_id,
            tax_number,
            endpoint,
            endpoint_scheme,
            ..Party::default()
        }
    }
}

/// Returns the scheme and the address in Peppol that follow from a VAT number.
fn endpoint(vat_id: &str) -> Option<(&'static str, String)> {
    let (prefix, number) = vat_id.split_at_checked(2)?;
    if prefix == "BE" {
        // The digits are the enterprise number, whose checksum Peppol verifies.
        let value: u64 = number.parse().ok().filter(|_| number.len() == 10)?;
        return (97 - value / 100 % 97 == value % 100).then(|| (BELGIAN_ENTERPRISES, number.into()));
    }
    Some((VAT_SCHEMES.split(' ').find_map(|it| it.strip_prefix(prefix))?, vat_id.into()))
}
