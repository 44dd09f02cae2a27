//! Generates N payments, reconciles them, and prints the time and the peak memory.
//!
//! `cargo run --release -p onsale-statements --example scale -- 1000000 [--by-id]`. With `--by-id` no row has our reference.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, BufWriter, Write};
use std::time::Instant;

use onsale_statements::{Kind, Movement, Options, Order, reconcile};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let count: u64 = std::env::args().nth(1).map_or(Ok(100_000), |text| text.parse())?;
    let by_id = std::env::args().any(|word| word == "--by-id");
    let dir = tempfile::tempdir()?;
    let [statement, orders] = ["statement.csv", "orders.ndjson"].map(|name| dir.path().join(name));
    let mut csv = BufWriter::new(File::create(&statement)?);
    let mut ndjson = BufWriter::new(File::create(&orders)?);
    writeln!(csv, "time,kind,payment,id,amount,currency,fee")?;
    for number in 0..count {
        let json = serde_json::to_string(&order(count - 1 - number))?;
        writeln!(ndjson, "{json}")?;
        let order = order(number);
        let reference = if by_id { "" } else { &order.reference };
        for (movement, kind) in order.movements.iter().zip(["charge", "refund"]) {
            // Make every thousandth order differ by one cent.
            let amount = movement.amount + i64::from(number % 1000 == 999);
            writeln!(csv, "{},{kind},{reference},{},{amount},EUR,30", movement.at_ms, movement.provider_id)?;
        }
    }
    csv.flush()?;
    ndjson.flush()?;

    let (start, cpu_before_s) = (Instant::now(), cpu_s());
    let orders = BufReader::new(File::open(orders)?).lines().map(|line| Ok(serde_json::from_str(&line?)?));
    let (summary, _) = reconcile(&[statement], orders, &Options::default(), &Default::default(), drop)?;
    println!("{summary}\ntime: {:.2} s", start.elapsed().as_secs_f64());
    assert_eq!(summary.differences.values().sum::<u64>(), count / 1000);
    if let Some((before, after)) = cpu_before_s.zip(cpu_s()) {
        println!("CPU: {:.2} s", after - before);
    }
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    println!("peak memory: {}", peak.unwrap_or("not known").trim());
    Ok(())
}

/// Returns a paid order. Every tenth has a partial refund.
fn order(number: u64) -> Order {
    let movement = |kind, suffix, amount| Movement {
        kind,
        provider_id: format!("ch_{number:024}{suffix}"),
        amount,
        currency: "EUR".into(),
        at_ms: 1_788_264_000_000 + number * 500,
        is_done: true,
        fee: Some(30),
    };
    let mut movements = vec![movement(Kind::Charge, "", 9000)];
    if number.is_multiple_of(10) {
        movements.push(movement(Kind::Refund, "/1", -4500));
    }
    Order { reference: format!("{number:032x}"), tickets: 1, is_paid: true, movements }
}

/// Returns the CPU time of the main thread on Linux.
fn cpu_s() -> Option<f64> {
    let text = fs::read_to_string("/proc/self/schedstat").ok()?;
    Some(text.split(' ').next()?.parse::<f64>().ok()? / 1e9)
}
