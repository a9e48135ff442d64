//! The command that runs operations in tests. It keeps all that a user would see.

use std::{
    cell::RefCell,
    path::Path,
    sync::{Arc, Mutex},
};

use async_trait::async_trait;
use cloudstack::Client;
use mesostack::{
    cluster::lease::{self, Lease, LeaseRequest},
    config::{Document, Spec},
    events::{Event, Listener, NullListener, Outcome},
    operations::{Command, Journal, Operation, Services, TimeBudget},
};
use miette::Result;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use crate::{nodes::FakeNodes, test_cluster::TestCluster};

/// A command whose user answers every question with yes.
#[derive(Debug)]
pub(crate) struct TestCommand {
    nodes: Arc<FakeNodes>,
    lease_request: LeaseRequest,
    journals: Arc<Journals>,
    pub(crate) is_dry_run: bool,
    /// The events with their fields, in their order.
    pub(crate) events: RefCell<Vec<(String, Value)>>,
    pub(crate) questions: RefCell<Vec<String>>,
    pub(crate) notes: RefCell<String>,
}

/// The events of all journals.
#[derive(Debug, Default)]
struct Journals(Mutex<Vec<Event>>);

impl Listener for Journals {
    fn on_event(&self, event: Event) {
        self.0.lock().expect("no panic").push(event);
    }
}

pub(crate) fn document(file: &str) -> Document {
    Document::parse(file, "mesostack.toml", Path::new("/")).expect("a specification")
}

impl TestCommand {
    pub(crate) fn of(cluster: &TestCluster) -> Self {
        Self {
            nodes: cluster.nodes.clone(),
            lease_request: cluster.lease_request(),
            journals: Arc::default(),
            is_dry_run: false,
            events: RefCell::default(),
            questions: RefCell::default(),
            notes: RefCell::default(),
        }
    }

    /// Returns an operation on the cluster of a file.
    pub(crate) fn operation(&self, cluster: &TestCluster, client: Client, file: &str) -> Operation<'_> {
        Operation {
            name: "test",
            command: self,
            client,
            desired: cluster.desired(file),
            source: document(file).source,
            listener: Arc::new(NullListener),
            stop: CancellationToken::new(),
            time_budget: TimeBudget::default(),
            lease: None,
        }
    }

    /// Lists the finished steps of each journal of a run that succeeded.
    pub(crate) fn journals(&self) -> Vec<Vec<String>> {
        let (mut journals, mut steps) = (Vec::new(), Vec::new());
        for event in self.journals.0.lock().expect("no panic").iter() {
            match event {
                Event::RunStarted { .. } => steps.clear(),
                Event::Done { work, .. } => steps.push(work.0.to_string()),
                Event::RunEnded { outcome: Outcome::Done, .. } => journals.push(std::mem::take(&mut steps)),
                _ => {}
            }
        }
        journals
    }
}

#[async_trait(?Send)]
impl Command for TestCommand {
    fn nodes(&self, _: &Spec) -> Result<Arc<dyn Services>> {
        Ok(self.nodes.clone())
    }

    async fn acquire_lease(&self, operation: &Operation<'_>) -> Result<Lease> {
        // Each lease of a run has a seed of its own.
        let seed = self.lease_request.seed << 16 | self.events.borrow().len() as u64;
        let request = LeaseRequest { seed, ..self.lease_request.clone() };
        Ok(lease::acquire(&operation.client, &request, &operation.stop, &|_| {}).await?)
    }

    fn start_journal(&self, operation: &Operation<'_>) -> Journal {
        Journal::start(self.journals.clone(), operation.name, &operation.desired.spec, &operation.client)
    }

    fn show(&self, event: &str, fields: &Value, _: &str) -> Result<()> {
        self.events.borrow_mut().push((event.to_owned(), fields.clone()));
        Ok(())
    }

    fn note(&self, text: &str) {
        self.notes.borrow_mut().push_str(text);
    }

    fn is_dry_run(&self) -> bool {
        self.is_dry_run
    }

    async fn confirm(&self, question: &str) -> Result<bool> {
        self.questions.borrow_mut().push(question.to_owned());
        Ok(true)
    }
}
