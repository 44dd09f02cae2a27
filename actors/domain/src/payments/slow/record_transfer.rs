//! `RecordTransfer`: posts a movement of money that belongs to no order. Each reference is posted once, and a negative
//! amount corrects a mistake.

use onsale_core::digest::hash_key;
use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::price::{AMOUNT_MAX, ShortString};
use onsale_core::rejection::Rejection;
use onsale_core::stored;
use onsale_core::stored::Stored as _;

use crate::command::service::{CommandResult, check_len, success};
use crate::money::ledger::{Account, Cause, Custodian, HolderId};
use crate::sale::Sale;
use crate::sale::after_sale::{ROWS_MAX, TEXT_MAX};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transfer {
    ProviderFee {
        provider: ShortString,
    },
    ProviderPayout {
        provider: ShortString,
    },
    OrganiserPaid,
    /// A negative amount means that the partner has paid in what it collected.
    PartnerPaid {
        partner: PartnerId,
    },
    CommissionBack {
        partner: PartnerId,
    },
    TaxPaid {
        rate_ppm: u32,
    },
    ResaleProfitPaid,
    /// Without a provider, the money was paid into the bank account.
    VoucherSold {
        key: u128,
        provider: Option<ShortString>,
    },
    /// The organiser pays this tax to the tax office itself. Since log level 4.
    TaxPassedOn {
        rate_ppm: u32,
    },
    /// An agent has paid its organiser. Since log level 4.
    AgentPaidIn {
        partner: PartnerId,
    },
    /// An organiser that the event has left has paid the platform. A negative amount was paid to it.
    FormerOrganiserPaidIn {
        organiser: HolderId,
    },
}

stored!(Transfer: 1 ProviderFee { provider }, 2 ProviderPayout { provider }, 3 OrganiserPaid, 4 PartnerPaid { partner },
    5 CommissionBack { partner }, 6 TaxPaid { rate_ppm }, 7 ResaleProfitPaid, 8 VoucherSold { key provider },
    9 TaxPassedOn { rate_ppm }, 10 AgentPaidIn { partner };
    write Self::FormerOrganiserPaidIn { organiser } =>
        Self::ProviderPayout { provider: Custodian::FormerOrganiser(*organiser).name() };
    read Self::ProviderPayout { provider } => match Custodian::named(provider) {
        Custodian::FormerOrganiser(organiser) => Self::FormerOrganiserPaidIn { organiser },
        _ => Self::ProviderPayout { provider },
    }
);

impl Sale {
    pub(crate) fn record_transfer(&mut self, reference: &str, transfer: Transfer, amount: i64) -> CommandResult {
        self.orders.prices().ok_or(Rejection::NoPrices)?;
        let (id, hash) = (hash_key(reference), hash_key((transfer, amount).to_bytes()));
        match self.after_sale.transfers.get(id) {
            // The same reference with the same content is a retry, which succeeds without posting again.
            Some(existing) if *existing == hash => return success(),
            Some(_) => return Err(Rejection::ReferenceInUse),
            None => check_len(self.after_sale.transfers.len(), ROWS_MAX)?,
        }
        // A correction cannot take more off a voucher than its balance.
        let max = match transfer {
            Transfer::VoucherSold { key, .. } if amount < 0 => self.voucher(key).unwrap_or(0),
            _ => AMOUNT_MAX,
        };
        // Voucher amounts must be multiples of the price list's step, unless they empty the voucher.
        let is_off_step = self.has(Feature::ChargeableAmounts)
            && matches!(transfer, Transfer::VoucherSold { .. })
            && amount != max.saturating_neg()
            && !self.pricing().is_multiple_of_step(None, amount);
        if amount.saturating_abs() > max || is_off_step {
            return Err(Rejection::AmountNotAllowed { most: max.unsigned_abs() });
        }
        let sold_voucher = match transfer {
            Transfer::VoucherSold { key, .. } if self.has(Feature::VoucherSales) && amount > 0 => Some(key),
            _ => None,
        };
        if sold_voucher.is_some() {
            check_len(reference.len(), TEXT_MAX)?;
            if self.is_event_cancelled() {
                return Err(Rejection::EventCancelled);
            }
        }

        self.checks_passed = true;
        if let Some(key) = sold_voucher {
            let labels = &mut self.after_sale.voucher_labels;
            labels.update(key, |label| label.reference = reference.into());
        }
        let after_sale = &mut *self.after_sale;
        after_sale.transfers.insert(id, hash);
        let mut held_by = |custodian| Account::Held { custodian: after_sale.ledger.number_of(custodian) };
        let (debit, credit) = match transfer {
            Transfer::ProviderFee { provider } => (Account::ProviderCost, held_by(Custodian::named(provider))),
            Transfer::ProviderPayout { provider } => (Account::Bank, held_by(Custodian::named(provider))),
            Transfer::FormerOrganiserPaidIn { organiser } => {
                (Account::Bank, held_by(Custodian::FormerOrganiser(organiser)))
            }
            Transfer::OrganiserPaid => (Account::Organiser, Account::Bank),
            Transfer::PartnerPaid { partner } => (Account::Partner { partner }, Account::Bank),
            Transfer::CommissionBack { partner } => (Account::Partner { partner }, Account::Organiser),
            Transfer::AgentPaidIn { partner } => {
                (held_by(Custodian::AgentPayments(partner)), Account::Partner { partner })
            }
            Transfer::TaxPaid { rate_ppm } => (Account::Tax { rate_ppm }, Account::Bank),
            Transfer::TaxPassedOn { rate_ppm } => (Account::Tax { rate_ppm }, Account::Organiser),
            Transfer::ResaleProfitPaid => (Account::ResaleProfit, Account::Bank),
            Transfer::VoucherSold { key, provider } => {
                after_sale.vouchers.update(key, |left| *left = left.wrapping_add(amount));
                (provider.map(Custodian::named).map_or(Account::Bank, held_by), Account::Vouchers)
            }
        };
        self.draft(debit, amount);
        self.draft(credit, amount.saturating_neg());
        let ledger = &mut self.after_sale.ledger;
        ledger.derive_drafted_transfer(&self.extensions.holders, self.now_ms);
        self.post(Cause::Transfer, OrderId(0));
        success()
    }
}
