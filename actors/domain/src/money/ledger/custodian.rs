//! The places, other than the platform's bank account, where an event's money can be.
//!
//! Each is stored and shown under a name. No provider's name has an underscore or a `#`, so a name has one meaning.

use onsale_core::ids::PartnerId;
use onsale_core::price::ShortString;
use onsale_core::stored_as;
use xxhash_rust::xxh3::xxh3_64;

const OWN_FUNDS: &str = "organiser_funds";
const FORMER_ORGANISER: &str = "former_organiser";
const GIFT_CARD_COVER: &str = "gift_card_cover";
const AGENT_PAYMENTS: &str = "agent_payments_";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Custodian {
    /// A payment provider's account, under its first holder.
    Provider(ShortString),
    /// The part of a provider's account that belongs to any other holder.
    ProviderPart { provider: ShortString, holder: HolderId },
    /// What an organiser has received in its own bank account, or spent on its own providers' fees.
    OwnFunds(HolderId),
    /// What the platform has paid an organiser after the event moved to another.
    FormerOrganiser(HolderId),
    /// The unspent value of gift cards, which the organiser has been credited with in advance.
    GiftCardCover,
    /// What an agent has paid its organiser.
    AgentPayments(PartnerId),
}

/// A hash of an organiser's name, or of the empty name for the platform.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HolderId(u32);

stored_as! {
    Custodian: |custodian| custodian.name(), Some(Custodian::named(custodian));
}

impl HolderId {
    pub fn of(organiser: &str) -> HolderId {
        HolderId(xxh3_64(organiser.as_bytes()) as u32)
    }
}

impl Custodian {
    /// Returns an organiser's part of a provider's account. A long name of a provider is shortened.
    pub(super) fn part_of(provider: ShortString, organiser: &str) -> Custodian {
        let holder = HolderId::of(organiser);
        Custodian::named(Custodian::ProviderPart { provider, holder }.name())
    }

    /// Returns the name under which it is stored and shown. Digests and signed audit records contain it.
    pub fn name(self) -> ShortString {
        let part = |name: &str, HolderId(hash)| format!("{name:.38}#{hash:08x}");
        let name = match self {
            Custodian::Provider(name) => return name,
            Custodian::ProviderPart { provider, holder } => part(provider.as_str(), holder),
            Custodian::OwnFunds(holder) => part(OWN_FUNDS, holder),
            Custodian::FormerOrganiser(holder) => part(FORMER_ORGANISER, holder),
            Custodian::GiftCardCover => GIFT_CARD_COVER.to_owned(),
            Custodian::AgentPayments(PartnerId(id)) => format!("{AGENT_PAYMENTS}{id}"),
        };
        ShortString::new(&name).unwrap_or_default()
    }

    pub(crate) fn named(name: ShortString) -> Custodian {
        Custodian::parse(name.as_str())
            .filter(|it| it.name().as_str() == name.as_str())
            .unwrap_or(Custodian::Provider(name))
    }

    fn parse(name: &str) -> Option<Custodian> {
        if name == GIFT_CARD_COVER {
            return Some(Custodian::GiftCardCover);
        }
        if let Some(id) = name.strip_prefix(AGENT_PAYMENTS) {
            return Some(Custodian::AgentPayments(PartnerId(id.parse().ok()?)));
        }
        let (name, hash) = name.split_once('#')?;
        let holder = HolderId(u32::from_str_radix(hash, 16).ok()?);
        Some(match name {
            OWN_FUNDS => Custodian::OwnFunds(holder),
            FORMER_ORGANISER => Custodian::FormerOrganiser(holder),
            _ => Custodian::ProviderPart { provider: ShortString::new(name)?, holder },
        })
    }

    /// Returns the name of the provider, if this is its main account.
    pub fn provider(self) -> Option<ShortString> {
        match self {
            Custodian::Provider(name) => Some(name),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use onsale_core::stored::Stored as _;

    use super::*;
    use crate::payments::slow::Transfer;
    use crate::sale::encoding_tests::assert_bytes;

    fn short(text: &str) -> ShortString {
        ShortString::new(text).unwrap_or_default()
    }

    #[test]
    fn custodians_keep_their_stored_names() {
        let (provider, holder) = (short("stripe"), HolderId(0xab));
        for (custodian, name) in [
            (Custodian::Provider(provider), "stripe"),
            (Custodian::ProviderPart { provider, holder }, "stripe#000000ab"),
            (Custodian::OwnFunds(holder), "organiser_funds#000000ab"),
            (Custodian::FormerOrganiser(holder), "former_organiser#000000ab"),
            (Custodian::GiftCardCover, "gift_card_cover"),
            (Custodian::AgentPayments(PartnerId(12)), "agent_payments_12"),
            (Custodian::Provider(short("agent_payments_012")), "agent_payments_012"),
        ] {
            assert_bytes(custodian, &short(name).to_bytes());
        }
        assert_eq!(HolderId::of(""), HolderId(0x38d3_94c2));
    }

    #[test]
    fn payment_of_a_former_organiser_keeps_its_bytes() {
        let stored = (2_u8, short("former_organiser#000000ab")).to_bytes();
        assert_bytes(Transfer::FormerOrganiserPaidIn { organiser: HolderId(0xab) }, &stored);
    }
}
