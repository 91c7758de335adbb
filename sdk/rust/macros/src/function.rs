//! Generates the code around the handlers of functions, inputs and timers.

use proc_macro::{Ident, Literal, TokenStream, TokenTree};

use crate::parse::{Field, Handler, Opt, Result, Wrong, handler, options, reference, with_lifetime};
use crate::quote::{fill, text};

/// The kind of a handler's first parameter.
enum First {
    Row,
    /// A broadcast row.
    Rule,
    Time,
    /// A message, with the statement that declares the function or the handler's role.
    Message(&'static str),
}

pub fn function(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    let (options, h) = (options(given)?, handler(item)?);
    check(&options, &["key", "changelog", "positions", "name", "removes", "merges"])?; // aggregate.rs sets the last two
    let name = value(&options, "name").unwrap_or_else(|| h.name.to_string());
    piece(&h, &name, &fill("__weir::What::Main", &[]), First::Row, &options)
}

pub fn input(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    let (of, options, h) = belongs(given, item)?;
    check(&options, &["key"])?;
    piece(&h, &of, &fill("__weir::What::Input", &[]), First::Row, &options)
}

pub fn broadcast(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    let (of, options, h) = belongs(given, item)?;
    check(&options, &[])?;
    piece(&h, &of, &fill("__weir::What::Broadcast", &[]), First::Rule, &options)
}

pub fn pipeline(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    let h = handler(item)?;
    if !given.is_empty() || h.params.len() != 1 || !h.returns.is_empty() {
        return Err(Wrong::at(
            h.name.span(),
            "a pipeline function must have the signature fn NAME(p: &mut weir::Pipeline)",
        ));
    }
    let with = [("__NAME", text(&plain_name(&h.name))), ("__CALL", TokenTree::Ident(h.name.clone()).into())];
    let mut all = h.item;
    all.extend(fill(
        "const _: () = {
            use ::weir::__private as __weir;
            ::weir::__register!(__weir::register_pipeline(__NAME, __CALL));
        };",
        &with,
    ));
    Ok(all)
}

pub fn timer(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    let (of, options, h) = belongs(given, item)?;
    check(&options, &[])?;
    let what = fill("__weir::What::Timer(__NAME)", &[("__NAME", text(&h.name.to_string()))]);
    piece(&h, &of, &what, First::Time, &options)
}

pub fn stateful(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    addressable(given, item, "f.stateful();")
}

pub fn workflow(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    addressable(given, item, "f.workflow();")
}

pub fn read_only(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    let (of, options, h) = belongs(given, item)?;
    check(&options, &[])?;
    let declare = "f.read_only(<__ROW as __weir::Message>::TYPENAME);";
    piece(&h, &of, &of_message(&h, ""), First::Message(declare), &options)
}

fn addressable(given: TokenStream, item: TokenStream, declare: &'static str) -> Result<TokenStream> {
    let h = handler(item)?;
    let address = given.to_string().trim_matches('"').to_owned();
    let parts: Vec<&str> = address.split('/').collect();
    let fits = |p: &&str| !p.is_empty() && p.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
    if parts.len() != 2 || !parts.iter().all(fits) {
        return Err(Wrong::at(
            h.name.span(),
            "specify the function type as namespace/name: #[weir::stateful(\"shop/visitor\")]",
        ));
    }
    piece(&h, &h.name.to_string(), &of_message(&h, &address), First::Message(declare), &[])
}

pub fn message(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    let (of, options, h) = belongs(given, item)?;
    check(&options, &[])?;
    piece(&h, &of, &of_message(&h, ""), First::Message(""), &options)
}

fn of_message(h: &Handler, address: &str) -> TokenStream {
    let ty = h.params.first().map(|f| reference(f.ty.clone()).map_or(f.ty.clone(), |(_, ty)| ty)).unwrap_or_default();
    let with = [("__ADDRESS", text(address)), ("__T", ty)];
    fill("__weir::What::Message { address: __ADDRESS, typename: <__T as __weir::Message>::TYPENAME }", &with)
}

