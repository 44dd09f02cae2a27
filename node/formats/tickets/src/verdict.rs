//! The decision at a gate, in words for the person who works there. Nodes and scanners without a network both make it here.
//!
//! The door page repeats it in `node/interfaces/http/console/door/judge.js`, and a browser test compares the two.

use domain::check_in::{Bearer, CheckInPolicy, Obstacle, Reason, Scan};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use units::message;

use crate::kit::{Listed, Passage};
use crate::{Fault, TicketId};

/// The tickets that an ambiguous name is answered with.
pub const NAMESAKES_MAX: usize = 10;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Verdict {
    pub passes: bool,
    /// The reason for a refusal, using pretix's reason codes.
    pub reason: String,
    /// An explanation of the refusal, or the closest entry rule that would admit the ticket.
    pub advice: String,
    pub ticket: String,
    pub ticket_type: String,
    pub place: String,
    pub holder: String,
}

/// The reason after which a scanner asks for the document and sends the scan again.
pub const DOCUMENT_NEEDED: &str = "document_needed";

/// The reason after which the number may be typed again.
pub const DOCUMENT_DIFFERS: &str = "document_differs";

/// The ways in which a real-name check fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DocumentFault {
    Needed,
    Unknown,
    Differs,
    Locked { wait_s: u64 },
}

/// The thing by which a visitor is known at a gate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Claim {
    /// A code whose signature was checked.
    Code(crate::Said),
    Number(domain::TicketNumber),
    Medium(String),
    Name(String),
}

impl Claim {
    /// Returns what another system's barcode proves: as much as the ticket's first code, of either kind.
    pub fn imported(ticket: TicketId) -> Claim {
        Claim::Code(crate::Said {
            ticket: TicketId {
                generation: 0,
                ..ticket
            },
            kind: 0,
            is_rotating: true,
        })
    }

    /// Looks for another system's barcode in a sale.
    pub fn imported_in(sale: &domain::Sale, barcode_key: u64) -> Option<Claim> {
        let number = sale.imported_ticket(barcode_key)?;
        Some(match sale.ticket(number) {
            Ok(ticket) => Claim::imported(TicketId::from(&ticket)),
            Err(_) => Claim::Number(number),
        })
    }
}

impl Verdict {
    pub fn refusal(reason: Reason, advice: impl Into<String>) -> Verdict {
        Verdict {
            reason: reason.name().into(),
            advice: advice.into(),
            ..Verdict::default()
        }
    }

    pub fn event_cancelled() -> Verdict {
        Verdict::refusal(Reason::Canceled, message!("sale.cancelled"))
    }

    /// Turns a verdict into a refusal for a document, and keeps what it says of the ticket.
    pub fn but(self, fault: DocumentFault) -> Verdict {
        let (reason, advice) = match fault {
            DocumentFault::Needed => (DOCUMENT_NEEDED, message!("gate.document").into()),
            DocumentFault::Unknown => ("document_unknown", message!("gate.document.none").into()),
            DocumentFault::Differs => (DOCUMENT_DIFFERS, message!("gate.document.differs").into()),
            DocumentFault::Locked { wait_s } => {
                ("document_locked", message!("gate.locked", wait_s))
            }
        };
        Verdict {
            passes: false,
            reason: reason.into(),
            advice,
            ..self
        }
    }

    /// Judges a passage. `found` has the good tickets that the claim names; `was_issued` says whether a ticket with its number
    /// may have gone back.
    pub fn of(
        claim: &Claim,
        found: &[Listed],
        was_issued: bool,
        entry: &CheckInPolicy,
        passage: &Passage,
    ) -> Verdict {
        let listed = match (found, claim) {
            ([listed], _) => listed,
            ([], Claim::Medium(_)) => {
                return Verdict::refusal(Reason::MediumInvalid, message!("gate.medium"));
            }
            ([], _) if was_issued => {
                return Verdict::refusal(Reason::Canceled, message!("order.gone"));
            }
            ([], _) => return Verdict::refusal(Reason::Invalid, message!("gate.missing")),
            (several, _) => {
                let ids = several
                    .iter()
                    .filter_map(|listed| listed.id.parse::<TicketId>().ok());
                let numbers: Vec<String> = ids.map(|id| TicketId::short(id.number)).collect();
                return Verdict::refusal(
                    Reason::Ambiguous,
                    message!("gate.several", numbers.join(", ")),
                );
            }
        };
        Verdict {
            ticket: listed.id.clone(),
            ticket_type: listed.kind.clone(),
            place: listed.place.clone(),
            holder: listed.holder.clone(),
            ..judge(claim, listed, entry, passage)
        }
    }
}

