//! The part of [`App`] that suspends and resumes the handlers of workflows.

use std::collections::VecDeque;

use super::app::{App, Post};
use super::journal::{Handler, Status};
use super::steps::{Step, failure};
use crate::message::Address;

/// The type of the message with which a canceled call cancels a child workflow.
const CANCEL_CALL: &str = "io.weir/cancel-call";

/// One address of a workflow.
#[derive(Default)]
pub struct Instance {
    pub(super) running: Option<(Post, Handler)>,
    mailbox: VecDeque<Post>,
    pub(super) signals: Vec<Post>,
}

impl App {
    /// Describes the pending steps of an address's suspended handler: "sleep", "signal TYPENAME", "call to ADDRESS" or
    /// "request to ENDPOINT".
    pub fn awaiting(&self, of: &Address) -> Vec<String> {
        self.steps.iter().filter(|s| s.owner == *of).map(Step::describe).collect()
    }

    /// Leaves the requests to an endpoint unanswered, so that they can lose a race or be canceled.
    pub fn hold_requests(&mut self, endpoint: &str) {
        self.held.insert(endpoint.to_owned());
    }

    /// Answers the pending and all later requests to an endpoint.
    pub fn release_requests(&mut self, endpoint: &str) {
        self.held.remove(endpoint);
        for step in self.steps.clone() {
            if self.offer(&step.owner) {
                self.resume(&step.owner);
            }
        }
        self.settle();
    }

    /// Cancels the suspended handler of an address and its child workflows, like `weir function workflow cancel`. A
    /// handler is canceled at most once. The effect of its pending calls and requests is unknown.
    pub fn cancel(&mut self, of: &Address) {
        self.interrupt(of);
        self.settle();
    }

    fn interrupt(&mut self, at: &Address) {
        match &mut self.instance(at).running {
            Some((_, handler)) if !handler.canceled && handler.journal.call.abandoned => handler.canceled = true,
            _ => return,
        }
        for step in self.steps_of(at) {
            if self.functions.get(step.head.kind.as_str()).is_some_and(|h| h.function.workflow.is_some()) {
                self.waiting.push(step.to_callee(CANCEL_CALL, Vec::new()));
            }
            let effect = if matches!(step.head.step.as_str(), "" | "call") { " (effect: unknown)" } else { "" };
            self.complete(&step, failure("canceled", &format!("the workflow was canceled{effect}")), Vec::new());
        }
        self.resume(at);
    }

    pub(super) fn instance(&mut self, at: &Address) -> &mut Instance {
        self.instances.entry(at.clone()).or_default()
    }

    pub(super) fn deliver_to_workflow(&mut self, post: Post) {
        let at = post.to.clone();
        let declared = self.function(&at.kind).function.workflow.as_ref().expect("a workflow");
        if post.typename == CANCEL_CALL {
            self.instance(&at).mailbox.retain(|p| p.from != post.from);
            if self.instance(&at).running.as_ref().is_some_and(|(p, _)| p.from == post.from) {
                self.interrupt(&at);
            }
        } else if declared.read_only.contains(post.typename.as_str()) {
            let mut handler = self.function(&at.kind).start(post.row());
            handler.journal.read_only = true;
            handler.journal.progress =
                self.instance(&at).running.as_ref().and_then(|(_, h)| h.journal.progress.clone());
            self.replay(&post, &mut handler);
        } else if declared.signals.contains(post.typename.as_str()) {
            self.instance(&at).signals.push(post);
            if self.offer(&at) {
                self.resume(&at);
            }
        } else if self.is_awaited_by(&at, &post) {
            self.reject(&post, format!("call cycle: {}/{} is suspended until this call returns", at.kind, at.id));
        } else {
            self.instance(&at).mailbox.push_back(post);
            if self.instance(&at).running.is_none() {
                self.resume(&at);
            }
        }
    }

    /// Reports whether one of an address's own pending calls has led to a message.
    fn is_awaited_by(&self, at: &Address, post: &Post) -> bool {
        self.steps.iter().find(|s| post.from.as_ref() == Some(&s.own)).is_some_and(|s| {
            s.owner == *at || self.instances[&s.owner].running.as_ref().is_some_and(|(p, _)| self.is_awaited_by(at, p))
        })
    }

    /// Runs the handlers of an address until one is suspended or the mailbox is empty.
    pub(super) fn resume(&mut self, at: &Address) {
        loop {
            let (post, mut handler) = match self.instance(at).running.take() {
                Some(running) => running,
                None => {
                    let Some(post) = self.instance(at).mailbox.pop_front() else { return };
                    let handler = self.function(&at.kind).start(post.row());
                    (post, handler)
                }
            };
            let status = self.replay(&post, &mut handler);
            for step in self.steps_of(at) {
                let ends_with_return = !handler.journal.call.abandoned && step.endpoint.is_empty();
                if status == Status::Failed || ends_with_return || handler.journal.steps[step.number].withdrawn {
                    self.end_step(&step);
                }
            }
            if status == Status::Suspended {
                self.instance(at).running = Some((post, handler));
                if !self.offer(at) {
                    return;
                }
            } else if let (Status::Completed, Some((typename, value))) = (status, handler.journal.successor) {
                let post = Post { typename, value: Some(value), ..post };
                let mut successor = self.function(&at.kind).start(post.row());
                successor.journal.progress = handler.journal.progress;
                self.instance(at).running = Some((post, successor));
            }
        }
    }

    /// Runs a handler once, and starts its new steps.
    fn replay(&mut self, post: &Post, handler: &mut Handler) -> Status {
        let harness = self.function(&post.to.kind);
        let (failures, started) = (harness.failures.len(), handler.journal.steps.len());
        let status = harness.replay(handler);
        self.collect(post, failures);
        for number in started..handler.journal.steps.len() {
            self.start_step(&post.to, &mut handler.journal, number);
        }
        status
    }
}
