use std::time::Duration;

use weir::{Address, Context, Egress, Endpoint, Mail, Signal, StepError};

const HOUR: Duration = Duration::from_secs(60 * 60);

#[derive(weir::Json)]
struct Money {
    amount: i64,
}

#[derive(weir::Json)]
#[weir(typename = "conformance/approval")]
struct Approval {
    by: String,
}

#[derive(weir::Json)]
#[weir(typename = "conformance/status")]
struct Status {}

#[derive(weir::Json)]
struct Event {
    event: String,
    n: i64,
}

#[weir::stateful("conformance/bank")]
fn bank(money: Money, balance: &mut i64, mail: &mut Mail) -> weir::Result {
    if money.amount > 100 {
        weir::fail!("the amount is too high");
    }
    *balance += money.amount;
    mail.reply(&Money { amount: *balance });
    Ok(())
}

#[weir::workflow("conformance/order")]
async fn order(
    money: Money,
    shipped: &mut i64,
    mail: &Mail,
    ctx: &Context,
    approval: &Signal<Approval>,
    shipping: &Endpoint,
    #[weir(name = "conformance/events")] events: &mut Egress<Event>,
) -> weir::Result {
    let (id, started) = (mail.own().id, ctx.now());
    let account = Address::new("conformance/bank", &id);
    let report = |event: &str, n| {
        events.send(
            &id,
            &Event {
                event: event.to_owned(),
                n,
            },
        )
    };
    report("accepted", money.amount);
    let Ok(charged) = mail.call::<Money>(&account, &money, None).await else {
        report("declined", 0);
        return Ok(());
    };
    match approval.wait(Some(72 * HOUR)).await {
        Err(StepError::TimedOut(_)) => {
            let refunded: Money = mail
                .call(
                    &account,
                    &Money {
                        amount: -money.amount,
                    },
                    Some(HOUR),
                )
                .await?;
            report("expired", refunded.amount);
            return Ok(());
        }
        decision => report(&decision?.by, charged.amount),
    }
    *shipped += 1;
    mail.sleep(HOUR).await?;
    let parcel = shipping.post("/parcels", &id).await?;
    report(
        std::str::from_utf8(&parcel.body)?,
        (ctx.now().since(started).as_secs() / HOUR.as_secs()) as i64,
    );
    Ok(())
}

#[weir::read_only(order)]
fn status(_: Status, shipped: &i64, mail: &mut Mail) {
    mail.reply(&Event {
        event: "shipped".to_owned(),
        n: *shipped,
    });
}
