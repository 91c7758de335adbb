//! Open functions and the dispatch of calls to their handlers.

use std::any::Any;

use crate::abi;
use crate::block::Nodes;
use crate::buffer::Buffer;
use crate::call::{self, NO_SLOT, Now};
use crate::columns::{PER_ROW, Sheet, Sheets};
use crate::container::{self, Container};
use crate::frame::{Cause, Frame};
use crate::function::{self, Function, Handler, Live, Opening, Param};
use crate::http::ANSWER;
use crate::manifest;
use crate::message::Received;
use crate::output::{Answer, Port};
use crate::row::{Members, Row};
use crate::time::Timestamp;
use crate::timer;

/// A handler's iteration over its causes. The code that `#[weir::function]` generates drives it.
pub struct Run<'c, 'f> {
    frame: &'c Frame<'f>,
    parts: &'c mut [Option<Box<dyn Live>>],
    handler: &'c Handler,
    at: usize,
    end: usize,
}

impl<'f> Run<'_, 'f> {
    /// The columns of the rows.
    pub fn rows<R: Row>(&self) -> Option<R::Read<'f>> {
        let (_, block) = self.frame.input?;
        let bound = Nodes::open(block, R::Build::NODES).and_then(|(mut nodes, rows)| R::bind(&mut nodes, rows));
        bound.inspect_err(|why| call::unreadable(why)).ok()
    }

    /// Passes rows to a vectorized handler, and returns the size of its output. A batch that fails is bisected until
    /// one row is left.
    pub fn columns(
        &mut self,
        columns: usize,
        out: &mut Sheets,
        mut handle: impl FnMut(&mut Sheet<'f>, &mut Sheets, Now) -> call::Result<usize>,
    ) {
        let Some((_, block)) = self.frame.input.filter(|_| !self.frame.is_listed()) else {
            return call::unreadable("a vectorized function cannot process a list of causes");
        };
        let mut bad = 0; // a row before this one caused a failure
        while self.at < self.end && !call::attention() {
            let from = self.at;
            let to = if from < bad { from + (bad - from).div_ceil(2) } else { self.end };
            let Some(mut sheet) = Sheet::open(block, columns, from..to) else { return };
            call::begin_cause(from as u32); // a trap is attributed to the first row, and the host retries with fewer
            let made = handle(&mut sheet, out, Now { cause: from as u32, row: from as u32, slot: NO_SLOT });
            let size = made.as_ref().map_or(0, |size| size + PER_ROW * (to - from));
            if (made.is_err() || !call::fits(size)) && to - from > 1 {
                out.cut(from);
                bad = to;
                continue;
            }
            self.at = to;
            out.keep(to);
            call::spend(size);
            if let Err(why) = made {
                call::fail(abi::CODE_USER, format!("{why:?}"));
            }
        }
    }

    /// Takes a parameter's part, until `put` returns it.
    pub fn take<P: Param>(&mut self, n: usize) -> Box<P::Live> {
        self.part(n)
    }

    /// Takes the output for a handler's return values.
    pub fn answers<A: Answer>(&mut self, n: usize) -> Box<Port<A::Rows>> {
        self.part(n)
    }

    fn part<L: Live>(&mut self, n: usize) -> Box<L> {
        let part: Box<dyn Any> = self.parts[self.handler.params[n]].take().expect("a part that is in use");
        part.downcast().expect("a part of another type")
    }

    pub fn put<L: Live>(&mut self, n: usize, live: Box<L>) {
        self.parts[self.handler.params[n]] = Some(live);
    }

    /// Starts the next cause, unless the call has to end before it.
    #[inline(always)]
    #[allow(clippy::should_implement_trait)] // it borrows nothing, and is not an iterator
    pub fn next(&mut self) -> Option<Now> {
        let i = self.at;
        if i >= self.end || call::attention() {
            return None;
        }
        self.at = i + 1;
        call::begin_cause(i as u32);
        if self.frame.is_listed() {
            let c = self.frame.cause(i);
            return Some(Now { cause: i as u32, row: c.row, slot: c.slot });
        }
        Some(Now { cause: i as u32, row: i as u32, slot: self.frame.slot_of.get(i).copied().unwrap_or(NO_SLOT) })
    }

    /// The time of a cause.
    pub fn time(&self, now: Now) -> Timestamp {
        Timestamp::from_micros(self.frame.cause(now.cause as usize).time)
    }
}