pub fn answer(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    let (of, options, h) = belongs(given, item)?;
    check(&options, &[])?;
    let what = fill("__weir::What::Answer(__NAME)", &[("__NAME", text(&h.name.to_string()))]);
    piece(&h, &of, &what, First::Message(""), &options)
}

/// Parses a handler that belongs to another function, whose name is the first option.
fn belongs(given: TokenStream, item: TokenStream) -> Result<(String, Vec<Opt>, Handler)> {
    let (mut options, h) = (options(given)?, handler(item)?);
    if options.is_empty() || options[0].value.is_some() {
        return Err(Wrong::at(
            h.name.span(),
            "specify the function that this handler belongs to: #[weir::timer(count)]",
        ));
    }
    let of = options.remove(0).name;
    Ok((of, options, h))
}

pub fn check(options: &[Opt], known: &[&str]) -> Result<()> {
    match options.iter().find(|o| !known.contains(&o.name.as_str())) {
        Some(o) => Err(Wrong::at(o.at, format!("unknown option {}; available: {}", o.name, known.join(", ")))),
        None => Ok(()),
    }
}

pub fn value(options: &[Opt], name: &str) -> Option<String> {
    options.iter().find(|o| o.name == name).and_then(|o| o.value.clone())
}

fn plain_name(name: &Ident) -> String {
    name.to_string().trim_start_matches("r#").to_owned()
}

/// The name of a parameter, which may be marked as unused.
fn plain(f: &Field) -> String {
    let name = plain_name(&f.name);
    let name = name.trim_start_matches('_');
    if name.is_empty() { "row".to_owned() } else { name.to_owned() }
}

fn number(n: usize) -> TokenStream {
    TokenTree::Literal(Literal::usize_suffixed(n)).into()
}

