//! Races, cancellation, progress and continue-as-new.

use std::cell::Cell;
use std::future::poll_fn;
use std::time::Duration;

use crate::testing::App;
use crate::{
    Address, Bytes, Context, Egress, Endpoint, EndpointResponse, Mail, Signal, Text, join_all, race, race_all, start,
};

const HOUR: Duration = Duration::from_secs(3600);

#[derive(Debug, crate::Json)]
#[weir(typename = "races/bid")]
struct Bid {
    n: i64,
}

#[derive(crate::Json)]
#[weir(typename = "races/bid")]
struct InvalidBid {
    n: String,
}

#[crate::workflow("races/racer")]
async fn racer(
    script: Text,
    mail: &Mail,
    ctx: &Context,
    bids: &Signal<Bid>,
    ledger: &Endpoint,
    #[weir(name = "races/log")] log: &Egress<Text>,
) -> crate::Result {
    let started = ctx.now();
    macro_rules! report {
        ($value:expr) => {{
            let value = $value;
            log.send("", &Text(format!("{} {value:?}", ctx.now().since(started).as_secs() / 3600)));
        }};
    }
    match script.0.as_str() {
        "order" => {
            let mut sleeps = Vec::from([4, 2, 1, 3].map(|hours| start(mail.sleep(hours * HOUR))));
            mail.sleep_until(started + 5 * HOUR).await?;
            report!(race_all(&mut sleeps).await);
            let [four, two, _, three] = &mut sleeps[..] else { unreachable!() };
            report!(race(three, race(&mut *four, join_all([two]))).await);
            report!(four.await);
        }
        "withdraw" => {
            drop(start(bids.wait(None)));
            drop(start(mail.sleep(9 * HOUR)));
            let mut loser = start(bids.wait(Some(5 * HOUR)));
            report!(race(&mut loser, mail.sleep(HOUR)).await);
            report!(bids.wait(None).await?.n);
            report!(loser.await.is_err());
        }
        "join" => {
            let polls = &Cell::new(0);
            join_all((1..=20).map(|hours| {
                let mut sleep = Box::pin(mail.sleep(hours * HOUR));
                poll_fn(move |cx| {
                    polls.set(polls.get() + 1);
                    sleep.as_mut().poll(cx)
                })
            }))
            .await;
            report!(polls.get());
        }
        "cancel" => {
            let (child, message) = (Address::new("races/racer", "bob"), Text::default());
            let call = start(mail.call::<Text>(&child, &message, None));
            report!(ledger.get("/charge").await.unwrap_err().canceled());
            report!(call.await.unwrap_err().effect());
            report!(ledger.get("/refund").await?.status);
        }
        "continue" => {
            mail.publish(&Bid { n: 7 });
            mail.continue_as_new(&Text::default());
        }
        _ => report!(mail.sleep(HOUR).await.is_ok()),
    }
    Ok(())
}

#[crate::read_only(racer)]
fn progress(_: Bytes, mail: &Mail, #[weir(name = "races/log")] log: &Egress<Text>) {
    log.send("", &Text(format!("{:?} {}", mail.progress::<Bid>(), mail.progress::<Text>().is_ok())));
}

fn run(script: &str) -> (App, Address) {
    let mut app =
        App::new().endpoint("ledger", |_| Ok(EndpointResponse { status: 200, ..EndpointResponse::default() }));
    let ann = Address::new("races/racer", "ann");
    app.hold_requests("ledger");
    app.deliver(&ann, &Text(script.into()));
    (app, ann)
}

fn logged(mut app: App) -> Vec<String> {
    app.advance(24 * HOUR);
    app.egress::<Text>("races/log").into_iter().map(|(_, text)| text.0).collect()
}

#[test]
fn a_race_follows_the_order_of_completion() {
    assert_eq!(logged(run("order").0), ["5 (2, Ok(()))", "5 Right(Right([Ok(())]))", "5 Ok(())"]);
}

#[test]
fn a_losing_signal_wait_is_withdrawn_and_keeps_its_deadline() {
    let (mut app, ann) = run("withdraw");
    app.advance(2 * HOUR);
    assert_eq!(app.awaiting(&ann), ["signal races/bid"]);
    app.deliver(&ann, &Bid { n: 7 });
    app.advance(HOUR);
    app.deliver(&ann, &InvalidBid { n: "many".into() });
    assert!(app.function("races/racer").failures()[0].text.starts_with("invalid signal"));
    assert_eq!(logged(app), ["1 Right(Ok(()))", "2 7", "5 true"]);
}

#[test]
fn join_all_polls_only_the_completed_future() {
    assert_eq!(logged(run("join").0), ["20 40"]);
}

#[test]
fn a_cancellation_is_delivered_once_and_reports_effects() {
    let (mut app, ann) = run("cancel");
    app.cancel(&ann);
    app.cancel(&ann);
    app.release_requests("ledger");
    assert_eq!(logged(app), ["0 Some(Unknown)", "0 Some(Unknown)", "0 false", "0 200"]);
}

#[test]
fn progress_survives_continue_as_new() {
    let (mut app, ann) = run("continue");
    app.deliver(&ann, &Bytes::default());
    app.advance(HOUR);
    app.deliver(&ann, &Bytes::default());
    assert_eq!(logged(app), ["Ok(Some(Bid { n: 7 })) false", "1 true", "Ok(None) true"]);
}
