//! The steps of workflows: calls, sleeps and signals.

use std::fmt;
use std::marker::PhantomData;
use std::time::Duration;

use crate::call::Now;
use crate::completions::{Kind, Step};
use crate::function::{Function, Live, Options, Param, Role};
use crate::message::{Address, Mail, Message};
use crate::time::Timestamp;
use crate::{abi, call, json, step};

/// Why a call, a sleep or a signal failed. Each variant contains a description.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepError {
    /// The callee rejected the message, or the reply cannot be read.
    Failed(String),
    /// The timeout expired.
    TimedOut(String),
    /// The workflow was canceled.
    Canceled(String),
}

/// What is known about a canceled call or request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepEffect {
    /// It has had no effect.
    NotSent,
    /// The server has responded.
    Completed,
    /// It may have had an effect.
    Unknown,
}

impl StepEffect {
    /// Reads the end of an error's text, which the ABI specifies. A new field would break programs that construct errors.
    pub(crate) fn of(error: &str) -> Option<Self> {
        match error.rsplit_once("the workflow was canceled (effect: ")?.1 {
            "not_sent)" => Some(Self::NotSent),
            "completed)" => Some(Self::Completed),
            "unknown)" => Some(Self::Unknown),
            _ => None,
        }
    }
}

impl StepError {
    /// Returns the effect of a canceled call.
    pub fn effect(&self) -> Option<StepEffect> {
        if let Self::Canceled(text) = self { StepEffect::of(text) } else { None }
    }
}

impl fmt::Display for StepError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Failed(text) | Self::TimedOut(text) | Self::Canceled(text)) = self;
        f.write_str(text)
    }
}

impl std::error::Error for StepError {}

#[derive(Clone, Default, crate::Json)]
pub struct StepHead {
    pub step: String,
    #[weir(name = "type")]
    pub kind: String,
    pub id: String,
    pub typename: String,
    pub ms: Option<i64>,
    pub until: Option<i64>,
    pub invalid: String,
    pub index: i64,
}

#[derive(crate::Json)]
struct Outcome {
    typename: String,
    code: String,
    error: String,
}

/// Returns the type name and the value of a response.
fn outcome((head, value): step::Response) -> Result<(String, Vec<u8>), StepError> {
    let Outcome { typename, code, error } = json::parse(&head).map_err(StepError::Failed)?;
    match code.as_str() {
        "" => Ok((typename, value)),
        "timeout" => Err(StepError::TimedOut(error)),
        "canceled" => Err(StepError::Canceled(error)),
        _ => Err(StepError::Failed(error)),
    }
}

fn decode<M: Message>(what: &str, typename: &str, value: &[u8]) -> Result<M, StepError> {
    if typename != M::TYPENAME {
        return Err(StepError::Failed(format!("received {what} of type {typename}, expected {}", M::TYPENAME)));
    }
    M::read_message(value).map_err(|why| StepError::Failed(format!("read a message of type {typename}: {why}")))
}

impl StepHead {
    fn new(step: &str, typename: &str, duration: Option<Duration>) -> Self {
        let ms = duration.map(|d| i64::try_from(d.as_millis()).unwrap_or(i64::MAX));
        Self { step: step.to_owned(), typename: typename.to_owned(), ms, ..Self::default() }
    }

    /// Awaits the step, and returns the type name and the value of its result.
    async fn run(&self, kind: Kind, body: Vec<u8>) -> Result<(String, Vec<u8>), StepError> {
        outcome(step::issue(kind, json::text_of(self), body).await)
    }
}

impl Mail {
    /// In a workflow, sends a message to any stateful function and returns its first reply. Use [`crate::join()`] for
    /// concurrent calls.
    pub async fn call<R: Message>(
        &self,
        to: &Address,
        message: &impl Message,
        timeout: Option<Duration>,
    ) -> Result<R, StepError> {
        let (typename, body) = encode(message);
        let head = StepHead { kind: to.kind.clone(), id: to.id.clone(), ..StepHead::new("call", typename, timeout) };
        let (typename, value) = head.run(Kind::Request, body).await?;
        decode("a reply", &typename, &value)
    }

