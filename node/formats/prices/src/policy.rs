//! Parses an event's policy: its rules for entry, refunds, transfers, commission and notifications. See
//! `docs/reference/event-policy.md`. Amounts, timestamps and errors work as in price lists.

mod defaults;
mod entry;
mod entry_faults;
mod inventory;
mod line;
mod lockout;
mod money;
mod names;
mod options;
mod payments;
mod questions;
mod reschedule;
mod timetable;

use onsale_core::bounds::ROWS_MAX;
use onsale_core::ids::PartnerId;
use onsale_domain::event::options::EventOptions;
use onsale_domain::event::policy::{AnomalyThresholds, PARTNERS_MAX, Policy, TransferPolicy};
use onsale_units::Message;
use onsale_units::slot::SlotStart;
use toml::de::DeTable;

pub use self::defaults::{DefaultEmail, PolicyDefaults, RefundEnd, has_key, refunds_until_end, returnable_group_types};
pub use self::entry_faults::{EntryFault, entry_faults};
pub use self::lockout::EntryChange;
use self::names::Names;
pub use self::reschedule::{confirmed_start, missed_rules, named_zone, reschedule, shift, suits_start};
pub use self::timetable::retime;
use crate::fields::{Fields, Reader, Value};
use crate::{Currency, ParseErrors, TimeParser};

/// The size limit of a policy. It is small because a sale stores every version under which it sold tickets.
pub const BYTES_MAX: usize = 128 << 10;

/// The facts about the event and the cluster that a policy is validated against.
#[derive(Clone, Debug, Default)]
pub struct PolicyContext {
    /// `None` if the event has no price list.
    pub currency: Option<Currency>,
    pub types: Vec<String>,
    pub rules: Vec<String>,
    pub sections: Vec<String>,
    /// The number of seats in each section, or `None` for a standing section.
    pub seats: Vec<Option<u32>>,
    pub partners: Vec<(PartnerId, String)>,
    pub destinations: Vec<String>,
    /// 0 if the start time is not set.
    pub starts_at_ms: u64,
    /// The event's time zone, as a name or an offset. Empty is UTC.
    pub time_zone: String,
    pub defaults: PolicyDefaults,
}

struct Parser<'t> {
    reader: Reader<'t>,
    cx: &'t PolicyContext,
    sections: Names<'t>,
    /// The time slot of each section.
    starts: &'t [Option<SlotStart>],
    products: std::collections::BTreeMap<String, Vec<u16>>,
    /// Two entries for each partner: its ID, then its name.
    partners: onsale_units::text::Names,
}

/// Parses a policy, or returns all of its errors. `starts` has the time slot of each section. The last value lists the
/// likely mistakes, each with its line.
pub fn read(
    text: &str,
    cx: &PolicyContext,
    starts: &[Option<SlotStart>],
    parse_time: TimeParser,
) -> Result<(Policy, EventOptions, Vec<Message>), ParseErrors> {
    read_with(text, cx, starts, |text| Reader::new(text, parse_time))
}

/// Parses a policy from a form, in which likely mistakes are errors.
pub fn read_strictly(
    text: &str,
    cx: &PolicyContext,
    starts: &[Option<SlotStart>],
    parse_time: TimeParser,
) -> Result<(Policy, EventOptions, Vec<Message>), ParseErrors> {
    read_with(text, cx, starts, |text| Reader::strict(text, parse_time))
}

fn read_with<'t>(
    text: &'t str,
    cx: &'t PolicyContext,
    starts: &'t [Option<SlotStart>],
    reader: impl FnOnce(&'t str) -> Reader<'t>,
) -> Result<(Policy, EventOptions, Vec<Message>), ParseErrors> {
    let partners = cx.partners.iter().flat_map(|(id, name)| [id.0.to_string(), name.clone()]);
    let mut parser = Parser {
        reader: reader(text),
        cx,
        sections: Names::new(&cx.sections),
        starts,
        products: inventory::timed_products(starts),
        partners: onsale_units::text::Names::new(partners),
    };
    let (mut policy, mut options) = Default::default();
    match (text.len() <= BYTES_MAX).then(|| DeTable::parse(text)) {
        None => parser.error(0..0, "a policy can be at most 128 KiB"),
        Some(Err(error)) => parser.error(error.span().unwrap_or_default(), error.message()),
        Some(Ok(table)) => {
            if table.get_ref().is_empty() {
                parser.reader.warn(0..0, "the policy is empty, so the event has only the default rules");
            }
            let mut fields = Fields::root(&table);
            policy = parser.policy(text, &mut fields);
            options = parser.options(&mut fields);
            options.awaits_mail_server = parser.awaits_mail_server(&policy, &mut fields);
            fields.finish(&mut parser.reader);
        }
    }
    let warnings = parser.reader.warnings();
    let errors = parser.reader.into_errors();
    if errors.is_empty() { Ok((policy, options, warnings)) } else { Err(ParseErrors(errors)) }
}

