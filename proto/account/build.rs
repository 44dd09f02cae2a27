//! Compiles `account.proto` without protoc.

use std::path::PathBuf;

/// Declares the imported messages, whose file is in another package. Their code comes from `onsale-proto`.
const IMPORTED: &str = r#"syntax = "proto3"; package onsale.channel.v1; message FeedEntry {} message StatementLine {}"#;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=onsale");
    let out = PathBuf::from(std::env::var("OUT_DIR")?);
    std::fs::create_dir_all(out.join("onsale/channel/v1"))?;
    std::fs::write(out.join("onsale/channel/v1/account.proto"), IMPORTED)?;
    let descriptors = protox::compile(["onsale/cluster/v1/account.proto"], [".".into(), out])?;
    tonic_prost_build::configure()
        .extern_path(".onsale.channel.v1", "::onsale_proto::channel::v1")
        .compile_fds(descriptors)?;
    Ok(())
}
