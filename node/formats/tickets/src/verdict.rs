//! Decides whether a scanned ticket is admitted, and explains a refusal to the gate staff. Nodes and offline scanners
//! share this code.
//!
//! `Listed` is a ticket with its earlier scans, `Passage` is one scan at a gate, and a *way* is an entry rule.
//!
//! The door page repeats it in `node/interfaces/http/console/door/judge.js`, and a browser test compares the two.

use onsale_core::check_in::{CheckInPolicy, EntryViolation, Reason, Scan, TicketClass};
use onsale_units::{Message, message};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::bundle::{Listed, Passage};
use crate::{CodeError, TicketId};

/// The most tickets that are listed when several holders have the same name.
pub const NAME_MATCHES_MAX: usize = 10;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Verdict {
    pub passes: bool,
    /// The reason for a refusal, using pretix's reason codes.
    pub reason: String,
    /// An explanation of the refusal, or the closest entry rule that would admit the ticket.
    pub advice: Message,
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
pub enum DocumentError {
    Needed,
    Unknown,
    Differs,
    Locked { wait_s: u64 },
}

/// How a visitor identifies their ticket at a gate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Claim {
    /// A code whose signature was checked.
    Code(crate::VerifiedCode),
    Number(onsale_core::ticket::TicketNumber),
    /// The ID of a wristband or card.
    Medium(String),
    Name(String),
}

impl Claim {
    /// Returns the claim for an imported barcode. It counts as the ticket's first code, even where static codes are
    /// refused.
    pub fn imported(ticket: TicketId) -> Claim {
        Claim::Code(crate::VerifiedCode { ticket: TicketId { generation: 0, ..ticket }, kind: 0, is_rotating: true })
    }

    pub(crate) fn season(ticket: TicketId) -> Claim {
        Claim::Code(crate::VerifiedCode { ticket, kind: 0, is_rotating: false })
    }

    /// Looks for a code that the event has not signed: an imported barcode or a season code.
    pub fn unsigned_in(sale: &onsale_domain::Sale, text: &str) -> Option<Claim> {
        let Some((number, is_current)) = sale.read_season_code(text) else {
            return Claim::imported_in(sale, onsale_domain::administration::import::barcode_key(text));
        };
        let Ok(ticket) = sale.ticket(number) else { return Some(Claim::Number(number)) };
        let mut id = TicketId::from(&ticket);
        if !is_current {
            // It stands for an earlier code of the ticket. If there was none, it is not genuine.
            id.generation = id.generation.checked_sub(1)?;
        }
        Some(Claim::season(id))
    }

    /// Looks for another system's barcode in a sale.
    pub fn imported_in(sale: &onsale_domain::Sale, barcode_key: u64) -> Option<Claim> {
        let number = sale.imported_ticket(barcode_key)?;
        Some(match sale.ticket(number) {
            Ok(ticket) => Claim::imported(TicketId::from(&ticket)),
            Err(_) => Claim::Number(number),
        })
    }
}

impl Verdict {
    pub(crate) fn reissued() -> Verdict {
        Verdict::refusal(Reason::Revoked, message!("gate.reissued"))
    }

    pub fn refusal(reason: Reason, advice: impl Into<Message>) -> Verdict {
        Verdict { reason: reason.name().into(), advice: advice.into(), ..Verdict::default() }
    }

    pub fn event_cancelled() -> Verdict {
        Verdict::refusal(Reason::Canceled, message!("sale.cancelled"))
    }

    /// Turns a verdict into a refusal because of the ID document, and keeps the ticket's details.
    pub fn refuse_document(self, error: DocumentError) -> Verdict {
        let (reason, advice) = match error {
            DocumentError::Needed => (DOCUMENT_NEEDED, message!("gate.document")),
            DocumentError::Unknown => ("document_unknown", message!("gate.document.none")),
            DocumentError::Differs => (DOCUMENT_DIFFERS, message!("gate.document.differs")),
            DocumentError::Locked { wait_s } => ("document_locked", message!("gate.locked", wait_s)),
        };
        Verdict { passes: false, reason: reason.into(), advice, ..self }
    }

