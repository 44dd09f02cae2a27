//! Tests that the caches of prices and postings change no result when many buyers arrive in one millisecond.

use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId};
use onsale_core::outcome::Outcome;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{PurchaseOptions, ShortString, TicketChoice};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};
use onsale_domain::sale::invariants;

use crate::policy::shop::{NEWEST_LEVEL, PARTNER, Rng, Shop};

/// A price list that ends in an unfinished rule, which each test case completes.
const LIST: &str = "currency = 'EUR'\ntax = 7\ntype = [{ id = 'adult' }, { id = 'child' }]
prices = { A = { adult = 100, child = 40 }, B = { adult = 50, child = 20 }, C = 10 }
[[rule]]\nid = 'always'\nkind = 'amount'\noff = 1
[[rule]]\nid = 'scarce'\n";

/// A sale that keeps its caches, and one that loses them before each command.
struct Replicas {
    cached: Sale,
    uncached: Sale,
    now_ms: u64,
}

impl Replicas {
    fn run(&mut self, key: u128, command: Command<'_>) {
        let request = Request {
            partner: PARTNER,
            channel: ChannelId(1),
            // As in a UUIDv7, the top 48 bits are the key's creation time.
            key: IdempotencyKey(u128::from(self.now_ms) << 80 | key),
            hash: 0,
            command,
        };
        self.uncached = Sale::restore(self.uncached.export()).unwrap();
        for sale in [&mut self.cached, &mut self.uncached] {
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
        let shop = Shop::at_level(NEWEST_LEVEL, &format!("{LIST}{rule}"), "");
        let mut replicas = Replicas { cached: shop.sale.clone(), uncached: shop.sale, now_ms: shop.now_ms };
        let mut rng = Rng(1);
        for number in 1..=80 {
            replicas.now_ms += u64::from(rng.below(30) == 0);
            let (hold, quantity) = (HoldId(number), 1 + rng.below(2) as u16);
            let children = PurchaseOptions {
                tickets: vec![TicketChoice { kind: ShortString::new("child").unwrap(), count: quantity }],
                ..PurchaseOptions::default()
            };
            let place = PlaceHold {
                hold,
                buyer: BuyerId(1 + rng.below(6) as u128),
                ttl_ms: 0,
                lines: &[HoldLine::General { section: rng.below(2) as u16, quantity }],
                seats: &[],
                sections: &[],
                token: None,
                options: (rng.below(3) == 0).then_some(&children),
            };
            replicas.run(2 * number, Command::PlaceHold(place));
            let end = match rng.below(4) {
                0 => Command::ReleaseHold { hold },
                _ => Command::ConfirmHold {
                    hold,
                    // Descending IDs make a snapshot, which is sorted by ID, list the orders in reverse.
                    order: OrderId(1_000 - number),
                    payment: PaymentReference::new(b"paid").unwrap(),
                },
            };
            replicas.run(2 * number + 1, end);
        }
        assert_eq!(invariants::check(&replicas.cached), [], "{rule}");
        assert_eq!(replicas.cached.export(), replicas.uncached.export(), "{rule}");
    }
}