/// Generates the loop that calls a handler, and its registration.
fn piece(h: &Handler, of: &str, what: &TokenStream, first: First, options: &[Opt]) -> Result<TokenStream> {
    let Some((lead, others)) = h.params.split_first() else {
        let why = match first {
            First::Row | First::Rule => "the first parameter must be the row: fn count(row: Visit)",
            First::Time => "the first parameter must be the timer's time: at: weir::Timestamp",
            First::Message(_) => "the first parameter must be the message",
        };
        return Err(Wrong::at(h.name.span(), why));
    };
    let (mut declare, mut take, mut arguments, mut settle, mut put) = <(_, _, _, _, _)>::default();
    for (i, f) in others.iter().enumerate() {
        let Some((mutable, ty)) = reference(f.ty.clone()) else {
            return Err(Wrong::at(
                f.name.span(),
                "all parameters after the first must be references: total: &mut Total",
            ));
        };
        let with = [
            ("__I", number(i)),
            ("__P", format!("__p{i}").parse().expect("a name")),
            ("__T", with_lifetime(ty, "_")),
            ("__NAME", text(&plain(f))),
            ("__OPTIONS", param_options(f)?),
        ];
        let add = |to: &mut TokenStream, template: &str| to.extend(fill(template, &with));
        add(&mut declare, "f.param::<__T>(__NAME, __OPTIONS);");
        add(&mut take, "let mut __P = __r.take::<__T>(__I);");
        add(
            &mut arguments,
            if mutable {
                "<__T as __weir::Param>::lend(&mut __P, __now),"
            } else {
                "&*<__T as __weir::Param>::lend(&mut __P, __now),"
            },
        );
        add(&mut settle, "<__T as __weir::Param>::settle(&mut __P, __now);");
        add(&mut put, "__r.put(__I, __P);");
    }
    let key = value(options, "key").unwrap_or_default();
    let keys: String = key.split(',').map(str::trim).filter(|k| !k.is_empty()).map(|k| format!("{k:?},")).collect();
    let (by_reference, row) = match reference(lead.ty.clone()) {
        Some((_, ty)) => ("&", ty),
        None => ("", lead.ty.clone()),
    };
    let (input, rows, argument) = match first {
        First::Row | First::Rule => (
            if matches!(first, First::Rule) {
                "f.input::<__ROW>(__INPUT, &[]); f.broadcast();"
            } else {
                "f.input::<__ROW>(__INPUT, &[__KEYS]);"
            },
            "let ::core::option::Option::Some(__rows) = __r.rows::<__ROW>() else { return };",
            format!("{by_reference}<__ROW as __weir::Row>::read(&__rows, __now.row as usize)"),
        ),
        First::Time => ("", "", format!("{by_reference}__r.time(__now)")),
        First::Message(declare) => (
            declare,
            "let ::core::option::Option::Some(__rows) = __r.rows::<__weir::Received>() else { return };",
            format!("{by_reference}__message"),
        ),
    };
    // A message that cannot be decoded fails, and ends the loop.
    let read = match first {
        First::Message(_) => {
            "let ::core::option::Option::Some(__message) = __weir::receive::<__ROW>(&__rows, __now) else { continue };"
        }
        _ => "",
    };
    let groups = match (value(options, "removes"), value(options, "merges")) {
        (Some(removes), Some(merges)) => format!("f.aggregate({}, {});", removes == "1", merges == "1"),
        _ => String::new(),
    };
    let needs: String = ["changelog", "positions"]
        .iter()
        .filter(|n| options.iter().any(|o| o.name == **n))
        .map(|n| format!("f.need({n:?}, true);"))
        .collect();
    let (asynchronous, call) = if h.is_async {
        let call = format!(
            "if let ::core::option::Option::Some(__answer) = __weir::drive(__CALL({argument}, __ARGUMENTS)) {{
                __weir::give(__answer, &mut __out, __now);
            }}"
        );
        ("f.asynchronous();", call)
    } else {
        ("", format!("let __answer = __CALL({argument}, __ARGUMENTS); __weir::give(__answer, &mut __out, __now);"))
    };
    let returns =
        if h.returns.is_empty() { "()".parse().expect("a type") } else { with_lifetime(h.returns.clone(), "_") };
    let with = [
        ("__ROW", with_lifetime(row, "_")),
        ("__INPUT", text(&plain(lead))),
        ("__KEYS", keys.parse().expect("a list of texts")),
        ("__CALL", TokenTree::Ident(h.name.clone()).into()),
        ("__REGISTER", register(h, of, what)),
        ("__RUN", runner(h)),
        ("__DECLARE", declare),
        ("__TAKE", take),
        ("__ARGUMENTS", arguments),
        ("__SETTLE", settle),
        ("__PUT", put),
        ("__N", number(others.len())),
        ("__RETURNS", returns),
    ];
    let mut all = h.item.clone();
    all.extend(fill(
        &format!(
            "const _: () = {{
                use ::weir::__private as __weir;

                fn __declare(f: &mut __weir::Function) {{
                    {input}
                    {asynchronous}
                    {needs}
                    {groups}
                    __DECLARE
                    f.returns::<__RETURNS>();
                }}

                #[allow(clippy::all, clippy::pedantic, clippy::nursery)]
                fn __RUN(__r: &mut __weir::Run<'_, '_>) {{
                    {rows}
                    __TAKE
                    let mut __out = __r.answers::<__RETURNS>(__N);
                    while let ::core::option::Option::Some(__now) = __r.next() {{
                        {read}
                        {call}
                        __SETTLE
                    }}
                    __PUT
                    __r.put(__N, __out);
                }}

                __REGISTER
            }};"
        ),
        &with,
    ));
    Ok(all)
}

/// The loop is named after its handler, because the report of a trap shows that name.
fn runner(h: &Handler) -> TokenStream {
    TokenTree::Ident(Ident::new(&format!("{}_of_rows", plain_name(&h.name)), h.name.span())).into()
}

/// Generates the registration of a handler.
fn register(h: &Handler, of: &str, what: &TokenStream) -> TokenStream {
    fill(
        "static __PIECE: __weir::Piece = __weir::Piece {
            of: __OF,
            what: __WHAT,
            doc: __DOC,
            at: (::core::file!(), ::core::line!()),
            declare: __declare,
            run: __RUN,
            next: __weir::AtomicPtr::new(::core::ptr::null_mut()),
        };
        ::weir::__register!(__weir::register(&__PIECE));",
        &[("__OF", text(of)), ("__WHAT", what.clone()), ("__DOC", text(&h.doc)), ("__RUN", runner(h))],
    )
}

