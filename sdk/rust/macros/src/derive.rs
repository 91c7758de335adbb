//! Derives rows, state and JSON encodings for structs.

use std::collections::HashSet;

use proc_macro::{Literal, TokenStream, TokenTree};

use crate::parse::{Field, Result, Struct, Wrong, structure, with_lifetime};
use crate::quote::{fill, text};

/// Expands a template for each field, prefixing the template's names with the field's number.
fn each(fields: &[&Field], template: &str, more: impl Fn(usize) -> TokenStream) -> TokenStream {
    let one = |(i, f): (usize, &&Field)| {
        fill(
            template,
            &[
                ("__F", TokenTree::Ident(f.name.clone()).into()),
                ("__T", with_lifetime(f.ty.clone(), "static")),
                ("__NAME", text(&name_of(f))),
                ("__MORE", more(i)),
            ],
        )
    };
    fields.iter().enumerate().map(one).collect()
}

fn none(_: usize) -> TokenStream {
    TokenStream::new()
}

/// The external name of a field.
fn name_of(f: &Field) -> String {
    let given = f.options.iter().find(|o| o.name == "name").and_then(|o| o.value.clone());
    given.unwrap_or_else(|| f.name.to_string().trim_start_matches("r#").to_owned())
}

fn check_options(s: &Struct, known: &[&str], above: &[&str]) -> Result<()> {
    let fields = s.fields.iter().flat_map(|f| &f.options).map(|o| (o, known));
    for (o, known) in fields.chain(s.options.iter().map(|o| (o, above))) {
        if !known.contains(&o.name.as_str()) {
            return Err(Wrong::at(o.at, format!("unknown option {}; available: {}", o.name, known.join(", "))));
        }
        if o.value.is_none() {
            return Err(Wrong::at(o.at, format!("{} requires a value: {0} = ...", o.name)));
        }
    }
    Ok(())
}

pub fn row(item: TokenStream) -> Result<TokenStream> {
    let s = structure(item)?;
    check_options(&s, &["name"], &[])?;
    let mut all = columns(&s)?;
    if s.lifetime.is_none() {
        let fresh = fill(
            "__NAME { __EACH }",
            &[("__EACH", each(&refs(&s), "__F: __weir::Stored::nothing(),", none)), ("__NAME", name(&s))],
        );
        all.extend(fields(&s, &places(&s), fresh));
        all.extend(fill("impl __weir::InPlace for __NAME {}", &[("__NAME", name(&s))]));
    }
    Ok(within(all))
}

pub fn state(item: TokenStream) -> Result<TokenStream> {
    let s = structure(item)?;
    check_options(&s, &["name", "id"], &[])?;
    if s.lifetime.is_some() {
        return Err(Wrong::at(s.name.span(), "state cannot borrow: use String instead of &str"));
    }
    let ids = ids(&s)?;
    let mut all = columns(&s)?;
    all.extend(fields(&s, &ids, fill("::core::default::Default::default()", &[])));
    all.extend(fill("impl __weir::State for __NAME {}", &[("__NAME", name(&s))]));
    if ids == places(&s) {
        all.extend(fill("impl __weir::InPlace for __NAME {}", &[("__NAME", name(&s))]));
    }
    Ok(within(all))
}

fn within(all: TokenStream) -> TokenStream {
    fill("const _: () = { use ::weir::__private as __weir; __ALL };", &[("__ALL", all)])
}

fn name(s: &Struct) -> TokenStream {
    TokenTree::Ident(s.name.clone()).into()
}

fn refs(s: &Struct) -> Vec<&Field> {
    s.fields.iter().collect()
}

