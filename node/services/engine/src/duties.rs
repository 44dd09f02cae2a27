//! A seller's legal duties to a buyer, which follow from its country and from what it sells.

use onsale_api::time_zone::Zone;
use onsale_domain::returns::contract::{Contract, ContractKind};
use onsale_units::country::Country;

use crate::profile::terms::TermsHistory;

const DAY_MS: i64 = 86_400_000;
/// Directive 2011/83/EU, Article 9.
const EEA_WITHDRAWAL_DAYS: u32 = 14;
const EEA_CURRENCIES: [&str; 10] = ["BGN", "CZK", "DKK", "EUR", "HUF", "ISK", "NOK", "PLN", "RON", "SEK"];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Duties {
    /// For how many days a buyer at a distance may withdraw from the contract.
    pub withdrawal_days: Option<u32>,
}

impl Duties {
    /// Without a country the currency decides, because a right that was wrongly denied lasts a year longer.
    pub fn new(country: Option<Country>, currency: &str, kind: ContractKind) -> Duties {
        let is_in_eea = country.map_or_else(|| EEA_CURRENCIES.contains(&currency), Country::is_in_eea);
        Duties { withdrawal_days: (is_in_eea && Duties::can_apply_to(kind)).then_some(EEA_WITHDRAWAL_DAYS) }
    }

    /// Returns whether a kind of product has duties in any country.
    pub fn can_apply_to(kind: ContractKind) -> bool {
        match kind {
            // Article 16(l) exempts leisure services for a specific date or period.
            ContractKind::Admission => false,
            // A donor gets nothing in return, so there is no contract of sale.
            ContractKind::Donation => false,
            ContractKind::Membership | ContractKind::GiftCard | ContractKind::Goods => true,
        }
    }

    pub fn of(contract: &Contract, terms: &TermsHistory) -> Duties {
        if !(contract.is_withdrawable && Duties::can_apply_to(contract.kind)) {
            return Duties::default();
        }
        Duties::new(terms.country_at(contract.accepted_at_ms), &contract.currency, contract.kind)
    }

    /// Returns the last millisecond in which the buyer may withdraw. The day of receipt does not count, and a period
    /// that would end at a weekend lasts until Monday.
    pub fn withdraw_until_ms(self, received_at_ms: u64, zone: &Zone) -> Option<u64> {
        let days = i64::from(self.withdrawal_days?);
        // Noon stays on its day when the clocks change.
        let last_noon_ms = zone.day_start(received_at_ms as i64, false) + days * DAY_MS + DAY_MS / 2;
        let weekday = i64::from(zone.civil(last_noon_ms).weekday().to_monday_zero_offset());
        let extra_days = if weekday >= 5 { 7 - weekday } else { 0 };
        u64::try_from(zone.day_start(last_noon_ms + (extra_days + 1) * DAY_MS, false) - 1).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn withdrawal_follows_from_the_country_and_the_kind() {
        use ContractKind::{Admission, Donation, GiftCard, Goods, Membership};
        for (country, currency, kind, days) in [
            ("DE", "EUR", Membership, Some(14)),
            ("NO", "USD", GiftCard, Some(14)),
            ("DE", "EUR", Admission, None),
            ("DE", "EUR", Donation, None),
            ("DE", "EUR", Goods, Some(14)),
            ("CH", "EUR", Membership, None),
            ("", "PLN", GiftCard, Some(14)),
            ("", "CNY", GiftCard, None),
        ] {
            assert_eq!(
                Duties::new(Country::parse(country), currency, kind).withdrawal_days,
                days,
                "{country} {kind:?}"
            );
        }
    }

    #[test]
    fn period_ends_with_a_local_weekday_also_when_the_clocks_change() {
        let (zone, duties) = (Zone::find("Europe/Berlin").unwrap(), Duties { withdrawal_days: Some(14) });
        for (placed, end) in [
            ("2027-03-24T23:50:00+01:00", "2027-04-07 23:59"),
            ("2027-10-20T00:10:00+02:00", "2027-11-03 23:59"),
            // A Saturday and a Sunday, two weeks before the clocks change.
            ("2027-03-13T12:00:00+01:00", "2027-03-29 23:59"),
            ("2027-10-17T12:00:00+02:00", "2027-11-01 23:59"),
        ] {
            let until_ms = duties.withdraw_until_ms(zone.parse_time(placed).unwrap() as u64, &zone).unwrap();
            assert_eq!(zone.format_time(until_ms as i64), end);
        }
    }
}
