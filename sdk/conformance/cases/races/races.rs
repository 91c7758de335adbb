use std::time::Duration;

use weir::{Address, Context, Egress, Either, Endpoint, Mail, Signal, StepError};

const HOUR: Duration = Duration::from_secs(60 * 60);

#[derive(weir::Json)]
struct Number {
    n: i64,
}

#[derive(weir::Json)]
#[weir(typename = "conformance/bid")]
struct Bid {
    n: i64,
}

#[derive(weir::Json)]
#[weir(typename = "conformance/peek")]
struct Peek {}

#[derive(weir::Json)]
struct Event {
    event: String,
    n: i64,
}

fn event(name: &str, n: i64) -> Event {
    let event = name.to_owned();
    Event { event, n }
}

#[weir::workflow("conformance/courier")]
async fn courier(hours: Number, mail: &Mail) -> weir::Result {
    mail.sleep(hours.n as u32 * HOUR).await?;
    mail.reply(&hours);
    Ok(())
}

#[weir::workflow("conformance/auction")]
async fn auction(
    round: Number,
    rounds: &mut i64,
    mail: &Mail,
    ctx: &Context,
    bids: &Signal<Bid>,
    ledger: &Endpoint,
    #[weir(name = "conformance/events")] events: &Egress<Event>,
) -> weir::Result {
    let (id, started) = (mail.own().id, ctx.now());
    let report = |name: &str, n| events.send(&id, &event(name, n));
    let report_hours = |name: &str| report(name, ctx.now().since(started).as_secs() as i64 / 3600);
    let call = async |name: &str, n| {
        let courier = Address::new("conformance/courier", name);
        let reply = mail.call::<Number>(&courier, &Number { n }, None).await;
        reply.map(drop)
    };
    let branch = async |name: &str, pauses: &[u32]| {
        for &hours in pauses {
            mail.sleep(hours * HOUR).await?;
            report_hours(name);
        }
        Ok::<_, StepError>(())
    };

    *rounds += 1;
    let mut deadline = weir::start(mail.sleep_until(started + 2 * HOUR));
    while let Either::Left(bid) = weir::race(bids.wait(None), &mut deadline).await {
        let bid = bid?;
        report("bid", bid.n * round.n);
        mail.publish(&event("leading", bid.n));
    }
    mail.sleep(HOUR).await?; // a bid during this hour belongs to the next round
    if round.n == 1 {
        mail.continue_as_new(&Number { n: 2 });
        return Ok(());
    }

    let mut slow = weir::start(call("slow", 5));
    let mut fast = weir::start(call("fast", 1));
    let mut timeout = weir::start(mail.sleep(3 * HOUR));
    let (winner, outcome) = weir::race_all([&mut slow, &mut fast, &mut timeout]).await;
    outcome?;
    report("fastest", winner as i64);
    report_hours("fast");
    slow.await?;
    report_hours("slow");

    let (left, right) = weir::join(branch("left", &[1, 2]), branch("right", &[2])).await;
    left.and(right)?;

    let winner = weir::race(mail.sleep(HOUR), ledger.post("/sales", &id)).await;
    report("request", matches!(winner, Either::Right(_)).into());
    for _ in 0..40 {
        mail.sleep(HOUR).await?;
    }
    report_hours("long");
    mail.reply(&event("rounds", *rounds));
    Ok(())
}

#[weir::read_only(auction)]
fn peek(_: Peek, mail: &Mail) -> weir::Result {
    mail.reply(&mail.progress()?.unwrap_or_else(|| event("none", 0)));
    Ok(())
}

#[weir::workflow("conformance/booking")]
async fn booking(hours: Number, mail: &Mail) -> weir::Result {
    let saga = async {
        let reply = mail
            .call::<Number>(&Address::new("conformance/courier", "trip"), &hours, None)
            .await;
        if reply.is_err_and(|e| e.effect() == Some(weir::StepEffect::Unknown))
            && mail.sleep(HOUR).await.is_ok()
        {
            mail.reply(&event("undone", hours.n));
        }
    };
    weir::race(mail.sleep(10 * HOUR), saga).await;
    Ok(())
}