/// An open function.
struct Opened {
    function: &'static Function,
    parts: Vec<Option<Box<dyn Live>>>,
    order: Vec<usize>, // of the parts, matching the sections of a response
    tables: usize,     // the maximum size of a response's tables
}

/// The open functions of this instance, and its last response.
#[derive(Default)]
pub struct Instance {
    opened: Vec<Opened>,
    answer: Buffer,
}

const MAX_OPEN: usize = 1024;
const MAX_TEXT: usize = 1024;

impl Instance {
    /// Implements `weir_describe`.
    pub fn describe(&mut self, bytes: &[u8]) -> &[u8] {
        let text = match Container::open(bytes, abi::KIND_DESCRIBE, &[abi::DESCRIBE_PARAMS]) {
            Ok(_) => manifest::describe(),
            Err(why) => format!("{{\"error\":\"{why}\"}}"),
        };
        self.answer.clear();
        self.answer.put(text.as_bytes());
        self.answer.as_slice()
    }

    /// Implements `weir_open`.
    pub fn open(&mut self, bytes: &[u8]) -> &[u8] {
        let opened = self.try_open(bytes);
        container::begin(&mut self.answer, abi::KIND_OPENED, 1);
        match opened {
            Ok(handle) => container::section(&mut self.answer, abi::OPENED_HANDLE, 0, true, |to| {
                to.put(&handle.to_le_bytes());
                to.put(&(call::progress() as usize as u32).to_le_bytes());
            }),
            Err(why) => {
                container::section(&mut self.answer, abi::OPENED_ERROR, 0, true, |to| to.put(why.as_bytes()));
            }
        }
        self.answer.as_slice()
    }

    fn try_open(&mut self, bytes: &[u8]) -> Result<u32, String> {
        const KNOWN: &[u32] =
            &[abi::OPEN_FUNCTION, abi::OPEN_CONFIG, abi::OPEN_CAPABILITIES, abi::OPEN_SCHEMAS, abi::OPEN_ASSET];
        let c = Container::open(bytes, abi::KIND_OPEN, KNOWN)
            .map_err(|why| format!("cannot read the open container: {why}"))?;
        let text = |id| std::str::from_utf8(c.find(id, 0).unwrap_or_default()).unwrap_or_default();
        let name = text(abi::OPEN_FUNCTION);
        let function =
            function::all().iter().find(|f| f.name == name).ok_or(format!("this module has no function {name}"))?;
        if let Some(why) = function.wrong.first() {
            return Err(format!("function {name}: {why}"));
        }
        if let Some(missing) =
            function.requires.iter().find(|r| !text(abi::OPEN_CAPABILITIES).lines().any(|g| g == **r))
        {
            return Err(format!(
                "the function requires the capability {missing}, which was not granted: upgrade the host"
            ));
        }
        if self.opened.len() == MAX_OPEN {
            return Err(format!("more than {MAX_OPEN} functions are open in this instance: start a new instance"));
        }
        let asset = |name: &str| {
            let assets = c.sections().filter(|s| u32::from(s.id) == abi::OPEN_ASSET);
            assets.filter_map(|s| split_asset(s.body)).find(|(n, _)| *n == name.as_bytes()).map(|(_, body)| body)
        };
        let config = Some(text(abi::OPEN_CONFIG)).filter(|c| !c.is_empty()).unwrap_or("{}");
        let opening = Opening { function, config, asset: &asset };
        let parts: Result<Vec<_>, _> = function.parts.iter().map(|p| (p.make)(&opening, p.number).map(Some)).collect();
        let mut order: Vec<usize> = (0..function.parts.len()).collect();
        order.sort_by_key(|&i| (function.parts[i].role, function.parts[i].number));
        self.opened.push(Opened { function, parts: parts?, order, tables: tables(function) });
        Ok(self.opened.len() as u32 - 1)
    }

