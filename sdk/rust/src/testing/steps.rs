//! The part of [`App`] that starts and completes the steps of workflows.

use std::time::Duration;

use super::Failure;
use super::app::{App, Delayed, Post};
use super::journal::{self, Journal, Outcome};
use crate::endpoint::RequestHead;
use crate::message::Address;
use crate::workflow::StepHead;
use crate::{json, step};

/// The type of the addresses at which steps receive their outcomes. A callee sees one as its caller.
pub const STEP: &str = "io.weir/call";

/// A step that has not completed.
#[derive(Clone)]
pub struct Step {
    pub own: Address,
    pub owner: Address,
    pub number: usize, // in the journal of its handler
    pub head: StepHead,
    pub endpoint: String,
}

impl Step {
    pub fn describe(&self) -> String {
        match self.head.step.as_str() {
            "" => format!("request to {}", self.endpoint),
            "call" => format!("call to {}/{}", self.head.kind, self.head.id),
            "signal" => format!("signal {}", self.head.typename),
            other => other.to_owned(),
        }
    }

    /// Returns a message from a call to its callee.
    pub fn to_callee(&self, typename: &str, value: Vec<u8>) -> Post {
        let to = Address::new(&self.head.kind, &self.head.id);
        Post { from: Some(self.own.clone()), to, typename: typename.to_owned(), value: Some(value) }
    }
}

pub fn failure(code: &str, error: &str) -> Outcome {
    Outcome { code: code.to_owned(), error: error.to_owned(), ..Outcome::default() }
}

impl App {
    pub(super) fn steps_of(&self, owner: &Address) -> Vec<Step> {
        self.steps.iter().filter(|s| s.owner == *owner).cloned().collect()
    }

    fn journal(&mut self, at: &Address) -> &mut Journal {
        &mut self.instance(at).running.as_mut().expect("a suspended handler").1.journal
    }

    pub(super) fn start_step(&mut self, at: &Address, journal: &mut Journal, number: usize) {
        let (head, body) = step::decode(&journal.steps[number].request);
        let RequestHead { endpoint, .. } = json::parse(&head).expect("a step");
        let head: StepHead = json::parse(&head).expect("a step");
        let clock = self.function(&at.kind).clock;
        let mut due = head.ms.map(|ms| clock.saturating_add(ms.saturating_mul(1000))).or(head.until);
        if !head.invalid.is_empty() {
            due = journal.steps[journal.call.issued[head.index as usize]].due;
            let text = format!("invalid signal: {}", head.invalid);
            self.function(&at.kind).failures.push(Failure { text, panicked: false });
        }
        journal.steps[number].due = due;
        self.number += 1;
        let own = Address::new(STEP, format!("w/{}", self.number));
        if let Some(due) = due {
            let post = Post { from: Some(own.clone()), to: own.clone(), typename: head.step.clone(), value: None };
            let due = (self.now + Duration::from_micros(due.max(clock).abs_diff(clock)), self.number);
            self.delayed.push(Delayed { due, token: None, post });
        }
        let step = Step { own, owner: at.clone(), number, head, endpoint };
        if step.head.step == "call" {
            self.waiting.push(step.to_callee(&step.head.typename, body));
        }
        self.steps.push(step);
    }

    pub(super) fn end_step(&mut self, step: &Step) {
        self.steps.retain(|s| s.own != step.own);
        self.delayed.retain(|d| d.post.to != step.own);
    }

    pub(super) fn complete(&mut self, step: &Step, mut outcome: Outcome, value: Vec<u8>) {
        self.end_step(step);
        outcome.time = self.function(&step.owner.kind).clock;
        if !outcome.code.is_empty() {
            outcome.error = format!("{}: {}", step.describe(), outcome.error);
        }
        self.journal(&step.owner).complete(step.number, (outcome, value));
    }

    /// Completes a step with the oldest awaited signal, or else answers the requests. Returns whether any has completed.
    pub(super) fn offer(&mut self, at: &Address) -> bool {
        let mut steps = self.steps_of(at);
        let awaiting = |p: &Post| steps.iter().find(|s| s.head.step == "signal" && s.head.typename == p.typename);
        let signals = &mut self.instance(at).signals;
        if let Some((i, step)) = signals.iter().enumerate().find_map(|(i, p)| Some((i, awaiting(p)?))) {
            let Post { typename, value, .. } = signals.remove(i);
            self.complete(step, Outcome { typename, ..Outcome::default() }, value.unwrap_or_default());
            return true;
        }
        steps.retain(|s| !s.endpoint.is_empty() && !self.held.contains(&s.endpoint));
        for step in &steps {
            let request = self.journal(at).steps[step.number].request.clone();
            let (outcome, body) = journal::respond(&self.function(&at.kind).responders, &request);
            self.complete(step, outcome, body);
        }
        !steps.is_empty()
    }

    /// Fails the call that has sent a message, if there is one.
    pub(super) fn reject(&mut self, post: &Post, reason: String) {
        if let Some(to) = post.from.clone().filter(|from| self.steps.iter().any(|s| s.own == *from)) {
            self.waiting.push(Post { from: None, to, typename: String::new(), value: Some(reason.into_bytes()) });
        }
    }

    /// Completes a step with a reply. A message without a sender is a rejection, and one from the step itself marks the
    /// end of its time.
    pub(super) fn deliver_to_step(&mut self, post: Post) {
        let value = post.value.unwrap_or_default();
        let outcome = match &post.from {
            None => failure("failed", &String::from_utf8_lossy(&value)),
            Some(from) if *from != post.to => Outcome { typename: post.typename, ..Outcome::default() },
            Some(_) if post.typename == "sleep" => Outcome::default(),
            Some(_) => failure("timeout", "timed out"),
        };
        if let Some(step) = self.steps.iter().find(|s| s.own == post.to).cloned() {
            self.complete(&step, outcome, value);
            self.resume(&step.owner);
        }
    }
}
