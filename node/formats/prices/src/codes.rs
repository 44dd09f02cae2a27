//! Finds promo codes that a price list would reveal to partners, and removes codes from a copy of a list.

use onsale_core::price::List;
use onsale_core::promo_codes::{Target, TargetKind};
use onsale_units::text::Names;
use toml::de::DeTable;

use crate::fields::{Fields, Reader};

/// Returns the IDs of the ticket types that are also promo codes. Every partner sees these IDs.
pub fn revealing_types(list: &List) -> Vec<String> {
    let codes = Names::of_codes(list.code_targets().flat_map(|(.., audience)| &audience.codes));
    list.types.iter().filter(|it| codes.find(&it.id).is_some()).map(|it| it.id.clone()).collect()
}

/// Returns a price list in which these rules and ticket types list no codes. They still need one.
pub fn without_codes(source: &str, targets: &[Target]) -> String {
    let Ok(table) = DeTable::parse(source) else {
        return source.to_owned();
    };
    let (mut file, mut reader) = (Fields::root(&table), Reader::stored(source, |_| None));
    let mut spans = Vec::new();
    for (name, kind) in [("type", TargetKind::TicketType), ("rule", TargetKind::Rule)] {
        for mut row in reader.tables(file.get(name)) {
            let id = row.get("id").and_then(|id| reader.id(id)).unwrap_or_default().to_lowercase();
            if targets.iter().any(|it| it.kind == kind && it.id.to_lowercase() == id) {
                spans.extend(row.get("codes").map(|codes| codes.span()));
            }
        }
    }
    spans.sort_by_key(|span| span.start);
    let mut text = source.to_owned();
    for span in spans.into_iter().rev() {
        text.replace_range(span, "[]");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PriceList;

    const LIST: &str = "currency = 'EUR'\nprices.Any = 10\n\
        type = [{ id = 'adult' }, { id = 'press', codes = 'PRESS' }]\n\
        [[rule]]\nid = 'Once'\nkind = 'percent'\noff = 50\ncodes = [\n'ANNA',\n'BO']\nuses = 1\n";

    fn read(source: &str) -> List {
        PriceList::read(source, |_| None).unwrap().list
    }

    #[test]
    fn type_reveals_a_code_in_any_case() {
        assert_eq!(revealing_types(&read(LIST)), ["press"]);
        assert_eq!(revealing_types(&read(&LIST.replace("PRESS", "PRESS-7").replace("BO", "Adult"))), ["adult"]);
    }

    #[test]
    fn rule_without_its_codes_still_needs_one() {
        let targets = Vec::from_iter(read(LIST).single_use_targets());
        let copy = read(&without_codes(LIST, &targets));
        assert_eq!(Vec::from_iter(copy.code_targets().map(|(.., audience)| audience.codes.len())), [1, 0]);
    }
}
