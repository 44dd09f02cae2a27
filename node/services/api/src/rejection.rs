//! Converts a sale's rejections to the error codes, messages and details that partners and operators see.
//! `PassFault::Unsaid` means that no reason was recorded for refusing a pass.

use onsale_core::ids::SeatRef;
use onsale_core::rejection::{DetailValue, PassFault, Phase, Rejection, Retry};
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::RejectionReason;
use onsale_units::{Message, message};

pub fn reason(rejection: Rejection) -> RejectionReason {
    let number = i32::from(rejection.about().number);
    RejectionReason::try_from(number).unwrap_or_default()
}

/// Returns the error code, such as `SEAT_TAKEN` for `REJECTION_REASON_SEAT_TAKEN`.
pub fn name(rejection: Rejection) -> &'static str {
    let name = reason(rejection).as_str_name();
    name.strip_prefix("REJECTION_REASON_").unwrap_or(name)
}

pub fn explanation(rejection: Rejection) -> Message {
    let sentence = rejection.about().sentence;
    match rejection {
        Rejection::PassInvalid { fault } if fault != PassFault::Unsaid => {
            format!("{sentence}: {}", fault.description()).into()
        }
        Rejection::SeatTaken { seat, count, .. } => seat_message(seat, count, "held or sold"),
        Rejection::SeatBlocked { seat, count, .. } => seat_message(seat, count, "not for sale"),
        Rejection::SoldOut { free: 0, held, .. } if held > 0 => message!("seats.held", held),
        Rejection::SoldOut { free: 0, .. } => message!("seats.gone"),
        Rejection::SoldOut { free, .. } => message!("seats.few", free),
        _ => message::tag(name(rejection), sentence),
    }
}

fn seat_message(first: SeatRef, count: u16, state: &str) -> Message {
    let SeatRef { section, seat } = first;
    let more = match count.saturating_sub(1) {
        0 => String::new(),
        more => format!(", along with {more} more of the requested seats"),
    };
    format!("seat {seat} of section {section} is {state}{more}").into()
}

/// Returns the code of a pass error, such as `ANOTHER_VISITOR` for `PASS_FAULT_ANOTHER_VISITOR`.
fn fault_name(fault: PassFault) -> &'static str {
    let fault = i32::try_from(fault.number()).map(pb::PassFault::try_from);
    let name = fault.map_or("", |fault| fault.unwrap_or_default().as_str_name());
    name.strip_prefix("PASS_FAULT_").unwrap_or(name)
}

/// Returns a rejection's named details, such as the seat that is taken.
pub fn details(rejection: Rejection) -> Vec<(&'static str, String)> {
    let facts = rejection.facts().into_iter();
    let pairs = facts.flat_map(|(name, fact)| match fact {
        DetailValue::Seat(SeatRef { section, seat }) => {
            vec![("section", section.to_string()), ("seat", seat.to_string())]
        }
        DetailValue::Pass(PassFault::Unsaid) => Vec::new(),
        DetailValue::Pass(fault) => vec![(name, fault_name(fault).to_owned())],
        DetailValue::Phase(phase) => vec![(name, phase_name(phase).to_owned())],
        // The detail `which` is a bit mask of the affected seats: bit n stands for the n-th seat after the first.
        DetailValue::Number(mask) if name == "which" => vec![("offsets", offsets(mask))],
        DetailValue::Number(number) => vec![(name, number.to_string())],
    });
    pairs.collect()
}

fn offsets(mask: u64) -> String {
    Vec::from_iter((0..u64::BITS).filter(|bit| mask >> bit & 1 == 1).map(|bit| bit.to_string())).join(",")
}

pub fn retry_name(retry: Retry) -> &'static str {
    match retry {
        Retry::Never => "never",
        Retry::Later => "later",
        Retry::WithOtherSeats => "with_other_seats",
    }
}

pub fn phase_name(phase: Phase) -> &'static str {
    match phase {
        Phase::Announced => "announced",
        Phase::Open => "open",
        Phase::Paused => "paused",
        Phase::Closed => "closed",
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn pass_faults_are_documented() {
        let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/errors.md");
        let page = std::fs::read_to_string(page).unwrap();
        let (_, table) = page.split_once("| `fault` |").unwrap();
        for fault in &PassFault::ALL[1..] {
            let row = format!("| `{}` |", fault_name(*fault));
            assert!(table.contains(&row), "errors.md lacks {row}");
        }
    }

    #[test]
    fn pass_faults_match_protocol_one_to_one() {
        let names: BTreeSet<&str> = PassFault::ALL.into_iter().map(fault_name).collect();
        assert_eq!(names.len(), PassFault::ALL.len());
        let next = PassFault::ALL.len() as i32;
        assert!(pb::PassFault::try_from(next).is_err(), "unmapped value");
    }

    #[test]
    fn sold_out_reports_available_seats() {
        let explain = |free, held| {
            let rejection = Rejection::SoldOut { free, held, next_deadline_ms: 0 };
            (explanation(rejection), rejection.retry())
        };
        assert_eq!(explain(0, 0), ("no matching seats are left".into(), Retry::Never));
        let (text, retry) = explain(3, 0);
        assert!(text.starts_with("not enough matching seats (3 available)"), "{text}");
        assert_eq!(retry, Retry::WithOtherSeats);
        assert_eq!(explain(3, 1).1, Retry::Later);
    }

    #[test]
    fn rejections_match_protocol_one_to_one() {
        let numbers = Rejection::NUMBERS.iter().map(|number| i32::from(*number));
        let names = numbers.map(|number| RejectionReason::try_from(number).map(|it| it as i32));
        let names: Result<BTreeSet<i32>, _> = names.collect();
        assert_eq!(names.map(|names| names.len()), Ok(Rejection::NUMBERS.len()));
        let next = Rejection::NUMBERS.len() as i32 + 1;
        assert!(RejectionReason::try_from(next).is_err(), "unmapped value");
    }
}
