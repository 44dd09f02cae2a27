//! Tests that the files in `config/` match the code, and that an invalid file gives a one-line error.

use std::path::Path;

use super::{Config, Founder};

fn config_dir() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../config"))
}

fn read_error(text: &str) -> String {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("node.toml");
    std::fs::write(&file, text).unwrap();
    let line = Config::read(&file).unwrap_err().to_string();
    assert!(!line.contains('\n'), "{line}");
    let prefix = format!("{}: ", file.display());
    line.strip_prefix(&prefix).expect("names the file").to_owned()
}

#[test]
fn default_toml_lists_every_key_and_equals_the_default() {
    let file = config_dir().join("default.toml");
    assert_eq!(Config::read(&file).unwrap(), Config::default());

    // A missing key takes its default and would pass the check above, so look for each key in the text too.
    let text = std::fs::read_to_string(file).unwrap();
    let documented: toml::Table = text.parse().unwrap();
    let defaults = toml::Table::try_from(Config::default()).unwrap();
    for (table, keys) in &defaults {
        for key in keys.as_table().unwrap().keys() {
            let set = documented.get(table.as_str()).and_then(|keys| keys.get(key.as_str()));
            assert!(set.is_some(), "{table}.{key} is not in default.toml");
        }
    }
}

#[test]
fn test_payments_are_allowed_only_explicitly() {
    let read = |text: &str| Config::validate(text, "node.toml".as_ref()).map(|it| it.payment.allow_test_payments);
    assert!(!read("[payment]").unwrap());
    assert!(read("[payment]\nallow_test_payments = true").unwrap());
    let error = read("[payment]\nallow_test_payments = 'no'").unwrap_err().to_string();
    assert!(error.contains("payment.allow_test_payments"), "{error}");
}

#[test]
fn config_round_trips() {
    let mut config = Config::default();
    config.node.id = 7;
    config.cluster.secret = "a \"quoted\" secret".into();
    config.cluster.founders = vec![Founder {
        id: 7,
        peer_address: "127.0.0.1:7300".into(),
        partner_address: "127.0.0.1:7100".into(),
        http_address: "127.0.0.1:7200".into(),
    }];
    let text = toml::to_string(&config).unwrap();
    assert_eq!(toml::from_str::<Config>(&text).unwrap(), config);
    assert_eq!(config.check(), Ok(()));
}

#[test]
fn config_may_have_a_bom_or_be_utf16() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("node.toml");
    let text = "[node]\r\nid = 7\r\n";
    let little = text.encode_utf16().flat_map(u16::to_le_bytes);
    // The same text as UTF-8 and as little-endian UTF-16, each after its byte order mark.
    let saved = [[b"\xEF\xBB\xBF", text.as_bytes()].concat(), [0xFF, 0xFE].into_iter().chain(little).collect()];
    for bytes in saved {
        std::fs::write(&file, bytes).unwrap();
        assert_eq!(Config::read(&file).unwrap().node.id, 7);
    }
}

#[test]
fn fast_toml_differs_from_the_default_in_its_timeouts_alone() {
    let mut fast = Config::read(&config_dir().join("fast.toml")).unwrap();
    assert_eq!(fast.raft.heartbeat_ms, 40);
    assert_eq!(fast.raft.election_min_ms, 150);
    assert_eq!(fast.raft.election_max_ms, 250);
    let default = Config::default();
    fast.raft.heartbeat_ms = default.raft.heartbeat_ms;
    fast.raft.election_min_ms = default.raft.election_min_ms;
    fast.raft.election_max_ms = default.raft.election_max_ms;
    assert_eq!(fast, default);
}

#[test]
fn three_node_example_is_consistent() {
    let nodes: Vec<Config> = ["1", "2", "3"]
        .iter()
        .map(|name| Config::read(&config_dir().join(format!("three/{name}.toml"))).unwrap())
        .collect();
    for (position, node) in nodes.iter().enumerate() {
        assert_eq!(node.node.id, position as u64 + 1);
        assert_eq!(node.cluster, nodes[0].cluster);
    }
}

