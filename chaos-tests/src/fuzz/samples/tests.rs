//! Records stand in logs for ever: each kind of command is written as it always was.

use std::fmt::Write as _;
use std::sync::Arc;

use actors::codec::command::encode_body;

use domain::PriceList;
use domain::command::CommandKind;
use domain::outcome::Outcome;
use domain::price::List;

use super::services::{all, charge};
use super::*;

/// A new command adds its lines; those that are there never change.
const WRITTEN: &str = include_str!("records.txt");

#[test]
fn every_kind_of_command_is_written_as_ever() {
    let mut written = String::new();
    commands(&mut |request| {
        let kind = request.command.kind();
        let mut body = Vec::new();
        encode_body(&request.command, &mut body).expect("a short command");
        let _ = write!(written, "{} {} ", kind as u8, kind.about().name);
        for byte in body {
            let _ = write!(written, "{byte:02x}");
        }
        written.push('\n');
    });
    let mut written: Vec<&str> = written.lines().map(str::trim_end).collect();
    written.sort_unstable();
    let known: Vec<&str> = WRITTEN.lines().collect();
    assert_eq!(written, known, "{}", written.join("\n"));
}

/// Returns a sale that has carried out each service.
fn served() -> Sale {
    let (hold, order, list) = (HoldId(2), OrderId(31), List::plain(&[1_000, 500]));
    let purchase = [
        Command::SetPrices(Arc::new(PriceList {
            list,
            source: String::new(),
        })),
        Command::OpenSale,
        place(hold.0, None),
        Command::StartPayment {
            hold,
            order,
            provider: charge().provider,
        },
        Command::RecordCharge {
            order,
            charge: Box::new(charge()),
            money: Money::new("EUR", 3_000),
            is_open: false,
        },
    ];
    let mut commands: Vec<Command<'_>> = all().into_iter().map(Command::from).collect();
    let level = domain::Feature::Prices.level();
    commands.retain(|command| command.level() <= level);
    commands.splice(1..1, purchase);
    let joins = (commands.iter()).position(|command| command.kind() == CommandKind::JoinGroup);
    let joins = joins.expect("has a sample");
    let confirm = Command::ConfirmHold {
        hold: HoldId(37),
        order: OrderId(36),
        payment: charge().reference,
    };
    commands.splice(joins..joins, [place(37, None), confirm]);
    let mut sale = sale();
    sale.raise_level(level);
    for (hash, command) in (1..).zip(commands) {
        let request = Request {
            partner: PartnerId(1),
            channel: ChannelId(1),
            key: key(hash),
            hash,
            command,
        };
        let outcome = sale.apply(START_MS, &request, &mut Vec::new());
        assert!(
            matches!(outcome, Outcome::Done(_)),
            "{request:?}: {outcome:?}"
        );
    }
    sale
}

/// The hash covers the bytes of the office and the vault as snapshots hold them.
#[test]
fn the_office_is_stored_as_ever() {
    assert_eq!(served().full_hash(), 3_940_259_227_064_581_792);
}
