//! Check-in rules: one function that both the sale and an offline scanner call.
//!
//! A scan is evaluated at its own timestamp, never at the time when it is processed.
//!
//! `planted(..)` enables a deliberate bug for mutation tests, and is always false in production.

use crate::bugs::{Bug, planted};

const DAY_MS: i64 = 86_400_000;

/// The most tickets that one command checks out.
pub const CHECK_OUT_MAX: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckInPolicy {
    /// A ticket is admitted if any of these rules allows it. Without rules, each ticket enters once.
    pub rules: Vec<EntryRule>,
    /// Sorted pairs of a timestamp and the offset that applies from then on. Adding the offset aligns the event's local
    /// days with multiples of `DAY_MS`.
    pub offsets: Vec<(u64, i64)>,
}

/// The conditions under which a ticket is admitted. An empty list or a 0 means no restriction.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EntryRule {
    pub types: Vec<String>,
    pub sections: Vec<u16>,
    /// The door `north` has the gates `north`, `north-1`, `north-left` and so on.
    pub doors: Vec<String>,
    pub from_ms: u64,
    pub until_ms: u64,
    /// Bit 0 is Monday.
    pub weekdays: u8,
    pub entries_max: u32,
    pub per_day_max: u32,
    /// The minimum time between two entries.
    pub pause_ms: u64,
    /// A ticket that is inside enters again only after an exit was scanned.
    pub needs_exit: bool,
}

/// An entry or exit at a gate.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Scan {
    /// Chosen by the scanner. A scan that is sent again counts once.
    pub id: u64,
    pub at_ms: u64,
    pub gate: String,
    pub is_exit: bool,
    /// The scanner decided offline, and has already let the person through.
    pub is_offline: bool,
    /// Set if an offline scan accepted an invalid code or a blocked ticket.
    pub fault: Option<Reason>,
}

/// The reason why a scan is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    Invalid,
    Canceled,
    Revoked,
    Blocked,
    Product,
    InvalidTime,
    AlreadyRedeemed,
    Rules,
    Ambiguous,
    MediumInvalid,
}

/// A condition of an entry rule that a scan fails. Variants are ordered from the easiest to overcome to the hardest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum EntryViolation {
    /// The scan is at the wrong door for the rule with this index.
    Door {
        rule: usize,
    },
    /// The rule names no doors, and the scan is at one that is reserved for an add-on.
    ReservedDoor,
    Pause {
        until_ms: u64,
    },
    Early {
        from_ms: u64,
    },
    Inside,
    UsedToday,
    Weekday {
        weekdays: u8,
    },
    Used,
    Late {
        until_ms: u64,
    },
    /// No rule applies to this ticket type and section.
    NoRule,
}

/// The ticket type and section, which select the entry rules.
#[derive(Clone, Copy, Debug)]
pub struct TicketClass<'a> {
    pub kind: &'a str,
    /// `None` matches every section. It is used for tickets sold after a scanner's offline bundle was built.
    pub section: Option<u16>,
}

/// An entry that would have been refused if all scanners had been online.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conflict {
    pub reason: Reason,
    pub scan: Scan,
    /// The entry before it.
    pub earlier: Option<Scan>,
}

stored!(CheckInPolicy: rules offsets);
stored!(EntryRule: types sections doors from_ms until_ms weekdays entries_max per_day_max pause_ms needs_exit);
stored!(Scan: id at_ms gate is_exit is_offline fault);
stored!(Reason: 1 Invalid, 2 Canceled, 3 Revoked, 4 Blocked, 5 Product, 6 InvalidTime, 7 AlreadyRedeemed, 8 Rules,
    9 Ambiguous, 10 MediumInvalid);

impl Reason {
    /// Returns the name that pretix's scanners use.
    pub fn name(self) -> &'static str {
        match self {
            Reason::Invalid => "invalid",
            Reason::Canceled => "canceled",
            Reason::Revoked => "revoked",
            Reason::Blocked => "blocked",
            Reason::Product => "product",
            Reason::InvalidTime => "invalid_time",
            Reason::AlreadyRedeemed => "already_redeemed",
            Reason::Rules => "rules",
            Reason::Ambiguous => "ambiguous",
            Reason::MediumInvalid => "medium_invalid",
        }
    }
}