impl From<Fault> for Verdict {
    fn from(fault: Fault) -> Verdict {
        Verdict::refusal(Reason::Invalid, fault.to_string())
    }
}

fn judge(claim: &Claim, listed: &Listed, entry: &CheckInPolicy, passage: &Passage) -> Verdict {
    if let (Claim::Code(said), Ok(known)) = (claim, listed.id.parse::<TicketId>()) {
        if said.ticket.print != known.print {
            return Verdict::refusal(Reason::Invalid, message!("gate.reset"));
        }
        if said.ticket.generation != known.generation {
            return Verdict::refusal(Reason::Revoked, message!("gate.reissued"));
        }
        if listed.is_rotating_only && !said.is_rotating {
            return Verdict::refusal(Reason::Invalid, message!("gate.rotating"));
        }
    }
    let mut scan = Scan::from(passage);
    let before: Vec<Scan> = listed.scans.iter().map(Scan::from).collect();
    scan.gate = crate::gate_name(entry, &before, &scan);
    let passes = Verdict {
        passes: true,
        ..Verdict::default()
    };
    if before.iter().any(|known| known.is_same(&scan)) {
        return passes;
    }
    if listed.is_blocked {
        return Verdict::refusal(Reason::Blocked, message!("gate.blocked"));
    }
    let bearer = Bearer {
        kind: &listed.kind,
        section: listed.section,
    };
    match entry.judge(bearer, &before, &scan) {
        Ok(()) => passes,
        Err(obstacle) => Verdict::refusal(
            obstacle.reason(),
            advice(obstacle, entry, &before, scan.at_ms),
        ),
    }
}

fn any_of(choices: &[impl ToString]) -> String {
    let choices = choices.iter().map(ToString::to_string);
    let joined = choices.reduce(|one, other| message!("gate.or", one, other));
    joined.unwrap_or_default()
}

fn advice(obstacle: Obstacle, entry: &CheckInPolicy, before: &[Scan], now_ms: u64) -> String {
    let span = |other_ms: u64| match other_ms.abs_diff(now_ms).div_ceil(1_000) {
        seconds @ ..120 => message!("duration.seconds", seconds),
        seconds @ ..7_200 => message!("duration.minutes", seconds / 60),
        seconds @ ..172_800 => message!("duration.hours", seconds / 3_600),
        seconds => message!("duration.days", seconds / 86_400),
    };
    let last = before.iter().rfind(|scan| scan.is_entry());
    let entered = last.map_or_else(String::new, |last| {
        message!("gate.entered", last.gate, span(last.at_ms))
    });
    match obstacle {
        Obstacle::Door { way } => message!("gate.door", any_of(&entry.ways[way].doors)),
        Obstacle::Pause { until_ms } => message!("gate.pause", entered, span(until_ms)),
        Obstacle::Early { from_ms } => message!("gate.early", span(from_ms)),
        Obstacle::Inside => message!("gate.inside", entered),
        Obstacle::UsedToday => message!("gate.today", entered),
        Obstacle::Weekday { weekdays } => {
            let days = [
                message!("weekday.monday"),
                message!("weekday.tuesday"),
                message!("weekday.wednesday"),
                message!("weekday.thursday"),
                message!("weekday.friday"),
                message!("weekday.saturday"),
                message!("weekday.sunday"),
            ];
            let days: Vec<&str> = (0..7)
                .filter(|bit| weekdays >> bit & 1 == 1)
                .map(|bit| days[bit])
                .collect();
            message!("gate.days", any_of(&days))
        }
        Obstacle::Used => entered,
        Obstacle::Late { until_ms } => message!("gate.late", span(until_ms)),
        Obstacle::NoWay => message!("gate.way").into(),
    }
}
