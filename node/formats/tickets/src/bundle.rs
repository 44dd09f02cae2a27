//! The *offline bundle* (`Kit` in the API): the keys, entry rules and tickets that a scanner needs without a network.
//! `docs/reference/ticket-codes.md` defines its JSON. In the API's names, a `Way` is an entry rule, a `Passage` is one
//! scan at a gate, a `place` is a seat's label, and a `medium` is a linked wristband or card.

use std::collections::BTreeMap;

use onsale_core::check_in;
use onsale_domain::orders::ticket_numbers::NumberEnding;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Kit {
    pub event_id: u64,
    /// The cluster's time when the offline bundle was completed.
    pub made_at_ms: u64,
    /// The public key, as 32 bytes in base64.
    pub public_key: String,
    pub rotating_key: String,
    pub is_cancelled: bool,
    /// Whether attendees must show an identity document. The bundle contains no document numbers.
    #[serde(default)]
    pub real_names: bool,
    /// The ticket types of the current price list.
    pub types: Vec<String>,
    pub ways: Vec<Way>,
    /// The doors of add-ons, which an entry rule without doors does not open.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reserved_doors: Vec<String>,
    // Pairs of a timestamp and the offset of the event's local day from then on.
    pub offsets: Vec<(u64, i64)>,
    /// The number of orders that the bundle covers. Any of their tickets that is not listed was returned.
    pub orders: u32,
    pub tickets: Vec<Listed>,
}

/// The offline bundle, with the codes of its season tickets.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct OfflineBundle {
    #[serde(flatten)]
    pub contents: Kit,
    /// The ticket ID for each current season code, which is hashed like an imported barcode.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub season_codes: BTreeMap<String, String>,
    /// The generation for the public formula of the check letters, where it is not 0, by ticket numbers such as `1042-3`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub number_generations: BTreeMap<String, u16>,
}

/// Returns the hash of a ticket's season code, as 16 hexadecimal digits.
pub fn season_code_hash(sale: &onsale_domain::Sale, ticket: &onsale_core::ticket::Ticket) -> Option<String> {
    let key = onsale_domain::administration::import::barcode_key(&sale.season_code(ticket)?);
    Some(format!("{key:016x}"))
}

/// A ticket of a paid order.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Listed {
    /// The ticket ID as text.
    pub id: String,
    #[serde(rename = "type")]
    pub kind: String,
    pub section: Option<u16>,
    pub place: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_blocked: bool,
    /// Whether gates refuse the ticket's static code.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_rotating_only: bool,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub holder: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub medium: String,
    /// The hash of the barcode with which the ticket was imported, as 16 hexadecimal digits.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub barcode: String,
    /// The last three letters of its typed number, and then those of up to nine earlier ones. Empty if they follow
    /// from the public formula.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub number_endings: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub scans: Vec<Passage>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Passage {
    pub scan_id: u64,
    pub at_ms: u64,
    pub gate: String,
    #[serde(default)]
    pub exit: bool,
}

/// A scan, as a scanner stores and uploads it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Passed {
    pub ticket: String,
    #[serde(flatten)]
    pub passage: Passage,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct Way(#[serde(with = "WayFields")] pub check_in::EntryRule);

/// An entry rule. A scanner must not ignore unknown conditions, or it would admit too many people.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(remote = "check_in::EntryRule", deny_unknown_fields)]
#[schemars(rename = "Way")]
struct WayFields {
    types: Vec<String>,
    sections: Vec<u16>,
    doors: Vec<String>,
    from_ms: u64,
    until_ms: u64,
    weekdays: u8,
    entries_max: u32,
    per_day_max: u32,
    pause_ms: u64,
    needs_exit: bool,
}

/// An offline scanner refuses an older number too, but cannot say that it was replaced.
const ENDINGS_MAX: usize = 10;

impl Listed {
    /// Builds the entry for a ticket. The caller fills in `place` and `holder`.
    pub fn of(sale: &onsale_domain::Sale, ticket: &onsale_core::ticket::Ticket) -> Listed {
        let record = sale.ticket_record(ticket.number);
        let record = record.cloned().unwrap_or_default();
        let valid_scans = record.scans.iter().filter(|scan| scan.used_valid_code());
        let keyed_endings = sale.number_endings(ticket.number).map_while(|ending| match ending {
            NumberEnding::Keyed { value } => Some(crate::letters::spell_ending(value)),
            NumberEnding::Public { .. } => None,
        });
        Listed {
            number_endings: keyed_endings.take(ENDINGS_MAX).collect(),
            id: crate::TicketId::from(ticket).to_string(),
            kind: sale.ticket_class(ticket).kind.to_owned(),
            section: Some(ticket.place.section),
            place: String::new(),
            is_blocked: sale.entry_block_reason(ticket).is_some(),
            is_rotating_only: sale.is_rotating_only(ticket.order),
            scans: valid_scans.map(Passage::from).collect(),
            holder: String::new(),
            medium: record.medium,
            barcode: match record.barcode {
                // A scanner that ignores `season_codes` accepts a season code this way, until it is reissued.
                0 if ticket.generation == 0 && sale.options().shows_season_code => {
                    season_code_hash(sale, ticket).unwrap_or_default()
                }
                0 => String::new(),
                key => format!("{key:016x}"),
            },
        }
    }
}

impl From<&check_in::Scan> for Passage {
    fn from(scan: &check_in::Scan) -> Passage {
        Passage { scan_id: scan.id, at_ms: scan.at_ms, gate: scan.gate.clone(), exit: scan.is_exit }
    }
}

impl From<&Passage> for check_in::Scan {
    fn from(passage: &Passage) -> check_in::Scan {
        check_in::Scan {
            id: passage.scan_id,
            at_ms: passage.at_ms,
            gate: passage.gate.clone(),
            is_exit: passage.exit,
            ..check_in::Scan::default()
        }
    }
}
