//! The sale of an example in `config/`, from its sketch, price list and policy. Each command is followed by a check of all
//! invariants and by a restore, as if the leader had been killed.

use std::sync::Arc;

use domain::after_sale::Deal;
use domain::check_in::Scan;
use domain::command::{
    CategoryChoice, Command, HoldLine, MakeDeal, Payer, PaymentReference, PlaceHold, Request,
    Service,
};
use domain::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, SeatRef};
use domain::outcome::{Outcome, SeatRun, SeatRuns};
use domain::policy::Policy;
use domain::price::{PurchaseOptions, TicketChoice, Word};
use domain::rejection::Rejection;
use domain::rules::SaleRules;
use domain::{Sale, invariants};
use prices::policy::Known;

use crate::policy::shop::{NEWEST, PARTNER, moment};

pub fn file(folder: &str, example: &str) -> String {
    let path = format!(
        "{}/../../config/{folder}/{example}.toml",
        env!("CARGO_MANIFEST_DIR")
    );
    std::fs::read_to_string(path).unwrap()
}

pub fn at(text: &str) -> u64 {
    moment(text).unwrap() as u64
}

/// One line of a hold.
#[derive(Clone, Debug)]
pub enum Want {
    Standing(u16, u16),
    Seats(u16, std::ops::Range<u32>),
    Best(u16, Vec<u16>),
    Split(u16),
}

#[derive(Clone)]
pub struct House {
    pub sale: Sale,
    pub now_ms: u64,
    pub channel: u16,
    pub buyer: u128,
    pub trip: Option<(&'static str, &'static str)>,
    pub kind: &'static str,
    /// Off where thousands of commands are decided.
    pub is_checked: bool,
    known: Known,
    asked: u64,
}

impl House {
    pub fn example(name: &str, rules: SaleRules, now: &str) -> House {
        House::new(
            name,
            &file("plans", name),
            &file("policies", name),
            rules,
            now,
        )
    }

    /// Sells another sketch or by another policy, at an example's prices.
    pub fn new(name: &str, sketch: &str, policy: &str, rules: SaleRules, now: &str) -> House {
        let drawn = plan::drawn(sketch.into()).unwrap();
        let plan::Imported {
            venue,
            seat_map: map,
            ..
        } = plan::read(&drawn, &plan::Options::default()).unwrap();
        let categories: Vec<&str> = map.categories.iter().map(|one| one.name.as_str()).collect();
        let sections: Vec<&str> = map.sections.iter().map(|one| one.name.as_str()).collect();
        let event = prices::Event {
            categories: &categories,
            sections: &sections,
            starts_at_ms: None,
        };
        let (list, _) = prices::PriceList::read(&file("prices", name), moment)
            .unwrap()
            .for_event(&event);
        let seats = map
            .sections
            .iter()
            .map(|one| one.rows.iter().map(|row| row.seats.len() as u32).sum());
        let known = Known {
            currency: prices::Currency::of("EUR"),
            types: list.types.iter().map(|kind| kind.id.clone()).collect(),
            sections: sections.iter().map(|name| (*name).to_owned()).collect(),
            seats: seats
                .map(|seats: u32| (seats > 0).then_some(seats))
                .collect(),
            partners: vec![(PARTNER, "Shop".into())],
            starts_at_ms: at("2083-07-09T12:00+02:00"),
            ..Known::default()
        };
        let mut sale = Sale::new(&venue, rules, 1).unwrap();
        sale.raise_level(NEWEST);
        let mut house = House {
            sale,
            now_ms: at(now),
            channel: 1,
            buyer: 1,
            trip: None,
            kind: "",
            is_checked: true,
            known,
            asked: 0,
        };
        let source = String::new();
        house
            .ask(Command::SetPrices(Arc::new(domain::PriceList {
                list,
                source,
            })))
            .unwrap();
        house.set_policy(policy).unwrap();
        house
    }

    pub fn open(mut self) -> House {
        self.ask(Command::OpenSale).unwrap();
        self
    }

    pub fn read(&self, policy: &str) -> Result<Policy, String> {
        prices::policy::read(policy, &self.known, moment).map_err(|faults| faults.to_string())
    }

    pub fn set_policy(&mut self, policy: &str) -> Result<SeatRuns, Rejection> {
        let policy = Arc::new(self.read(policy).unwrap());
        self.ask(Service::SetPolicy { policy }.into())
    }

    pub fn section(&self, name: &str) -> u16 {
        let at = self.known.sections.iter().position(|known| known == name);
        at.unwrap_or_else(|| panic!("{name} is not in {:?}", self.known.sections)) as u16
    }

    pub fn standing(&self, name: &str, count: u16) -> Want {
        Want::Standing(self.section(name), count)
    }

    /// Returns standing places, or seats from the first on.
    pub fn runs(&self, places: &[(&str, u16)]) -> Vec<SeatRun> {
        let run = |(name, count): &(&str, u16)| SeatRun {
            section: self.section(name),
            count: *count,
            first: 0,
        };
        places.iter().map(run).collect()
    }

    /// Returns the tickets of a section that the present channel can have.
    pub fn left(&self, name: &str) -> u32 {
        let all = self
            .sale
            .availability(ChannelId(self.channel), None, self.now_ms);
        all[usize::from(self.section(name))].tickets
    }

