//! Accounts written for 0.2 implement `begin`, and later ones `begin_for`, so each method defaults to the other.

use std::cell::Cell;

use super::{Account, Failure, NextAction, PaymentTerms};

/// An account's address and type. A wrapper can have the same address as the account inside it.
type Caller = Option<(usize, &'static str)>;

thread_local!(static CALLER: Cell<Caller> = const { Cell::new(None) });

/// Restores the previous caller, also after a panic.
struct Restore(Caller);

impl Drop for Restore {
    fn drop(&mut self) {
        CALLER.set(self.0);
    }
}

/// Calls `begin`, but fails where the two defaults would call each other until the stack overflows.
pub(super) fn begin_once<A: Account + ?Sized>(
    account: &A,
    terms: &PaymentTerms,
    until_s: u64,
) -> Result<NextAction, Failure> {
    let caller = Some((
        std::ptr::from_ref(account).addr(),
        std::any::type_name::<A>(),
    ));
    let previous = Restore(CALLER.replace(caller));
    if previous.0 == caller {
        return Err(Failure::Refused(
            "this account cannot begin a payment. Implement Account::begin_for".into(),
        ));
    }
    account.begin(terms, until_s)
}

#[cfg(test)]
mod tests {
    use crate::account::*;

    /// Implements the given methods, and those that every release requires.
    macro_rules! account {
        ($name:ident { $($methods:tt)* }) => {
            struct $name;
            impl Account for $name {
                $($methods)*
                fn ask(&self, _: &PaymentTerms) -> Result<PaymentStatus, Failure> { unreachable!() }
                fn close(&self, _: &PaymentTerms) -> Result<PaymentStatus, Failure> { unreachable!() }
                fn refund(&self, _: &RefundRequest) -> Result<PaymentStatus, Failure> { unreachable!() }
                fn hear(&self, _: &Message) -> Result<WebhookEvent, Failure> { unreachable!() }
                fn receipt(&self) -> (u16, &'static str) { unreachable!() }
                fn statement(&self, _: Date) -> Result<Vec<u8>, Failure> { unreachable!() }
            }
        };
    }

    account!(Release2 {
        fn begin(&self, terms: &PaymentTerms, until_s: u64) -> Result<NextAction, Failure> {
            Ok(NextAction::Code(format!("{} until {until_s}", terms.amount)))
        }
    });
    account!(Release3 {
        fn begin_for(&self, terms: &PaymentTerms, until_s: u64, purchase: &Purchase) -> Result<NextAction, Failure> {
            Release2.begin_for(terms, until_s, purchase)
        }
        fn test(&self) -> Result<(), Failure> { Ok(()) }
    });
    account!(Wrapper {
        fn begin(&self, terms: &PaymentTerms, until_s: u64) -> Result<NextAction, Failure> { Release3.begin(terms, until_s) }
    });
    account!(Neither {});

    fn begin_both_ways(account: &dyn Account) -> Result<NextAction, Failure> {
        let terms = PaymentTerms {
            id: PaymentId { event: 1, order: 1 },
            amount: 500,
            currency: "EUR".into(),
            started_s: 0,
        };
        let action = account.begin_for(&terms, 60, &Purchase::default());
        assert_eq!(account.begin(&terms, 60), action);
        action
    }

    #[test]
    fn accounts_of_both_releases_begin_payments() {
        for account in [&Release2 as &dyn Account, &Release3, &Wrapper] {
            assert_eq!(
                begin_both_ways(account),
                Ok(NextAction::Code("500 until 60".into()))
            );
        }
    }

    #[test]
    fn missing_methods_are_refused() {
        assert!(matches!(
            begin_both_ways(&Neither),
            Err(Failure::Refused(_))
        ));
        assert!(matches!(Release2.test(), Err(Failure::Refused(_))));
    }
}