    /// In a workflow, waits for a duration.
    pub async fn sleep(&self, duration: Duration) -> Result<(), StepError> {
        StepHead::new("sleep", "", Some(duration)).run(Kind::Sleep, Vec::new()).await.map(drop)
    }

    /// In a workflow, waits until a time, which can be in the past.
    pub async fn sleep_until(&self, time: Timestamp) -> Result<(), StepError> {
        let head = StepHead { until: Some(time.micros()), ..StepHead::new("sleep", "", None) };
        head.run(Kind::Sleep, Vec::new()).await.map(drop)
    }

    /// In a workflow, makes the address handle a message next, with the same caller and an empty journal. Return from
    /// the handler afterward.
    pub fn continue_as_new(&self, message: &impl Message) {
        request("continue", encode(message));
    }

    /// In a workflow, replaces the handler's progress. The limit is 64 KiB.
    pub fn publish(&self, progress: &impl Message) {
        request("publish", encode(progress));
    }

    /// In a read-only handler, returns the value that the address's suspended handler last published. A value of
    /// another type is an error.
    pub fn progress<M: Message>(&self) -> Result<Option<M>, StepError> {
        let Some(response) = request("progress", ("", Vec::new())).and_then(step::response) else { return Ok(None) };
        let (typename, value) = outcome(response)?;
        (!typename.is_empty()).then(|| decode("progress", &typename, &value)).transpose()
    }
}

/// Issues a request that is not a step, and returns its number.
fn request(name: &str, (typename, body): (&str, Vec<u8>)) -> Option<u32> {
    if !step::is_workflow() {
        call::fail(abi::CODE_USER, format!("the {name} request requires a #[weir::workflow]"));
        return None;
    }
    Some(step::request(&json::text_of(&StepHead::new(name, typename, None)), &body))
}

fn encode<M: Message>(message: &M) -> (&'static str, Vec<u8>) {
    let mut body = Vec::new();
    message.write_message(&mut body);
    (M::TYPENAME, body)
}

/// Messages of a type that has no handler in a workflow: `approval: &weir::Signal<Approval>`. They are buffered until a
/// handler awaits them.
pub struct Signal<M>(PhantomData<fn() -> M>);

impl<M: Message> Signal<M> {
    /// Returns the address's next signal of this type. A signal that cannot be read becomes a dead letter.
    /// Dropping the future withdraws a pending wait, which then consumes no signal.
    pub async fn wait(&self, timeout: Option<Duration>) -> Result<M, StepError> {
        let mut head = StepHead::new("signal", M::TYPENAME, timeout);
        let started = Timestamp::from_micros(step::clock());
        loop {
            let step = Step::start(Kind::Signal, &json::text_of(&head), &[]);
            head.index = step.index.into();
            let Some(response) = step.await else {
                // The wait has lost a race, and is being awaited again.
                let elapsed = Timestamp::from_micros(step::clock()).since(started);
                head = StepHead::new("signal", M::TYPENAME, timeout.map(|t| t.saturating_sub(elapsed)));
                continue;
            };
            match M::read_message(&outcome(response)?.1) {
                Ok(signal) => return Ok(signal),
                Err(why) => head.invalid = format!("read a message of type {}: {why}", M::TYPENAME),
            }
        }
    }
}

impl<M: 'static> Live for Signal<M> {}

impl<M: Message + 'static> Param for Signal<M> {
    type Live = Self;

    fn declare(f: &mut Function, _: &'static str, options: &Options) -> usize {
        match &mut f.workflow {
            Some(workflow) => _ = workflow.signals.insert(M::TYPENAME),
            None => f.wrong.push(format!("{}: only a #[weir::workflow] can await signals", options.name)),
        }
        f.part::<Self>(Role::Other, options.name, 0, |_, _| Ok(Box::new(Self(PhantomData))))
    }

    fn lend(live: &mut Self, _: Now) -> &mut Self {
        live
    }
}
