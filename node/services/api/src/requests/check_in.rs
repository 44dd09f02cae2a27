//! Requests from ticket scanners: a single scan, and the upload of scans that were made offline.
//!
//! A *medium* is the ID of a card or wristband that is linked to a ticket. *Check letters* end a ticket number, and tie
//! it to its event and order.

use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::sale::after_sale::TEXT_MAX;
use onsale_tickets::bundle::Passed;
use onsale_tickets::{Claim, CodeError, TicketId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::require_text;
use crate::problem::{Problem, Reason, invalid};

pub const UPLOAD_MAX: usize = 1_000;
const GATE_BYTES_MAX: usize = 64;

/// A scan at a gate. Identify the ticket by exactly one of code, number, medium and name.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Redeem {
    pub gate: String,
    pub code: Option<String>,
    /// Such as 1042-3-KQFMB. Without its letters, a number is taken to be of this event.
    pub number: Option<String>,
    pub medium: Option<String>,
    /// A holder's whole name, or else a buyer's.
    pub name: Option<String>,
    /// The number of the visitor's identity document. It is compared with the attendee's and is not stored.
    pub document: Option<String>,
    pub exit: bool,
    /// Identifies the scan, so that a retry or a later upload does not count it twice.
    pub scan_id: Option<u64>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Upload {
    /// The scanner's current time, used to correct the timestamps of its scans.
    pub clock_ms: Option<u64>,
    pub scans: Vec<Passed>,
}

pub fn gate_name<'a>(field: &str, name: &'a str) -> Result<&'a str, Problem> {
    if name.len() > GATE_BYTES_MAX {
        return invalid(onsale_units::message!("input.bytes", GATE_BYTES_MAX).prefixed(field));
    }
    require_text(field, name)?;
    Ok(name.trim())
}

impl Redeem {
    pub fn checked(mut self) -> Result<Redeem, Problem> {
        gate_name("gate", &self.gate)?;
        // No stored name or ID is this long, so truncating cannot change the verdict. It bounds the cost of matching.
        for input in self.name.iter_mut().chain(&mut self.medium) {
            *input = input.chars().take(2 * TEXT_MAX).collect();
        }
        if let Some(number) = &self.document {
            require_text("document", number)?;
        }
        let identifiers = [&self.code, &self.number, &self.medium, &self.name];
        if identifiers.into_iter().flatten().count() != 1 {
            return invalid("specify exactly one of code, number, medium and name");
        }
        Ok(self)
    }

    /// Returns the gate's name, normalised for comparison with door names.
    pub fn gate_name(&self) -> String {
        onsale_prices::lowercase_non_ascii(self.gate.trim())
    }

    /// Returns the scan's ID, or derives one from the idempotency key that fits JavaScript's 53-bit integers.
    pub fn scan_id_or(&self, key: IdempotencyKey) -> u64 {
        self.scan_id.unwrap_or(key.0 as u64 & ((1 << 53) - 1))
    }

    /// Like `claim`, but also accepts a number with this event's check letters.
    pub fn claim_at(
        &self,
        event_id: SaleId,
        read_code: impl FnOnce(&str) -> Result<Claim, CodeError>,
    ) -> Result<Claim, CodeError> {
        match &self.number {
            Some(number) => TicketId::parse_display_number(event_id, number).map(Claim::Number),
            None => self.claim(read_code),
        }
    }

    /// Returns how the scan identifies its ticket. `read_code` decodes a barcode.
    pub fn claim(&self, read_code: impl FnOnce(&str) -> Result<Claim, CodeError>) -> Result<Claim, CodeError> {
        match (&self.number, &self.medium, &self.name) {
            (Some(number), _, _) => TicketId::read_short(number).map(Claim::Number).ok_or(CodeError::NoNumber),
            (_, Some(medium), _) => Ok(Claim::Medium(medium.clone())),
            (_, _, Some(name)) => Ok(Claim::Name(name.clone())),
            _ => read_code(self.code.as_deref().unwrap_or_default()),
        }
    }
}

impl Upload {
    pub fn checked(mut self) -> Result<Upload, Problem> {
        if self.scans.len() > UPLOAD_MAX {
            let detail = "scans: a request can upload at most 1,000 scans: send several requests";
            return Err(Problem::new(Reason::TooLarge, detail));
        }
        for Passed { passage, .. } in &mut self.scans {
            gate_name("gate", &passage.gate)?;
            passage.gate = onsale_prices::lowercase_non_ascii(passage.gate.trim());
        }
        Ok(self)
    }
}