/// Converts a parameter's attributes to the crate's `Options`.
fn param_options(f: &Field) -> Result<TokenStream> {
    check(&f.options, &["name", "ttl", "on_read", "max_bytes", "version"])?;
    let mut all = String::new();
    for o in &f.options {
        let value = o.value.clone().unwrap_or_default();
        let whole = |v: &str| v.parse::<u32>().map_err(|_| Wrong::at(o.at, format!("{} requires an integer", o.name)));
        all.push_str(&match o.name.as_str() {
            "name" => format!("name: {value:?},"),
            "ttl" => format!(
                "ttl_ms: {},",
                milliseconds(&value)
                    .ok_or_else(|| Wrong::at(o.at, "expected a duration such as 500ms, 30s, 15m, 24h or 7d"))?
            ),
            "on_read" => "on_read: true,".to_owned(),
            name => format!("{name}: {},", whole(&value)?),
        });
    }
    Ok(fill(&format!("__weir::Options {{ {all} ..::core::default::Default::default() }}"), &[]))
}

fn milliseconds(text: &str) -> Option<u64> {
    let at = text.find(|c: char| !c.is_ascii_digit())?;
    let unit = match &text[at..] {
        "ms" => 1,
        "s" => 1000,
        "m" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => return None,
    };
    text[..at].parse::<u64>().ok()?.checked_mul(unit).filter(|&ms| ms > 0)
}

pub fn scalar(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    let (options, h) = (options(given)?, handler(item)?);
    check(&options, &["name"])?;
    if h.params.is_empty() || h.returns.is_empty() {
        return Err(Wrong::at(
            h.name.span(),
            "a scalar function must take arguments and return a value: fn fee(amount: i64) -> i64",
        ));
    }
    let (mut fields, mut arguments) = (TokenStream::new(), TokenStream::new());
    for f in &h.params {
        let with = [("__F", TokenTree::Ident(f.name.clone()).into()), ("__T", with_lifetime(f.ty.clone(), "__a"))];
        fields.extend(fill("__F: __T,", &with));
        arguments.extend(fill("row.__F,", &with));
    }
    let borrows = fields.to_string().contains("__a");
    let (generic, elided) = if borrows { ("<'__a>", "<'_>") } else { ("", "") };
    let name = value(&options, "name").unwrap_or_else(|| h.name.to_string());
    let mut inner = fill(
        &format!(
            "#[derive(::weir::Row)]
            struct __Arguments{generic} {{ __FIELDS }}

            #[::weir::function(name = __NAME)]
            #[doc = __DOC]
            fn __value(r#in: __Arguments{elided}) -> ::weir::Result<__weir::One<<__RETURNS as __weir::Gives>::Value>> {{
                let row = r#in;
                ::core::result::Result::Ok(__weir::One(__weir::Gives::value(__CALL(__ARGUMENTS))?))
            }}"
        ),
        &[
            ("__FIELDS", fields),
            ("__NAME", text(&name)),
            ("__DOC", text(&h.doc)),
            ("__RETURNS", h.returns.clone()),
            ("__CALL", TokenTree::Ident(h.name.clone()).into()),
            ("__ARGUMENTS", arguments),
        ],
    );
    inner = fill("const _: () = { use ::weir::__private as __weir; __ALL };", &[("__ALL", inner)]);
    let mut all = h.item;
    all.extend(inner);
    Ok(all)
}

/// The element type of a column: `&[T]` for an input, or `&mut [T]` for an output.
fn column(ty: &TokenStream) -> Option<(bool, TokenStream)> {
    let (mutable, ty) = reference(ty.clone())?;
    match ty.into_iter().collect::<Vec<_>>().as_slice() {
        [TokenTree::Group(g)] if g.delimiter() == proc_macro::Delimiter::Bracket => Some((mutable, g.stream())),
        _ => None,
    }
}

