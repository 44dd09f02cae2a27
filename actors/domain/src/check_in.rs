//! Check-in rules: one function that both the sale and an offline scanner call.
//!
//! A scan is evaluated at its own timestamp, never at the time when it is processed.

use crate::bugs::{Bug, planted};

const DAY_MS: i64 = 86_400_000;

/// The most tickets that one command checks out.
pub const CHECK_OUT_MAX: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckInPolicy {
    /// A ticket enters if any way lets it. Without any, each ticket enters once.
    pub ways: Vec<EntryRule>,
    /// Sorted pairs of a time and the milliseconds to add from then on, so that the event's days begin at multiples of a day.
    pub offsets: Vec<(u64, i64)>,
}

/// One way in. An empty list and a 0 set no condition.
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
    /// The least time between two entries.
    pub pause_ms: u64,
    /// A ticket that is inside enters again only after an exit was scanned.
    pub needs_exit: bool,
}

/// A passage through a gate.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Scan {
    /// Chosen by the scanner. A scan that is sent again counts once.
    pub id: u64,
    pub at_ms: u64,
    pub gate: String,
    pub is_exit: bool,
    /// The scanner decided alone, and the person has passed.
    pub is_offline: bool,
    /// Set if the code of an offline scan was dead, or its ticket blocked.
    pub fault: Option<Reason>,
}

/// The reasons of a refusal.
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

/// The condition of a way that a scan does not meet, the easiest to overcome first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    Door {
        way: usize,
    },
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
    /// No way is for this type and section.
    NoWay,
}

/// The facts about a ticket that ways ask for.
#[derive(Clone, Copy, Debug)]
pub struct Bearer<'a> {
    pub kind: &'a str,
    /// `None`: not known, as for a ticket sold after a scanner's kit was made. Every section is then given the benefit.
    pub section: Option<u16>,
}

/// A passage that would have been refused had all gates known everything.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conflict {
    pub reason: Reason,
    pub scan: Scan,
    /// The entry before it.
    pub earlier: Option<Scan>,
}

stored!(CheckInPolicy: ways offsets);
stored!(EntryRule: types sections doors from_ms until_ms weekdays entries_max per_day_max pause_ms needs_exit);
stored!(Scan: id at_ms gate is_exit is_offline fault);
stored!(Reason: 1 Invalid, 2 Canceled, 3 Revoked, 4 Blocked, 5 Product, 6 InvalidTime, 7 AlreadyRedeemed, 8 Rules,
    9 Ambiguous, 10 MediumInvalid);

impl Reason {
    /// Returns the name that pretix's scanners know.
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

impl Obstacle {
    pub fn reason(self) -> Reason {
        match self {
            Obstacle::Door { .. } | Obstacle::Pause { .. } | Obstacle::Weekday { .. } => {
                Reason::Rules
            }
            Obstacle::Early { .. } | Obstacle::Late { .. } => Reason::InvalidTime,
            Obstacle::Inside | Obstacle::UsedToday | Obstacle::Used => Reason::AlreadyRedeemed,
            Obstacle::NoWay => Reason::Product,
        }
    }
}

impl Scan {
    /// Returns whether it was the ticket's holder who passed.
    pub fn counts(&self) -> bool {
        matches!(self.fault, None | Some(Reason::Blocked))
    }

    pub fn is_entry(&self) -> bool {
        !self.is_exit && self.counts()
    }

    pub fn is_same(&self, other: &Scan) -> bool {
        self.id == other.id && self.gate == other.gate
    }
}

impl CheckInPolicy {
    /// Judges a scan after those in `before`, oldest first. A refusal names the obstacle of the nearest way in.
    pub fn judge(&self, bearer: Bearer<'_>, before: &[Scan], scan: &Scan) -> Result<(), Obstacle> {
        if scan.is_exit {
            return Ok(());
        }
        let once = [EntryRule {
            entries_max: if planted(Bug::EntersTwice) { 2 } else { 1 },
            ..EntryRule::default()
        }];
        let ways = if self.ways.is_empty() {
            &once[..]
        } else {
            &self.ways
        };
        let mut nearest = Obstacle::NoWay;
        for way in ways
            .iter()
            .enumerate()
            .filter(|(_, way)| way.is_for(bearer))
        {
            match self.hardest(way, before, scan) {
                None => return Ok(()),
                Some(obstacle) => nearest = nearest.min(obstacle),
            }
        }
        Err(nearest)
    }

