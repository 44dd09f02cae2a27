//! The binary `onsale`.

fn main() -> std::process::ExitCode {
    onsale::Cli::run(std::env::args_os())
}