    pub fn fresh(&mut self) -> u128 {
        self.asked += 1;
        self.asked.into()
    }

    pub fn ask(&mut self, command: Command<'_>) -> Result<SeatRuns, Rejection> {
        let request = Request {
            partner: PARTNER,
            channel: ChannelId(self.channel),
            key: IdempotencyKey(u128::from(self.now_ms) << 80 | 7 << 76 | self.fresh()),
            hash: 0,
            command,
        };
        let foreseen = self
            .is_checked
            .then(|| self.sale.hopeless(&request, self.now_ms));
        let outcome = self.sale.apply(self.now_ms, &request, &mut Vec::new());
        if self.is_checked {
            assert!(
                foreseen
                    .flatten()
                    .is_none_or(|why| outcome == Outcome::Rejected(why))
            );
            assert_eq!(invariants::check(&self.sale), []);
            self.sale = Sale::restore(self.sale.export()).unwrap();
        }
        match outcome {
            Outcome::Done(done) => Ok(done.seats),
            Outcome::Rejected(why) => Err(why),
        }
    }

    pub fn hold(&mut self, wants: &[Want]) -> Result<HoldId, Rejection> {
        let (mut lines, mut seats, mut sections, mut count) =
            (Vec::new(), Vec::new(), Vec::new(), 0);
        let best = |quantity, section_count, split| HoldLine::BestAvailable {
            quantity,
            category: CategoryChoice::Any,
            section_count,
            accessible: false,
            split,
        };
        for want in wants.iter().cloned() {
            let (line, more) = match want {
                Want::Standing(section, quantity) => {
                    (HoldLine::General { section, quantity }, quantity)
                }
                Want::Seats(section, numbers) => {
                    let count = numbers.len() as u16;
                    seats.extend(numbers.map(|seat| SeatRef { section, seat }));
                    (HoldLine::Seats { count }, count)
                }
                Want::Best(quantity, named) => {
                    sections.extend(&named);
                    (best(quantity, named.len() as u16, false), quantity)
                }
                Want::Split(quantity) => (best(quantity, 0, true), quantity),
            };
            lines.push(line);
            count += more;
        }
        let word = |text| Word::new(text).unwrap();
        let wishes = PurchaseOptions {
            tickets: vec![TicketChoice {
                kind: word(self.kind),
                count,
            }],
            trip: self.trip.map(|(from, to)| (word(from), word(to))),
            ..PurchaseOptions::default()
        };
        let hold = HoldId(self.fresh());
        let ask = PlaceHold {
            hold,
            buyer: BuyerId(self.buyer),
            ttl_ms: 0,
            lines: &lines,
            seats: &seats,
            sections: &sections,
            token: None,
            wishes: Some(&wishes),
        };
        self.ask(Command::PlaceHold(ask)).map(|_| hold)
    }

    pub fn confirm(&mut self, hold: HoldId) -> Result<OrderId, Rejection> {
        let (order, payment) = (
            OrderId(self.fresh()),
            PaymentReference::new(b"cash").unwrap(),
        );
        self.ask(Command::ConfirmHold {
            hold,
            order,
            payment,
        })
        .map(|_| order)
    }

    pub fn buy(&mut self, wants: &[Want]) -> Result<OrderId, Rejection> {
        let hold = self.hold(wants)?;
        self.confirm(hold)
    }

    pub fn total(&self, order: OrderId) -> i64 {
        self.sale.price_of_order(order).unwrap().price.total
    }

    /// Returns tickets, and answers with the refund.
    pub fn give_back(&mut self, order: OrderId, places: &[u16]) -> Result<i64, Rejection> {
        let returned = |sale: &Sale| sale.case(order).map_or(0, |case| case.returned);
        let (before, places) = (returned(&self.sale), places.to_vec());
        self.ask(
            Service::ReturnTickets {
                order,
                places,
                refund_least: 0,
            }
            .into(),
        )?;
        Ok(returned(&self.sale) - before)
    }

    /// Makes a deal whose rest the partner collects.
    pub fn deal(&mut self, deal: Deal, hold: Option<HoldId>) -> Result<OrderId, Rejection> {
        let order = OrderId(self.fresh());
        let ask = MakeDeal {
            order,
            hold: hold.unwrap_or(HoldId(order.0)),
            buyer: BuyerId(self.buyer),
            deal,
            payer: Payer::Partner {
                reference: PaymentReference::new(b"cash").unwrap(),
                most: i64::MAX,
            },
        };
        self.ask(Service::MakeDeal { ask }.into()).map(|_| order)
    }

    /// Returns whether the nth ticket of an order enters at a gate.
    pub fn enters(&mut self, order: OrderId, nth: usize, gate: &str, when: &str) -> bool {
        self.now_ms = at(when);
        let ticket = self.sale.tickets(order).unwrap()[nth];
        let scan = Scan {
            id: self.fresh() as u64,
            gate: gate.into(),
            ..Scan::default()
        };
        let (ticket, generation) = (ticket.number, ticket.generation);
        self.ask(
            Service::RecordScan {
                ticket,
                generation,
                scan,
            }
            .into(),
        )
        .is_ok()
    }
}