impl EntryViolation {
    pub fn reason(self) -> Reason {
        match self {
            EntryViolation::Door { .. }
            | EntryViolation::ReservedDoor
            | EntryViolation::Pause { .. }
            | EntryViolation::Weekday { .. } => Reason::Rules,
            EntryViolation::Early { .. } | EntryViolation::Late { .. } => Reason::InvalidTime,
            EntryViolation::Inside | EntryViolation::UsedToday | EntryViolation::Used => Reason::AlreadyRedeemed,
            EntryViolation::NoRule => Reason::Product,
        }
    }
}

impl Scan {
    /// Returns whether the scan used the ticket's valid code, and so counts as an entry or exit of its holder.
    pub fn used_valid_code(&self) -> bool {
        matches!(self.fault, None | Some(Reason::Blocked))
    }

    pub fn is_entry(&self) -> bool {
        !self.is_exit && self.used_valid_code()
    }

    pub fn is_same(&self, other: &Scan) -> bool {
        self.id == other.id && self.gate == other.gate
    }
}

impl CheckInPolicy {
    /// Evaluates a scan, given the earlier ones (oldest first). A refusal reports the rule that came closest to
    /// passing. `reserved_doors` are those of `Sale::reserved_doors`.
    pub fn evaluate(
        &self,
        class: TicketClass<'_>,
        before: &[Scan],
        scan: &Scan,
        reserved_doors: &[String],
    ) -> Result<(), EntryViolation> {
        if scan.is_exit {
            return Ok(());
        }
        let once = [EntryRule { entries_max: if planted(Bug::EntersTwice) { 2 } else { 1 }, ..EntryRule::default() }];
        let rules = if self.rules.is_empty() { &once[..] } else { &self.rules };
        let mut nearest = EntryViolation::NoRule;
        for (index, rule) in rules.iter().enumerate().filter(|(_, rule)| rule.is_for(class)) {
            match self.worst_violation(index, rule, before, scan, reserved_doors) {
                None => return Ok(()),
                Some(violation) => nearest = nearest.min(violation),
            }
        }
        Err(nearest)
    }

    /// Returns whether `evaluate` would accept a scan. `rules` must include all rules of the ticket's section.
    pub fn accepts<'a>(
        &self,
        mut rules: impl Iterator<Item = &'a EntryRule>,
        class: TicketClass<'_>,
        before: &[Scan],
        scan: &Scan,
        reserved_doors: &[String],
    ) -> bool {
        if scan.is_exit || self.rules.is_empty() || class.section.is_none() {
            return self.evaluate(class, before, scan, reserved_doors).is_ok();
        }
        rules.any(|it| it.is_for(class) && self.worst_violation(0, it, before, scan, reserved_doors).is_none())
    }

    /// Returns the hardest condition of a rule that the scan fails, or `None` if the rule admits it.
    fn worst_violation(
        &self,
        index: usize,
        rule: &EntryRule,
        before: &[Scan],
        scan: &Scan,
        reserved_doors: &[String],
    ) -> Option<EntryViolation> {
        let (from_ms, until_ms, weekdays) = (rule.from_ms, rule.until_ms, rule.weekdays);
        let day = self.day(scan.at_ms);
        let entries = || before.iter().filter(|scan| scan.is_entry());
        let today = || entries().rev().take_while(|entry| self.day(entry.at_ms) >= day);
        let last = before.iter().rfind(|scan| scan.used_valid_code());
        let last_entry = entries().next_back();
        let next_ms = last_entry.map_or(0, |entry| entry.at_ms.saturating_add(rule.pause_ms));
        // The checks run from the hardest violation to the easiest, so the first match is the worst.
        Some(if until_ms > 0 && scan.at_ms >= until_ms {
            EntryViolation::Late { until_ms }
        } else if rule.entries_max > 0 && entries().count() >= rule.entries_max as usize {
            EntryViolation::Used
        } else if !rule.is_on_day(day) {
            EntryViolation::Weekday { weekdays }
        } else if rule.per_day_max > 0 && today().count() >= rule.per_day_max as usize {
            EntryViolation::UsedToday
        } else if rule.needs_exit && last.is_some_and(|last| !last.is_exit) {
            EntryViolation::Inside
        } else if scan.at_ms < from_ms {
            EntryViolation::Early { from_ms }
        } else if rule.pause_ms > 0 && scan.at_ms < next_ms {
            EntryViolation::Pause { until_ms: next_ms }
        } else if rule.doors.is_empty() && is_at_door(&scan.gate, reserved_doors) {
            EntryViolation::ReservedDoor
        } else if !rule.is_at_gate(&scan.gate) {
            EntryViolation::Door { rule: index }
        } else {
            return None;
        })
    }

    /// Returns whether a rule admits an unused ticket at a time, or at any later one.
    pub fn admits_from(&self, rule: &EntryRule, now_ms: u64) -> bool {
        let from_ms = now_ms.max(rule.from_ms);
        // A rule without an end (0) always will. Otherwise an allowed weekday must fall before its end.
        rule.until_ms.checked_sub(1).is_none_or(|last_ms| {
            let mut days = (self.day(from_ms)..=self.day(last_ms)).take(7);
            from_ms <= last_ms && (rule.weekdays == 0 || days.any(|day| rule.is_on_day(day)))
        })
    }

    /// Returns the event's local day at a time, in days since the Unix epoch.
    fn day(&self, at_ms: u64) -> i64 {
        let end = self.offsets.partition_point(|(from, _)| *from <= at_ms);
        let offset = self.offsets.get(end.saturating_sub(1));
        let offset_ms = offset.map_or(0, |(_, offset_ms)| *offset_ms);
        (at_ms as i64).saturating_add(offset_ms).div_euclid(DAY_MS)
    }

    /// Finds conflicts by replaying a ticket's scans in timestamp order, so the order of uploads does not matter.
    pub fn conflicts(&self, class: TicketClass<'_>, scans: &[Scan], reserved_doors: &[String]) -> Vec<Conflict> {
        // The sale itself checked every scan before the first offline one.
        let unchecked = scans.iter().enumerate().skip_while(|(_, scan)| !scan.is_offline);
        let mut conflicts = Vec::new();
        for (at, scan) in unchecked.filter(|(_, scan)| !scan.is_exit) {
            let (before, _) = scans.split_at(at);
            let refusal = self.evaluate(class, before, scan, reserved_doors).err();
            if let Some(reason) = scan.fault.or(refusal.map(EntryViolation::reason)) {
                let earlier = before.iter().rfind(|scan| scan.is_entry()).cloned();
                conflicts.push(Conflict { reason, scan: scan.clone(), earlier });
            }
        }
        conflicts
    }
}

