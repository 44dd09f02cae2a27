//! The kinds of transaction between actors, and the `Part` trait that each implements for `protocol`'s two-phase
//! commit.

use onsale_core::change::Change;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored;

use crate::protocol::{Plan, Refusal, TransactionId};
use crate::sale::Sale;

macro_rules! work {
    ($( $number:literal $variant:ident($type:ty); )*) => {
        /// What a transaction does, with enough detail for any of its actors to redo its part.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Work {
            $( $variant(Box<$type>), )*
        }

        impl Work {
            pub(crate) fn part(&self) -> &dyn Part {
                match *self {
                    $( Work::$variant(ref work) => &**work, )*
                }
            }
        }

        impl Stored for Work {
            fn put(&self, out: &mut Vec<u8>) {
                match *self {
                    $( Work::$variant(ref work) => {
                        out.push($number);
                        work.put(out);
                    } )*
                }
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                match u8::take(bytes)? {
                    $( $number => Stored::take(bytes).map(Work::$variant), )*
                    _ => None,
                }
            }
        }
    };
}

work! {
    1 Exchange(crate::exchanges::between_events::ExchangeWork);
    2 Import(crate::administration::import::Manifest);
    180 UndoImport(crate::administration::import::Undo);
    3 Season(crate::packages::seasons::round::Round);
    65 Basket(crate::packages::baskets::BasketWork);
}

impl Work {
    /// Returns what operators call it, such as "exchange".
    pub fn name(&self) -> &'static str {
        self.part().name()
    }
}

impl Plan {
    /// Returns the orders that the transaction creates or changes, each with its event.
    pub fn orders(&self) -> Vec<(SaleId, OrderId)> {
        self.work.part().orders(self)
    }
}

/// The actor and the transaction in which a part runs.
pub(crate) struct Context<'a> {
    pub actor: SaleId,
    pub id: TransactionId,
    pub plan: &'a Plan,
    pub changes: &'a mut Vec<Change>,
}

impl Context<'_> {
    pub fn is_coordinator(&self) -> bool {
        self.actor == self.plan.coordinator
    }
}

/// What one actor does in a transaction. The coordinator has a part too. A method that fails changes nothing.
pub(crate) trait Part {
    fn name(&self) -> &'static str;

    fn orders(&self, plan: &Plan) -> Vec<(SaleId, OrderId)>;

    /// Lets a sole participant add what only it knows to the plan, just before it prepares.
    fn with_details(&self, _sale: &Sale) -> Option<Work> {
        None
    }

    /// Reserves what `commit` needs, so that nothing can make it fail. The coordinator's own command does this before
    /// it calls `begin_transaction`.
    fn prepare(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection>;

    /// Lets the coordinator abort although all participants are prepared.
    fn check_commit(&self, _sale: &Sale, _cx: &Context<'_>) -> Result<(), Rejection> {
        Ok(())
    }

    /// Carries out a prepared part.
    fn commit(&self, sale: &mut Sale, cx: &mut Context<'_>);

    /// Releases a prepared part.
    fn abort(&self, sale: &mut Sale, cx: &mut Context<'_>, refusal: Refusal);

    /// Tells the coordinator that all participants have settled. The resolver can repeat this, even if the
    /// coordinator's own part is lost.
    fn finish(&self, _sale: &mut Sale, _cx: &mut Context<'_>) {}

    /// Returns whether the actor's state shows that this very part was committed, whatever has happened to it since.
    fn is_applied(&self, sale: &Sale, cx: &Context<'_>) -> bool;

    /// Carries out a part that is not prepared, because another actor has committed and this one has lost data.
    fn redo(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        self.prepare(sale, cx)?;
        self.commit(sale, cx);
        Ok(())
    }

    /// Returns whether this failure of `redo` reverses the transaction. If not, the lost part is only reported.
    fn is_reversed_by(&self, _reason: Rejection) -> bool {
        true
    }

    /// Settles what the buyer has paid for a part that is not in effect, when the transaction is reversed.
    fn write_off(&self, _sale: &mut Sale, _cx: &Context<'_>) {}

    /// Compensates for a committed part, because another cannot be redone. Returns `false` if the part stays in effect.
    fn undo(&self, _sale: &mut Sale, _cx: &mut Context<'_>, _refusal: Refusal) -> bool {
        false
    }
}
