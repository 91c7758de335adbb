//! Tests of stateful functions.

use std::time::Duration;

use crate::testing::App;
use crate::{Address, Egress, Http, Mail, Request, Response, Text};

const QUIET: Duration = Duration::from_secs(1800);

#[derive(Clone, Debug, PartialEq, crate::Json)]
struct Visit {
    page: String,
}

#[derive(Clone, Debug, PartialEq, crate::Json)]
#[weir(typename = "shop/visits")]
struct Visits {
    visits: i64,
}

#[derive(crate::Json)]
#[weir(typename = "shop/over")]
struct Over {}

#[crate::stateful("shop/visitor")]
fn visitor(visit: Visit, seen: &mut i64, mail: &mut Mail, price: &mut Http) -> crate::Result {
    *seen += 1;
    let own = mail.own();
    match visit.page.as_str() {
        "" => crate::fail!("{} sees nothing", own.id),
        "/leave" => mail.cancel("quiet"),
        "/price" => {
            price.send(&Request { url: "http://prices/".into(), attempts: 3, ..Request::default() }, own.id.as_bytes())
        }
        _ => mail.send_after_with("quiet", QUIET, &own, &Over {}),
    }
    mail.reply(&Visits { visits: *seen });
    mail.send(&Address::new("shop/total", "all"), &Visits { visits: 1 });
    Ok(())
}

#[crate::message(visitor)]
fn over(_: Over, seen: &mut i64, #[weir(name = "shop/sessions")] sessions: &mut Egress<Visits>, mail: &Mail) {
    sessions.send(&mail.own().id, &Visits { visits: *seen });
    *seen = 0;
}

#[crate::answer(visitor)]
fn price(r: Response, mail: &mut Mail, #[weir(name = "shop/prices")] prices: &mut Egress<Text>) {
    assert_eq!(r.payload, mail.own().id.as_bytes());
    prices.send("", &Text(format!("{}: {}{}", r.status, String::from_utf8_lossy(&r.body), r.error)));
}

#[crate::stateful("shop/total")]
fn total(more: Visits, all: &mut i64) {
    *all += more.visits;
}

#[test]
fn a_session_ends_when_its_visitor_is_quiet() {
    let mut app = App::new();
    let (ann, bob, me) =
        (Address::new("shop/visitor", "ann"), Address::new("shop/visitor", "bob"), Address::new("test/me", "1"));
    let page = |page: &str| Visit { page: page.into() };
    app.deliver_from(&me, &ann, &page("/"));
    app.deliver(&bob, &page("/"));
    app.deliver(&bob, &page("/leave"));
    app.deliver(&ann, &page(""));
    assert_eq!(app.received::<Visits>(&me), [Visits { visits: 1 }]);
    app.advance(QUIET - Duration::from_secs(1));
    app.deliver(&ann, &page("/prices"));
    app.advance(QUIET - Duration::from_secs(1));
    assert_eq!(app.egress::<Visits>("shop/sessions"), []);
    app.advance(Duration::from_secs(1));
    assert_eq!(app.egress("shop/sessions"), [("ann".to_owned(), Visits { visits: 2 })]);
    assert_eq!(app.function("shop/total").state::<i64>("all", "all"), Some(4));
    assert_eq!(app.function("shop/visitor").state::<i64>("seen", "ann"), None);
    assert!(app.function("shop/visitor").failures()[0].text.contains("ann sees nothing"));
}

#[test]
fn a_request_is_answered_by_the_function_of_its_name() {
    let mut app = App::new();
    app.deliver(&Address::new("shop/visitor", "ann"), &Visit { page: "/price".into() });
    let asked = app.requests();
    assert_eq!((asked.len(), asked[0].request.url.as_str(), asked[0].request.attempts), (1, "http://prices/", 3));
    app.answer(&asked[0], Response { status: 200, body: b"12.50".to_vec(), ..Response::default() });
    assert_eq!(app.egress("shop/prices"), [(String::new(), Text("200: 12.50".into()))]);
    assert_eq!(app.requests(), []);
}

#[test]
fn a_message_without_a_handler_is_rejected() {
    let mut app = App::new();
    app.deliver(&Address::new("shop/total", "all"), &Text("hello".into()));
    app.deliver(&Address::new("shop/visitor", "ann"), &Text("hello".into()));
    for kind in ["shop/total", "shop/visitor"] {
        let failures = app.function(kind).failures();
        assert_eq!((failures.len(), failures[0].text.as_str()), (1, "no handler for messages of type io.weir/text"));
    }
}
