//! The encoding of a price list that is part of a larger command.

use super::{Audience, Fee, FeePer, Kind, Limits, List, Rule, TaxRounding, TaxRoundingLevel, Taxes, Terms, TicketType};
use crate::price::{AppliedDiscount, Price, PricedTicket};
use crate::stored::Stored;

stored!(List: [531: 1 presale_until_ms] currency decimals taxes types prices fees limits terms);
stored!(Taxes: included per round);
stored!(TaxRoundingLevel: 1 Ticket, 2 Rate);
stored!(TaxRounding: 1 HalfUp, 2 Down);
stored!(TicketType: [880: 1 pay_up_to] id names tax_ppm most from_ms until_ms audience);
stored!(Audience: channels members codes uses_per_code);
stored!(Fee: name amount share_ppm per tax_ppm channels types on_free_tickets by_post);
stored!(FeePer: 1 Ticket, 2 Order);
stored!(Limits: id audience budget uses uses_per_buyer reopens);
stored!(Rule: kind types sections misses_slot add_on_slots from_ms until_ms min_count min_total
    [640: 1 tickets_per_use] best_of gives_rest);
stored!(Kind: 1 Percent { off_ppm }, 2 Amount { off }, 3 Cheapest { group take off_ppm }, 4 First { until_sold price },
    5 Bundle { of price }, 6 Set { price });

impl Stored for Terms {
    fn put(&self, out: &mut Vec<u8>) {
        let Terms { step, floor, rules, is_corrected } = self;
        (*step, *floor).put(out);
        rules.put(out);
        is_corrected.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Terms> {
        let (step, floor) = Stored::take(bytes)?;
        let mut terms = Terms::new(step, floor, Stored::take(bytes)?).ok()?;
        terms.is_corrected = Stored::take(bytes)?;
        Some(terms)
    }
}

stored!(Price: version origin at_ms eligible_rules tickets discounts tax total codes);
stored!(AppliedDiscount: rule ticket amount);
stored_as! {
    PricedTicket: |it| (it.packed_kind(), it.price), Some(it).map(|(kind, price)| PricedTicket::unpack(kind, price));
}
