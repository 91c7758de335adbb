//! A pipeline that the module declares in Rust instead of in a pipeline file.

use std::sync::Mutex;
use std::time::Duration;

use crate::manifest::Writer;
use crate::row::Row;

/// The pipeline of the module, which `#[weir::pipeline]` declares and `weir pipeline apply MODULE.wasm` runs.
///
/// ```
/// # #[derive(weir::Row)]
/// # struct Click { user: String, at: weir::Timestamp }
/// # #[weir::function]
/// # fn tally(click: Click) -> Click { click }
/// use std::time::Duration;
/// use weir::{Sink, Source};
///
/// #[weir::pipeline]
/// fn clicks(p: &mut weir::Pipeline) {
///     let clicks = p.source("clicks", Source::of::<Click>("clicks").event_time("at", Duration::from_secs(5)));
///     let counts = p.apply("tally", [clicks]);
///     p.sink("counts", &counts, Sink::to("counts").key("user"));
/// }
/// ```
#[derive(Default)]
pub struct Pipeline {
    parallelism: u32,
    sources: Vec<(String, Source)>,
    operators: Vec<Operator>,
    sinks: Vec<(String, Stream, Sink)>,
}

/// A source or an output of an operator.
#[derive(Clone, Debug)]
pub struct Stream {
    from: String,
    broadcast: bool,
}

impl Stream {
    /// A side output of the operator.
    #[must_use]
    pub fn side(&self, name: &str) -> Self {
        Self { from: format!("{}.{name}", self.from), broadcast: false }
    }

    /// Marks the stream as a broadcast input, for readers of the pipeline. The function must declare it with
    /// `#[weir::broadcast]`.
    #[must_use]
    pub fn broadcast(&self) -> Self {
        Self { from: self.from.clone(), broadcast: true }
    }
}

/// An input of the pipeline.
pub struct Source {
    topic: String,
    format: String,
    columns: String,
    event_time: Option<(String, Duration)>,
}

impl Source {
    /// Reads JSON records from a topic as rows of the given type.
    #[must_use]
    pub fn of<R: Row>(topic: &str) -> Self {
        let mut columns = String::new();
        R::write_columns(&mut columns);
        Self { topic: topic.to_owned(), format: "json".to_owned(), columns, event_time: None }
    }

    /// Sets the format, with the same names as in pipeline files.
    #[must_use]
    pub fn format(mut self, name: &str) -> Self {
        name.clone_into(&mut self.format);
        self
    }

    /// Sets the event-time column and the watermark delay.
    #[must_use]
    pub fn event_time(mut self, column: &str, lateness: Duration) -> Self {
        self.event_time = Some((column.to_owned(), lateness));
        self
    }

    fn write(&self, w: &mut Writer) {
        w.field("topic", &self.topic);
        w.field("format", &self.format);
        w.field("columns", &self.columns);
        if let Some((column, lateness)) = &self.event_time {
            w.member("event_time", |w| {
                w.field("column", column);
                w.field("lateness", &format!("{}ms", lateness.as_millis()));
            });
        }
    }
}

/// An output of the pipeline.
pub struct Sink {
    topic: String,
    format: String,
    key: String,
    guarantee: &'static str,
}

impl Sink {
    /// Writes JSON records to a topic, exactly once.
    #[must_use]
    pub fn to(topic: &str) -> Self {
        Self { topic: topic.to_owned(), format: "json".to_owned(), key: String::new(), guarantee: "exactly_once" }
    }

    /// Sets the format, with the same names as in pipeline files.
    #[must_use]
    pub fn format(mut self, name: &str) -> Self {
        name.clone_into(&mut self.format);
        self
    }

    /// Sets the column that is the record key.
    #[must_use]
    pub fn key(mut self, column: &str) -> Self {
        column.clone_into(&mut self.key);
        self
    }

    /// Writes rows immediately. Some may be duplicated after a crash.
    #[must_use]
    pub fn at_least_once(mut self) -> Self {
        self.guarantee = "at_least_once";
        self
    }
}

