//! Compiles every `.proto` below `onsale/` without protoc.

use std::path::PathBuf;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let files = [
        "onsale/channel/v1/account.proto",
        "onsale/channel/v1/admission.proto",
        "onsale/channel/v1/after_sale.proto",
        "onsale/channel/v1/basket.proto",
        "onsale/channel/v1/catalogue.proto",
        "onsale/channel/v1/inventory.proto",
        "onsale/channel/v1/multiplex.proto",
        "onsale/channel/v1/offer.proto",
        "onsale/channel/v1/orders.proto",
        "onsale/channel/v1/payments.proto",
        "onsale/channel/v1/prices.proto",
        "onsale/channel/v1/privacy.proto",
        "onsale/channel/v1/referrals.proto",
        "onsale/channel/v1/sales.proto",
        "onsale/channel/v1/season.proto",
        "onsale/channel/v1/seats.proto",
        "onsale/channel/v1/session.proto",
        "onsale/channel/v1/tickets.proto",
        "onsale/channel/v1/webhooks.proto",
    ];
    println!("cargo:rerun-if-changed=onsale");
    let descriptors = protox::compile(files, ["."])?;
    let out = PathBuf::from(std::env::var("OUT_DIR")?);
    std::fs::write(out.join("descriptors.bin"), prost::Message::encode_to_vec(&descriptors))?;
    std::fs::write(out.join("methods.rs"), partner_methods(&descriptors))?;
    tonic_prost_build::configure()
        .bytes(".")
        // An enum, such as a session's call, is as large as its largest variant, so box the large fields.
        .boxed(".onsale.channel.v1.JoinRequest.contact")
        .boxed(".onsale.channel.v1.StartPaymentRequest.contact")
        .boxed(".onsale.channel.v1.Payment.transfer")
        .codec_path("crate::codec::Codec")
        .extern_path(".onsale.channel.v1.GetSeatMapResponse", "crate::seat_map::GetSeatMapResponse")
        .compile_fds(descriptors)?;
    Ok(())
}

/// Generates the table of partner rpcs: an array of `Method`, and an index constant and `Rpc` impl for each.
fn partner_methods(descriptors: &prost_types::FileDescriptorSet) -> String {
    let files = descriptors.file.iter();
    let partners = files.filter(|file| file.package() == "onsale.channel.v1");
    let services = partners.flat_map(|file| &file.service);
    let methods = services.flat_map(|service| {
        let methods = service.method.iter();
        methods.map(|method| (service.name(), method))
    });
    let (mut rows, mut constants, mut count) = (String::new(), String::new(), 0);
    let mut requests = String::new();
    for (service, method) in methods {
        let (name, is_stream) = (method.name(), method.server_streaming());
        let path = format!("/onsale.channel.v1.{service}/{name}");
        let label = snake_case(name);
        let constant = label.to_uppercase();
        rows += &format!("Method {{ path: {path:?}, label: {label:?}, is_stream: {is_stream} }},");
        constants += &format!("pub const {constant}: usize = {count};");
        let [request, response] = [method.input_type(), method.output_type()]
            .map(|message| message.replace(".onsale.channel.v1.", "channel::v1::"));
        let key = key_access(descriptors, method.input_type(), "self", 2)
            .map(|body| format!("fn idempotency_key_mut(&mut self) -> Option<&mut bytes::Bytes> {{ {body} }}"));
        let key = key.unwrap_or_default();
        requests +=
            &format!("impl Rpc for {request} {{ type Response = {response}; const METHOD: usize = {count}; {key} }}");
        count += 1;
    }
    format!(
        "/// All rpcs that partners may call.
        pub const PARTNER_METHODS: [Method; {count}] = [{rows}];
        /// Indices in `PARTNER_METHODS`.
        pub mod partner_method {{ {constants} }}
        {requests}"
    )
}

/// Generates the code that finds the idempotency key in `value`, or up to `depth` messages below it. A reference
/// replaces the key. In a list, such as a basket's parts, only the first item's key counts.
fn key_access(
    descriptors: &prost_types::FileDescriptorSet,
    type_name: &str,
    value: &str,
    depth: u32,
) -> Option<String> {
    let name = type_name.strip_prefix(".onsale.channel.v1.")?;
    let files = descriptors.file.iter();
    let partners = files.filter(|file| file.package() == "onsale.channel.v1");
    let mut messages = partners.flat_map(|file| &file.message_type);
    let fields = &messages.find(|message| message.name() == name)?.field;
    let has = |name: &str| fields.iter().any(|field| field.name() == name);
    if has("idempotency_key") {
        let wrap = if has("reference") { "it.reference.is_empty().then_some" } else { "Some" };
        return Some(format!("let it = {value}; {wrap}(&mut it.idempotency_key)"));
    }
    let mut fields = fields.iter().filter(|field| field.oneof_index.is_none());
    fields.find_map(|field| {
        let is_list = field.label() == prost_types::field_descriptor_proto::Label::Repeated;
        let first = if is_list { "first_mut" } else { "as_mut" };
        let value = format!("{value}.{}.{first}()?", field.name());
        key_access(descriptors, field.type_name(), &value, depth.checked_sub(1)?)
    })
}

fn snake_case(name: &str) -> String {
    let letters = name.chars().enumerate();
    letters
        .flat_map(|(at, letter)| {
            let gap = (at > 0 && letter.is_uppercase()).then_some('_');
            gap.into_iter().chain(letter.to_lowercase())
        })
        .collect()
}