pub fn columns(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    let (options, h) = (options(given)?, handler(item)?);
    check(&options, &["name"])?;
    let name = value(&options, "name").unwrap_or_else(|| h.name.to_string());
    let (mut declare, mut lend, mut nodes, mut take, mut arguments, mut give, mut put) =
        <(_, _, _, _, _, _, _)>::default();
    let (mut comes, mut goes, mut others) = (0, 0, 1); // the first part is the output
    for f in &h.params {
        let (kind, ty) = match column(&f.ty) {
            Some((mutable, ty)) => (Some(mutable), ty),
            None => match reference(f.ty.clone()) {
                Some((_, ty)) => (None, with_lifetime(ty, "_")),
                None => {
                    let why = "expected an input column (&[f64]), an output column (&mut [f64]) or a parameter such as &weir::Config";
                    return Err(Wrong::at(f.name.span(), why));
                }
            },
        };
        let with = [
            ("__F", TokenTree::Ident(f.name.clone()).into()),
            ("__T", ty),
            ("__NAME", text(&value(&f.options, "name").unwrap_or_else(|| plain(f)))),
            ("__OPTIONS", param_options(f)?),
            ("__I", number(if kind.is_none() { others } else { goes })),
        ];
        let add = |to: &mut TokenStream, template: &str| to.extend(fill(template, &with));
        match kind {
            Some(false) => {
                comes += 1;
                add(&mut declare, "f.column::<__T>(__NAME, true);");
                add(&mut nodes, "+ <<__T as __weir::Column>::Build as __weir::Build>::NODES");
                add(&mut take, "let __F = __sheet.take::<__T>();");
                add(&mut arguments, "&__F,");
            }
            Some(true) => {
                goes += 1;
                add(&mut declare, "f.column::<__T>(__NAME, false);");
                let room = "let mut __F: ::std::vec::Vec<__T> = ::std::vec![::core::default::Default::default(); __sheet.len()];";
                add(&mut take, room);
                add(&mut arguments, "&mut __F,");
                add(&mut give, "+ __out.give::<__T>(__I, __F)");
            }
            None => {
                others += 1;
                add(&mut declare, "f.param::<__T>(__NAME, __OPTIONS);");
                add(&mut lend, "let mut __F = __r.take::<__T>(__I);");
                add(&mut arguments, "&*<__T as __weir::Param>::lend(&mut __F, __now),");
                add(&mut put, "__r.put(__I, __F);");
            }
        }
    }
    if comes == 0 || goes == 0 {
        let why = "a vectorized function requires input and output columns: fn net(gross: &[f64], out: &mut [f64])";
        return Err(Wrong::at(h.name.span(), why));
    }
    let mut all = h.item.clone();
    all.extend(fill(
        "const _: () = {
            use ::weir::__private as __weir;

            fn __declare(f: &mut __weir::Function) {
                f.param::<__weir::Sheets>(\"out\", ::core::default::Default::default());
                __DECLARE
            }

            #[allow(clippy::all, clippy::pedantic, clippy::nursery)]
            fn __RUN(__r: &mut __weir::Run<'_, '_>) {
                let mut __out = __r.take::<__weir::Sheets>(0);
                __LEND
                __r.columns(0 __NODES, &mut __out, |__sheet, __out, __now| {
                    __TAKE
                    __weir::Verdict::verdict(__CALL(__ARGUMENTS))?;
                    ::core::result::Result::Ok(0 __GIVE)
                });
                __PUT
                __r.put(0, __out);
            }
            __REGISTER
        };",
        &[
            ("__DECLARE", declare),
            ("__LEND", lend),
            ("__NODES", nodes),
            ("__TAKE", take),
            ("__CALL", TokenTree::Ident(h.name.clone()).into()),
            ("__ARGUMENTS", arguments),
            ("__GIVE", give),
            ("__PUT", put),
            ("__REGISTER", register(&h, &name, &fill("__weir::What::Main", &[]))),
            ("__RUN", runner(&h)),
        ],
    ));
    Ok(all)
}
