//! `onsale ctl top` on a real cluster that loses a node.

use std::cell::RefCell;
use std::fs::File;
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::fd::{AsRawFd as _, FromRawFd as _};
use std::process::Command;
use std::ptr::null_mut;

use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;
use serde_json::Value;

use crate::admin::client::{ApiCall, until};
use crate::admin::{HALL, start};
use crate::support::program::{ONSALE, as_operator, stdout_of};

fn top(cluster: &LocalCluster, args: &[&str]) -> Result<String, String> {
    stdout_of(as_operator(cluster, 0, "ctl top --every 1").args(args))
}

#[test]
fn top_shows_nodes_and_events_and_reports_a_dead_node() {
    let mut cluster = start(3, Config::default());
    let event = until("an event is created", || {
        let create = ApiCall::new(&cluster, "POST", "/v1/events?name=Aida&dedupe=true").body(HALL);
        create.send_to(&cluster.nodes()[0].http_address).json()["event_id"].as_u64()
    });
    cluster.api().command(event, "open").unwrap();
    let view = until("only the backup is missing", || {
        let view: Value = serde_json::from_str(&top(&cluster, &["--json"]).ok()?).unwrap();
        let lines = view["attention"].as_array()?.iter().filter_map(|it| it.as_str()?.split('.').next());
        // Ignore the disk warning, which depends on the machine that runs the tests.
        let is_healthy = lines.filter(|it| *it != "A disk is nearly full").eq(["There is no backup"]);
        (is_healthy && view["events"][0]["orders_per_s"] == 0.0).then_some(view)
    });
    assert_eq!(view["events"][0]["phase"], "open", "{view}");
    for node in 0..3 {
        let free = view["nodes"][node]["disk_free_bytes"].as_f64();
        assert!(free > Some(0.0), "{view}");
    }
    until("a mistyped event is refused", || {
        let refusal = top(&cluster, &["999"]).unwrap_err();
        refusal.contains("there is no event 999").then_some(())
    });

    cluster.kill(2);
    let text = until("the node is reported down", || {
        let text = top(&cluster, &[]).ok()?;
        text.contains(" ! node 3 is not responding").then_some(text)
    });
    assert!(text.contains("Aida") && !text.contains('\x1b'), "{text}");
}

/// Returns the user's and the program's end of a new pseudo-terminal.
fn terminal() -> (File, File) {
    let (mut user, mut program) = (0, 0);
    // SAFETY: the null arguments are optional, and nothing else owns the two new descriptors.
    unsafe {
        let status = libc::openpty(&mut user, &mut program, null_mut(), null_mut(), null_mut());
        assert_eq!(status, 0);
        (File::from_raw_fd(user), File::from_raw_fd(program))
    }
}

fn modes(terminal: &File) -> [libc::tcflag_t; 3] {
    // SAFETY: `termios` is plain data, and the descriptor is open.
    unsafe {
        let mut modes: libc::termios = std::mem::zeroed();
        assert_eq!(libc::tcgetattr(terminal.as_raw_fd(), &mut modes), 0);
        [modes.c_iflag, modes.c_oflag, modes.c_lflag]
    }
}

#[test]
fn q_and_ctrl_c_quit_and_restore_the_terminal() {
    let cluster = start(1, Config::default());
    until("the node responds", || top(&cluster, &[]).ok());
    let url = format!("http://{}", cluster.nodes()[0].http_address);
    for (keys, status) in [("xq", 0), ("\x03", 130)] {
        let (mut user, program) = terminal();
        let before = modes(&user);
        let child = Command::new(ONSALE)
            .args(["ctl", "--url", &url, "--key", cluster.operator_key()])
            .args(["top", "--every", "3600"])
            .stdin(program.try_clone().unwrap())
            .stdout(program)
            .spawn()
            .expect("the program starts");
        let mut title = String::new();
        BufReader::new(&user).read_line(&mut title).unwrap();
        let during = modes(&user);
        user.write_all(keys.as_bytes()).unwrap();
        let child = RefCell::new(child);
        let exit = until("it quits", || child.borrow_mut().try_wait().unwrap());
        assert_eq!(exit.code(), Some(status));
        assert!(title.contains("q to quit"), "{title}");
        assert_ne!(during, before);
        assert_eq!(modes(&user), before);
    }
}