    fn hardest(
        &self,
        (number, way): (usize, &EntryRule),
        before: &[Scan],
        scan: &Scan,
    ) -> Option<Obstacle> {
        let EntryRule {
            from_ms,
            until_ms,
            weekdays,
            ..
        } = *way;
        let day = self.day(scan.at_ms);
        let entries = || before.iter().filter(|scan| scan.is_entry());
        let today = || {
            entries()
                .rev()
                .take_while(|entry| self.day(entry.at_ms) >= day)
        };
        let last = before.iter().rfind(|scan| scan.counts());
        let again_ms = entries()
            .next_back()
            .map_or(0, |entry| entry.at_ms.saturating_add(way.pause_ms));
        Some(if until_ms > 0 && scan.at_ms >= until_ms {
            Obstacle::Late { until_ms }
        } else if way.entries_max > 0 && entries().count() >= way.entries_max as usize {
            Obstacle::Used
        } else if !way.is_on_day(day) {
            Obstacle::Weekday { weekdays }
        } else if way.per_day_max > 0 && today().count() >= way.per_day_max as usize {
            Obstacle::UsedToday
        } else if way.needs_exit && last.is_some_and(|last| !last.is_exit) {
            Obstacle::Inside
        } else if scan.at_ms < from_ms {
            Obstacle::Early { from_ms }
        } else if way.pause_ms > 0 && scan.at_ms < again_ms {
            Obstacle::Pause { until_ms: again_ms }
        } else if !way.is_at_gate(&scan.gate) {
            Obstacle::Door { way: number }
        } else {
            return None;
        })
    }

    /// Returns whether a rule admits an unused ticket at a time, or at any later one.
    pub(crate) fn admits_from(&self, rule: &EntryRule, now_ms: u64) -> bool {
        let from_ms = now_ms.max(rule.from_ms);
        rule.until_ms.checked_sub(1).is_none_or(|last_ms| {
            let mut days = (self.day(from_ms)..=self.day(last_ms)).take(7);
            from_ms <= last_ms && (rule.weekdays == 0 || days.any(|day| rule.is_on_day(day)))
        })
    }

    fn day(&self, at_ms: u64) -> i64 {
        let behind = self
            .offsets
            .partition_point(|(from_ms, _)| *from_ms <= at_ms);
        let offset = self.offsets.get(behind.saturating_sub(1));
        let offset_ms = offset.map_or(0, |(_, offset_ms)| *offset_ms);
        (at_ms as i64).saturating_add(offset_ms).div_euclid(DAY_MS)
    }

    /// Replays a ticket's scans by their own times, so the sequence of uploads does not matter.
    pub fn conflicts(&self, bearer: Bearer<'_>, scans: &[Scan]) -> Vec<Conflict> {
        // Up to the first offline scan the sale decided everything itself.
        let doubtful = scans
            .iter()
            .enumerate()
            .skip_while(|(_, scan)| !scan.is_offline);
        let conflicts = doubtful
            .filter(|(_, scan)| !scan.is_exit)
            .filter_map(|(at, scan)| {
                let before = scans.get(..at)?;
                let refusal = self.judge(bearer, before, scan).err();
                Some(Conflict {
                    reason: scan.fault.or(refusal.map(Obstacle::reason))?,
                    scan: scan.clone(),
                    earlier: before.iter().rfind(|scan| scan.is_entry()).cloned(),
                })
            });
        conflicts.collect()
    }
}

impl EntryRule {
    fn is_for(&self, Bearer { kind, section }: Bearer<'_>) -> bool {
        self.is_for_type(kind)
            && (self.sections.is_empty() || section.is_none_or(|one| self.sections.contains(&one)))
    }

    pub(crate) fn is_for_type(&self, kind: &str) -> bool {
        self.types.is_empty()
            || self
                .types
                .iter()
                .any(|known| known.eq_ignore_ascii_case(kind))
    }

    fn is_on_day(&self, day: i64) -> bool {
        // 1 January 1970 was a Thursday.
        let weekday = day.saturating_add(3).rem_euclid(7) as u32;
        self.weekdays == 0 || self.weekdays.wrapping_shr(weekday) & 1 == 1
    }

    /// Returns whether the rule applies at a gate.
    pub fn is_at_gate(&self, gate: &str) -> bool {
        let is_of = |door: &String| {
            gate.split_at_checked(door.len())
                .is_some_and(|(front, rest)| {
                    front.eq_ignore_ascii_case(door) && (rest.is_empty() || rest.starts_with('-'))
                })
        };
        self.doors.is_empty() || self.doors.iter().any(is_of)
    }
}

/// Returns a name or the id of a medium as it is compared: without ASCII blanks and punctuation, and with the capitals of
/// the Latin, Greek and Cyrillic alphabets made small. The table is our own, because Unicode's changes between versions.
pub fn folded(text: &str) -> String {
    let small = |letter: char| {
        let code = u32::from(letter);
        let code = match code {
            0x41..=0x5a | 0xc0..=0xde | 0x391..=0x3ab | 0x410..=0x42f => code.saturating_add(0x20),
            0x400..=0x40f => code.saturating_add(0x50),
            0x100..=0x137 | 0x14a..=0x177 => code | 1,
            0x139..=0x148 | 0x179..=0x17e => code.saturating_add(code & 1),
            _ => code,
        };
        char::from_u32(code).unwrap_or(letter)
    };
    let letters = text
        .chars()
        .filter(|letter| !letter.is_ascii() || letter.is_ascii_alphanumeric());
    letters.map(small).collect()
}
