//! Parses the subset of Rust that rows and handlers use.

use std::iter::Peekable;

use proc_macro::{Delimiter, Ident, Span, TokenStream, TokenTree, token_stream};

use crate::quote::{fill, text};

/// An error with its source position.
pub struct Wrong {
    why: String,
    at: Span,
}

impl Wrong {
    pub fn at(at: Span, why: impl Into<String>) -> Self {
        Self { why: why.into(), at }
    }

    /// Returns a compiler error at that position.
    pub fn into_tokens(self) -> TokenStream {
        let made = fill("::core::compile_error!(__WHY);", &[("__WHY", text(&self.why))]);
        made.into_iter()
            .map(|mut t| {
                t.set_span(self.at);
                t
            })
            .collect()
    }
}

pub type Result<T> = std::result::Result<T, Wrong>;

type Tokens = Peekable<token_stream::IntoIter>;

/// A field or parameter.
#[derive(Clone)]
pub struct Field {
    pub name: Ident,
    pub ty: TokenStream,
    pub options: Vec<Opt>,
}

/// The options of `#[weir(...)]`.
#[derive(Clone)]
pub struct Opt {
    pub name: String,
    pub value: Option<String>,
    pub at: Span,
}

pub fn is(t: Option<&TokenTree>, c: char) -> bool {
    matches!(t, Some(TokenTree::Punct(p)) if p.as_char() == c)
}

fn is_word(t: Option<&TokenTree>, word: &str) -> bool {
    matches!(t, Some(TokenTree::Ident(i)) if i.to_string() == word)
}

/// The text of a literal, without quotes, or of a number.
fn literal(t: &TokenTree) -> Option<String> {
    let TokenTree::Literal(l) = t else { return None };
    let s = l.to_string();
    if let Some(inner) = s.strip_prefix('"').and_then(|s| s.strip_suffix('"')) {
        let plain = inner.replace("\\\\", "\0").replace("\\\"", "\"").replace("\\'", "'").replace("\\n", "\n");
        return (!plain.contains('\\')).then(|| plain.replace('\0', "\\"));
    }
    if let Some(inner) = s.strip_prefix("r\"").and_then(|s| s.strip_suffix('"')) {
        return Some(inner.to_owned());
    }
    s.replace('_', "").parse::<u64>().ok().map(|n| n.to_string())
}

/// Reads `a, b = "c"`.
pub fn options(tokens: TokenStream) -> Result<Vec<Opt>> {
    let (mut all, mut rest) = (Vec::new(), tokens.into_iter().peekable());
    while let Some(t) = rest.next() {
        let TokenTree::Ident(name) = &t else {
            return Err(Wrong::at(t.span(), "expected an option of the form name or name = value"));
        };
        let mut value = None;
        if is(rest.peek(), '=') {
            rest.next();
            let v = rest.next().ok_or_else(|| Wrong::at(t.span(), "expected a value after ="))?;
            value = Some(literal(&v).ok_or_else(|| Wrong::at(v.span(), "expected a string or an integer"))?);
        }
        all.push(Opt { name: name.to_string(), value, at: t.span() });
        if let Some(t) = rest.next().filter(|t| !is(Some(t), ',')) {
            return Err(Wrong::at(t.span(), "options must be separated by commas"));
        }
    }
    Ok(all)
}

/// The attributes of an item.
#[derive(Default)]
pub struct Attributes {
    /// All attributes except weir's, unchanged.
    pub others: TokenStream,
    pub options: Vec<Opt>,
    pub doc: String,
}

fn attributes(rest: &mut Tokens) -> Result<Attributes> {
    let mut all = Attributes::default();
    while is(rest.peek(), '#') {
        let mark = rest.next();
        let Some(TokenTree::Group(body)) = rest.next() else { continue };
        let mut inner = body.stream().into_iter();
        match (inner.next(), inner.next(), inner.next()) {
            (Some(TokenTree::Ident(i)), Some(TokenTree::Group(g)), _) if i.to_string() == "weir" => {
                all.options.extend(options(g.stream())?);
                continue;
            }
            (Some(TokenTree::Ident(i)), _, Some(t)) if i.to_string() == "doc" => {
                let line = literal(&t).unwrap_or_default();
                all.doc.push_str(if all.doc.is_empty() { "" } else { "\n" });
                all.doc.push_str(line.trim());
            }
            _ => {}
        }
        all.others.extend(mark);
        all.others.extend([TokenTree::Group(body)]);
    }
    Ok(all)
}

