//! Policies of load balancer rules. Stickiness policies keep a client on one machine. Health check policies are
//! refused, because virtual routers do not support them.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, merge_objects};
use super::load_balancer_rule::{change_rule, network_of};
use super::response_fields::ResponseFields;
use super::{AcceptedJob, Call, Command, CommonParameters, Entity, JobKind, Listing, Parameter};
use crate::driver::CookieName;
use crate::error::ApiError;
use crate::model::{LoadBalancerRule, Model, StickinessPolicy};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "createLBStickinessPolicy",
        "Creates a stickiness policy, which keeps each client on one machine",
        JobKind::new("user.loadbalancer.CreateLBStickinessPolicyCmd"),
        &[
            Parameter::id("lbruleid", Entity::LoadBalancerRule).required(),
            Parameter::text("methodname").required().with_description("LbCookie, AppCookie or SourceBased"),
            Parameter::text("name").required(),
            Parameter::text("description"),
            Parameter::map("param"),
            Parameter::boolean("fordisplay"),
        ],
        create,
    )
    .with_response(&STICKINESS),
    Command::list(
        "listLBStickinessPolicies",
        "Lists the stickiness policies of a load balancer rule",
        &[
            Parameter::id("lbruleid", Entity::LoadBalancerRule),
            Parameter::id("id", Entity::StickinessPolicy),
            Parameter::boolean("fordisplay"),
        ],
        list,
    )
    .with_response(&STICKINESS)
    .with_common_parameters(CommonParameters::Paged),
    Command::job(
        "updateLBStickinessPolicy",
        "Changes whether a stickiness policy is shown",
        JobKind::new("user.loadbalancer.UpdateLBStickinessPolicyCmd"),
        &[Parameter::id("id", Entity::StickinessPolicy).required(), Parameter::boolean("fordisplay")],
        update,
    )
    .with_response(&STICKINESS),
    Command::job(
        "deleteLBStickinessPolicy",
        "Deletes a stickiness policy",
        JobKind::new("user.loadbalancer.DeleteLBStickinessPolicyCmd"),
        &[Parameter::id("id", Entity::StickinessPolicy).required()],
        delete,
    ),
    Command::job(
        "createLBHealthCheckPolicy",
        "Not supported: virtual routers have their own health checks",
        JobKind::new("user.loadbalancer.CreateLBHealthCheckPolicyCmd"),
        &[
            Parameter::id("lbruleid", Entity::LoadBalancerRule).required(),
            Parameter::text("description"),
            Parameter::text("pingpath"),
            Parameter::integer("intervaltime"),
            Parameter::integer("responsetimeout"),
            Parameter::integer("healthythreshold"),
            Parameter::integer("unhealthythreshold"),
            Parameter::boolean("fordisplay"),
        ],
        refuse_health_check,
    )
    .with_response(&HEALTH_CHECKS),
    Command::list(
        "listLBHealthCheckPolicies",
        "Lists health check policies; this zone has none",
        &[
            Parameter::id("lbruleid", Entity::LoadBalancerRule),
            Parameter::id("id", Entity::Nothing),
            Parameter::boolean("fordisplay"),
        ],
        list_health_checks,
    )
    .with_response(&HEALTH_CHECKS)
    .with_common_parameters(CommonParameters::Paged),
    Command::job(
        "updateLBHealthCheckPolicy",
        "Changes whether a health check policy is shown; this zone has none",
        JobKind::new("user.loadbalancer.UpdateLBHealthCheckPolicyCmd"),
        &[Parameter::id("id", Entity::Nothing).required(), Parameter::boolean("fordisplay")],
        no_health_check,
    )
    .with_response(&HEALTH_CHECKS),
    Command::job(
        "deleteLBHealthCheckPolicy",
        "Deletes a health check policy; this zone has none",
        JobKind::new("user.loadbalancer.DeleteLBHealthCheckPolicyCmd"),
        &[Parameter::id("id", Entity::Nothing).required()],
        no_health_check,
    ),
];

const RULE_FIELDS: &[&str] = &["lbruleid", "account", "domainid", "domain"];

const STICKINESS: ResponseFields =
    ResponseFields::of(&[RULE_FIELDS, &["stickinesspolicy"]]).with_nested(&[("stickinesspolicy", &POLICY)]);

const POLICY: ResponseFields =
    ResponseFields::of(&[&["id", "name", "methodname", "description", "params:map", "fordisplay"]]);

const HEALTH_CHECKS: ResponseFields = ResponseFields::of(&[RULE_FIELDS, &["healthcheckpolicy"]]);

const METHODS: [&str; 3] = ["LbCookie", "AppCookie", "SourceBased"];

/// Finds the load balancer rule with this policy.
pub(super) fn rule_of(model: &Model, policy: Uuid) -> Option<&LoadBalancerRule> {
    model.load_balancer_rules.iter().find(|rule| rule.stickiness.iter().any(|known| known.id == policy))
}

