//! Dynamically typed column values for the harness.

use crate::block::{Bits, BlockWriter, Nodes, Unread, is_there, range};
use crate::buffer::Buffer;
use crate::column::Column;
use crate::row::{Members, Row};

/// The type of a column.
#[derive(Clone, Debug)]
pub struct Type {
    pub name: String,
    kind: Kind,
    nullable: bool,
    kids: Vec<Type>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Bool,
    Fixed(usize),
    Text,
    List, // or a map, whose entries are structs
    Struct,
}

/// A value of a column.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Value {
    Null,
    Bool(bool),
    Fixed(Vec<u8>),
    Text(Vec<u8>),
    Many(Vec<Value>),
}

/// Reads the types of a schema.
pub fn types(columns: &str) -> Vec<Type> {
    let mut rest = columns;
    fields(&mut rest)
}

fn fields(rest: &mut &str) -> Vec<Type> {
    let mut all = Vec::new();
    while !rest.is_empty() && !rest.starts_with('>') {
        let quoted = rest.starts_with('`');
        let end = if quoted { 2 + rest[1..].find('`').unwrap_or_default() } else { rest.find(':').unwrap_or_default() };
        let name = rest[..end].trim_matches('`').to_owned();
        *rest = rest[end..].trim_start_matches(':');
        all.push(Type { name, ..one(rest) });
        *rest = rest.strip_prefix(',').unwrap_or(rest);
    }
    all
}

fn one(rest: &mut &str) -> Type {
    let end = rest.find(|c: char| !c.is_ascii_alphanumeric()).unwrap_or(rest.len());
    let word = &rest[..end];
    *rest = &rest[end..];
    let mut inside = |read: &mut dyn FnMut(&mut &str) -> Vec<Type>| {
        *rest = &rest[1..];
        let kids = read(rest);
        *rest = &rest[1..];
        kids
    };
    let (kind, kids) = match word {
        "bool" => (Kind::Bool, Vec::new()),
        "int8" => (Kind::Fixed(1), Vec::new()),
        "int16" => (Kind::Fixed(2), Vec::new()),
        "int32" | "float32" | "date32" => (Kind::Fixed(4), Vec::new()),
        "utf8" | "binary" => (Kind::Text, Vec::new()),
        "decimal" => {
            *rest = &rest[rest.find(')').map_or(0, |i| i + 1)..];
            (Kind::Fixed(16), Vec::new())
        }
        "list" => (Kind::List, inside(&mut |r| vec![one(r)])),
        "struct" => (Kind::Struct, inside(&mut fields)),
        "map" => {
            let entry = inside(&mut |r| {
                let key = one(r);
                *r = &r[1..];
                vec![key, one(r)]
            });
            (Kind::List, vec![Type { name: String::new(), kind: Kind::Struct, nullable: false, kids: entry }])
        }
        _ => (Kind::Fixed(8), Vec::new()),
    };
    let nullable = rest.starts_with('?');
    *rest = rest.strip_prefix('?').unwrap_or(rest);
    Type { name: String::new(), kind, nullable, kids }
}

fn count(types: &[Type]) -> usize {
    types.iter().map(|t| 1 + count(&t.kids)).sum()
}

/// Writes a block of rows.
pub fn write(types: &[Type], rows: &[&[Value]], to: &mut Buffer) {
    let mut b = BlockWriter::begin(to, rows.len(), count(types));
    for (i, t) in types.iter().enumerate() {
        let column: Vec<&Value> = rows.iter().map(|r| &r[i]).collect();
        put(t, &column, &mut b);
    }
    b.finish();
}

fn put(t: &Type, values: &[&Value], to: &mut BlockWriter<'_>) {
    let mut bits = Bits::default();
    values.iter().for_each(|v| bits.push(**v != Value::Null));
    to.node(values.len(), t.nullable.then_some(&bits));
    match t.kind {
        Kind::Bool => {
            let mut set = Bits::default();
            values.iter().for_each(|v| set.push(**v == Value::Bool(true)));
            to.values(set.as_slice());
        }
        Kind::Fixed(width) => {
            let zero = vec![0; width];
            let all: Vec<u8> =
                values.iter().flat_map(|v| if let Value::Fixed(b) = v { b } else { &zero }).copied().collect();
            to.values(&all);
        }
        Kind::Text => {
            let (mut ends, mut bytes) = (Vec::new(), Vec::new());
            for v in values {
                if let Value::Text(b) = v {
                    bytes.extend_from_slice(b);
                }
                ends.push(bytes.len() as u32);
            }
            to.ends(&ends);
            to.bytes(&bytes);
        }
        Kind::List => {
            let (mut ends, mut below) = (Vec::new(), Vec::new());
            for v in values {
                if let Value::Many(all) = v {
                    below.extend(all);
                }
                ends.push(below.len() as u32);
            }
            to.ends(&ends);
            put(&t.kids[0], &below, to);
        }
        Kind::Struct => {
            for (i, kid) in t.kids.iter().enumerate() {
                let column: Vec<&Value> =
                    values.iter().map(|v| if let Value::Many(all) = v { &all[i] } else { &Value::Null }).collect();
                put(kid, &column, to);
            }
        }
    }
}

