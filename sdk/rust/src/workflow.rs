//! The steps of workflows: calls, sleeps and signals.

use std::fmt;
use std::marker::PhantomData;
use std::time::Duration;

use crate::call::Now;
use crate::function::{Function, Live, Options, Param, Role};
use crate::message::{Address, Mail, Message};
use crate::{json, step};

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

#[derive(Default, crate::Json)]
pub struct StepHead {
    pub step: String,
    #[weir(name = "type")]
    pub kind: String,
    pub id: String,
    pub typename: String,
    pub ms: Option<i64>,
    pub invalid: String,
}

#[derive(Default, crate::Json)]
pub struct Outcome {
    pub typename: String,
    pub time: i64,
    pub code: String,
    pub error: String,
}

impl StepHead {
    fn new(step: &str, typename: &str, duration: Option<Duration>) -> Self {
        let ms = duration.map(|d| i64::try_from(d.as_millis()).unwrap_or(i64::MAX));
        Self { step: step.to_owned(), typename: typename.to_owned(), ms, ..Self::default() }
    }

    /// Awaits the step, and returns the type name and the value of its result.
    async fn run(&self, body: &[u8]) -> Result<(String, Vec<u8>), StepError> {
        let (head, value) = step::issue(&json::text_of(self), body).await;
        let Outcome { typename, time, code, error } = json::parse(&head).map_err(StepError::Failed)?;
        step::advance_clock(time);
        match code.as_str() {
            "" => Ok((typename, value)),
            "timeout" => Err(StepError::TimedOut(error)),
            "canceled" => Err(StepError::Canceled(error)),
            _ => Err(StepError::Failed(error)),
        }
    }

    async fn message<M: Message>(&self, body: &[u8]) -> Result<M, StepError> {
        let (typename, value) = self.run(body).await?;
        if typename != M::TYPENAME {
            return Err(StepError::Failed(format!("received a reply of type {typename}, expected {}", M::TYPENAME)));
        }
        M::read_message(&value).map_err(|why| StepError::Failed(format!("read a message of type {typename}: {why}")))
    }
}

impl Mail {
    /// In a workflow, sends a message to any stateful function and returns its first reply. Use [`crate::join`] for
    /// concurrent calls.
    pub async fn call<R: Message>(
        &self,
        to: &Address,
        message: &impl Message,
        timeout: Option<Duration>,
    ) -> Result<R, StepError> {
        let (typename, body) = encode(message);
        let head = StepHead { kind: to.kind.clone(), id: to.id.clone(), ..StepHead::new("call", typename, timeout) };
        head.message(&body).await
    }

    /// In a workflow, waits for a duration.
    pub async fn sleep(&self, duration: Duration) -> Result<(), StepError> {
        StepHead::new("sleep", "", Some(duration)).run(&[]).await.map(drop)
    }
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
    pub async fn wait(&self, timeout: Option<Duration>) -> Result<M, StepError> {
        let mut head = StepHead::new("signal", M::TYPENAME, timeout);
        loop {
            match M::read_message(&head.run(&[]).await?.1) {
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