struct Operator {
    name: String,
    what: (&'static str, String), // a function, or a kind
    config: String,
    inputs: Vec<Stream>,
}

impl Operator {
    fn write(&self, w: &mut Writer) {
        w.field(self.what.0, &self.what.1);
        w.list("inputs", &self.inputs, |w, s| {
            if s.broadcast {
                w.object(|w| {
                    w.field("from", &s.from);
                    w.raw("broadcast", "true");
                });
            } else {
                w.element(&s.from);
            }
        });
        if !self.config.is_empty() {
            w.raw("config", &self.config);
        }
    }
}

impl Pipeline {
    /// Sets the number of tasks per stage.
    pub fn parallelism(&mut self, tasks: u32) {
        self.parallelism = tasks;
    }

    /// Adds a source.
    pub fn source(&mut self, name: &str, source: Source) -> Stream {
        self.sources.push((name.to_owned(), source));
        Stream { from: name.to_owned(), broadcast: false }
    }

    /// Runs a function of the module on streams, in the order of its inputs. The operator has the function's name.
    pub fn apply(&mut self, function: &str, inputs: impl IntoIterator<Item = Stream>) -> Stream {
        self.apply_as(function, function, "", inputs)
    }

    /// Runs a function as a named operator, with a JSON configuration that can be empty.
    pub fn apply_as(
        &mut self,
        name: &str,
        function: &str,
        config: &str,
        inputs: impl IntoIterator<Item = Stream>,
    ) -> Stream {
        self.add(name, ("function", function.to_owned()), config, inputs)
    }

    /// Adds a native operator, such as `project` or `window`, with its configuration in JSON.
    pub fn operator(
        &mut self,
        name: &str,
        kind: &str,
        config: &str,
        inputs: impl IntoIterator<Item = Stream>,
    ) -> Stream {
        self.add(name, ("kind", kind.to_owned()), config, inputs)
    }

    fn add(
        &mut self,
        name: &str,
        what: (&'static str, String),
        config: &str,
        inputs: impl IntoIterator<Item = Stream>,
    ) -> Stream {
        let inputs = inputs.into_iter().collect();
        self.operators.push(Operator { name: name.to_owned(), what, config: config.to_owned(), inputs });
        Stream { from: name.to_owned(), broadcast: false }
    }

    /// Adds a sink.
    pub fn sink(&mut self, name: &str, from: &Stream, sink: Sink) {
        self.sinks.push((name.to_owned(), from.clone(), sink));
    }

    fn write(&self, name: &str) -> String {
        let mut w = Writer::default();
        w.object(|w| {
            w.field("pipeline", name);
            if self.parallelism > 0 {
                w.number("parallelism", self.parallelism.into());
            }
            w.member("sources", |w| self.sources.iter().for_each(|(name, s)| w.member(name, |w| s.write(w))));
            w.member("operators", |w| self.operators.iter().for_each(|o| w.member(&o.name, |w| o.write(w))));
            w.member("sinks", |w| {
                for (name, from, s) in &self.sinks {
                    w.member(name, |w| {
                        w.field("topic", &s.topic);
                        w.field("input", &from.from);
                        w.field("format", &s.format);
                        if !s.key.is_empty() {
                            w.field("key", &s.key);
                        }
                        w.field("guarantee", s.guarantee);
                    });
                }
            });
        });
        w.finish()
    }
}

type Declared = (&'static str, fn(&mut Pipeline));

static DECLARED: Mutex<Vec<Declared>> = Mutex::new(Vec::new());

/// Registers a pipeline when the module starts.
pub fn register_pipeline(name: &'static str, declare: fn(&mut Pipeline)) {
    DECLARED.lock().expect("pipelines").push((name, declare));
}

/// The module's pipeline, in JSON.
pub fn declared(wrong: &mut Vec<String>) -> Option<String> {
    let all = DECLARED.lock().expect("pipelines");
    if all.len() > 1 {
        wrong.push("the module declares two pipelines".to_owned());
    }
    let &(name, declare) = all.first()?;
    let mut p = Pipeline::default();
    declare(&mut p);
    Some(p.write(name))
}
