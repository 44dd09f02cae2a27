//! Tests the exchange between dates as a transaction. An event's ID is its index plus 1.

mod baskets;
mod by_buyer;
mod orphans;
mod seasons;
mod sources;

use onsale_core::check_in::Scan;
use onsale_core::orders::{Dispute, DisputeStage};
use onsale_domain::command::Command;
use onsale_domain::exchanges::between_events::Exchange;
use onsale_domain::money::ledger::Account;
use onsale_domain::protocol::{DECIDE_WITHIN_MS, Finding};

use super::*;

const OLD: usize = 0;
const NEW: usize = 1;
const NEW_ORDER: OrderId = OrderId(901);

fn id(event: usize) -> SaleId {
    SaleId(event as u64 + 1)
}

struct Dates {
    shops: Vec<Shop>,
    /// Each event's state after every command: the points at which its log can end.
    history: Vec<Vec<Shop>>,
}

impl Dates {
    fn new(shops: Vec<Shop>) -> Dates {
        let history = shops.iter().map(|it| vec![it.clone()]).collect();
        Dates { shops, history }
    }

    /// Sells one ticket online, and begins to exchange it for one in `section`.
    fn exchanging(section: u16) -> (Dates, Exchange) {
        let mut shops = vec![open(); 3];
        let order = shops[OLD].buy(1, "");
        let (contact, referral) = (envelope(), String::new());
        shops[OLD].run(Service::DescribeOrder { order, contact, referral });
        let mut dates = Dates::new(shops);
        let exchange = dates.begin(OLD, order, NEW, section);
        (dates, exchange)
    }

    /// Applies a command twice, because any of them can be retried.
    fn run(&mut self, event: usize, command: Service) {
        self.shops[event].run(command.clone());
        self.shops[event].run(command);
        self.history[event].push(self.shops[event].clone());
    }

    fn begin(&mut self, old: usize, order: OrderId, new: usize, section: u16) -> Exchange {
        let hold = cart(&mut self.shops[new], section, 1, false);
        let price = self.shops[new].sale.price_of_hold(hold).unwrap().price.total;
        let basis = self.shops[old].sale.exchange_basis(order, &[0]).unwrap();
        let total = self.shops[new].sale.exchange_cost(hold, PARTNER, &basis).unwrap();
        let quote = self.shops[old].sale.quote_trade_in(order, &[0], total, false, 0).unwrap();
        let terms = Exchange {
            old_event: id(old),
            trade_in: TradeIn {
                order,
                places: vec![0],
                new_event: id(new),
                new_order: OrderId(900 + new as u128),
                total,
                credit: quote.credit,
                refund: quote.refund,
                is_overridden: false,
                note: None,
                tender: Tender::default(),
            },
            ticket_types: vec!["adult".into()],
            hold,
            seller: PARTNER,
            price: Money::new("EUR", price),
            by_buyer: false,
            payment: charge().reference,
        };
        let (exchange, note) = (Box::new(terms.clone()), envelope());
        let stage =
            Service::StageExchange { exchange: exchange.clone(), contact: envelope(), holders: vec![envelope()] };
        self.run(new, stage);
        self.run(old, Service::BeginExchange { exchange, note });
        terms
    }

    fn deliver(&mut self, from: usize) {
        for batch in Vec::from_iter(self.shops[from].sale.protocol().deliveries(id(from))) {
            self.run(batch.to.0 as usize - 1, batch.delivery());
            self.run(from, batch.acknowledgement(false));
        }
    }

    fn settle(&mut self) {
        let count = self.shops.len();
        (0..8 * count).for_each(|turn| self.deliver(turn % count));
        assert!(self.shops.iter().all(|it| it.sale.protocol().is_idle()));
    }

    /// Starts the resolver in each of these events in turn.
    fn resolve(&mut self, events: &[usize]) {
        for &event in events {
            let epoch = self.shops[event].now_ms;
            self.run(event, Service::Resolve { epoch, since_ms: 0 });
            self.deliver(event);
        }
        self.settle();
    }

    fn cut(&self, ends: &[usize]) -> Dates {
        Dates::new(self.history.iter().zip(ends).map(|(states, end)| states[*end].clone()).collect())
    }

    fn sold(&self) -> Vec<u32> {
        self.shops.iter().map(|it| it.sale.counts().sold).collect()
    }

    /// Returns the cash taken, and the credit that one event has booked without the other.
    fn money(&self) -> [i64; 2] {
        let balances = self.shops.iter().flat_map(|it| it.sale.ledger().balances());
        let clearing = balances.filter(|it| it.account == Account::Clearing);
        [self.shops.iter().map(|it| takings(it, Method::Cash)).sum(), clearing.map(|it| it.amount).sum()]
    }

    fn findings(&self, event: usize) -> Vec<Finding> {
        let found = &self.shops[event].sale.protocol().discrepancies;
        found.iter().map(|it| it.finding.clone()).collect()
    }

