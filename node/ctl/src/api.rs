//! The operations that the commands send. A command writes `api::Name`, because many share a name with their body.

use onsale_api::operation::{Operation, Outgoing};
pub use onsale_api::operations::box_office::after_sale::*;
pub use onsale_api::operations::box_office::answers::*;
pub use onsale_api::operations::box_office::check_in::*;
pub use onsale_api::operations::box_office::leases::*;
pub use onsale_api::operations::box_office::reports::*;
pub use onsale_api::operations::box_office::search::*;
pub use onsale_api::operations::box_office::tickets::*;
pub use onsale_api::operations::customers::directory::*;
pub use onsale_api::operations::customers::marketing::*;
pub use onsale_api::operations::customers::members::*;
pub use onsale_api::operations::customers::privacy::*;
pub use onsale_api::operations::events::after_sale::*;
pub use onsale_api::operations::events::agents::*;
pub use onsale_api::operations::events::catalogue::*;
pub use onsale_api::operations::events::forecast::*;
pub use onsale_api::operations::events::gift_cards::*;
pub use onsale_api::operations::events::hall_move::*;
pub use onsale_api::operations::events::halls::*;
pub use onsale_api::operations::events::imports::*;
pub use onsale_api::operations::events::ledger::*;
pub use onsale_api::operations::events::lifecycle::*;
pub use onsale_api::operations::events::members::*;
pub use onsale_api::operations::events::moves::*;
pub use onsale_api::operations::events::online::*;
pub use onsale_api::operations::events::prices::*;
pub use onsale_api::operations::events::promo_codes::*;
pub use onsale_api::operations::events::revision::*;
pub use onsale_api::operations::events::seats::*;
pub use onsale_api::operations::events::section_status::*;
pub use onsale_api::operations::events::series::*;
pub use onsale_api::operations::events::waiting_room::*;
pub use onsale_api::operations::messages::emails::*;
pub use onsale_api::operations::messages::partners::*;
pub use onsale_api::operations::messages::undelivered::*;
pub use onsale_api::operations::money::accounting::*;
pub use onsale_api::operations::money::after_sale::*;
pub use onsale_api::operations::money::agents::*;
pub use onsale_api::operations::money::bank_transfers::*;
pub use onsale_api::operations::money::gift_cards::*;
pub use onsale_api::operations::money::invoices::*;
pub use onsale_api::operations::money::ledger::*;
pub use onsale_api::operations::money::payments::*;
pub use onsale_api::operations::platform::audit::*;
pub use onsale_api::operations::platform::backup::*;
pub use onsale_api::operations::platform::checklist::*;
pub use onsale_api::operations::platform::clock::*;
pub use onsale_api::operations::platform::feature_flags::*;
pub use onsale_api::operations::platform::master_key::*;
pub use onsale_api::operations::platform::moves::*;
pub use onsale_api::operations::platform::nodes::*;
pub use onsale_api::operations::platform::problems::*;
pub use onsale_api::operations::platform::recovery::*;
pub use onsale_api::operations::platform::reinstate::*;
pub use onsale_api::operations::platform::safety::*;
pub use onsale_api::operations::platform::shedding::*;
pub use onsale_api::operations::platform::standby::*;
pub use onsale_api::operations::platform::transactions::*;
pub use onsale_api::operations::platform::upgrade::*;
pub use onsale_api::operations::team::agents::*;
pub use onsale_api::operations::team::members::*;
pub use onsale_api::operations::team::partners::*;
pub use onsale_api::operations::team::profile::*;
pub use onsale_api::operations::team::second_factor::*;
pub use onsale_api::operations::team::session::*;
pub use onsale_api::operations::team::uploads::*;
use onsale_core::ids::SaleId;

pub fn get_event(event_id: SaleId) -> GetEvent {
    GetEvent { event_id, query: Default::default() }
}

pub fn list_events() -> ListEvents {
    ListEvents { query: Default::default() }
}

pub fn list_groups() -> ListGroups {
    ListGroups { query: Default::default() }
}

/// Returns the request of an operation without its parameters, query and body.
pub fn request<O: Operation>() -> Outgoing {
    Outgoing::new(O::METHOD, O::PATH)
}
