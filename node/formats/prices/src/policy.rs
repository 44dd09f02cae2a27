//! Reads an event's policy as organisers write it: `docs/reference/event-policy.md`.
//! Amounts, moments and faults are those of price lists.

mod entry;
mod inventory;
mod line;
mod money;
mod names;
mod payments;
mod reschedule;

use domain::ids::PartnerId;
use domain::policy::{PARTNERS_MAX, Policy, ROWS_MAX, TransferPolicy, Watch};
use toml::de::DeTable;

use self::names::Names;
pub use self::reschedule::{missed_rules, named_zone, reschedule, shift, suits_start};
use crate::fields::{Fields, Reader, Value};
use crate::{Currency, Faults, Moment};

/// The longest policy. A sale keeps each version under which it has sold.
pub const BYTES_MAX: usize = 128 << 10;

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
    sections: Names<'t>,
    /// The ID and then the name of each partner.
    partners: units::text::Names,
}

/// Reads a policy, or reports all that is wrong with it.
pub fn read(text: &str, known: &Known, moment: Moment) -> Result<Policy, Faults> {
    read_with_warnings(text, known, moment).map(|(policy, _)| policy)
}

/// Works like `read`, and also returns the likely mistakes, each with its line.
#[doc(hidden)]
pub fn read_with_warnings(
    text: &str,
    known: &Known,
    moment: Moment,
) -> Result<(Policy, Vec<String>), Faults> {
    read_with(text, known, |text| Reader::new(text, moment))
}

/// Works like `read`, but also refuses likely mistakes. It is for forms.
#[doc(hidden)]
pub fn read_strictly(text: &str, known: &Known, moment: Moment) -> Result<Policy, Faults> {
    read_with(text, known, |text| Reader::strict(text, moment)).map(|(policy, _)| policy)
}

fn read_with<'t>(
    text: &'t str,
    known: &'t Known,
    reader: impl FnOnce(&'t str) -> Reader<'t>,
) -> Result<(Policy, Vec<String>), Faults> {
    let text = text.trim_start_matches('\u{feff}');
    let mut reading = Reading {
        reader: reader(text),
        known,
        sections: Names::new(&known.sections),
        partners: units::text::Names::new(
            known
                .partners
                .iter()
                .flat_map(|(id, name)| [id.0.to_string(), name.clone()]),
        ),
    };
    let mut policy = Policy::default();
    match (text.len() <= BYTES_MAX).then(|| DeTable::parse(text)) {
        None => reading
            .reader
            .fault(0..0, "a policy can be at most 128 KiB"),
        Some(Err(error)) => reading
            .reader
            .fault(error.span().unwrap_or_default(), error.message()),
        Some(Ok(table)) => {
            if table.get_ref().is_empty() {
                reading.reader.warn(
                    0..0,
                    "the policy is empty, so the event has only the default rules",
                );
            }
            policy = reading.policy(text, Fields::of(&table));
        }
    }
    let warnings = reading.reader.warnings();
    let faults = reading.reader.faults();
    if faults.is_empty() {
        Ok((policy, warnings))
    } else {
        Err(Faults(faults))
    }
}

/// Returns a warning if a policy forbids all returns by omission, which its author may not intend.
pub fn warning(text: &str) -> Option<&'static str> {
    let table = DeTable::parse(text).ok()?;
    let mut reader = Reader::new(text, |_| None);
    let returns = *reader.list(Fields::of(&table).get("returns")?).first()?;
    let mut fields = reader.table(returns)?;
    let tiers = fields.renamed("refund_tiers", "ladder", &mut reader);
    let has_tiers = tiers.is_some_and(|tiers| !reader.list(tiers).is_empty());
    (!has_tiers && !money::keeps_default_terms(&mut fields)).then_some(
        "[returns] lists no refund tiers, so no ticket can be returned. Add `refund_tiers` to allow returns",
    )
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
        let names = self.destinations(destinations);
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
            is_silent: destinations.is_some() && names.is_empty(),
            is_rotating_only: self.flag(fields.get("rotating_code_only")),
            destinations: names,
            statement_descriptor: self.descriptor(fields.get("statement_descriptor")),
            slow_payment_ms: self
                .rows(fields.get("slow_payments"), 1, Self::slow_payments)
                .pop()
                .unwrap_or(0),
            bank_transfer: self
                .rows(fields.get("bank_transfer"), 1, Self::bank_transfer)
                .pop(),
            remind_at_ms,
            opens_at_ms,
            watch: self
                .rows(fields.get("unusual"), 1, Self::watch)
                .pop()
                .unwrap_or_default(),
        };
        self.check_sale_starts(&mut fields, &policy);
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
        if let Some(value) = value.filter(|_| most == 1 && values.is_empty()) {
            self.reader
                .warn(value.span(), "must be a table, not an empty list");
        }
        if let Some(extra) = values.get(most) {
            self.reader
                .fault(extra.span(), units::message!("terms.many", most));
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

    /// Checks a list that narrows a rule, and would widen it to every `what` if it were empty.
    fn filter<'a, 'i>(
        &mut self,
        value: Option<&'a Value<'i>>,
        what: &str,
    ) -> Option<&'a Value<'i>> {
        self.reader
            .non_empty(value?, &format!("to allow every {what}"));
        value
    }

    /// Finds one of a few keywords.
    fn choice<T: Copy>(&mut self, value: Option<&Value<'_>>, among: &[(&str, T)]) -> Option<T> {
        let words: Vec<&str> = among.iter().map(|(word, _)| *word).collect();
        let at = Names::new(&words).find(value?, &mut self.reader)?;
        Some(among[usize::from(at)].1)
    }

    /// Returns the numbers of the sections that a list names.
    fn places(&mut self, value: Option<&Value<'_>>) -> Vec<u16> {
        self.sections.find_all(value, &mut self.reader)
    }

    fn names(&mut self, value: Option<&Value<'_>>, among: &[String]) -> Vec<String> {
        let places = Names::new(among)
            .find_all(value, &mut self.reader)
            .into_iter();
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