    fn debt(&self, event: usize, order: OrderId) -> i64 {
        self.shops[event].sale.debt(Creditor::Buyer { order })
    }
}

fn scan(shop: &mut Shop, order: OrderId) {
    let ticket = shop.sale.tickets(order).unwrap()[0].number;
    let scan = Scan { at_ms: shop.now_ms, is_offline: true, ..Scan::default() };
    shop.run(Service::RecordScan { ticket, generation: 0, scan });
}

/// Completes an exchange, and then loses all of it in one event.
fn lose_half(event: usize) -> (Dates, OrderId) {
    let (mut dates, exchange) = Dates::exchanging(1);
    dates.settle();
    dates.shops[event] = dates.history[event][0].clone();
    (dates, exchange.trade_in.order)
}

#[test]
fn exchange_is_all_or_nothing_wherever_the_logs_end() {
    for (section, cash, refund, turns) in [(1, 10_200, 0, [OLD, NEW]), (2, 0, 2_900, [NEW, OLD])] {
        let (mut whole, exchange) = Dates::exchanging(section);
        whole.settle();
        assert_eq!(whole.sold(), [0, 1, 0]);
        for old in 0..whole.history[OLD].len() {
            for new in 0..whole.history[NEW].len() {
                let mut dates = whole.cut(&[old, new]);
                let was_committed = dates.sold() != [1, 0];
                // The event is over, so only the terms of the original time allow the exchange.
                dates.shops[OLD].now_ms += 70 * 86_400_000;
                dates.resolve(&turns);
                let result = (dates.sold(), dates.money(), dates.shops[OLD].owed(exchange.trade_in.order));
                assert!(
                    result == (vec![0, 1], [cash, 0], refund) || !was_committed && result == (vec![1, 0], [0, 0], 0),
                    "{old} {new}: {result:?}"
                );
                assert!([OLD, NEW].iter().flat_map(|it| dates.findings(*it)).all(|it| it == Finding::Redone));
            }
        }
    }
}

#[test]
fn lost_cart_is_sold_again_although_the_repeated_vote_refuses() {
    let (mut dates, _) = Dates::exchanging(1);
    // The vote overtakes the acknowledgement, so the old event sends its request again before the decision.
    let request = dates.shops[OLD].sale.protocol().next_batch(id(OLD), id(NEW));
    dates.run(NEW, request.delivery());
    dates.deliver(NEW);
    dates.shops[NEW] = dates.history[NEW][0].clone();
    dates.resolve(&[NEW, OLD]);
    assert_eq!((dates.sold(), dates.money()), (vec![0, 1, 0], [10_200, 0]));
}

#[test]
fn chain_of_exchanges_leaves_one_ticket_wherever_the_middle_log_ends() {
    let (mut whole, _) = Dates::exchanging(0);
    whole.settle();
    whole.begin(NEW, NEW_ORDER, 2, 1);
    whole.settle();
    let last = |event: usize| whole.history[event].len() - 1;
    for end in 0..=last(NEW) {
        for turns in [[0, 1, 2], [2, 1, 0]] {
            let mut dates = whole.cut(&[last(OLD), end, last(2)]);
            dates.resolve(&turns);
            assert_eq!((dates.sold(), dates.money()), (vec![0, 0, 1], [10_400, 0]), "{end} {turns:?}");
            assert!(dates.findings(NEW).iter().all(|it| *it == Finding::Redone));
        }
    }
}

#[test]
fn change_to_the_old_order_before_the_decision_aborts_the_exchange() {
    let changes: [fn(&mut Shop, OrderId); 7] = [
        scan,
        |shop, order| _ = shop.refund(order, &[]).unwrap(),
        |shop, order| shop.run(Service::RefundAmount { order, amount: 100, refuses_repeat: false }),
        |shop, order| {
            let dispute = Dispute { stage: DisputeStage::Open, amount: 10_300, fee: 0 };
            shop.run(Service::RecordDispute { order, charge: *charge(), dispute });
        },
        |shop, _| shop.run(Service::CancelEvent),
        |shop, _| shop.run(Command::ReopenSale),
        |shop, _| {
            shop.now_ms += DECIDE_WITHIN_MS;
            shop.run(Service::ExpireTransactions);
        },
    ];
    for change in changes {
        let (mut dates, exchange) = Dates::exchanging(1);
        let cart = dates.shops[NEW].sale.hold(exchange.hold).cloned();
        dates.deliver(OLD);
        change(&mut dates.shops[OLD], exchange.trade_in.order);
        dates.settle();
        assert_eq!(dates.shops[NEW].sale.hold(exchange.hold).cloned(), cart);
        assert_eq!(dates.money(), [0, 0]);
        // Only the old order's contact is left.
        assert_eq!([OLD, NEW].map(|it| dates.shops[it].sale.vault().live_count()), [1, 0]);
    }
}

