//! Tests of the demo's arguments.

use clap::Parser as _;

use super::*;

#[derive(clap::Parser)]
struct Cli {
    #[command(flatten)]
    args: Args,
}

fn args(line: &str) -> Result<Args, clap::Error> {
    Cli::try_parse_from(format!("demo {line}").split_whitespace()).map(|line| line.args)
}

#[test]
fn built_in_and_generated_arenas_are_valid() {
    assert_eq!(load_venue(&args("").unwrap()).unwrap().places, 20_000);
    assert_eq!(load_venue(&args("--seats 700").unwrap()).unwrap().places, 700);
}

#[test]
fn bad_flags_and_files_are_rejected_in_one_line() {
    assert!(args("--seats 5").is_err());
    assert!(args("--seats 200000").is_err());
    assert!(args("--seats 500 --plan x.json").is_err());
    assert!(args("--dedupe").is_err());
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| dir.path().join(name).display().to_string();
    let error_for = |line: String| match load_venue(&args(&line).unwrap()) {
        Ok(_) => panic!("{line} was accepted"),
        Err(error) => format!("{error:#}"),
    };
    let text = error_for(format!("--plan {}", path("none.json")));
    assert!(text.contains("cannot read the plan"), "{text}");
    std::fs::write(path("bad.json"), "{\"zones\": 7}").unwrap();
    let text = error_for(format!("--plan {}", path("bad.json")));
    assert!(text.contains("is not valid"), "{text}");
    assert_eq!(text.lines().count(), 1, "{text}");
}

#[test]
fn many_kills_lengthen_the_sale() {
    let long = args("--kills 20").unwrap();
    assert_eq!(target_duration(&long), Duration::from_secs(60));
    assert_eq!(kill_plan(&long), Plan::Random(20));
    assert_eq!(kill_plan(&args("").unwrap()), Plan::LeaderHalfway);
}