impl EntryRule {
    fn is_for(&self, TicketClass { kind, section }: TicketClass<'_>) -> bool {
        self.is_for_type(kind) && (self.sections.is_empty() || section.is_none_or(|it| self.sections.contains(&it)))
    }

    pub fn is_for_type(&self, kind: &str) -> bool {
        self.types.is_empty() || self.types.iter().any(|it| it.eq_ignore_ascii_case(kind))
    }

    fn is_on_day(&self, day: i64) -> bool {
        // 1 January 1970 was a Thursday.
        let weekday = day.saturating_add(3).rem_euclid(7) as u32;
        self.weekdays == 0 || self.weekdays.wrapping_shr(weekday) & 1 == 1
    }

    pub fn is_at_gate(&self, gate: &str) -> bool {
        self.doors.is_empty() || is_at_door(gate, &self.doors)
    }
}

pub fn is_at_door(gate: &str, doors: &[String]) -> bool {
    doors.iter().any(|door| {
        gate.split_at_checked(door.len())
            .is_some_and(|(front, rest)| front.eq_ignore_ascii_case(door) && (rest.is_empty() || rest.starts_with('-')))
    })
}

/// Normalizes a name or a wristband ID for comparison: removes ASCII whitespace and punctuation, and lowercases Latin,
/// Greek and Cyrillic letters. The table is hard-coded because Unicode's case mapping changes between versions.
pub fn normalize_name(text: &str) -> String {
    let lowercase = |c: char| {
        let code = u32::from(c);
        let code = match code {
            0x41..=0x5a | 0xc0..=0xde | 0x391..=0x3ab | 0x410..=0x42f => code.saturating_add(0x20),
            0x400..=0x40f => code.saturating_add(0x50),
            // In Latin Extended-A, each capital directly precedes its small letter, at an even or an odd code.
            0x100..=0x137 | 0x14a..=0x177 => code | 1,
            0x139..=0x148 | 0x179..=0x17e => code.saturating_add(code & 1),
            _ => code,
        };
        char::from_u32(code).unwrap_or(c)
    };
    let letters = text.chars().filter(|c| !c.is_ascii() || c.is_ascii_alphanumeric());
    letters.map(lowercase).collect()
}
