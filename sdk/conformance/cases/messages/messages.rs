use std::time::Duration;

use weir::{Egress, Mail};

#[derive(weir::Json)]
struct More {
    n: i64,
}

#[derive(weir::Json)]
struct Sum {
    total: i64,
}

#[derive(weir::Json)]
#[weir(typename = "conformance/over")]
struct Over {}

#[weir::stateful("conformance/counter")]
fn messages(more: More, total: &mut i64, mail: &mut Mail) {
    *total += more.n;
    mail.reply(&Sum { total: *total });
    mail.send_after_with("over", Duration::from_secs(60 * 60), &mail.own(), &Over {}); // replaces the previous one
}

#[weir::message(messages)]
fn over(
    _: Over,
    total: &mut i64,
    mail: &Mail,
    #[weir(name = "conformance/told")] told: &mut Egress<Sum>,
) {
    told.send(&mail.own().id, &Sum { total: *total });
    *total = 0;
}
