//! Generates aggregate functions from the methods of a struct.

use proc_macro::{Ident, TokenStream, TokenTree};

use crate::function::{check, value};
use crate::parse::{Result, Wrong, methods, options, with_lifetime};
use crate::quote::{fill, text};

/// Converts a struct's name to a function name.
fn snake(name: &str) -> String {
    let mut all = String::new();
    for c in name.chars() {
        if c.is_uppercase() && !all.is_empty() {
            all.push('_');
        }
        all.extend(c.to_lowercase());
    }
    all
}

pub fn aggregate(given: TokenStream, item: TokenStream) -> Result<TokenStream> {
    let (options, m) = (options(given)?, methods(item.clone())?);
    check(&options, &["name"])?;
    let find = |name: &str| m.all.iter().find(|f| f.name.to_string() == name);
    let (Some(add), Some(result)) = (find("add"), find("result")) else {
        return Err(Wrong::at(m.of.span(), "an aggregate requires fn add(&mut self, ...) and fn result(&self) -> ..."));
    };
    if add.params.is_empty() || result.returns.is_empty() {
        return Err(Wrong::at(m.of.span(), "add must take the arguments of a row, and result must return the value"));
    }
    let one = add.params.len() == 1;
    let (mut fields, mut arguments) = (TokenStream::new(), TokenStream::new());
    for f in &add.params {
        let with = [("__F", TokenTree::Ident(f.name.clone()).into()), ("__T", with_lifetime(f.ty.clone(), "__a"))];
        fields.extend(fill("__F: __T,", &with));
        arguments.extend(fill(if one { "__v" } else { "__v.__F," }, &with));
    }
    let generic = if fields.to_string().contains("__a") { "<'__a>" } else { "" };
    let (several, takes) = if one {
        (String::new(), with_lifetime(add.params[0].ty.clone(), "__a"))
    } else {
        let several = format!("#[derive(::weir::Row)] struct __Arguments{generic} {{ __FIELDS }}");
        (several, format!("__Arguments{generic}").parse().expect("a type"))
    };
    let step = |name: &str, call: &'static str| -> &'static str { if find(name).is_some() { call } else { "" } };
    let removes =
        step("remove", "for __v in __group.remove { __weir::Verdict::verdict(__kept.remove(__ARGUMENTS))?; }");
    let merges = step(
        "merge",
        "for __part in __group.merge { __weir::Verdict::verdict(__kept.merge(__weir::unpack(::core::option::Option::Some(__part))?))?; }",
    );
    let name = value(&options, "name").unwrap_or_else(|| snake(&m.of.to_string()));
    let with = [
        ("__FIELDS", fields),
        ("__TAKES", takes),
        ("__GIVES", result.returns.clone()),
        ("__ARGUMENTS", arguments),
        ("__NAME", text(&name)),
        ("__DOC", text(&m.doc)),
        ("__FN", TokenTree::Ident(Ident::new(&snake(&m.of.to_string()), m.of.span())).into()),
        ("__OF", TokenTree::Ident(m.of.clone()).into()),
    ];
    let mut all = item;
    all.extend(fill(
        &format!(
            "const _: () = {{
                use ::weir::__private as __weir;

                {several}

                #[derive(::weir::Row)]
                #[allow(dead_code)]
                struct __Group<'__a> {{
                    state: ::core::option::Option<&'__a [u8]>,
                    add: ::std::vec::Vec<__TAKES>,
                    remove: ::std::vec::Vec<__TAKES>,
                    merge: ::std::vec::Vec<&'__a [u8]>,
                }}

                #[derive(::weir::Row)]
                struct __Made {{
                    state: ::std::vec::Vec<u8>,
                    value: __GIVES,
                }}

                #[doc = __DOC]
                #[::weir::function(name = __NAME, removes = {}, merges = {})]
                fn __FN(__group: __Group<'_>) -> ::weir::Result<__Made> {{
                    let mut __kept: __OF = __weir::unpack(__group.state)?;
                    for __v in __group.add {{ __weir::Verdict::verdict(__kept.add(__ARGUMENTS))?; }}
                    {removes}
                    {merges}
                    ::core::result::Result::Ok(__Made {{ value: __kept.result(), state: __weir::pack(&__kept) }})
                }}
            }};",
            u8::from(find("remove").is_some()),
            u8::from(find("merge").is_some()),
        ),
        &with,
    ));
    Ok(all)
}
