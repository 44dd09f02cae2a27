//! Countries by their ISO 3166-1 codes, and how to recognise one in an address or a VAT number.

use std::fmt;
use std::sync::LazyLock;

const EUROPEAN_UNION: &str = "AT BE BG CY CZ DE DK EE ES FI FR GR HR HU IE IT LT LU LV MT NL PL PT RO SE SI SK";
/// Parts of the European Union that have codes of their own.
const EU_REGIONS: &str = "AX GF GP MF MQ RE YT";
/// The other members of the European Economic Area.
const EEA_ONLY: &str = "IS LI NO";

/// A country or territory with a two-letter code in ISO 3166-1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Country(&'static str);

impl Country {
    /// Reads a two-letter code in any case.
    pub fn parse(code: &str) -> Option<Country> {
        all().map(|(country, _)| country).find(|country| country.0.eq_ignore_ascii_case(code.trim()))
    }

    /// Returns a seller's country: the one that it chose, or else the one that ends its address, or else the one that
    /// issued its VAT number.
    pub fn of_seller(chosen: &str, address: &str, vat_number: &str) -> Option<Country> {
        Country::parse(chosen).or_else(|| Country::of_address(address)).or_else(|| Country::of_vat_number(vat_number))
    }

    /// Returns the country whose name follows the last line break or comma of a postal address.
    pub fn of_address(address: &str) -> Option<Country> {
        let last = address.rsplit(['\n', ',']).map(str::trim).find(|part| !part.is_empty())?.to_lowercase();
        let is_named = |name: &str| name.chars().flat_map(char::to_lowercase).eq(last.chars());
        all().find(|(_, names)| names.split('|').any(is_named)).map(|(country, _)| country)
    }

    /// Returns the country whose prefix begins a European VAT number. Tax numbers elsewhere have no such prefix.
    pub fn of_vat_number(number: &str) -> Option<Country> {
        let number = String::from_iter(number.chars().filter(char::is_ascii_alphanumeric)).to_ascii_uppercase();
        let (prefix, rest) = number.split_at_checked(2)?;
        let letters_max = match prefix {
            "FR" => 2,
            "AT" | "CH" | "ES" => 1,
            _ => 0,
        };
        rest.bytes().position(|byte| byte.is_ascii_digit()).filter(|letters| *letters <= letters_max)?;
        match prefix {
            "EL" => Some(Country("GR")),
            "XI" => Some(Country("GB")),
            _ => Country::parse(prefix).filter(|it| it.is_in_eea() || it.is_among("CH GB")),
        }
    }

    /// Returns the code in upper case, such as `DE`.
    pub fn code(self) -> &'static str {
        self.0
    }

    /// Returns whether it is in the European Economic Area, where the European Union's consumer law applies.
    pub fn is_in_eea(self) -> bool {
        [EUROPEAN_UNION, EU_REGIONS, EEA_ONLY].into_iter().any(|codes| self.is_among(codes))
    }

    fn is_among(self, codes: &str) -> bool {
        codes.split(' ').any(|code| code == self.0)
    }
}

impl fmt::Display for Country {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.0)
    }
}

/// Returns every country with its names, which `|` separates.
fn all() -> impl Iterator<Item = (Country, &'static str)> {
    static ALL: LazyLock<Vec<(Country, &str)>> = LazyLock::new(|| {
        let rows = include_str!("country/names.txt").lines().filter(|line| !line.starts_with('#'));
        rows.filter_map(|row| row.split_once(' ')).map(|(code, names)| (Country(code), names)).collect()
    });
    ALL.iter().copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sellers_country_is_chosen_or_follows_from_its_address_or_vat_number() {
        for (chosen, address, vat_number, expected) in [
            (" at", "Berlin, Germany", "DE123456789", Some("AT")),
            ("", "Ring 2\n1010 Wien\nÖSTERREICH\n", "DE123456789", Some("AT")),
            ("", "1 Main Street, Boston, USA", "", Some("US")),
            ("", "Hauptstr. 1, Berlin", "de 123 456 789", Some("DE")),
            ("", "", "ATU12345678", Some("AT")),
            ("", "", "EL123456789", Some("GR")),
            ("", "", "CHE-123.456.789 MWST", Some("CH")),
            ("", "Atlanta, Georgia", "12-3456789", None),
            ("", "Dover, DE", "DEL850101AB1", None),
            ("EU", "", "税", None),
        ] {
            let found = Country::of_seller(chosen, address, vat_number);
            assert_eq!(found.map(Country::code), expected, "{chosen} {address} {vat_number}");
        }
    }

    #[test]
    fn european_economic_area_has_thirty_states_and_their_regions() {
        assert_eq!(all().count(), 250);
        assert_eq!(all().filter(|(country, _)| country.is_in_eea()).count(), 30 + 7);
        assert!(!Country("CH").is_in_eea() && !Country("GB").is_in_eea());
    }
}