/// Generates the row implementation of a struct.
fn columns(s: &Struct) -> Result<TokenStream> {
    if s.fields.is_empty() {
        return Err(Wrong::at(s.name.span(), "a row requires at least one field"));
    }
    let f = refs(s);
    let borrowed = |lifetime| match &s.lifetime {
        Some(_) => fill(&format!("__NAME<'{lifetime}>"), &[("__NAME", name(s))]),
        None => name(s),
    };
    let generic = if s.lifetime.is_some() { "<'__a>" } else { "" };
    Ok(fill(
        &format!(
            "#[derive(Default)]
            pub struct __Build {{ __BUILD }}

            pub struct __Read<'__b> {{ __READ }}

            impl __weir::Members for __Build {{
                const NODES: usize = 0 __NODES;
                fn push_nothing(&mut self) {{ __NOTHING }}
                fn cut(&mut self, n: usize) {{ __CUT }}
                fn store(&self, n: usize, to: &mut __weir::BlockWriter<'_>) {{ __STORE }}
            }}

            impl{generic} __weir::Row for __SELF {{
                type Of<'__b> = __OF;
                type Read<'__b> = __Read<'__b>;
                type Build = __Build;
                const SIZE: usize = 0 __SIZE;
                const NESTED: bool = false __NESTED;

                fn write_columns(to: &mut ::std::string::String) {{ __COLUMNS }}

                fn bind<'__b>(
                    nodes: &mut __weir::Nodes<'__b>,
                    length: usize,
                ) -> ::core::result::Result<__Read<'__b>, __weir::Unread> {{
                    ::core::result::Result::Ok(__Read {{ __BIND }})
                }}

                #[inline(always)]
                fn read<'__b: '__b>(from: &__Read<'__b>, i: usize) -> __OF {{
                    __NAME {{ __GET }}
                }}

                #[inline(always)]
                fn put_into(self, to: &mut __Build) -> usize {{ 0 __PUT }}
            }}"
        ),
        &[
            ("__NAME", name(s)),
            ("__SELF", borrowed("__a")),
            ("__OF", borrowed("__b")),
            ("__BUILD", each(&f, "__F: <__T as __weir::Column>::Build,", none)),
            ("__READ", each(&f, "__F: <__T as __weir::Column>::Read<'__b>,", none)),
            ("__NODES", each(&f, "+ <<__T as __weir::Column>::Build as __weir::Build>::NODES", none)),
            ("__NOTHING", each(&f, "__weir::Build::push_nothing(&mut self.__F);", none)),
            ("__CUT", each(&f, "__weir::Build::cut(&mut self.__F, n);", none)),
            ("__STORE", each(&f, "__weir::Build::store(&self.__F, n, ::core::option::Option::None, to);", none)),
            ("__SIZE", each(&f, "+ <__T as __weir::Column>::SIZE", none)),
            ("__NESTED", each(&f, "|| <__T as __weir::Column>::NESTED", none)),
            ("__COLUMNS", each(&f, "__weir::write_name(to, __NAME); <__T as __weir::Column>::write_type(to);", none)),
            ("__BIND", each(&f, "__F: <__T as __weir::Column>::bind(nodes, length, false)?,", none)),
            ("__GET", each(&f, "__F: <__T as __weir::Column>::read(&from.__F, i),", none)),
            ("__PUT", each(&f, "+ __weir::Column::put_into(self.__F, &mut to.__F)", none)),
        ],
    ))
}

fn places(s: &Struct) -> Vec<u32> {
    (1..=s.fields.len() as u32).collect()
}

/// The id of each field in stored state.
fn ids(s: &Struct) -> Result<Vec<u32>> {
    const MOST: u32 = 65535;
    let (mut all, mut seen) = (places(s), HashSet::new());
    for (f, id) in s.fields.iter().zip(&mut all) {
        if let Some(o) = f.options.iter().find(|o| o.name == "id") {
            let given = o.value.as_ref().and_then(|v| v.parse().ok()).filter(|id| (1..=MOST).contains(id));
            *id = given.ok_or_else(|| Wrong::at(o.at, format!("an id must be a number from 1 to {MOST}")))?;
        }
        if !seen.insert(*id) {
            return Err(Wrong::at(
                f.name.span(),
                format!("two fields have the id {id}: a field without an id uses its position"),
            ));
        }
    }
    Ok(all)
}