/// Skips `pub` and `pub(crate)`.
fn visibility(rest: &mut Tokens) -> TokenStream {
    let mut all = TokenStream::new();
    if is_word(rest.peek(), "pub") {
        all.extend(rest.next());
        if matches!(rest.peek(), Some(TokenTree::Group(g)) if g.delimiter() == Delimiter::Parenthesis) {
            all.extend(rest.next());
        }
    }
    all
}

/// Takes tokens up to the next comma outside of `<...>`.
fn until_comma(rest: &mut Tokens) -> TokenStream {
    let (mut all, mut depth, mut dash) = (TokenStream::new(), 0, false);
    while let Some(t) = rest.peek() {
        match t {
            TokenTree::Punct(p) if p.as_char() == ',' && depth == 0 => {
                rest.next();
                break;
            }
            TokenTree::Punct(p) if p.as_char() == '<' => depth += 1,
            TokenTree::Punct(p) if p.as_char() == '>' && !dash => depth -= 1,
            _ => {}
        }
        dash = is(Some(t), '-');
        all.extend(rest.next());
    }
    all
}

/// A struct with named fields.
pub struct Struct {
    pub name: Ident,
    /// Its only lifetime, if it borrows.
    pub lifetime: Option<Ident>,
    pub fields: Vec<Field>,
    pub options: Vec<Opt>,
}

pub fn structure(item: TokenStream) -> Result<Struct> {
    let mut rest = item.into_iter().peekable();
    let above = attributes(&mut rest)?;
    visibility(&mut rest);
    let kind = rest.next();
    let (true, Some(TokenTree::Ident(name))) = (is_word(kind.as_ref(), "struct"), rest.next()) else {
        return Err(Wrong::at(Span::call_site(), "expected a struct with named fields"));
    };
    let mut lifetime = None;
    if is(rest.peek(), '<') {
        let mut inside = rest.by_ref().skip(1).take_while(|t| !is(Some(t), '>'));
        match (inside.next(), inside.next(), inside.next()) {
            (Some(TokenTree::Punct(p)), Some(TokenTree::Ident(i)), None) if p.as_char() == '\'' => lifetime = Some(i),
            _ => {
                return Err(Wrong::at(name.span(), "the struct can have one lifetime and no other generic parameters"));
            }
        }
    }
    let fields = match rest.next() {
        Some(TokenTree::Group(g)) if g.delimiter() == Delimiter::Brace => self::fields(g.stream())?,
        Some(t) if is(Some(&t), ';') => Vec::new(),
        _ => return Err(Wrong::at(name.span(), "expected a struct with named fields")),
    };
    Ok(Struct { name, lifetime, fields, options: above.options })
}

fn fields(body: TokenStream) -> Result<Vec<Field>> {
    let (mut all, mut rest) = (Vec::new(), body.into_iter().peekable());
    while rest.peek().is_some() {
        let above = attributes(&mut rest)?;
        visibility(&mut rest);
        let (Some(TokenTree::Ident(name)), true) = (rest.next(), is(rest.next().as_ref(), ':')) else {
            return Err(Wrong::at(Span::call_site(), "expected a field with a name and a type"));
        };
        all.push(Field { name, ty: until_comma(&mut rest), options: above.options });
    }
    Ok(all)
}

/// A handler function.
pub struct Handler {
    pub name: Ident,
    pub doc: String,
    pub params: Vec<Field>,
    pub returns: TokenStream,
    pub is_async: bool,
    /// The function without weir's attributes.
    pub item: TokenStream,
}

pub fn handler(item: TokenStream) -> Result<Handler> {
    let mut rest = item.into_iter().peekable();
    let above = attributes(&mut rest)?;
    let mut whole = above.others;
    whole.extend(visibility(&mut rest));
    let is_async = is_word(rest.peek(), "async");
    whole.extend(rest.next_if(|_| is_async));
    let word = rest.next();
    let (true, Some(TokenTree::Ident(name))) = (is_word(word.as_ref(), "fn"), rest.next()) else {
        return Err(Wrong::at(Span::call_site(), "expected a plain function: fn name(...)"));
    };
    whole.extend(word);
    whole.extend([TokenTree::Ident(name.clone())]);
    let (mut params, mut returns, mut seen, mut arrow) = (Vec::new(), TokenStream::new(), false, false);
    for t in rest {
        match &t {
            TokenTree::Group(g) if g.delimiter() == Delimiter::Parenthesis && !seen => {
                seen = true;
                let (all, clean) = self::params(g.stream())?;
                params = all;
                let mut group = proc_macro::Group::new(Delimiter::Parenthesis, clean);
                group.set_span(g.span());
                whole.extend([TokenTree::Group(group)]);
                continue;
            }
            TokenTree::Group(g) if g.delimiter() == Delimiter::Brace => arrow = false,
            TokenTree::Ident(i) if i.to_string() == "where" => arrow = false,
            _ if arrow => returns.extend([t.clone()]),
            TokenTree::Punct(p) if p.as_char() == '>' && seen && returns.is_empty() => arrow = true,
            _ => {}
        }
        whole.extend([t]);
    }
    Ok(Handler { name, doc: above.doc.trim().to_owned(), params, returns, is_async, item: whole })
}

