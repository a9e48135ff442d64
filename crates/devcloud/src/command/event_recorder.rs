//! Events of one call, from its acceptance to its end.

use jiff::Timestamp;
use uuid::Uuid;

use super::event_types::EventType;
use super::{Caller, Command};
use crate::model::{Event, Model, ResourceInfo};

/// Creates the events of one call. The `Scheduled` event belongs to the owner of the resource, the others to the caller
/// or the project.
#[derive(Clone, Debug)]
pub(crate) struct EventRecorder {
    event_type: EventType,
    account: Uuid,
    user: Uuid,
    kind: Option<String>,
    id: Option<Uuid>,
    known: ResourceInfo,
    parent: Option<Uuid>,
}

impl EventRecorder {
    /// Creates a recorder for a call on this resource. Returns `None` if the command has no events.
    pub(crate) fn new(
        model: &Model,
        event_type: &EventType,
        caller: &Caller,
        kind: Option<&str>,
        id: Option<Uuid>,
    ) -> Option<Self> {
        if event_type.kind.is_empty() {
            return None;
        }
        let known = kind.zip(id).and_then(|(kind, id)| model.resource_info(kind, id)).unwrap_or_default();
        let owner = known.owner.and_then(|owner| model.accounts.get(owner));
        let project = owner.filter(|owner| owner.project.is_some()).map(|owner| owner.id);
        let account = project.unwrap_or(caller.account);
        let kind = kind.map(str::to_owned);
        Some(Self { event_type: *event_type, account, user: caller.user, kind, id, known, parent: None })
    }

    /// Records the result of a synchronous command.
    pub(crate) fn record_synchronous(
        model: &mut Model,
        now: Timestamp,
        command: &Command,
        caller: &Caller,
        about: Option<Uuid>,
        well: bool,
    ) {
        let history = command
            .event_type
            .and_then(|event_type| Self::new(model, event_type, caller, event_type.resource_kind, about));
        if let Some(history) = history {
            history.ended(model, now, well);
        }
    }

    /// Records that a job was accepted, and that its resource was created.
    pub(crate) fn accepted(&mut self, model: &mut Model, now: Timestamp, made: bool) {
        if let Some(text) = self.event_type.created(self.id).filter(|_| made) {
            self.parent = Some(self.record(model, now, "Created", text, false));
        }
        let owner = self.known.owner.unwrap_or(self.account);
        let scheduled_for = Self { account: owner, ..self.clone() };
        let scheduled =
            scheduled_for.record(model, now, "Scheduled", self.event_type.scheduled(self.id), false);
        self.parent = self.parent.or(Some(scheduled));
    }

    /// Returns whether the command has a `Started` event.
    pub(crate) fn reports_start(&self) -> bool {
        self.event_type.reports_start
    }

    /// Records that the job has started.
    pub(crate) fn started(&self, model: &mut Model, now: Timestamp) {
        self.record(model, now, "Started", self.event_type.started(self.id), false);
    }

    /// Records the end of the job.
    pub(crate) fn ended(&self, model: &mut Model, now: Timestamp, well: bool) {
        self.record(model, now, "Completed", self.event_type.ended(self.id, well), !well);
    }

    /// Records the creation of a root volume by a deployment.
    pub(crate) fn record_root_volume(
        model: &mut Model,
        now: Timestamp,
        caller: &Caller,
        volume: Uuid,
        machine: Uuid,
    ) {
        // The missing space is in CloudStack's text too.
        let text = format!(
            "Successfully created entity for creating ROOT volume. Volume Type: ROOTVolume Id: {volume} Vm Id: {machine}"
        );
        let event_type = EventType::of("createVolume");
        if let Some(history) = Self::new(model, event_type, caller, Some("Volume"), Some(volume)) {
            history.record(model, now, "Created", text, false);
        }
    }

    /// Records a login or a logout.
    pub(crate) fn record_session(
        model: &mut Model,
        now: Timestamp,
        caller: &Caller,
        kind: &'static str,
        text: String,
    ) {
        let event_type = &EventType::session(kind);
        let user = Some(caller.user);
        if let Some(history) = Self::new(model, event_type, caller, Some("User"), user) {
            history.record(model, now, "Completed", text, false);
        }
    }

    fn record(
        &self,
        model: &mut Model,
        now: Timestamp,
        state: &'static str,
        description: String,
        error: bool,
    ) -> Uuid {
        let id = model.next_id();
        let event = Event {
            number: model.next_number(),
            id,
            account: self.account,
            user: Some(self.user),
            archived: false,
            kind: self.event_type.kind.to_owned(),
            error,
            description,
            state: state.to_owned(),
            created: now,
            resource_kind: self.kind.clone(),
            resource: self.id,
            resource_name: self.known.name.clone(),
            parent: self.parent,
        };
        model.record(event);
        id
    }
}
