//! Declares an *operation* of the cluster API: a type with its method, path, access policy, request and response.
//!
//! The declarations are in [`crate::operations`]. The node's router, its permission checks, the OpenAPI document and
//! the calls of `ctl` all follow from them.

mod docs;
mod path;
mod policy;
mod reply;
mod request;

pub use self::docs::{Docs, SchemaFn};
pub use self::path::{Id, PathParameter, TicketIndex};
pub use self::policy::{PUBLIC, Policy, Recording, needs};
pub use self::reply::{MessageIds, Reply, ReplyBody};
pub use self::request::{Incoming, Outgoing, parse_json, parse_query};

use crate::problem::Problem;

pub trait Operation: Sized + Send + 'static {
    const METHOD: &'static str;
    /// The path, with a `{name}` for each parameter.
    const PATH: &'static str;

    /// The JSON document of a successful response.
    type Response;
    /// What the use case returns: the `Response`, or a [`Reply`] if it chooses the status, headers or format.
    type Output: Send + 'static;

    fn read(request: &Incoming<'_>) -> Result<Self, Problem>;

    fn reply(output: Self::Output, ids: MessageIds) -> Result<Reply, Problem>;
}

/// An operation that a client can send, because its query and body implement `Serialize`.
pub trait ClientOperation: Operation {
    fn write(&self) -> anyhow::Result<Outgoing>;
}

/// What the router needs to know about an operation.
pub struct Description {
    pub method: &'static str,
    pub path: &'static str,
    /// `None` if the operation needs no key.
    pub policy: Option<Policy>,
}

/// Declares operations. Each becomes a struct with its path parameters, and a field for `query`, `body` and `file`.
///
/// ```text
/// /// The summary in the OpenAPI document.
/// RefundOrder: POST "/v1/events/{event_id}/orders/{order_id}/refund" {
///     policy: needs(Refund),                         // or PUBLIC; all other lines are optional, in this order
///     path: { event_id: SaleId, order_id: OrderId },
///     query: RefundQuery,
///     body: TakeBack,                                // JSON, which is required
///     file: ["text/csv"],                            // a body that the use case parses, and its media types
///     response: Applied,                             // JSON with status 200; without a response, the status is 204
///     output: Reply,                                 // the use case builds the response itself
///     docs: |docs| docs.file_response("text/csv"),   // what the lines above cannot say
/// }
/// ```
macro_rules! operations {
    ($(
        $(#[doc = $summary:literal])+
        $name:ident: $method:ident $path:literal {
            policy: $policy:expr,
            $(path: { $($parameter:ident: $kind:ty),+ $(,)? },)?
            $(query: $query:ty,)?
            $(body: $body:ty,)?
            $(file: [$($media:expr),*],)?
            $(response: $response:ty,)?
            $(output: $output:ident,)?
            $(docs: $docs:expr,)?
        }
    )+) => {
        $(
            $(#[doc = $summary])+
            pub struct $name {
                $($(pub $parameter: $kind,)+)?
                $(pub query: $query,)?
                $(pub body: $body,)?
                $(pub file: operations!(@first [bytes::Bytes] $([$media])*),)?
            }

            impl $crate::operation::Operation for $name {
                const METHOD: &'static str = stringify!($method);
                const PATH: &'static str = $path;

                type Response = operations!(@first $([$response])? [()]);
                type Output = operations!(@first $([$crate::operation::$output])? [Self::Response]);

                fn read(_request: &$crate::operation::Incoming<'_>) -> Result<Self, $crate::problem::Problem> {
                    Ok($name {
                        $($($parameter: _request.parameter(stringify!($parameter))?,)+)?
                        $(query: _request.query::<$query>()?,)?
                        $(body: $crate::operation::parse_json::<$body>(_request.body)?,)?
                        $(file: operations!(@first [_request.body.clone()] $([$media])*),)?
                    })
                }

                fn reply(
                    _output: Self::Output,
                    _ids: $crate::operation::MessageIds,
                ) -> Result<$crate::operation::Reply, $crate::problem::Problem> {
                    operations!(@first
                        $([Ok::<$crate::operation::$output, _>(_output)])?
                        $([$crate::operation::Reply::json::<$response>(&_output, _ids)])?
                        [Ok($crate::operation::Reply::empty())]
                    )
                }
            }

            // A higher-ranked bound is checked only where the implementation is used.
            impl $crate::operation::ClientOperation for $name
            where
                $(for<'any> $query: serde::Serialize,)?
                $(for<'any> $body: serde::Serialize,)?
            {
                #[inline]
                fn write(&self) -> anyhow::Result<$crate::operation::Outgoing> {
                    let request = $crate::operation::Outgoing::new(stringify!($method), $path);
                    $($(let request = request.with_parameter(stringify!($parameter), &self.$parameter);)+)?
                    $(let request = request.with_query::<$query>(&self.query)?;)?
                    $(let request = request.with_json::<$body>(&self.body)?;)?
                    $(let request = request.with_body(operations!(@first [self.file.clone()] $([$media])*));)?
                    Ok(request)
                }
            }
        )+

        pub(crate) fn descriptions() -> Vec<$crate::operation::Description> {
            vec![$($crate::operation::Description {
                method: stringify!($method),
                path: $path,
                policy: $policy.into(),
            }),+]
        }

        #[inline]
        pub(crate) fn docs(tag: &'static str) -> Vec<$crate::operation::Docs> {
            vec![$(
                $crate::operation::Docs::new(tag, concat!($($summary),+))
                    $(.query::<$query>())?
                    $(.body::<$body>())?
                    $($(.file_body($media))*)?
                    $(.response::<$response>())?
                    $(.with($docs))?
            ),+]
        }
    };
    (@first [$($first:tt)*] $($rest:tt)*) => { $($first)* };
}

pub(crate) use operations;
