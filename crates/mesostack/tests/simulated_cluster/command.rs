//! The command that runs operations in tests. It keeps all that a user would see.

use std::{
    cell::{Cell, RefCell},
    future::poll_fn,
    net::Ipv4Addr,
    path::Path,
    sync::{Arc, Mutex},
    task::Poll,
    time::Duration,
};

use async_trait::async_trait;
use cloudstack::Client;
use mesostack_backup::Keys;
use mesostack_cluster::{
    Observed, OperatorKey, lease,
    lease::{Lease, LeaseRequest},
};
use mesostack_config::{Document, Spec};
use mesostack_messages::events::{Event, Listener, NullListener, Outcome};
use mesostack_operations::{
    Journal, TimeBudget,
    node_requests::Services,
    operation::{Command, Operation},
};
use miette::{Result, miette};
use serde_json::Value;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::{
    nodes::FakeNodes,
    test_cluster::{OPERATOR, TestCluster},
};

/// A command whose user answers with yes, unless the test chooses a question to decline.
#[derive(Debug)]
pub(crate) struct TestCommand {
    nodes: Arc<FakeNodes>,
    pub(crate) lease_request: LeaseRequest,
    journals: Arc<Journals>,
    pub(crate) is_dry_run: bool,
    /// True for a command with `--yes`, whose plan nobody reads.
    pub(crate) has_yes: bool,
    /// The address from which the masters see this command connect.
    pub(crate) caller_address: Option<Ipv4Addr>,
    /// The number of times that the masters were asked for that address.
    pub(crate) address_requests: Cell<usize>,
    /// The number of the question that the user answers with no, from 1.
    pub(crate) declined_question: Option<usize>,
    /// The time for which each question stays open.
    answers_after: Duration,
    /// The events with their fields, in their order.
    pub(crate) events: RefCell<Vec<(String, Value)>>,
    /// The texts of the events.
    pub(crate) shown: RefCell<String>,
    pub(crate) questions: RefCell<Vec<String>>,
    pub(crate) notes: RefCell<String>,
}

/// The events of all journals.
#[derive(Debug, Default)]
struct Journals {
    events: Mutex<Vec<Event>>,
    /// The nodes, if the command destroys them.
    destroyed: Option<Arc<FakeNodes>>,
}

impl Journals {
    /// Lets the masters of a destroyed cluster lose their majority, and their data when the destruction `has_ended`.
    fn note_destruction(&self, has_ended: bool) {
        let Some(nodes) = &self.destroyed else { return };
        let mut voters = nodes.voters.lock().expect("no panic");
        voters.give_up();
        if has_ended {
            voters.forget();
        }
    }
}

