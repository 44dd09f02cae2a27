//! Connects each operation to its use case, and each query to its handler. A subject adds its routes, and the HTTP
//! server calls them.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_api::call::{Answer, Caller};
use onsale_api::operation::{Incoming, MessageIds, Operation, Reply, parse_query};
use onsale_api::problem::Problem;
use onsale_core::ids::IdempotencyKey;
use onsale_engine::query::{Handler, Query};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::LocalNode;

/// What a use case knows about its request, besides the operation. The operation's policy has admitted the caller.
pub struct Call {
    pub caller: Caller,
    /// The key is generated if the caller sends none. A forwarded request keeps it.
    pub key: IdempotencyKey,
    /// The name and value of the header that identifies the caller to another node.
    pub credentials: (String, String),
    pub query_string: String,
    pub is_from_console: bool,
    /// Whether another node has passed the request on.
    pub is_forwarded: bool,
    pub message_ids: MessageIds,
}

impl Call {
    /// Returns a JSON response, for a use case that adds a status or headers.
    pub fn json(&self, value: &impl Serialize) -> Result<Reply, Problem> {
        Reply::json(value, self.message_ids)
    }

    /// Reads parameters that the operation does not declare.
    pub fn query<Q: DeserializeOwned>(&self) -> Result<Q, Problem> {
        parse_query(&self.query_string).map_err(Problem::bad_request)
    }
}

/// Reads a request, and returns the work that answers it. The work runs on the main runtime.
pub type Route = Arc<dyn Fn(&Incoming<'_>, Call) -> Result<BoxFuture<'static, Answer<Reply>>, Problem> + Send + Sync>;

/// The routes of all subjects, by method and path.
pub type RouteMap = BTreeMap<(&'static str, &'static str), Route>;

/// An asynchronous function that carries out the operation `O`. The trait exists to say that its future is `Send`.
pub trait UseCase<'a, S: 'a, O: Operation>: Fn(&'a S, &'a Call, O) -> Self::Work {
    type Work: Future<Output = Answer<O::Output>> + Send;
}

impl<'a, S: 'a, O: Operation, F, W> UseCase<'a, S, O> for F
where
    F: Fn(&'a S, &'a Call, O) -> W,
    W: Future<Output = Answer<O::Output>> + Send,
{
    type Work = W;
}

pub struct Routes<'m, S> {
    subject: &'m Arc<S>,
    node: &'m LocalNode,
    map: &'m mut RouteMap,
}

impl<'m, S: Send + Sync + 'static> Routes<'m, S> {
    pub fn new(subject: &'m Arc<S>, node: &'m LocalNode, map: &'m mut RouteMap) -> Self {
        Routes { subject, node, map }
    }

    /// Adds `async fn(&self, &Q, &Share) -> Answer<Q::Part>` as this node's handler of the query `Q`.
    pub fn add_query<Q: Query>(&mut self, handler: impl for<'a> Handler<'a, S, Q> + Copy + Send + Sync + 'static) {
        let subject = Arc::downgrade(self.subject);
        self.node.router().handlers.add::<Q, S>(move || subject.upgrade(), handler);
    }

    /// Adds `async fn(&self, &Call, O) -> Answer<O::Output>` as the use case of the operation `O`.
    pub fn add<O: Operation>(&mut self, use_case: impl for<'a> UseCase<'a, S, O> + Copy + Send + Sync + 'static) {
        self.insert::<O, S>(|subject| subject, use_case);
    }

    /// Adds a use case whose receiver is `&Arc<Self>`.
    pub fn add_shared<O: Operation>(
        &mut self,
        use_case: impl for<'a> UseCase<'a, Arc<S>, O> + Copy + Send + Sync + 'static,
    ) {
        self.insert::<O, Arc<S>>(|subject| subject, use_case);
    }

    fn insert<O: Operation, R: Sync + 'static>(
        &mut self,
        receiver: fn(&Arc<S>) -> &R,
        use_case: impl for<'a> UseCase<'a, R, O> + Copy + Send + Sync + 'static,
    ) {
        let subject = Arc::clone(self.subject);
        let route: Route = Arc::new(move |request, call| {
            let (subject, operation) = (Arc::clone(&subject), O::read(request)?);
            Ok(Box::pin(async move {
                let output = use_case(receiver(&subject), &call, operation).await?;
                Ok(O::reply(output, call.message_ids)?)
            }))
        });
        assert!(self.map.insert((O::METHOD, O::PATH), route).is_none(), "{} {} has two use cases", O::METHOD, O::PATH);
    }
}