    /// Implements `weir_call`.
    pub fn call(&mut self, handle: u32, bytes: &[u8]) -> &[u8] {
        call::begin(0, usize::MAX);
        match self.opened.get_mut(handle as usize) {
            Some(o) => o.call(bytes, &mut self.answer),
            None => {
                call::unreadable("invalid function handle");
                refuse(&mut self.answer);
            }
        }
        call::begin_cause(abi::NO_PROGRESS);
        self.answer.as_slice()
    }
}

/// The size of a response's tables, including the padding after buffers.
fn tables(f: &Function) -> usize {
    const SECTION: usize = 16 + 8;
    const NODE: usize = 24 + 3 * 8;
    let columns = |p: &function::Port| p.columns.matches(':').count() + p.columns.matches('<').count();
    let outputs: usize = f.outputs.iter().map(|o| 16 + 4 * SECTION + NODE * columns(o)).sum();
    16 + 2 * SECTION
        + 16
        + outputs
        + f.states.len() * (16 + SECTION + 3 * NODE)
        + usize::from(!f.timers.is_empty()) * 6 * NODE
}

/// The name and the bytes of an asset.
fn split_asset(body: &[u8]) -> Option<(&[u8], &[u8])> {
    let n = u32::from_le_bytes(*body.first_chunk()?) as usize;
    Some((body.get(4..n.checked_add(4)?)?, body.get((4 + n).next_multiple_of(8)..)?))
}

/// A response that contains only the failure.
fn refuse(answer: &mut Buffer) {
    let f = call::failure().expect("a refusal has a reason");
    container::begin(answer, abi::KIND_EFFECTS, 2);
    result(answer, 0, abi::STATUS_FAILED, f.code);
    text(answer, &f.text);
}

pub fn result(answer: &mut Buffer, consumed: usize, status: u32, code: u32) {
    container::section(answer, abi::EFFECTS_RESULT, 0, true, |to| {
        for v in [consumed as u32, status, code, 0] {
            to.put(&v.to_le_bytes());
        }
    });
}

fn text(answer: &mut Buffer, text: &str) {
    let end = (0..=text.len().min(MAX_TEXT)).rev().find(|&n| text.is_char_boundary(n)).unwrap_or(0);
    container::section(answer, abi::EFFECTS_TEXT, 0, false, |to| to.put(&text.as_bytes()[..end]));
}

impl Opened {
    fn call(&mut self, bytes: &[u8], answer: &mut Buffer) {
        let inputs = &self.function.inputs;
        let keyed = |input: Option<usize>| {
            self.function.is_keyed() && !input.and_then(|i| inputs.get(i)).is_some_and(|i| i.broadcast)
        };
        let frame = match Frame::open(bytes, keyed) {
            Ok(frame) => frame,
            Err(why) => {
                call::unreadable(why);
                return refuse(answer);
            }
        };
        timer::begin();
        crate::step::begin(self.function.workflow.is_some(), frame.clock);
        call::begin(self.tables, frame.max_output);
        for part in self.parts.iter_mut().flatten() {
            if let Err(why) = part.begin(&frame) {
                call::unreadable(why);
                return refuse(answer);
            }
        }
        let begun = self.handle(&frame);
        let (over, failure) = (call::is_over(), call::failure());
        let (mut consumed, mut status) =
            (begun, if begun < frame.causes { abi::STATUS_MORE } else { abi::STATUS_DONE });
        let mut why = None;
        if over || failure.is_some() {
            // The effects before the cause that failed or exceeded the limit are kept.
            consumed = begun.saturating_sub(1);
            self.parts.iter_mut().flatten().for_each(|p| p.undo(&frame, consumed as u32));
            timer::undo(consumed as u32);
            status = abi::STATUS_MORE;
            if failure.is_some() || consumed == 0 {
                status = abi::STATUS_FAILED;
                why = failure.or_else(|| {
                    let text = format!(
                        "the effects of one row exceed the limit of {} bytes per call: emit less per row",
                        frame.max_output
                    );
                    Some(call::Failure { code: abi::CODE_USER, text })
                });
            }
        }
        self.write(&frame, answer, consumed, status, why.as_ref());
    }

