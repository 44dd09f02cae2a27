//! The staff's use cases for mail servers, mailings, email previews and undelivered messages.

pub mod mail_probe;
mod mail_server;
mod mailings;
mod partner_webhooks;
mod preview;
mod test_message;
mod undelivered;

use std::sync::Arc;

use onsale_admin::LocalNode;
use onsale_admin::routes::Routes;
use onsale_box_office::BoxOfficeAdmin;
use onsale_customers::CustomerAdmin;
use tokio::sync::Semaphore;

pub struct MessageAdmin {
    node: Arc<LocalNode>,
    customers: Arc<CustomerAdmin>,
    box_office: Arc<BoxOfficeAdmin>,
    /// Each preview of emails and each test message occupies a blocking thread.
    previews: Arc<Semaphore>,
    test_messages: Arc<Semaphore>,
}

impl MessageAdmin {
    pub fn new(
        node: &Arc<LocalNode>,
        customers: &Arc<CustomerAdmin>,
        box_office: &Arc<BoxOfficeAdmin>,
    ) -> MessageAdmin {
        MessageAdmin {
            node: Arc::clone(node),
            customers: Arc::clone(customers),
            box_office: Arc::clone(box_office),
            previews: Arc::new(Semaphore::new(4)),
            test_messages: Arc::new(Semaphore::new(4)),
        }
    }
}

pub fn routes(routes: &mut Routes<'_, MessageAdmin>) {
    mail_server::routes(routes);
    mailings::routes(routes);
    partner_webhooks::routes(routes);
    preview::routes(routes);
    test_message::routes(routes);
    undelivered::routes(routes);
}
