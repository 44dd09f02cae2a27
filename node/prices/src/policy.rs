//! Reads an event's policy as organisers write it: `docs/reference/event-policy.md`.
//! Amounts, moments and faults are those of price lists.

mod entry;
mod inventory;
mod line;
mod money;

use domain::ids::PartnerId;
use domain::policy::{PARTNERS_MAX, Policy, ROWS_MAX, TransferPolicy, Watch};
use toml::de::DeTable;

use crate::fields::{Fields, Reader, Value};
use crate::{Currency, Faults, Moment};

/// The longest policy. A sale keeps each version under which it has sold.
const BYTES_MAX: usize = 128 << 10;

/// The names that a policy may use: those of its event and its cluster.
#[derive(Clone, Debug, Default)]
pub struct Known {
    /// `None`: the event has no price list.
    pub currency: Option<Currency>,
    pub types: Vec<String>,
    pub rules: Vec<String>,
    pub sections: Vec<String>,
    /// The seats of each section; `None`: it has standing places.
    pub seats: Vec<Option<u32>>,
    pub partners: Vec<(PartnerId, String)>,
    pub destinations: Vec<String>,
    /// 0: not set.
    pub starts_at_ms: u64,
}

struct Reading<'t> {
    reader: Reader<'t>,
    known: &'t Known,
}

/// Reads a policy, or reports all that is wrong with it.
pub fn read(text: &str, known: &Known, moment: Moment) -> Result<Policy, Faults> {
    let text = text.trim_start_matches('\u{feff}');
    let mut reading = Reading {
        reader: Reader::new(text, moment),
        known,
    };
    let mut policy = Policy::default();
    match (text.len() <= BYTES_MAX).then(|| DeTable::parse(text)) {
        None => reading
            .reader
            .fault(0..0, "a policy can be at most 128 KiB"),
        Some(Err(error)) => reading
            .reader
            .fault(error.span().unwrap_or_default(), error.message()),
        Some(Ok(table)) => policy = reading.policy(text, Fields::of(&table)),
    }
    let faults = reading.reader.faults();
    if faults.is_empty() {
        Ok(policy)
    } else {
        Err(Faults(faults))
    }
}