    /// Decides on a scan. `matches` has the valid tickets that the claim identifies. If there are none, `was_issued`
    /// distinguishes a returned ticket from one that never existed.
    pub fn decide(
        claim: &Claim,
        matches: &[Listed],
        was_issued: bool,
        policy: &CheckInPolicy,
        reserved_doors: &[String],
        passage: &Passage,
    ) -> Verdict {
        let ticket = match (matches, claim) {
            ([ticket], _) => ticket,
            ([], Claim::Medium(_)) => return Verdict::refusal(Reason::MediumInvalid, message!("gate.medium")),
            ([], _) if was_issued => return Verdict::refusal(Reason::Canceled, message!("order.gone")),
            ([], _) => return Verdict::refusal(Reason::Invalid, message!("gate.missing")),
            (several, _) => {
                let ids = several.iter().filter_map(|ticket| ticket.id.parse::<TicketId>().ok());
                let numbers: Vec<String> = ids.map(|id| TicketId::short(id.number)).collect();
                let advice = message!("gate.several", numbers.join(", "));
                return Verdict::refusal(Reason::Ambiguous, advice);
            }
        };
        Verdict {
            ticket: ticket.id.clone(),
            ticket_type: ticket.kind.clone(),
            place: ticket.place.clone(),
            holder: ticket.holder.clone(),
            ..check_ticket(claim, ticket, policy, reserved_doors, passage)
        }
    }
}

impl From<CodeError> for Verdict {
    fn from(error: CodeError) -> Verdict {
        Verdict::refusal(Reason::Invalid, error)
    }
}

fn check_ticket(
    claim: &Claim,
    ticket: &Listed,
    policy: &CheckInPolicy,
    reserved_doors: &[String],
    passage: &Passage,
) -> Verdict {
    if let (Claim::Code(code), Ok(current)) = (claim, ticket.id.parse::<TicketId>()) {
        // The order's fingerprint differs if the number was reused after a restore, or a reset of a test sale.
        if code.ticket.fingerprint != current.fingerprint {
            return Verdict::refusal(Reason::Invalid, message!("gate.reset"));
        }
        if code.ticket.generation != current.generation {
            return Verdict::reissued();
        }
        if ticket.is_rotating_only && !code.is_rotating {
            return Verdict::refusal(Reason::Invalid, message!("gate.rotating"));
        }
    }
    let mut scan = Scan::from(passage);
    let history: Vec<Scan> = ticket.scans.iter().map(Scan::from).collect();
    scan.gate = crate::gate_name(policy, &history, &scan);
    let passes = Verdict { passes: true, ..Verdict::default() };
    // A retry of an admitted scan gets the same answer.
    if history.iter().any(|earlier| earlier.is_same(&scan)) {
        return passes;
    }
    if ticket.is_blocked {
        return Verdict::refusal(Reason::Blocked, message!("gate.blocked"));
    }
    let class = TicketClass { kind: &ticket.kind, section: ticket.section };
    match policy.evaluate(class, &history, &scan, reserved_doors) {
        Ok(()) => passes,
        Err(violation) => Verdict::refusal(violation.reason(), advice(violation, policy, &history, scan.at_ms)),
    }
}

fn any_of(choices: impl Iterator<Item = Message>) -> Message {
    choices.reduce(|list, next| message!("gate.or", list, next)).unwrap_or_default()
}

fn advice(violation: EntryViolation, policy: &CheckInPolicy, history: &[Scan], now_ms: u64) -> Message {
    let duration = |other_ms: u64| match other_ms.abs_diff(now_ms).div_ceil(1_000) {
        seconds @ ..120 => message!("duration.seconds", seconds),
        seconds @ ..7_200 => message!("duration.minutes", seconds / 60),
        seconds @ ..172_800 => message!("duration.hours", seconds / 3_600),
        seconds => message!("duration.days", seconds / 86_400),
    };
    let last = history.iter().rfind(|scan| scan.is_entry());
    let entered = last.map_or_else(Message::default, |last| message!("gate.entered", last.gate, duration(last.at_ms)));
    match violation {
        EntryViolation::Door { rule } => {
            message!("gate.door", any_of(policy.rules[rule].doors.iter().map(|door| door.as_str().into())))
        }
        EntryViolation::ReservedDoor => message!("gate.reserved"),
        EntryViolation::Pause { until_ms } => message!("gate.pause", entered, duration(until_ms)),
        EntryViolation::Early { from_ms } => message!("gate.early", duration(from_ms)),
        EntryViolation::Inside => message!("gate.inside", entered),
        EntryViolation::UsedToday => message!("gate.today", entered),
        EntryViolation::Weekday { weekdays } => {
            let days = [
                message!("weekday.monday"),
                message!("weekday.tuesday"),
                message!("weekday.wednesday"),
                message!("weekday.thursday"),
                message!("weekday.friday"),
                message!("weekday.saturday"),
                message!("weekday.sunday"),
            ];
            let days = (0..7).filter(|bit| weekdays >> bit & 1 == 1).map(|bit| days[bit].clone());
            message!("gate.days", any_of(days))
        }
        EntryViolation::Used => entered,
        EntryViolation::Late { until_ms } => message!("gate.late", duration(until_ms)),
        EntryViolation::NoRule => message!("gate.way"),
    }
}