#[test]
fn ticket_pays_for_only_one_of_two_concurrent_exchanges() {
    let (mut dates, exchange) = Dates::exchanging(1);
    dates.begin(OLD, exchange.trade_in.order, 2, 1);
    dates.settle();
    assert_eq!((dates.sold(), dates.money()), (vec![0, 1, 0], [10_200, 0]));
}

#[test]
fn new_event_can_refuse_only_before_it_has_voted() {
    let (mut dates, _) = Dates::exchanging(1);
    dates.shops[NEW].run(Service::CancelEvent);
    dates.settle();
    assert_eq!((dates.sold(), dates.money()), (vec![1, 0, 0], [0, 0]));

    let (mut dates, Exchange { hold, trade_in, .. }) = Dates::exchanging(1);
    dates.deliver(OLD);
    let new = &mut dates.shops[NEW];
    new.now_ms += 86_400_000;
    let confirm = |hold, order| Command::ConfirmHold { hold, order, payment: charge().reference };
    for command in [
        Command::ReleaseHold { hold },
        confirm(hold, OrderId(7)),
        confirm(new.hold(0, 1, ""), NEW_ORDER),
        Command::ReopenSale,
        Service::LeaveTestMode { secret: [1; 32] }.into(),
    ] {
        assert!(new.apply(command.clone()).is_err(), "{command:?}");
    }
    new.run(Service::CancelEvent);
    new.run(Service::SweepOrders);
    dates.settle();
    dates.shops[NEW].run(Service::SweepOrders);
    dates.settle();
    assert_eq!(dates.shops[OLD].owed(trade_in.order), 10_300);
    assert_eq!((dates.money(), dates.debt(NEW, NEW_ORDER)), ([10_200, 0], 10_200));
}

#[test]
fn personal_data_follows_the_exchange_unless_it_is_erased_meanwhile() {
    for is_erased in [false, true] {
        let (mut dates, exchange) = Dates::exchanging(1);
        dates.deliver(OLD);
        if is_erased {
            // The old order's contact, and what the repeated `StageExchange` has stored.
            dates.run(OLD, Service::EraseEnvelopes { numbers: vec![0] });
            dates.run(NEW, Service::EraseEnvelopes { numbers: vec![2, 3] });
        }
        dates.settle();
        let (old, new) = (&dates.shops[OLD].sale, &dates.shops[NEW].sale);
        let note = old.vault().envelope(old.reversals(exchange.trade_in.order)[0].note);
        let holder = new.holder(new.tickets(NEW_ORDER).unwrap()[0].number);
        assert_eq!([note, holder, new.contact(NEW_ORDER)].map(|it| it.is_none()), [is_erased; 3]);
    }
}

#[test]
fn credit_and_difference_are_refunded_if_the_lost_new_seat_is_taken() {
    let (mut dates, order) = lose_half(NEW);
    // The complimentary cart must not get the lost cart's ID.
    dates.shops[NEW].next_id();
    cart(&mut dates.shops[NEW], 1, 400, true);
    dates.resolve(&[OLD, NEW]);
    assert!(matches!(dates.findings(NEW)[..], [Finding::Lost { .. }]));
    assert_eq!(dates.findings(OLD), [Finding::Compensated { peer: id(NEW) }]);
    assert_eq!((dates.money(), dates.debt(OLD, order)), ([10_200, 0], 10_200));
    assert_eq!(dates.shops[OLD].owed(order), 10_300);
}

#[test]
fn unused_new_order_is_cancelled_if_the_old_ticket_was_used_after_the_loss() {
    let peer = id(OLD);
    for (is_used, finding, debt) in [(false, Finding::Compensated { peer }, 10_200), (true, Finding::Kept { peer }, 0)]
    {
        let (mut dates, order) = lose_half(OLD);
        scan(&mut dates.shops[OLD], order);
        if is_used {
            scan(&mut dates.shops[NEW], NEW_ORDER);
        }
        dates.resolve(&[OLD, NEW]);
        assert_eq!(dates.findings(NEW), [finding]);
        assert_eq!((dates.sold(), dates.debt(NEW, NEW_ORDER)), (vec![1, is_used.into(), 0], debt));
        assert_eq!(dates.money()[1] != 0, is_used);
    }
}

#[test]
fn buyer_keeps_the_new_ticket_if_the_old_order_is_lost() {
    let (mut dates, _) = lose_half(OLD);
    dates.shops[OLD] = open();
    dates.resolve(&[OLD, NEW]);
    let why = Rejection::UnknownOrder;
    assert_eq!(dates.findings(OLD), [Finding::Lost { why }]);
    assert_eq!(dates.sold(), [0, 1, 0]);
}

#[test]
fn test_exchange_is_not_redone_in_a_live_event() {
    let (mut dates, _) = lose_half(NEW);
    dates.shops[NEW].run(Service::LeaveTestMode { secret: [1; 32] });
    dates.resolve(&[OLD, NEW]);
    assert_eq!(dates.sold(), [0, 0, 0]);
}