/// Generates the state implementation of a struct.
fn fields(s: &Struct, ids: &[u32], fresh: TokenStream) -> TokenStream {
    let mut order: Vec<usize> = (0..ids.len()).collect();
    order.sort_by_key(|&i| ids[i]); // as they are written
    let f: Vec<&Field> = order.iter().map(|&i| &s.fields[i]).collect();
    let id = |i: usize| TokenStream::from(TokenTree::Literal(Literal::u32_suffixed(ids[order[i]])));
    let placed = |i: usize| {
        let chosen = f[i].options.iter().any(|o| o.name == "id");
        if chosen { TokenStream::new() } else { fill("placed.push(__ID);", &[("__ID", id(i))]) }
    };
    fill(
        "impl __weir::Fields for __NAME {
            fn fresh() -> Self { __FRESH }

            fn write_fields(to: &mut ::std::string::String, placed: &mut ::std::vec::Vec<u32>) { __WRITE __PLACED }

            #[inline(always)]
            fn put_fields(&self, to: &mut __weir::Buffer) { __PUT }

            #[inline(always)]
            fn take_field(
                &mut self,
                id: u32,
                wire: u32,
                from: &mut __weir::Reader<'_>,
            ) -> ::core::result::Result<bool, __weir::Misfit> {
                match id {
                    __TAKE
                    _ => return ::core::result::Result::Ok(false),
                }
                ::core::result::Result::Ok(true)
            }
        }",
        &[
            ("__NAME", name(s)),
            ("__FRESH", fresh),
            ("__WRITE", each(&f, "__weir::write_field::<__T>(to, __MORE, __NAME);", id)),
            ("__PLACED", each(&f, "__MORE", placed)),
            ("__PUT", each(&f, "__weir::Stored::put_field(&self.__F, __MORE, to);", id)),
            ("__TAKE", each(&f, "__MORE => self.__F = __weir::Stored::take(from, wire)?,", id)),
        ],
    )
}

pub fn json(item: TokenStream) -> Result<TokenStream> {
    let s = structure(item)?;
    check_options(&s, &["name"], &["typename"])?;
    if s.lifetime.is_some() {
        return Err(Wrong::at(
            s.name.span(),
            "a value that is read from JSON cannot borrow: use String instead of &str",
        ));
    }
    let f = refs(&s);
    let typename = s.options.first().and_then(|o| o.value.as_deref()).unwrap_or("io.weir/json");
    let comma = |i: usize| text(if i == 0 { "" } else { "," });
    Ok(within(fill(
        "impl __weir::Json for __NAME {
            const TYPENAME: &'static str = __TYPENAME;

            fn nothing() -> Self { __NAME { __NOTHING } }

            fn write(&self, to: &mut ::std::string::String) {
                to.push('{');
                __WRITE
                to.push('}');
            }

            fn read(from: &mut __weir::Parser<'_>) -> ::core::result::Result<Self, ::std::string::String> {
                __weir::read_object(from)
            }
        }

        impl __weir::Object for __NAME {
            fn member(
                &mut self,
                name: &str,
                from: &mut __weir::Parser<'_>,
            ) -> ::core::result::Result<bool, ::std::string::String> {
                match name {
                    __MEMBER
                    _ => return ::core::result::Result::Ok(false),
                }
                #[allow(unreachable_code)]
                ::core::result::Result::Ok(true)
            }
        }",
        &[
            ("__NAME", name(&s)),
            ("__TYPENAME", text(typename)),
            ("__NOTHING", each(&f, "__F: __weir::Json::nothing(),", none)),
            ("__WRITE", each(&f, "__weir::write_member(to, __MORE, __NAME, &self.__F);", comma)),
            ("__MEMBER", each(&f, "__NAME => self.__F = __weir::read_member(from)?,", none)),
        ],
    )))
}