/// A method.
pub struct Method {
    pub name: Ident,
    /// The parameters after `self`.
    pub params: Vec<Field>,
    pub returns: TokenStream,
}

/// The methods of a struct.
pub struct Methods {
    pub of: Ident,
    pub doc: String,
    pub all: Vec<Method>,
}

pub fn methods(item: TokenStream) -> Result<Methods> {
    let mut rest = item.into_iter().peekable();
    let above = attributes(&mut rest)?;
    let word = rest.next();
    let (true, Some(TokenTree::Ident(of)), Some(TokenTree::Group(body))) =
        (is_word(word.as_ref(), "impl"), rest.next(), rest.next())
    else {
        return Err(Wrong::at(Span::call_site(), "expected an impl block: impl Mean { ... }"));
    };
    let (mut all, mut inside) = (Vec::new(), body.stream().into_iter().peekable());
    while let Some(t) = inside.next() {
        if !is_word(Some(&t), "fn") {
            continue;
        }
        let (Some(TokenTree::Ident(name)), Some(TokenTree::Group(list))) = (inside.next(), inside.next()) else {
            return Err(Wrong::at(t.span(), "the methods cannot have type parameters"));
        };
        let is_body = |t: &TokenTree| matches!(t, TokenTree::Group(g) if g.delimiter() == Delimiter::Brace);
        let returns = inside.by_ref().take_while(|t| !is_body(t)).skip(2).collect(); // the arrow is two tokens
        let mut given = list.stream().into_iter().peekable();
        until_comma(&mut given); // self
        all.push(Method { name, params: params(given.collect())?.0, returns });
    }
    Ok(Methods { of, doc: above.doc.trim().to_owned(), all })
}

/// Returns the parameters, and their tokens without weir's attributes.
fn params(list: TokenStream) -> Result<(Vec<Field>, TokenStream)> {
    let (mut all, mut clean, mut rest) = (Vec::new(), TokenStream::new(), list.into_iter().peekable());
    while rest.peek().is_some() {
        let above = attributes(&mut rest)?;
        clean.extend(above.others);
        if is_word(rest.peek(), "mut") {
            clean.extend(rest.next());
        }
        let (name, colon) = (rest.next(), rest.next());
        let (Some(TokenTree::Ident(name)), true) = (name, is(colon.as_ref(), ':')) else {
            return Err(Wrong::at(Span::call_site(), "expected a parameter with a name and a type"));
        };
        let ty = until_comma(&mut rest);
        clean.extend([TokenTree::Ident(name.clone())]);
        clean.extend(colon);
        clean.extend(ty.clone());
        clean.extend(fill(",", &[]));
        all.push(Field { name, ty, options: above.options });
    }
    Ok((all, clean))
}

/// Splits a reference type into its mutability and its target type.
pub fn reference(ty: TokenStream) -> Option<(bool, TokenStream)> {
    let mut rest = ty.into_iter().peekable();
    if !is(rest.next().as_ref(), '&') {
        return None;
    }
    if is(rest.peek(), '\'') {
        rest.nth(1);
    }
    let mutable = is_word(rest.peek(), "mut");
    if mutable {
        rest.next();
    }
    Some((mutable, rest.collect()))
}

/// Returns the type with all lifetimes renamed, including those that references elide.
pub fn with_lifetime(ty: TokenStream, lifetime: &str) -> TokenStream {
    let own: TokenStream = format!("'{lifetime}").parse().expect("a lifetime");
    let (mut all, mut rest) = (TokenStream::new(), ty.into_iter().peekable());
    while let Some(t) = rest.next() {
        match t {
            TokenTree::Punct(p) if p.as_char() == '\'' => {
                rest.next();
                all.extend(own.clone());
            }
            TokenTree::Group(g) => {
                let mut group = proc_macro::Group::new(g.delimiter(), with_lifetime(g.stream(), lifetime));
                group.set_span(g.span());
                all.extend([TokenTree::Group(group)]);
            }
            t => {
                let and = is(Some(&t), '&');
                all.extend([t]);
                if and && !is(rest.peek(), '\'') {
                    all.extend(own.clone());
                }
            }
        }
    }
    all
}
