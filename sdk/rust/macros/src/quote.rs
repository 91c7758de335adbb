//! Builds Rust code from templates. Substituted tokens keep their source positions.

use proc_macro::{Group, TokenStream, TokenTree};

/// Tokenizes a template, replacing each word that is a name in `with` by its tokens.
pub fn fill(template: &str, with: &[(&str, TokenStream)]) -> TokenStream {
    replace(template.parse().expect("a template that is Rust"), with)
}

fn replace(tokens: TokenStream, with: &[(&str, TokenStream)]) -> TokenStream {
    let mut all = TokenStream::new();
    for t in tokens {
        match t {
            TokenTree::Group(g) => {
                let mut inner = Group::new(g.delimiter(), replace(g.stream(), with));
                inner.set_span(g.span());
                all.extend([TokenTree::Group(inner)]);
            }
            TokenTree::Ident(i) => match with.iter().find(|(name, _)| i.to_string() == *name) {
                Some((_, to)) => all.extend(to.clone()),
                None => all.extend([TokenTree::Ident(i)]),
            },
            t => all.extend([t]),
        }
    }
    all
}

/// Returns a string as a Rust literal.
pub fn text(s: &str) -> TokenStream {
    TokenTree::Literal(proc_macro::Literal::string(s)).into()
}
