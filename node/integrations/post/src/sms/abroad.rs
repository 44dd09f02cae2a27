//! Limits the SMS to countries that a destination does not list. Anybody can enter a phone number, and some are
//! expensive to reach.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use onsale_units::lock;

use crate::DestinationConfig;

const PER_DAY: usize = 100;
const DAY: Duration = Duration::from_secs(86_400);

/// The messages of the last day by their IDs, so that a retry counts once.
#[derive(Default)]
pub(super) struct Allowance(Mutex<BTreeMap<String, Instant>>);

impl Allowance {
    /// `number` has the digits of an international number.
    pub(super) fn admit(
        &self,
        config: &DestinationConfig,
        id: &str,
        number: &str,
        now: Instant,
    ) -> Result<(), &'static str> {
        let mut listed = config.other_countries.iter().chain([&config.country]);
        if listed.any(|code| !code.is_empty() && number.starts_with(code.as_str())) {
            return Ok(());
        }
        let mut recent = lock(&self.0);
        recent.retain(|_, at| now.duration_since(*at) < DAY);
        if recent.len() >= PER_DAY && !recent.contains_key(id) {
            return Err("today's SMS to unlisted countries are used up. Add this one to other_countries");
        }
        recent.insert(id.to_owned(), now);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unlisted_countries_have_a_daily_limit() {
        let other_countries = vec!["43".into()];
        let config = DestinationConfig { country: "49".into(), other_countries, ..Default::default() };
        let (allowance, now) = (Allowance::default(), Instant::now());
        let admitted = |number: &str, at: Instant| {
            (0..150).filter(|id| allowance.admit(&config, &id.to_string(), number, at).is_ok()).count()
        };
        assert_eq!(["88212345678", "4915112345", "4366412345"].map(|it| admitted(it, now)), [100, 150, 150]);
        assert!(allowance.admit(&config, "7", "88212345678", now).is_ok());
        assert!(allowance.admit(&config, "new", "88212345678", now + DAY).is_ok());
    }
}
