//! Many buyers in one millisecond. The caches of prices and postings must not change any result.

use domain::command::{Command, HoldLine, PaymentReference, PlaceHold, Request};
use domain::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId};
use domain::outcome::Outcome;
use domain::price::{PurchaseOptions, TicketChoice, Word};
use domain::{Sale, invariants};

use crate::policy::shop::{Dice, NEWEST, PARTNER, Shop};

const LIST: &str = "currency = 'EUR'\ntax = 7\ntype = [{ id = 'adult' }, { id = 'child' }]
prices = { A = { adult = 100, child = 40 }, B = { adult = 50, child = 20 }, C = 10 }
[[rule]]\nid = 'always'\nkind = 'amount'\noff = 1
[[rule]]\nid = 'scarce'\n";

/// A sale that keeps its caches, and one that loses them before each command.
struct Twins {
    cached: Sale,
    fresh: Sale,
    now_ms: u64,
}

impl Twins {
    fn ask(&mut self, key: u128, command: Command<'_>) {
        let request = Request {
            partner: PARTNER,
            channel: ChannelId(1),
            key: IdempotencyKey(u128::from(self.now_ms) << 80 | key),
            hash: 0,
            command,
        };
        self.fresh = Sale::restore(self.fresh.export()).unwrap();
        for sale in [&mut self.cached, &mut self.fresh] {
            let outcome = sale.apply(self.now_ms, &request, &mut Vec::new());
            assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
        }
    }
}

#[test]
fn a_sale_with_caches_decides_like_one_without() {
    for rule in [
        "kind = 'first'\nuntil_sold = 31\nprice = 30",
        "kind = 'percent'\noff = 20\nuses = 17",
        "kind = 'percent'\noff = 20\nuses_per_buyer = 2",
        "kind = 'percent'\noff = 20\nbudget = 500",
    ] {
        let shop = Shop::at_level(NEWEST, &format!("{LIST}{rule}"), "");
        let mut twins = Twins {
            cached: shop.sale.clone(),
            fresh: shop.sale,
            now_ms: shop.now_ms,
        };
        let mut dice = Dice(1);
        for number in 1..=80 {
            twins.now_ms += u64::from(dice.below(30) == 0);
            let (hold, quantity) = (HoldId(number), 1 + dice.below(2) as u16);
            let children = PurchaseOptions {
                tickets: vec![TicketChoice {
                    kind: Word::new("child").unwrap(),
                    count: quantity,
                }],
                ..PurchaseOptions::default()
            };
            let ask = PlaceHold {
                hold,
                buyer: BuyerId(1 + dice.below(6) as u128),
                ttl_ms: 0,
                lines: &[HoldLine::General {
                    section: dice.below(2) as u16,
                    quantity,
                }],
                seats: &[],
                sections: &[],
                token: None,
                wishes: (dice.below(3) == 0).then_some(&children),
            };
            twins.ask(2 * number, Command::PlaceHold(ask));
            let end = match dice.below(4) {
                0 => Command::ReleaseHold { hold },
                _ => Command::ConfirmHold {
                    hold,
                    // A snapshot lists the prices by ID, which is not the order of the sales.
                    order: OrderId(1_000 - number),
                    payment: PaymentReference::new(b"paid").unwrap(),
                },
            };
            twins.ask(2 * number + 1, end);
        }
        assert_eq!(invariants::check(&twins.cached), [], "{rule}");
        assert_eq!(twins.cached.export(), twins.fresh.export(), "{rule}");
    }
}
