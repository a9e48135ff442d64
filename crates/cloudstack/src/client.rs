//! The client: sends commands, lists resources and waits for jobs.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Map, Value};
use tokio::time::{Instant, timeout};
use url::Url;

use crate::calls::{
    CallCounts, CallOptions, CallSender, ListMode, Priority, SharedWriteDeadline, with_project,
};
use crate::command::{AsyncCommand, Command, Effect, ListCommand, SyncCommand};
use crate::envelope::{self, StartedBody};
use crate::error::{Error, TransportError, TransportFailure};
use crate::id::{Id, JobId};
use crate::jobs::{Finished, JobEvent, JobLength, Jobs, notify};
use crate::parameters::Parameters;
use crate::server_clock::shortest_lifetime;

/// A client of one CloudStack endpoint with one pair of keys. Clones share connections, limits, counters and the poller
/// of jobs.
///
/// ```no_run
/// use cloudstack::resource::{DeployVirtualMachine, ListZones};
/// use cloudstack::{Client, Credentials, JobLength};
/// use std::time::Duration;
/// use tokio::time::Instant;
///
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// let endpoint = "https://cloud.example/client/api".parse()?;
/// let client = Client::builder(endpoint, Credentials::new("api key", "secret key")).build()?;
///
/// for zone in client.list(&ListZones::new()).await? {
///     println!("{} {}", zone.id, zone.name);
/// }
///
/// let deploy = DeployVirtualMachine::new("zone id", "service offering id")
///     .template_id("template id")
///     .name("master-1");
/// let machine = client.run(&deploy, JobLength::Long, Instant::now() + Duration::from_secs(600)).await?;
/// println!("{} is {}", machine.name, machine.state);
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Client {
    sender: Arc<CallSender>,
    jobs: Jobs,
    write_deadline: Option<SharedWriteDeadline>,
    priority: Priority,
    project: Option<Id>,
}

/// Ids that the server returns when a job starts. Save them before you wait for the job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Started {
    /// Id of the resource that the job creates; `None` when it creates none.
    pub id: Option<Id>,
    /// Id of the job.
    pub job: JobId,
}

impl Client {
    pub(crate) fn new(sender: CallSender) -> Self {
        let sender = Arc::new(sender);
        Self {
            jobs: Jobs::new(Arc::clone(&sender)),
            sender,
            write_deadline: None,
            priority: Priority::default(),
            project: None,
        }
    }

    /// Sends a synchronous command and decodes its reply.
    ///
    /// ```no_run
    /// # async fn example(client: &cloudstack::Client) -> Result<(), cloudstack::Error> {
    /// use cloudstack::resource::CreateNetwork;
    ///
    /// let network = client.call(&CreateNetwork::new("subnet01", "offering id", "zone id")).await?;
    /// println!("network {} has the range {}", network.id, network.cidr);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// - [`Error::Api`] when the server refuses the command
    /// - [`Error::UnknownOutcome`] when a write was sent and no reply arrived
    /// - [`Error::Transport`] when a read got no reply, or a write was not sent
    /// - [`Error::Fenced`] when the client's write deadline has passed
    /// - [`Error::NotTheApi`] and [`Error::Decode`] when the reply has an unexpected format
    pub async fn call<C: SyncCommand>(&self, command: &C) -> Result<C::Reply, Error> {
        let reply = self.send_command(command).await?;
        let (name, value) = envelope::content(reply);
        envelope::decode(C::NAME, C::EFFECT, &name, value)
    }

    /// Sends a command that this crate does not know, and returns the content of the reply's only top-level member.
    ///
    /// A list returns one page. A job returns its `jobid`; [`Client::jobs`] waits for it.
    ///
    /// ```no_run
    /// # async fn example(client: &cloudstack::Client) -> Result<(), cloudstack::Error> {
    /// use cloudstack::Effect;
    ///
    /// let reply = client.raw("listEvents", Effect::Read, &[("level", "ERROR")]).await?;
    /// println!("{} events", reply["count"]);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The same as [`Client::call`].
    pub async fn raw(&self, name: &str, effect: Effect, parameters: &[(&str, &str)]) -> Result<Value, Error> {
        let mut all = Parameters::new();
        for (name, value) in parameters {
            all.push((*name).to_owned(), *value);
        }
        self.send(name, effect, all).await.map(Value::Object)
    }