#[test]
fn parse_errors_have_line_key_and_reason() {
    assert_eq!(
        read_error("[raft]\nheartbeat_ms = \"soon\"\n"),
        "line 2: raft.heartbeat_ms: invalid type: string \"soon\", expected u64"
    );
    let error = read_error("[raft]\n\nheart_beat_ms = 5\n");
    assert!(error.starts_with("line 3: raft.heart_beat_ms: unknown field"));
    assert!(read_error("[raft]\nheartbeat_ms = \n").starts_with("line 2: raft.heartbeat_ms: "));
    assert!(read_error("[rafts]\nheartbeat_ms = 5\n").starts_with("line 1: rafts: unknown field"));
    assert!(read_error("\u{1}\u{2}").starts_with("line 1: "));
}

#[test]
fn file_that_is_not_text_is_refused_with_the_cause() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), [0, 1]).unwrap();
    let error = anyhow::Error::from(Config::read(file.path()).unwrap_err());
    assert!(format!("{error:#}").contains("cannot be read: line 1 has a zero byte"), "{error:#}");
}

#[test]
fn former_key_is_unknown_and_its_replacement_is_suggested() {
    assert_eq!(
        read_error("[tls]\n\nfolder = 'certs'"),
        "line 3: tls.folder: unknown field `folder`, expected one of `directory`, `certificate`, `key`, \
         `allow_plaintext`. Did you mean `directory`?"
    );
    for (text, replacement) in [
        ("[post]", "notifications"),
        ("[[post.destinations]]", "notifications"),
        ("notifications.inside = []", "allow_private"),
        ("[[notifications.destinations]]\nauthority = 'ca.pem'", "ca_cert"),
        ("[[notifications.destinations]]\ncarries = 'mail'", "email"),
        ("sale.rest_after_s = 7", "archive_after_s"),
        ("tls.plain_too = true", "allow_plaintext"),
    ] {
        let error = read_error(text);
        assert!(error.contains(": unknown "), "{error}");
        assert!(error.ends_with(&format!(". Did you mean `{replacement}`?")), "{error}");
    }
    // Only a key of the same table is suggested.
    assert!(!read_error("[node]\nfolder = ''").contains("Did you mean"));
}

#[test]
fn validation_errors_name_the_key() {
    let cases = [
        ("[node]\nid = 0", "node.id: must be 1 to 4294967295, but is 0"),
        (
            "[raft]\nheartbeat_ms = 400",
            "raft.election_min_ms: must be more than three heartbeats (3 x 400 ms), but is 1000",
        ),
        (
            "[raft]\nelection_max_ms = 1000",
            "raft.election_max_ms: must be more than raft.election_min_ms (1000), but is 1000",
        ),
        ("[log]\nsync_max_ms = 99", "log.sync_max_ms: must be 100 to 120000, but is 99"),
        (
            "[node]\npeer_address = \"7300\"",
            "node.peer_address: must be host:port with a port from 1 to 65535, not \"7300\"",
        ),
        (
            "[node]\npeer_address = \"127.0.0.1:7100\"",
            "node.partner_address: 127.0.0.1:7100 is already used by node.peer_address",
        ),
        ("[node]\nlog_format = \"xml\"", "node.log_format: must be text or json, but is \"xml\""),
        ("[cluster]\nreplicas = 2", "cluster.replicas: must be 1, 3, 5 or 7, but is 2"),
        (
            "[cluster]\njoin = \"https://10.0.0.1:7200\"",
            "cluster.join: \"https://10.0.0.1:7200\" requires TLS. Set tls.directory, or use \
             host:port without https://",
        ),
        ("[sale]\nbatch_commands = 0", "sale.batch_commands: must be 1 to 10000, but is 0"),
        (
            "[http]\noperator_key = \"short\"",
            "http.operator_key: must be 8 or more printable ASCII characters without spaces, \
             or empty",
        ),
        ("[trace]\nratio = 1.5", "trace.ratio: must be 0 to 1, but is 1.5"),
        ("[trace]\nratio = nan", "trace.ratio: must be 0 to 1, but is NaN"),
        (
            "[trace]\notlp_endpoint = \"collector:4317\"",
            "trace.otlp_endpoint: must be http://host:port, but is \"collector:4317\"",
        ),
        (
            "[trace]\notlp_endpoint = \"http://collector\"",
            "trace.otlp_endpoint: must be host:port with a port from 1 to 65535, not \"collector\"",
        ),
    ];
    for (text, expected) in cases {
        assert_eq!(read_error(text), expected);
    }
}

