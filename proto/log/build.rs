//! Compiles every `.proto` below `onsale/` without protoc.

const STORED: [&str; 8] = ["audit", "backup", "entry", "map", "prices", "comparison", "recovery", "snapshot"];
const BETWEEN_NODES: [&str; 6] = ["actor", "move", "notice", "peer", "upload", "vault"];

/// The cluster map is `Eq` and contains these, but prost derives `Eq` only for a message without a list of messages.
const IN_THE_MAP: [&str; 8] = [
    "OwnerEmail",
    "OwnerEmails",
    "PartnerWebhook",
    "ProviderComparison",
    "PutRehearsal",
    "Recovery",
    "SaleDetails",
    "WebhookProgress",
];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=onsale");
    let compile = |directory, names: &[&str]| {
        protox::compile(names.iter().map(|name| format!("onsale/{directory}/v1/{name}.proto")), ["."])
    };
    let builder = || tonic_prost_build::configure().bytes(".").codec_path("crate::codec::Codec");
    builder().extern_path(".onsale.log.v1", "crate::v1").compile_fds(compile("cluster", &BETWEEN_NODES)?)?;
    IN_THE_MAP
        .iter()
        .fold(builder(), |builder, name| builder.message_attribute(format!("onsale.log.v1.{name}"), "#[derive(Eq)]"))
        // An enum is as large as its largest variant, so box the large fields.
        .boxed(".onsale.log.v1.Access.pairing")
        .boxed(".onsale.log.v1.Access.second_factor")
        .boxed(".onsale.log.v1.PartnerWebhook.progress")
        .boxed(".onsale.log.v1.SwitchSite.recovery")
        .boxed(".onsale.log.v1.ReplaceKey.before")
        .boxed(".onsale.log.v1.ReplaceKey.after")
        .compile_fds(compile("log", &STORED)?)?;
    Ok(())
}