impl Reading<'_> {
    fn policy(&mut self, source: &str, mut fields: Fields<'_, '_>) -> Policy {
        let ways = [
            ("none", TransferPolicy::None),
            ("gift", TransferPolicy::Gift),
            ("face value", TransferPolicy::FaceValue),
            ("free", TransferPolicy::Free),
        ];
        let reminder = self.rows(fields.get("reminder"), 1, |this, fields| {
            let mut moment = |name| {
                fields
                    .need(name, &mut this.reader)
                    .and_then(|value| this.reader.moment(value))
            };
            let (at_ms, opens_ms) = moment("at").zip(moment("sale_opens"))?;
            if at_ms >= opens_ms {
                this.reader
                    .fault(fields.at(), "the reminder must come before the sale opens");
            }
            Some((at_ms, opens_ms))
        });
        let (remind_at_ms, opens_at_ms) = reminder.first().copied().unwrap_or_default();
        let mut entry = self.entry(&mut fields);
        let transfer = fields.renamed("transfer", "handover", &mut self.reader);
        let destinations = fields.renamed("notifications", "post", &mut self.reader);
        let policy = Policy {
            source: source.to_owned(),
            starts_at_ms: self.known.starts_at_ms,
            inventory: self.inventory(&mut fields, &mut entry),
            groups: self.rows(fields.get("groups"), 1, Self::groups).pop(),
            entry,
            returns: self.rows(fields.get("returns"), 1, Self::returns).pop(),
            handover: self.choice(transfer, &ways).unwrap_or_default(),
            sellers: self.rows(fields.get("sellers"), PARTNERS_MAX, Self::seller),
            referrals: self.rows(fields.get("referrals"), PARTNERS_MAX, Self::referral),
            suppliers: self.rows(fields.get("suppliers"), ROWS_MAX, Self::supplier),
            platform_pays: self.names(fields.get("platform_pays"), &self.known.rules),
            destinations: self.destinations(destinations),
            remind_at_ms,
            opens_at_ms,
            watch: self
                .rows(fields.get("unusual"), 1, Self::watch)
                .pop()
                .unwrap_or_default(),
        };
        let sellers = policy
            .sellers
            .iter()
            .map(|seller| format!("the seller {}", seller.partner.0));
        let codes = policy
            .referrals
            .iter()
            .map(|one| format!("the referral code {}", one.code.to_uppercase()));
        let mut named = std::collections::BTreeSet::new();
        for twice in sellers
            .chain(codes)
            .filter(|name| !named.insert(name.clone()))
        {
            self.reader.fault(0..0, format!("{twice} is listed twice"));
        }
        fields.end(&mut self.reader);
        policy
    }

    fn watch(&mut self, fields: &mut Fields<'_, '_>) -> Option<Watch> {
        Some(Watch {
            paying_max_ms: self.span(fields.get("paying_longer_than")),
            tries_max: self.count(fields.get("unfinished_payments")),
            per_address_max: self.count(fields.get("orders_per_address")),
        })
    }

    /// Reads a table, or a list of at most so many.
    fn rows<T>(
        &mut self,
        value: Option<&Value<'_>>,
        most: usize,
        row: fn(&mut Self, &mut Fields<'_, '_>) -> Option<T>,
    ) -> Vec<T> {
        let values = self.list(value);
        if let Some(extra) = values.get(most) {
            self.reader.fault(
                extra.span(),
                format!("too many entries: the limit is {most}"),
            );
        }
        let rows = values.into_iter().take(most).filter_map(|value| {
            let mut fields = self.reader.table(value)?;
            let row = row(self, &mut fields);
            fields.end(&mut self.reader);
            row
        });
        rows.collect()
    }

    fn list<'a, 'i>(&mut self, value: Option<&'a Value<'i>>) -> Vec<&'a Value<'i>> {
        value
            .map(|value| self.reader.list(value))
            .unwrap_or_default()
    }

    /// Finds one of some names, in any case; `_` and `-` may stand for blanks.
    fn choice<T: Copy>(&mut self, value: Option<&Value<'_>>, among: &[(&str, T)]) -> Option<T> {
        let value = value?;
        let text = self.reader.text(value)?;
        let plain = |name: &str| name.to_lowercase().replace(['_', '-'], " ");
        let exact = among.iter().find(|(name, _)| *name == text);
        let found = exact.or_else(|| among.iter().find(|(name, _)| plain(name) == plain(&text)));
        if found.is_none() {
            let names: Vec<&str> = among.iter().take(20).map(|(name, _)| *name).collect();
            let names = if names.is_empty() {
                "(none is defined yet)".into()
            } else {
                names.join(", ")
            };
            self.reader.fault(
                value.span(),
                format!("unknown name {text:?}, expected one of: {names}"),
            );
        }
        found.map(|(_, chosen)| *chosen)
    }

    /// Returns the places of names among those that there are.
    fn places(&mut self, value: Option<&Value<'_>>, among: &[String]) -> Vec<u16> {
        let among: Vec<(&str, u16)> = among.iter().map(String::as_str).zip(0..=u16::MAX).collect();
        let values = self.list(value).into_iter();
        values
            .filter_map(|value| self.choice(Some(value), &among))
            .collect()
    }

    fn names(&mut self, value: Option<&Value<'_>>, among: &[String]) -> Vec<String> {
        let places = self.places(value, among).into_iter();
        places.map(|at| among[usize::from(at)].clone()).collect()
    }

    fn destinations(&mut self, value: Option<&Value<'_>>) -> Vec<String> {
        let before = self.reader.fault_count();
        let names = self.names(value, &self.known.destinations);
        self.reader.advise(before,
            "To add a destination, put it in `notifications.destinations` in every node's configuration, and \
             restart the nodes");
        names
    }

    fn count(&mut self, value: Option<&Value<'_>>) -> u32 {
        value
            .and_then(|value| self.reader.count(value, 1..1_001))
            .unwrap_or(0)
    }

    fn flag(&mut self, value: Option<&Value<'_>>) -> bool {
        value
            .and_then(|value| self.reader.flag(value))
            .unwrap_or(false)
    }

    /// Reads `30 days`, `48h` or `10 min` as milliseconds.
    fn span(&mut self, value: Option<&Value<'_>>) -> u64 {
        let Some((value, text)) = value.and_then(|value| Some((value, self.reader.text(value)?)))
        else {
            return 0;
        };
        let span_ms = units::duration::seconds(&text).map(|seconds| seconds * 1_000);
        if span_ms.is_none() {
            self.reader.fault(
                value.span(),
                format!(
                    "{text:?} is not a valid duration: write it like \"30 days\", \"48 h\" or \
                     \"10 min\""
                ),
            );
        }
        span_ms.unwrap_or(0)
    }
}