    /// Processes the causes in order, and returns how many it has started.
    fn handle(&mut self, frame: &Frame<'_>) -> usize {
        let messages = match messages(self.function, frame) {
            Ok(messages) => messages,
            Err(why) => {
                call::unreadable(why);
                return 1;
            }
        };
        let mut at = 0;
        while at < frame.causes && !call::attention() {
            let cause = frame.cause(at);
            if cause.kind == abi::CAUSE_END {
                at += 1;
                continue;
            }
            if !is_whole(frame, cause) {
                call::unreadable("a cause refers to an unknown row or key");
                return at + 1;
            }
            let mut end = frame.causes;
            let handler = if let Some(rows) = &messages {
                let m = <Received<'_> as Row>::read(rows, cause.row as usize);
                let same = |i| m.typename != ANSWER && m.typename == <Received<'_> as Row>::read(rows, i).typename;
                end = (at + 1..end).find(|&i| frame.is_listed() || !same(i)).unwrap_or(end);
                call::begin_cause(at as u32);
                let handler = function::receiver_of(self.function, m.typename, m.value);
                if handler.is_none() {
                    call::fail(abi::CODE_USER, format!("no handler for messages of type {}", m.typename));
                }
                handler
            } else {
                if frame.is_listed() {
                    let same = |c: Cause| (c.kind, c.number) == (cause.kind, cause.number) && is_whole(frame, c);
                    end = (at + 1..end).find(|&i| !same(frame.cause(i))).unwrap_or(end);
                }
                let handler = function::handler_of(self.function, cause.kind, cause.number);
                if handler.is_none() {
                    call::unreadable("unknown kind of cause");
                }
                handler
            };
            let Some(handler) = handler else { return at + 1 };
            let mut run = Run { frame, parts: &mut self.parts, handler, at, end };
            (handler.piece.run)(&mut run);
            if run.at == at {
                return at + 1; // it could not read its rows
            }
            at = run.at;
        }
        at
    }

    fn write(
        &mut self,
        frame: &Frame<'_>,
        answer: &mut Buffer,
        consumed: usize,
        status: u32,
        why: Option<&call::Failure>,
    ) {
        let mut sections = 1 + usize::from(why.is_some()) + usize::from(timer::any());
        for part in self.parts.iter_mut().flatten() {
            sections += part.settle(frame);
        }
        container::begin(answer, abi::KIND_EFFECTS, sections);
        result(answer, consumed, status, why.map_or(0, |f| f.code));
        if let Some(f) = why {
            text(answer, &f.text);
        }
        for &i in &self.order {
            if let Some(part) = &mut self.parts[i] {
                part.write(frame, answer);
            }
        }
        timer::write(answer);
    }
}

/// The rows of a function whose rows are messages.
fn messages<'f>(
    function: &Function,
    frame: &Frame<'f>,
) -> Result<Option<<Received<'static> as Row>::Read<'f>>, &'static str> {
    let Some((_, block)) = frame.input.filter(|_| !function.address.is_empty()) else { return Ok(None) };
    let (mut nodes, rows) = Nodes::open(block, <Received<'static> as Row>::Build::NODES)?;
    <Received<'static> as Row>::bind(&mut nodes, rows).map(Some)
}

/// Whether the row and the key of a cause exist.
fn is_whole(frame: &Frame<'_>, c: Cause) -> bool {
    let rows = frame.input.map_or(0, |(_, block)| crate::block::u32_at(block, 0));
    let row = c.kind != abi::CAUSE_ROW || (c.row < rows && frame.input.is_some_and(|(n, _)| n == c.number));
    row && (c.slot == NO_SLOT || (c.slot as usize) < frame.slots) && (c.kind == abi::CAUSE_ROW || c.slot != NO_SLOT)
}