#[test]
fn join_address_may_be_a_url() {
    let mut config = Config::default();
    config.cluster.secret = "between the nodes".into();
    for join in ["10.0.0.1:7200", "http://10.0.0.1:7200", "http://10.0.0.1:7200/", "10.0.0.1:7200/", " 10.0.0.1:7200 "]
    {
        config.cluster.join = join.into();
        assert_eq!(config.check(), Ok(()));
        assert_eq!(config.cluster.join_address(), "10.0.0.1:7200");
    }
}

#[test]
fn otlp_endpoint_requires_the_otlp_feature() {
    let text = "[trace]\notlp_endpoint = \"http://127.0.0.1:4317\"";
    let config = Config::parse(text, Path::new("node.toml")).unwrap();
    let result = config.check().map_err(|error| error.to_string());
    if cfg!(feature = "otlp") {
        assert_eq!(result, Ok(()))
    } else {
        assert_eq!(
            result.unwrap_err(),
            "trace.otlp_endpoint: this build cannot export traces. Build it with --features otlp"
        )
    }
}

#[test]
fn syntax_error_without_a_key_names_only_the_line() {
    let line = read_error("this is no TOML");
    assert!(line.starts_with("line 1: "), "{line}");
    assert!(!line.contains(": :"), "{line}");
}

#[test]
fn founders_must_agree_with_the_node() {
    // A founder is one of the nodes that form a new cluster. This writes its entry, with three ports from `base` on.
    let founder = |id: u64, base: u16| {
        format!(
            "[[cluster.founders]]\nid = {id}\npeer_address = \"10.0.0.1:{}\"\n\
             partner_address = \"10.0.0.1:{}\"\nhttp_address = \"10.0.0.1:{}\"\n",
            base,
            base + 1,
            base + 2
        )
    };
    assert_eq!(read_error(&founder(2, 1000)), "cluster.founders: must include this node (node.id = 1)");
    assert_eq!(read_error(&founder(1, 1000)), "cluster.founders: the addresses of node 1 differ from those in [node]");
    assert_eq!(read_error(&(founder(2, 1000) + &founder(2, 2000))), "cluster.founders: node 2 is listed twice");
    // Now the addresses agree. But other machines can reach them and TLS is off, so a secret is required.
    let node = "[node]\npeer_address = \"10.0.0.1:1000\"\npartner_address = \"10.0.0.1:1001\"\n\
                http_address = \"10.0.0.1:1002\"\n";
    let both = node.to_owned() + &founder(1, 1000) + &founder(2, 2000);
    assert!(read_error(&both).starts_with("cluster.secret: must be set"));
}

#[test]
fn threads_follow_the_cores_unless_they_are_set() {
    let mut config = Config::default();
    let threads = |config: &Config, cores| (config.node.runtime_threads(cores), config.http.worker_threads(cores));
    assert_eq!([1, 2, 8, 256].map(|cores| threads(&config, cores)), [(2, 1), (2, 1), (8, 4), (64, 16)]);
    (config.node.threads, config.http.workers) = (1, 3);
    assert_eq!(threads(&config, 8), (1, 3));
}
