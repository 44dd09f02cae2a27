//! Handles characters that no font has: prints them in the viewer's Helvetica, and remembers which scripts were lost.

use std::collections::{BTreeMap, VecDeque};
use std::iter::once;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use onsale_core::ids::SaleId;
use onsale_units::lock;
use unicode_normalization::UnicodeNormalization as _;
use unicode_script::Script;

use super::fonts::Fonts;

/// There may be no font at all for a rare character, so a report also ends when the script is no longer missed.
const REPORT_LIFETIME: Duration = Duration::from_secs(7 * 86_400);
const EVENTS_MAX: usize = 20;

/// For each script, only the latest character that could not be printed, so that no name can be read from it.
#[derive(Default)]
pub(crate) struct MissingScripts {
    scripts: Mutex<BTreeMap<&'static str, (char, Instant)>>,
    /// The events that have lacked one of these scripts, with the latest first.
    events: Mutex<VecDeque<(SaleId, &'static str)>>,
}

impl MissingScripts {
    pub fn record(&self, character: char, event_id: Option<SaleId>) {
        let name = match Script::from(character) {
            // No font would help with unassigned or private characters.
            Script::Unknown => return,
            Script::Common | Script::Inherited => "Symbols",
            script => script.full_name(),
        };
        lock(&self.scripts).insert(name, (character, Instant::now()));
        if let Some(event_id) = event_id {
            let mut events = lock(&self.events);
            events.retain(|entry| *entry != (event_id, name));
            events.push_front((event_id, name));
            events.truncate(EVENTS_MAX);
        }
    }

    pub fn events(&self) -> Vec<SaleId> {
        lock(&self.events).iter().map(|(event_id, _)| *event_id).collect()
    }

    /// Forgets the scripts that have a font by now, and returns the others.
    pub fn check(&self, fonts: &Fonts) -> Vec<String> {
        let mut scripts = lock(&self.scripts);
        if !scripts.is_empty() {
            fonts.refresh(Duration::ZERO);
        }
        scripts.retain(|_, (character, at)| at.elapsed() < REPORT_LIFETIME && !fonts.has(*character));
        lock(&self.events).retain(|(_, script)| scripts.contains_key(script));
        scripts.keys().map(|name| name.replace('_', " ")).collect()
    }
}

/// Returns whether a character loses its meaning or its accent without a font.
pub(crate) fn loses(character: char) -> bool {
    !character.is_ascii() && helvetica(equivalent(character)).is_none()
}

/// Returns a code and a width in Helvetica. It drops an accent, or substitutes a question mark, if it must.
pub fn glyph(character: char) -> (u16, i32) {
    once(equivalent(character))
        .chain(once(character).nfkd().take(1))
        .chain(['?'])
        .find_map(helvetica)
        .expect("Helvetica has all of ASCII")
}

fn equivalent(character: char) -> char {
    match character {
        '\u{2010}' | '\u{2011}' | '\u{2212}' => '-',
        '\u{ffe5}' => '¥',
        // Emoji are decoration, so a missing one leaves a space.
        '\u{20e3}'
        | '\u{231a}'
        | '\u{231b}'
        | '\u{23e9}'..='\u{23fa}'
        | '\u{2600}'..='\u{2bff}'
        | '\u{1f000}'..='\u{1faff}' => ' ',
        _ if character.is_whitespace() => ' ',
        _ => character,
    }
}

/// Rare characters get a generous width, so they never overflow a line.
fn helvetica(character: char) -> Option<(u16, i32)> {
    let mut buffer = [0; 4];
    let (bytes, _, is_missing) = encoding_rs::WINDOWS_1252.encode(character.encode_utf8(&mut buffer));
    let width_classes = [
        (" !',./:;I[\\]fijlt|·‘’", 278),
        ("()-`r{}“”", 334),
        ("Jcksvxyz\"*", 500),
        ("#$0123456789?L_abdeghnopqu€£¥–", 556),
        ("&+<=>ABEFKPSTVXYZßø", 667),
        ("CDGHNOQRUw", 778),
    ];
    let base = once(character).nfd().next()?;
    let class = width_classes.iter().find(|(members, _)| members.contains(base));
    let code = u16::from(*bytes.first()?);
    (!is_missing).then_some((code, class.map_or(1015, |(_, width)| *width)))
}
