//! The API's own description.

use crate::operation::{PUBLIC, operations};

operations! {
    /// Returns the OpenAPI document.
    GetOpenApi: GET "/v1/openapi.json" {
        policy: PUBLIC,
        response: serde_json::Map<String, serde_json::Value>,
    }
}
