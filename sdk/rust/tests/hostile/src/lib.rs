//! Misbehaves in the way that each row requests, and keeps a counter that must not be affected.

use std::hint::black_box;

use weir::Output;

#[derive(weir::Row)]
struct Ask {
    what: String,
}

#[derive(weir::Row)]
struct Count {
    what: String,
    rows: i64,
}

#[weir::function(key = "what")]
fn everybody(ask: Ask, seen: &mut i64, note: &mut String, out: &mut Output<Count>) -> weir::Result {
    *seen += 1;
    let numbers = [1, 2, 3];
    match ask.what.as_str() {
        "refuse" => weir::fail!("a bad row"),
        "error of a library" => *seen = "seven".parse()?,
        "panic" => panic!("on {}", "purpose"),
        "unwrap" => *seen = "seven".parse().unwrap(),
        "index" => *seen = numbers[black_box(7)],
        "division" => *seen /= black_box(0),
        "recursion" => *seen = deeper(*seen),
        "memory" => *seen = black_box(vec![1u8; 1 << 30]).len() as i64,
        "exit" => std::process::exit(3),
        "loop" => loop {
            black_box(seen as *mut i64);
        },
        "file" => drop(std::fs::File::open("/etc/passwd")?),
        "clock" => *seen = std::time::Instant::now().elapsed().as_secs() as i64,
        "thread" => drop(std::thread::spawn(|| ()).join()),
        "large state" => note.push_str(&"n".repeat(100_000)),
        "many rows" => (0..1 << 20).for_each(|rows| out.emit(Count { what: String::new(), rows })),
        "log" => weir::warn!("a line of {} words", 5),
        _ => {}
    }
    out.emit(Count { what: ask.what, rows: *seen });
    Ok(())
}

#[allow(unconditional_recursion)]
#[inline(never)]
fn deeper(n: i64) -> i64 {
    black_box(deeper(black_box(n + 1)) + 1)
}