/// Returns a warning if a policy forbids all returns by omission, which its author may not intend.
pub fn warning(text: &str) -> Option<&'static str> {
    let table = DeTable::parse(text).ok()?;
    let mut reader = Reader::new(text, |_| None);
    let returns = *reader.list(Fields::root(&table).get("returns")?).first()?;
    let mut fields = reader.table(returns)?;
    let tiers = fields.get("refund_tiers");
    let has_tiers = tiers.is_some_and(|tiers| !reader.list(tiers).is_empty());
    (!has_tiers && !money::keeps_default_terms(&mut fields))
        .then_some("[returns] lists no refund tiers, so no ticket can be returned. Add `refund_tiers` to allow returns")
}

impl Parser<'_> {
    fn error(&mut self, span: std::ops::Range<usize>, message: impl Into<Message>) {
        self.reader.error(span, message);
    }

    fn policy(&mut self, source: &str, fields: &mut Fields<'_, '_>) -> Policy {
        let transfer_modes = [
            ("none", TransferPolicy::None),
            ("gift", TransferPolicy::Gift),
            ("face value", TransferPolicy::FaceValue),
            ("free", TransferPolicy::Free),
        ];
        let reminder = self.table(fields.get("reminder"), |this, fields| {
            let mut timestamp =
                |name| fields.require(name, &mut this.reader).and_then(|value| this.reader.timestamp(value));
            let (at_ms, opens_ms) = timestamp("at").zip(timestamp("sale_opens"))?;
            if at_ms >= opens_ms {
                this.error(fields.span(), "the reminder must come before the sale opens");
            }
            Some((at_ms, opens_ms))
        });
        let (remind_at_ms, opens_at_ms) = reminder.unwrap_or_default();
        let mut entry = self.entry(fields);
        let transfer = fields.get("transfer");
        let (destinations, is_silent) = self.notifications(fields);
        let (groups, is_returnable) = self.table(fields.get("groups"), Self::groups).unzip();
        let mut policy = Policy {
            source: source.to_owned(),
            starts_at_ms: self.cx.starts_at_ms,
            inventory: self.inventory(fields, &mut entry),
            groups,
            entry,
            returns: self.table(fields.get("returns"), Self::returns).or_else(|| self.cx.defaults.returns()),
            transfer: self.choice(transfer, &transfer_modes).unwrap_or_default(),
            sellers: self.rows(fields.get("sellers"), PARTNERS_MAX, Self::seller),
            referrals: self.rows(fields.get("referrals"), PARTNERS_MAX, Self::referral),
            suppliers: self.rows(fields.get("suppliers"), ROWS_MAX, Self::supplier),
            platform_pays: self.names(fields.get("platform_pays"), &self.cx.rules),
            is_silent,
            is_rotating_only: self.flag(fields.get("rotating_code_only")),
            destinations,
            statement_descriptor: self.descriptor(fields.get("statement_descriptor")),
            slow_payment_ms: self.table(fields.get("slow_payments"), Self::slow_payments).unwrap_or(0),
            bank_transfer: self.table(fields.get("bank_transfer"), Self::bank_transfer),
            remind_at_ms,
            opens_at_ms,
            watch: self.table(fields.get("unusual"), Self::unusual_order_thresholds).unwrap_or_default(),
        };
        let final_types = Vec::from_iter(returnable_group_types(&policy).cloned());
        if is_returnable == Some(false) && !final_types.is_empty() {
            policy.returns.get_or_insert_with(|| self.cx.defaults.full_refund()).never.extend(final_types);
        }
        self.check_sale_starts(fields, &policy);
        if self.cx.defaults.refuses_entry_faults && self.reader.error_count() == 0 {
            self.resolve_entry_faults(fields, &mut policy);
        }
        self.check_duplicates(&policy);
        policy
    }

    /// Adds the safe default rules for each fault that has some, and reports the other faults.
    fn resolve_entry_faults(&mut self, fields: &mut Fields<'_, '_>, policy: &mut Policy) {
        let mut added = Vec::new();
        for fault in entry_faults(policy) {
            let rules = fault.default_rules(policy);
            if rules.is_empty() {
                let (key, row) = fault.row(policy);
                let span = self.list(fields.get(key)).get(row).map_or(0..0, |it| it.span());
                self.error(span, fault.message(policy, &self.cx.sections));
            }
            added.extend(rules);
        }
        self.add_entry_rules(policy, added);
    }

    fn check_duplicates(&mut self, policy: &Policy) {
        let sellers = policy.sellers.iter().map(|it| format!("the seller {}", it.partner.0));
        let codes = policy.referrals.iter().map(|it| format!("the referral code {}", it.code.to_uppercase()));
        let mut unique = std::collections::BTreeSet::new();
        for name in sellers.chain(codes) {
            if !unique.insert(name.clone()) {
                self.error(0..0, format!("{name} is listed twice"));
            }
        }
    }

    /// Reads the thresholds above which orders are flagged as unusual.
    fn unusual_order_thresholds(&mut self, fields: &mut Fields<'_, '_>) -> Option<AnomalyThresholds> {
        Some(AnomalyThresholds {
            paying_max_ms: self.duration(fields.get("paying_longer_than")),
            tries_max: self.count(fields.get("unfinished_payments")),
            per_address_max: self.count(fields.get("orders_per_address")),
        })
    }

    fn table<T>(
        &mut self,
        value: Option<&Value<'_>>,
        read: fn(&mut Self, &mut Fields<'_, '_>) -> Option<T>,
    ) -> Option<T> {
        self.rows(value, 1, read).pop()
    }

    /// Reads a single table, or an array of at most `max` tables, by calling `row` on each.
    fn rows<T>(
        &mut self,
        value: Option<&Value<'_>>,
        max: usize,
        row: fn(&mut Self, &mut Fields<'_, '_>) -> Option<T>,
    ) -> Vec<T> {
        let values = self.list(value);
        if let Some(value) = value.filter(|_| max == 1 && values.is_empty()) {
            self.reader.warn(value.span(), "must be a table, not an empty list");
        }
        if let Some(extra) = values.get(max) {
            self.error(extra.span(), onsale_units::message!("terms.many", max));
        }
        let rows = values.into_iter().take(max).filter_map(|value| {
            let mut fields = self.reader.table(value)?;
            let row = row(self, &mut fields);
            fields.finish(&mut self.reader);
            row
        });
        rows.collect()
    }

    fn list<'a, 'i>(&mut self, value: Option<&'a Value<'i>>) -> Vec<&'a Value<'i>> {
        value.map(|value| self.reader.list(value)).unwrap_or_default()
    }

    /// Warns if a list that restricts a rule is empty, because it then allows every `noun`.
    fn restriction<'a, 'i>(&mut self, value: Option<&'a Value<'i>>, noun: &str) -> Option<&'a Value<'i>> {
        self.reader.non_empty(value?, &format!("to allow every {noun}"));
        value
    }

    /// Reads one of a fixed set of keywords.
    fn choice<T: Copy>(&mut self, value: Option<&Value<'_>>, allowed: &[(&str, T)]) -> Option<T> {
        let words: Vec<&str> = allowed.iter().map(|(word, _)| *word).collect();
        let at = Names::new(&words).find(value?, &mut self.reader)?;
        Some(allowed[usize::from(at)].1)
    }

    fn section_indices(&mut self, value: Option<&Value<'_>>) -> Vec<u16> {
        self.sections.find_all(value, &mut self.reader)
    }

    fn names(&mut self, value: Option<&Value<'_>>, allowed: &[String]) -> Vec<String> {
        let indices = Names::new(allowed).find_all(value, &mut self.reader).into_iter();
        indices.map(|at| allowed[usize::from(at)].clone()).collect()
    }

    /// Returns the event's destinations, and whether it sends nothing. With none, it uses the default email.
    fn notifications(&mut self, fields: &mut Fields<'_, '_>) -> (Vec<String>, bool) {
        let listed = fields.get("notifications");
        let mut names = self.destinations(listed);
        let wants_email = self.reader.flag(fields.get("buyer_email"));
        if names.is_empty() {
            // An explicitly empty list turns off the default email too.
            return (names, !wants_email.unwrap_or(listed.is_none()));
        }
        if let Some(email) = &self.cx.defaults.email {
            match (email.is_among(&names), wants_email) {
                (true, Some(false)) => self.error(0..0, "`buyer_email` is false, but `notifications` lists email"),
                (false, _) if wants_email.unwrap_or(email.is_added) => names.insert(0, email.destination.clone()),
                _ => {}
            }
        }
        (names, false)
    }

    fn awaits_mail_server(&self, policy: &Policy, fields: &mut Fields<'_, '_>) -> bool {
        let wants_email = fields.get("buyer_email").and_then(|value| value.get_ref().as_bool());
        let is_added = self.cx.defaults.adds_later_email.map(|default| wants_email.unwrap_or(default));
        !policy.destinations.is_empty() && is_added == Some(true)
    }

    fn destinations(&mut self, value: Option<&Value<'_>>) -> Vec<String> {
        let before = self.reader.error_count();
        let names = self.names(value, &self.cx.destinations);
        self.reader.append_advice(
            before,
            "To add a destination, put it in `notifications.destinations` in every node's configuration, and \
             restart the nodes",
        );
        names
    }

    fn count(&mut self, value: Option<&Value<'_>>) -> u32 {
        value.and_then(|value| self.reader.count(value, 1..1_001)).unwrap_or(0)
    }

    fn flag(&mut self, value: Option<&Value<'_>>) -> bool {
        self.reader.flag(value).unwrap_or(false)
    }

    /// Reads `30 days`, `48h` or `10 min` as milliseconds.
    fn duration(&mut self, value: Option<&Value<'_>>) -> u64 {
        let Some((value, text)) = value.and_then(|value| Some((value, self.reader.text(value)?))) else {
            return 0;
        };
        let duration_ms = onsale_units::duration::seconds(&text).map(|seconds| seconds * 1_000);
        if duration_ms.is_none() {
            let advice = "write it like \"30 days\", \"48 h\" or \"10 min\"";
            self.error(value.span(), format!("{text:?} is not a valid duration: {advice}"));
        }
        duration_ms.unwrap_or(0)
    }
}