/// Reads the rows of a block.
pub fn read(types: &[Type], block: &[u8]) -> Result<Vec<Vec<Value>>, Unread> {
    let (mut nodes, rows) = Nodes::open(block, count(types))?;
    let columns = types.iter().map(|t| take(t, &mut nodes, rows)).collect::<Result<Vec<_>, _>>()?;
    Ok((0..rows).map(|i| columns.iter().map(|c| c[i].clone()).collect()).collect())
}

fn take(t: &Type, nodes: &mut Nodes<'_>, n: usize) -> Result<Vec<Value>, Unread> {
    let node = nodes.take(n, t.nullable)?;
    let bits = node.validity(n)?;
    let mut values: Vec<Value> = match t.kind {
        Kind::Bool => {
            let set = node.values::<u8>(n.div_ceil(8))?;
            (0..n).map(|i| Value::Bool(is_there(set, i))).collect()
        }
        Kind::Fixed(width) => node.values::<u8>(n * width)?.chunks(width).map(|b| Value::Fixed(b.to_vec())).collect(),
        Kind::Text => {
            let texts = node.texts(n)?;
            (0..n).map(|i| Value::Text(texts.bytes(i).to_vec())).collect()
        }
        Kind::List => {
            let (offsets, held) = node.offsets(n)?;
            let below = take(&t.kids[0], nodes, held)?;
            (0..n)
                .map(|i| {
                    let (from, to) = range(offsets, i);
                    below
                        .get(from..to)
                        .map(|all| Value::Many(all.to_vec()))
                        .ok_or("column offsets are not in ascending order")
                })
                .collect::<Result<_, _>>()?
        }
        Kind::Struct => {
            let columns = t.kids.iter().map(|k| take(k, nodes, n)).collect::<Result<Vec<_>, _>>()?;
            (0..n).map(|i| Value::Many(columns.iter().map(|c| c[i].clone()).collect())).collect()
        }
    };
    for (i, v) in values.iter_mut().enumerate() {
        if !is_there(bits, i) {
            *v = Value::Null;
        }
    }
    Ok(values)
}

/// Converts a typed row to values.
pub fn of_row<R: Row>(row: R) -> Vec<Value> {
    let (mut columns, mut build, mut block) = (String::new(), R::Build::default(), Buffer::default());
    R::write_columns(&mut columns);
    Row::put_into(row, &mut build);
    let mut b = BlockWriter::begin(&mut block, 1, R::Build::NODES);
    build.store(1, &mut b);
    b.finish();
    read(&types(&columns), block.as_slice()).expect("a row that was just written").remove(0)
}

/// Converts values to typed rows. The borrowed data lives as long as the test.
pub fn to_rows<R: Row>(types: &[Type], rows: &[&[Value]]) -> Vec<R::Of<'static>> {
    let mut block = Buffer::default();
    write(types, rows, &mut block);
    let block: &'static Buffer = Box::leak(Box::new(block));
    let bound =
        Nodes::open(block.as_slice(), R::Build::NODES).and_then(|(mut nodes, n)| <R as Row>::bind(&mut nodes, n));
    let columns = bound.expect("a block that was just written");
    (0..rows.len()).map(|i| <R as Row>::read(&columns, i)).collect()
}

/// A key in a test: a value, or a tuple of two or three.
pub trait Keys {
    #[doc(hidden)]
    fn values(self) -> Vec<Value>;
}

impl<T: Column> Keys for T {
    fn values(self) -> Vec<Value> {
        of_row(crate::row::One(self))
    }
}

impl<A: Column, B: Column> Keys for (A, B) {
    fn values(self) -> Vec<Value> {
        [self.0.values(), self.1.values()].concat()
    }
}

impl<A: Column, B: Column, C: Column> Keys for (A, B, C) {
    fn values(self) -> Vec<Value> {
        [self.0.values(), self.1.values(), self.2.values()].concat()
    }
}