    /// Starts an asynchronous command and returns the ids of its job, without waiting for the job's end.
    ///
    /// ```no_run
    /// # async fn example(client: &cloudstack::Client) -> Result<(), cloudstack::Error> {
    /// use cloudstack::JobLength;
    /// use cloudstack::resource::StartVirtualMachine;
    /// use std::time::Duration;
    /// use tokio::time::Instant;
    ///
    /// let started = client.start(&StartVirtualMachine::new("virtual machine id")).await?;
    /// println!("started job {}", started.job);
    /// let deadline = Instant::now() + Duration::from_secs(300);
    /// let machine = client.wait::<StartVirtualMachine>(&started, JobLength::Long, deadline).await?;
    /// println!("{} is {}", machine.name, machine.state);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The same as [`Client::call`]. The server checks limits, conflicts and ids before it starts the job, and reports
    /// them as [`Error::Api`]. [`Error::is_outcome_unknown`] is true when the job may have been started.
    pub async fn start<C: AsyncCommand>(&self, command: &C) -> Result<Started, Error> {
        let reply = self.send_command(command).await?;
        let body: StartedBody = envelope::decode(C::NAME, C::EFFECT, "", Value::Object(reply))?;
        let Some(job) = body.job.filter(|job| !job.is_empty()) else {
            return Err(Error::Decode {
                command: C::NAME.to_owned(),
                effect: C::EFFECT,
                path: "jobid".to_owned(),
                problem: "expected the id of a job, found none".to_owned(),
            });
        };
        self.sender.counts.count_job();
        notify(JobEvent::Started { command: C::NAME, job: &job });
        Ok(Started { id: body.id.filter(|id| !id.is_empty()), job })
    }

    /// Starts an asynchronous command, waits for the end of its job and returns the result.
    ///
    /// The ids of the job are lost when this process ends during the wait. To keep them, call [`Client::start`], save the
    /// ids, and then call [`Client::wait`].
    ///
    /// # Errors
    /// The errors of [`Client::start`] and of [`Client::wait`].
    pub async fn run<C: AsyncCommand>(
        &self,
        command: &C,
        length: JobLength,
        deadline: Instant,
    ) -> Result<C::Outcome, Error> {
        let started = self.start(command).await?;
        self.wait::<C>(&started, length, deadline).await
    }

    /// Waits for the end of a job of this command and returns its result.
    ///
    /// [`Jobs::wait`] does the same for a job of an unknown command.
    ///
    /// # Errors
    /// - [`Error::Job`] when the job failed
    /// - [`Error::Deadline`] when the job had not ended at the deadline; it continues in the cloud
    /// - [`Error::Api`] when the server does not know the job
    /// - [`Error::Decode`] when the result has an unexpected format
    pub async fn wait<C: AsyncCommand>(
        &self,
        started: &Started,
        length: JobLength,
        deadline: Instant,
    ) -> Result<C::Outcome, Error> {
        self.jobs.wait_for_command(C::NAME, started.job.clone(), length, deadline).await
    }

    /// Waits for the end of a job of this command. The result is fetched only when that takes no additional call.
    ///
    /// Use it for many jobs that end at the same time. Most of them return [`Finished::ResultNotFetched`]. One
    /// [`Client::poll_list`] of the resources then shows the results of all these jobs.
    ///
    /// # Errors
    /// The same as [`Client::wait`].
    pub async fn wait_finished<C: AsyncCommand>(
        &self,
        started: &Started,
        length: JobLength,
        deadline: Instant,
    ) -> Result<Finished<C::Outcome>, Error> {
        self.jobs.wait_finished(C::NAME, started.job.clone(), length, deadline).await
    }

    /// Lists all matching resources, from all pages.
    ///
    /// ```no_run
    /// # async fn example(client: &cloudstack::Client) -> Result<(), cloudstack::Error> {
    /// use cloudstack::resource::ListVirtualMachines;
    ///
    /// for machine in client.list(&ListVirtualMachines::new().network_id("network id")).await? {
    ///     println!("{} is {}", machine.name, machine.state);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// Resources that are created or deleted between two pages may move other rows to another page. Rows that appear twice
    /// are returned once. When a row may be missing, the list is read again.
    ///
    /// # Errors
    /// - [`Error::Api`] when the server refuses the command
    /// - [`Error::Transport`] when no reply arrived
    /// - [`Error::NotTheApi`] and [`Error::Decode`] when the reply has an unexpected format
    pub async fn list<C: ListCommand>(&self, command: &C) -> Result<Vec<C::Item>, Error> {
        self.list_with_size_hint(command, 0).await
    }

    /// Lists all matching resources, and requests the pages for `expected` rows concurrently with the first page.
    ///
    /// A correct hint saves a round trip. The list is complete with any hint; a hint that is too high costs additional calls.
    ///
    /// # Errors
    /// The same as [`Client::list`].
    pub async fn list_with_size_hint<C: ListCommand>(
        &self,
        command: &C,
        expected: usize,
    ) -> Result<Vec<C::Item>, Error> {
        self.list_pages(command, ListMode::Call(self.priority), expected).await
    }

    /// Lists all matching resources to see what jobs have created.
    ///
    /// It sends each call once, is not delayed by slow calls, and counts as a poll ([`CallCounts::polls`]).
    ///
    /// # Errors
    /// The same as [`Client::list`].
    pub async fn poll_list<C: ListCommand>(&self, command: &C) -> Result<Vec<C::Item>, Error> {
        self.list_pages(command, ListMode::Poll, 0).await
    }

    /// Returns true when at least one resource matches. It requests only one row.
    ///
    /// # Errors
    /// The same as [`Client::list`].
    pub async fn has_any<C: ListCommand>(&self, command: &C) -> Result<bool, Error> {
        let parameters = self.parameters(command);
        let page = self.sender.page(C::NAME, &parameters, ListMode::Call(self.priority), 1, 1).await?;
        Ok(!page.rows.is_empty())
    }

