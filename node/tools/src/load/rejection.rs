//! Converts the reason and the metadata of an error to a [`Rejected`].

use std::collections::HashMap;

use onsale_core::rejection::{Packed, Rejection};
use onsale_proto::channel::v1::{PassFault, RejectionReason};

use super::call::Rejected;

type Metadata = HashMap<String, String>;

/// Returns `None` if the reason is not a rejection. `a` and `b` are the available and the held seats.
pub fn parse(reason: &str, metadata: &Metadata) -> Option<Rejected> {
    Some(Rejected {
        reason: RejectionReason::from_str_name(&format!("REJECTION_REASON_{reason}"))? as u16,
        retry: match metadata.get("retry").map(String::as_str) {
            Some("later") => 1,
            Some("with_other_seats") => 2,
            _ => 0,
        },
        section: number(metadata, "section") as u16,
        seat: number(metadata, "seat") as u32,
        a: number(metadata, "free"),
        b: number(metadata, "held"),
    })
}

/// Like [`parse`], but `a` and `b` are those of a packed result in `session.proto`.
pub(crate) fn parse_as_packed(reason: &str, metadata: &Metadata) -> Option<Rejected> {
    let rejected = parse(reason, metadata)?;
    let text = |name: &str| metadata.get(name).map_or("", String::as_str);
    // `a` and `b` are the first two details that have no field of their own. A blank rejection lists their names.
    let blank = Rejection::unpack(Packed { reason: rejected.reason, ..Packed::default() })?;
    let mut values = blank.facts().into_iter().filter_map(|(name, _)| match name {
        "section" | "seat" | "held" => None,
        "free" => Some(number(metadata, name) | number(metadata, "held") << 32),
        "which" => {
            let bits = text("offsets").split(',');
            Some(bits.filter_map(|bit| 1_u64.checked_shl(bit.parse().ok()?)).sum())
        }
        "phase" => {
            ["announced", "open", "paused", "closed"].iter().position(|it| *it == text(name)).map(|it| it as u64)
        }
        "fault" => PassFault::from_str_name(&format!("PASS_FAULT_{}", text(name))).map(|it| it as u64),
        _ => Some(number(metadata, name)),
    });
    Some(Rejected { a: values.next().unwrap_or(0), b: values.next().unwrap_or(0), ..rejected })
}

pub fn number(metadata: &Metadata, name: &str) -> u64 {
    metadata.get(name).and_then(|value| value.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rejection_keeps_its_packed_details() {
        let sold_out = Rejection::SoldOut { free: 1, held: 4, next_deadline_ms: 9 };
        let all = (1..1000).filter_map(|reason| Rejection::unpack(Packed { reason, a: 2, b: 5, ..Packed::default() }));
        for rejection in all.chain([sold_out]) {
            let packed = rejection.pack();
            let name = RejectionReason::try_from(i32::from(packed.reason)).unwrap().as_str_name();
            let details = onsale_api::rejection::details(rejection).into_iter();
            let metadata = details.map(|(name, value)| (name.to_owned(), value)).collect();
            let parsed = parse_as_packed(name.trim_start_matches("REJECTION_REASON_"), &metadata).unwrap();
            assert_eq!((parsed.a, parsed.b), (packed.a, packed.b), "{name}");
        }
    }
}
