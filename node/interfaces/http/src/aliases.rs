//! Routes and documents API aliases. Some paths and fields have both a *released* name, which older clients use, and a
//! newer *standard* name (see `onsale_api::aliases`).

use actix_web::dev::ServiceRequest;
use actix_web::http::Uri;
use onsale_api::aliases::released_path;
use serde_json::Value;

/// The schema, released name and standard name of each request field with a `serde(alias)`, which schemars leaves out.
const FIELDS: [(&str, &str, &str); 6] = [
    ("ArmQueueInput", "at_the_desk", "max_active"),
    ("ArmQueueInput", "pass_life_s", "pass_ttl_s"),
    ("CounterOrderInput", "mail", "email"),
    ("QueueSettingsInput", "at_the_desk", "max_active"),
    ("RulesInput", "hold_life_max_s", "hold_lifetime_max_s"),
    ("SubjectQueryInput", "mail", "email"),
];

/// Replaces a standard path by the released one. Must run before the request is routed or cloned.
pub fn rewrite(request: &mut ServiceRequest) {
    let Some(mut target) = released_path(request.path()) else {
        return;
    };
    if let Some(query) = request.uri().query() {
        target = format!("{target}?{query}");
    }
    // Parsing fails only if the URI has become too long. The request then keeps its path, which matches no route.
    if let Ok(uri) = target.parse::<Uri>() {
        request.match_info_mut().get_mut().update(&uri);
        request.head_mut().uri = uri;
    }
}

/// Marks an operation or a field as replaced by its standard name.
pub fn deprecate(released: &mut Value, standard: &str) {
    released["deprecated"] = true.into();
    released["description"] = format!("An older name for `{standard}`. It keeps working.").into();
}

pub fn describe_fields(schemas: &mut Value) {
    for (schema, released, standard) in FIELDS {
        let fields = &mut schemas[schema]["properties"];
        let mut field = fields[released].as_object().expect("is a field").clone();
        // A generated client that fills in defaults would send both names, which is refused.
        field.remove("default");
        fields[standard] = field.into();
        deprecate(&mut fields[released], standard);
    }
}

#[cfg(test)]
mod tests {
    use onsale_api::aliases::ROUTES;

    use super::*;

    #[test]
    fn aliases_resolve_to_routes_without_shadowing_any() {
        let table = crate::routes::table();
        for (released, standard) in ROUTES {
            assert_eq!(released_path(standard).as_deref(), Some(released));
            assert!(
                table.iter().any(|route| route.path == released),
                "{released}"
            );
        }
        for route in table.iter() {
            assert_eq!(released_path(route.path), None);
        }
    }
}