    /// Returns the jobs of this client, to wait for them.
    #[must_use]
    pub fn jobs(&self) -> &Jobs {
        &self.jobs
    }

    /// Returns a client whose calls start before all others.
    ///
    /// They ignore the limit of concurrent calls and the queue of
    /// [`ClientBuilder::calls_per_second`](crate::ClientBuilder::calls_per_second). Use it for the few calls on which a whole
    /// run depends.
    #[must_use]
    pub fn high_priority(&self) -> Self {
        Self { priority: Priority::High, ..self.clone() }
    }

    /// Returns a client whose writes fail with [`Error::Fenced`] after the deadline.
    ///
    /// The deadline replaces an earlier one. The clients share everything else.
    #[must_use]
    pub fn with_write_deadline(&self, deadline: SharedWriteDeadline) -> Self {
        Self { write_deadline: Some(deadline), ..self.clone() }
    }

    /// Returns a client for a project. New resources belong to the project, and lists show the resources of the project.
    ///
    /// A [`Client::raw`] call with its own project or account parameter is sent unchanged.
    #[must_use]
    pub fn in_project(&self, project: impl Into<Id>) -> Self {
        Self { project: Some(project.into()), ..self.clone() }
    }

    /// Returns the project of this client. Without a project, the client uses the resources of the account.
    #[must_use]
    pub fn project(&self) -> Option<&Id> {
        self.project.as_ref()
    }

    /// Returns the URL of the API.
    #[must_use]
    pub fn endpoint(&self) -> &Url {
        &self.sender.endpoint
    }

    /// Returns true if the API has answered a call of this client or of its clones. Without an answer, the URL may be wrong.
    #[must_use]
    pub fn has_answered(&self) -> bool {
        self.sender.answered.load(Ordering::Relaxed)
    }

    /// Asks the server for its time, with a request that contains no keys. Signatures are refused when the clocks differ too much.
    /// Returns `None` if the reply has no time.
    ///
    /// # Errors
    /// [`Error::Transport`] when no reply arrived. The request is not repeated.
    pub async fn server_time(&self) -> Result<Option<Timestamp>, Error> {
        let asked = timeout(self.sender.call_timeout, self.sender.transport.server_time()).await;
        let reply = asked.unwrap_or_else(|_| Err(TransportError::bare(TransportFailure::TimedOut)));
        reply.map_err(|source| Error::Transport {
            command: "the request for the server's time".to_owned(),
            source,
        })
    }

    /// Measures how far the local clock is ahead of the server's, to a few seconds. Sends `listZones` with several times of expiry,
    /// of which the server refuses some. Returns `None` if the server refuses all these calls, or none.
    ///
    /// # Errors
    /// Each error of a call, except for a refused signature.
    pub async fn clock_ahead_by(&self) -> Result<Option<SignedDuration>, Error> {
        let accepts = |seconds| async move {
            let signature_lifetime = Some(SignedDuration::from_secs(seconds));
            let options = CallOptions { signature_lifetime, ..CallOptions::default() };
            match self.sender.send("listZones", Effect::Read, &Parameters::default(), options).await {
                Ok(_) => Ok(true),
                Err(error) if error.is_unauthorized() => Ok(false),
                Err(error) => Err(error),
            }
        };
        Ok(shortest_lifetime(accepts).await?.map(|seconds| SignedDuration::from_secs(-seconds)))
    }

    /// Returns the time on the clock that decides when signatures expire.
    #[must_use]
    pub fn now(&self) -> Timestamp {
        (self.sender.clock)()
    }

    /// Returns the number of calls that this client and its clones have sent.
    #[must_use]
    pub fn counts(&self) -> CallCounts {
        self.sender.counts.read()
    }

    async fn list_pages<C: ListCommand>(
        &self,
        command: &C,
        mode: ListMode,
        expected: usize,
    ) -> Result<Vec<C::Item>, Error> {
        let parameters = self.parameters(command);
        let (name, rows) = self.sender.list(C::NAME, &parameters, mode, expected).await?;
        envelope::decode(C::NAME, Effect::Read, &name, Value::Array(rows))
    }

    async fn send_command<C: Command>(&self, command: &C) -> Result<Map<String, Value>, Error> {
        self.send(C::NAME, C::EFFECT, command.parameters()).await
    }

    async fn send(
        &self,
        command: &str,
        effect: Effect,
        parameters: Parameters,
    ) -> Result<Map<String, Value>, Error> {
        let parameters = with_project(self.project.as_ref(), command, parameters);
        let options = CallOptions {
            write_deadline: self.write_deadline.as_ref(),
            priority: self.priority,
            signature_lifetime: None,
        };
        self.sender.send(command, effect, &parameters, options).await
    }

    fn parameters<C: Command>(&self, command: &C) -> Parameters {
        with_project(self.project.as_ref(), C::NAME, command.parameters())
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client")
            .field("endpoint", &self.sender.endpoint.as_str())
            .field("transport", &self.sender.transport)
            .finish_non_exhaustive()
    }
}