fn not_found() -> ApiError {
    ApiError::invalid("Unable to find the stickiness policy")
}

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let rule = arguments.required_id("lbruleid")?;
    let network = network_of(call, rule)?;
    let method = arguments.required_text("methodname")?;
    let number = call.model.load_balancer_rules.get(rule).map_or(0, |rule| rule.number);
    let method = METHODS.into_iter().find(|known| known.eq_ignore_ascii_case(method));
    let method = method.ok_or_else(|| {
        ApiError::invalid(format!("Failed to match Stickiness method name for LB rule:{number}"))
    })?;
    let field = |map: &BTreeMap<String, String>, name: &str| map.get(name).cloned();
    let pairs = arguments.map("param").iter();
    let parameters: BTreeMap<String, String> = pairs
        .filter_map(|map| Some((field(map, "name")?, field(map, "value").unwrap_or_default())))
        .collect();
    let id = call.model.next_id();
    let policy = StickinessPolicy {
        id,
        name: arguments.required_text("name")?.to_owned(),
        description: arguments.text("description").map(str::to_owned),
        method: method.to_owned(),
        parameters,
    };
    if policy.cookie().is_some_and(|name| name.parse::<CookieName>().is_err()) {
        return Err(ApiError::invalid(
            "Failed to validate the cookie's name: use letters, digits, '-', '_' and '.'",
        ));
    }
    Ok(AcceptedJob::creating_without_kind(id, OperationQueue::Network(network), move |job| async move {
        change_rule(&job, rule, network, "Failed to apply the stickiness policy", |model| {
            let rule = model.load_balancer_rules.edit(rule);
            // A router supports one stickiness policy per rule, so the new policy replaces the old one.
            rule.ok_or_else(not_found)?.stickiness = vec![policy];
            Ok(())
        })
        .await?;
        job.stickiness_answer(rule)
    }))
}

impl super::JobContext {
    fn stickiness_answer(&self, rule: Uuid) -> Result<Value, ApiError> {
        self.render("stickinesspolicies", |model| model.load_balancer_rules.get(rule), stickiness_view)
            .ok_or_else(not_found)
    }
}

/// Finds the rule by `lbruleid`, or by the `id` of a policy.
fn rule_of_list<'a>(call: &'a Call<'_>) -> Result<Option<&'a LoadBalancerRule>, ApiError> {
    let rule = match (call.arguments.id("lbruleid"), call.arguments.id("id")) {
        (None, None) => {
            return Err(ApiError::invalid(
                "load balancer rule ID and stickiness policy ID can't be both null",
            ));
        }
        (Some(rule), _) => call.model.load_balancer_rules.get(rule),
        (None, Some(policy)) => rule_of(call.model, policy),
    };
    Ok(rule.filter(|rule| call.may_use(rule.account)))
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let found = rule_of_list(call)?.filter(|_| call.arguments.boolean("fordisplay") != Some(false));
    Listing::of("stickinesspolicies", call.arguments, found, |rule| stickiness_view(call.view(), rule))
}

fn list_health_checks(call: &Call<'_>) -> Result<Listing, ApiError> {
    let found = rule_of_list(call)?.filter(|_| call.arguments.boolean("fordisplay") != Some(false));
    Listing::of("healthcheckpolicies", call.arguments, found, |rule| {
        merge_objects([rule_fields(call.view(), rule), json!({ "healthcheckpolicy": [] })])
    })
}

fn refuse_health_check(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("lbruleid")?;
    let rule = call.model.load_balancer_rules.get(id).ok_or_else(not_found)?;
    Err(ApiError::malformed(format!(
        "Failed to create HealthCheck policy: Validation Failed (HealthCheck Policy is not supported by LB Provider for the LB \
         rule:LoadBalancer {{\"name\":\"{}\",\"id\":{},\"purpose\":\"LoadBalancing\",\"state\":\"{}\",\"uuid\":\"{id}\"}})",
        rule.name,
        rule.number,
        rule.state_name()
    )))
}

// No health check policy exists, so parameter checks already refuse every `id`.
fn no_health_check(_: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    Err(ApiError::invalid(
        "This zone has no health check policies: virtual routers have their own health checks",
    ))
}

fn update(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let rule = rule_of(call.model, id).ok_or_else(not_found)?.id;
    Ok(AcceptedJob::new(Some(("None", None)), OperationQueue::Unqueued, move |job| async move {
        job.stickiness_answer(rule)
    }))
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let (rule, network) =
        rule_of(call.model, id).map(|rule| (rule.id, rule.network)).ok_or_else(not_found)?;
    Ok(AcceptedJob::new(Some(("None", None)), OperationQueue::Network(network), move |job| async move {
        change_rule(&job, rule, network, "Failed to delete the stickiness policy", |model| {
            let rule = model.load_balancer_rules.edit(rule).ok_or_else(not_found)?;
            rule.stickiness.retain(|policy| policy.id != id);
            Ok(())
        })
        .await?;
        Ok(json!({ "success": true }))
    }))
}

/// Fields of the rule in responses about policies. The server returns fewer than elsewhere.
fn rule_fields(view: View<'_>, rule: &LoadBalancerRule) -> Value {
    let mut owner = view.ownership(rule.account);
    if let Some(owner) = owner.as_object_mut() {
        owner.retain(|name, _| RULE_FIELDS.contains(&name.as_str()));
    }
    merge_objects([json!({ "lbruleid": rule.id }), owner])
}

fn stickiness_view(view: View<'_>, rule: &LoadBalancerRule) -> Value {
    let policies: Vec<Value> = rule
        .stickiness
        .iter()
        .map(|policy| {
            merge_objects([json!({
                "id": policy.id,
                "name": policy.name,
                "methodname": policy.method,
                "description": policy.description,
                "params": policy.parameters,
                "fordisplay": view.root_admin.then_some(true),
            })])
        })
        .collect();
    merge_objects([rule_fields(view, rule), json!({ "stickinesspolicy": policies })])
}