impl Listener for Journals {
    fn on_event(&self, event: Event) {
        self.note_destruction(matches!(event, Event::RunEnded { outcome: Outcome::Done, .. }));
        self.events.lock().expect("no panic").push(event);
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
            has_yes: false,
            caller_address: Some([198, 18, 0, 1].into()),
            address_requests: Cell::default(),
            declined_question: None,
            answers_after: Duration::ZERO,
            events: RefCell::default(),
            shown: RefCell::default(),
            questions: RefCell::default(),
            notes: RefCell::default(),
        }
    }

    /// Returns a command that destroys the cluster.
    pub(crate) fn destroying(cluster: &TestCluster) -> Self {
        let journals = Journals { destroyed: Some(cluster.nodes.clone()), ..Journals::default() };
        Self { journals: Arc::new(journals), ..Self::of(cluster) }
    }

    /// Returns a command whose user needs half an hour for each answer. See [`Self::question_is_open`].
    pub(crate) fn with_slow_user(cluster: &TestCluster) -> Self {
        Self { answers_after: Duration::from_secs(30 * 60), ..Self::of(cluster) }
    }

    /// Waits until the user is asked.
    pub(crate) async fn question_is_open(&self) {
        for _ in 0..600 {
            if !self.questions.borrow().is_empty() {
                return;
            }
            sleep(Duration::from_secs(1)).await;
        }
        panic!("the user was not asked");
    }

    /// Waits until a step has finished whose name begins with this text. Has to be polled in the task of the operation.
    pub(crate) async fn step_is_done(&self, start: &str) {
        let is_awaited =
            |event: &Event| matches!(event, Event::Done { work, .. } if work.0.starts_with(start));
        poll_fn(|_| {
            if self.journals.events.lock().expect("no panic").iter().any(is_awaited) {
                Poll::Ready(())
            } else {
                Poll::Pending
            }
        })
        .await;
    }

    /// Returns a listener whose events count like those of the journals.
    pub(crate) fn listener(&self) -> Arc<dyn Listener> {
        self.journals.clone()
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

    /// Returns the errors of the failed steps of all runs.
    pub(crate) fn errors_of_steps(&self) -> String {
        let events = self.journals.events.lock().expect("no panic");
        let errors = events.iter().filter_map(|event| match event {
            Event::Failed { error, .. } => Some(error.as_str()),
            _ => None,
        });
        Vec::from_iter(errors).join("\n")
    }

    /// Returns the warnings of all runs.
    pub(crate) fn warnings(&self) -> String {
        let events = self.journals.events.lock().expect("no panic");
        events
            .iter()
            .filter_map(
                |event| if let Event::Warning { message } = event { Some(message.as_str()) } else { None },
            )
            .collect()
    }

    /// Returns what the steps of all runs have waited for.
    pub(crate) fn waits(&self) -> String {
        let events = self.journals.events.lock().expect("no panic");
        events
            .iter()
            .filter_map(|event| match event {
                Event::Waiting { waits_for, .. } => Some(waits_for.as_str()),
                _ => None,
            })
            .collect()
    }

    /// Lists the finished steps of each journal of a run that succeeded.
    pub(crate) fn journals(&self) -> Vec<Vec<String>> {
        let mut journals = Vec::new();
        let mut steps = Vec::new();
        for event in self.journals.events.lock().expect("no panic").iter() {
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

    async fn backup_keys(&self, _: &Path, _: Option<&Path>) -> Result<Keys> {
        Ok(Keys::parse(&OPERATOR.private_openssh().expect("a key")))
    }

    async fn acquire_lease(&self, operation: &Operation<'_>) -> Result<Lease> {
        // Each lease of a run has a seed of its own.
        let seed = self.lease_request.seed << 16 | self.events.borrow().len() as u64;
        let request = LeaseRequest { seed, ..self.lease_request.clone() };
        Ok(lease::acquire(&operation.client, &request, &operation.stop, &|_| {}).await?)
    }

    fn start_journal(&self, operation: &Operation<'_>) -> Journal {
        Journal::start(self.journals.clone(), operation.name, operation.desired.spec(), &operation.client)
    }

    fn show(&self, event: &str, fields: &Value, text: &str) -> Result<()> {
        // A plan without steps has no journal.
        self.journals.note_destruction(fields["steps"].as_array().is_some_and(Vec::is_empty));
        self.shown.borrow_mut().push_str(text);
        self.events.borrow_mut().push((event.to_owned(), fields.clone()));
        Ok(())
    }

    fn note(&self, text: &str) {
        self.notes.borrow_mut().push_str(text);
    }

    fn is_dry_run(&self) -> bool {
        self.is_dry_run
    }

    fn waits_for_answers(&self) -> bool {
        !self.has_yes
    }

    async fn caller_address(&self, _: &Observed, _: Instant) -> Option<Ipv4Addr> {
        self.address_requests.update(|count| count + 1);
        self.caller_address
    }

    async fn create_key(&self) -> Result<OperatorKey> {
        Err(miette!("there is no private key"))
    }

    async fn confirm(&self, question: &str) -> Result<bool> {
        self.questions.borrow_mut().push(question.to_owned());
        if !self.answers_after.is_zero() {
            sleep(self.answers_after).await;
        }
        Ok(self.declined_question != Some(self.questions.borrow().len()))
    }
}
