//! Golden tests: logs and snapshots are kept indefinitely, so their encodings must never change.

use std::sync::Arc;

use onsale_actors::codec::command::encode_body;
use onsale_core::orders::PriceList;
use onsale_core::outcome::Outcome;
use onsale_core::price::List;
use onsale_domain::command::CommandKind;

use super::services::{all, charge};
use super::*;

/// A new command adds lines to this file. Existing lines never change.
const GOLDEN: &str = include_str!("records.txt");

#[test]
fn command_encodings_are_unchanged() {
    let mut actual = String::new();
    commands(&mut |request| {
        let kind = request.command.kind();
        let mut body = Vec::new();
        encode_body(&request.command, &mut body).expect("a short command");
        let (name, body) = (kind.about().name, hex::encode(body));
        actual += &format!("{} {name} {body}\n", kind as u8);
    });
    let mut actual: Vec<&str> = actual.lines().map(str::trim_end).collect();
    actual.sort_unstable();
    let expected: Vec<&str> = GOLDEN.lines().collect();
    assert_eq!(actual, expected, "{}", actual.join("\n"));
}

/// Returns a sale that has applied every after-sale sample of the log level that introduced prices.
fn sale_after_services() -> Sale {
    let (hold, order, list) = (HoldId(2), OrderId(31), List::plain(&[1_000, 500]));
    let purchase = [
        Command::SetPrices(Arc::new(PriceList { list, source: String::new() })),
        Command::OpenSale,
        place_hold(hold.0, None),
        Command::StartPayment { hold, order, provider: charge().provider },
        Command::RecordCharge { order, charge: Box::new(charge()), money: Money::new("EUR", 3_000), is_open: false },
    ];
    let mut commands: Vec<Command<'_>> = all().into_iter().map(Command::from).collect();
    let level = onsale_core::features::Feature::Prices.level();
    commands.retain(|command| command.level() <= level);
    // The samples need a paid order after the first one sets the policy, and a second order before `JoinGroup`.
    commands.splice(1..1, purchase);
    let join_at = (commands.iter()).position(|command| command.kind() == CommandKind::JoinGroup);
    let join_at = join_at.expect("has a sample");
    let confirm = Command::ConfirmHold { hold: HoldId(37), order: OrderId(36), payment: charge().reference };
    commands.splice(join_at..join_at, [place_hold(37, None), confirm]);
    let mut sale = sale(level);
    for (hash, command) in (1..).zip(commands) {
        let request = Request { partner: PartnerId(1), channel: ChannelId(1), key: key(hash), hash, command };
        let outcome = sale.apply(START_MS, &request, &mut Vec::new());
        assert!(matches!(outcome, Outcome::Done(_)), "{request:?}: {outcome:?}");
    }
    sale
}

/// The hash covers the after-sale state and the vault of personal data, as they are encoded in snapshots.
#[test]
fn after_sale_encoding_is_unchanged() {
    assert_eq!(sale_after_services().full_hash(), 3_940_259_227_064_581_792);
}
