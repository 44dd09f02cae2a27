//! An organiser's customers, members and subscribers, and their personal data.

mod changes;
pub mod contacts;
pub mod directory;
mod donors;
mod marketing;
mod member_benefits;
mod members;
mod privacy;
mod report;
mod retention;
mod search;
mod tags;

use std::sync::Arc;

use onsale_admin::LocalNode;
use onsale_admin::routes::Routes;

pub struct CustomerAdmin {
    node: Arc<LocalNode>,
}

impl CustomerAdmin {
    pub fn new(node: &Arc<LocalNode>) -> CustomerAdmin {
        CustomerAdmin { node: Arc::clone(node) }
    }
}

pub fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    changes::routes(routes);
    directory::routes(routes);
    marketing::routes(routes);
    member_benefits::routes(routes);
    donors::routes(routes);
    members::routes(routes);
    privacy::routes(routes);
    report::routes(routes);
    search::routes(routes);
    tags::routes(routes);
}
