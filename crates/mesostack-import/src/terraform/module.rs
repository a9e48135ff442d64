//! Reads a folder of Terraform's files with the local modules that it calls, and evaluates it without the cloud.

use std::path::{Path, PathBuf};

use hcl::{Expression, Map, Value};

use super::{
    data_sources::data_value,
    instances::{Instances, instances, seen},
    overrides,
    providers::{self, Provider},
    references::{made_id, resource_value},
    scope::Scope,
};
use crate::{
    error::Error,
    evaluation::{Record, Setting, insert_by_labels},
    expression::{Context, FAILED_LOCALS, TOO_MANY_STEPS, evaluate},
    files::Reader,
    paths::absolute,
    proposal::Proposal,
    syntax::{Block, Body, JsonText, Place, parse_hcl, parse_json},
    variables::variables,
};

/// Modules that call modules are followed to this depth.
const MAX_DEPTH: usize = 4;
/// Values can refer to others that are evaluated later. More steps than this are not followed.
const MAX_STEPS: usize = 8;

/// A folder of files.
pub(super) struct Module {
    pub(super) body: Body,
    folder: PathBuf,
    /// Calls of modules, with the module if it is in a local folder.
    calls: Vec<(Block, Option<Module>)>,
}

/// The instances of a called module: arguments, key and result of each.
type Called = Vec<(Map<String, Value>, Value, Evaluated)>;

/// The parts of a module and of the modules that it calls, with their values.
#[derive(Clone, Default)]
pub(super) struct Evaluated {
    pub(super) resources: Vec<Resource>,
    pub(super) providers: Vec<Record>,
    /// Variables of all modules, with the line that declares or sets them.
    pub(super) variables: Vec<Setting>,
    /// Calls of modules that could not be followed completely.
    pub(super) remarks: Vec<(Place, String)>,
    outputs: Map<String, Value>,
}

impl Evaluated {
    /// Returns the instances of all resources.
    pub(super) fn records(&self) -> impl Iterator<Item = &Record> {
        self.resources.iter().flat_map(|resource| &resource.instances)
    }

    /// Returns the instances of the resources of a kind, such as `cloudstack_network`.
    pub(super) fn records_of(&self, kind: &'static str) -> impl Iterator<Item = &Record> {
        self.records().filter(move |record| record.kind == kind)
    }

    fn has_remark(&self, text: &str) -> bool {
        self.remarks.iter().any(|(_, known)| known == text)
    }
}

/// A resource with its instances.
#[derive(Clone)]
pub(super) struct Resource {
    pub(super) kind: String,
    pub(super) name: String,
    pub(super) place: Place,
    pub(super) provider: Provider,
    pub(super) instances: Vec<Record>,
    /// Number of instances, also of those that are left out above, or the reason why it is not known.
    pub(super) count: Result<usize, String>,
}

impl Module {
    pub(super) fn load(reader: &mut Reader, folder: &Path, depth: usize) -> Result<Self, Error> {
        let mut body = Body::default();
        let mut changes = Body::default();
        for file in reader.folder(folder, |name| name.ends_with(".tf") || name.ends_with(".tf.json"))? {
            let is_json = file.short_name().ends_with(".json");
            let part =
                if is_json { with_labels(parse_json(&file, JsonText::Template)?) } else { parse_hcl(&file)? };
            if overrides::is_override(file.short_name()) {
                overrides::apply(&mut changes, part);
            } else {
                body.extend(part);
            }
        }
        overrides::apply(&mut body, changes);
        let mut calls = Vec::new();
        for call in body.blocks("module") {
            let source = call.body.value("source").map(|source| source.expression);
            let module = match source {
                Some(Expression::String(source)) if source.starts_with('.') && depth < MAX_DEPTH => {
                    Some(Self::load(reader, &folder.join(source), depth + 1)?)
                }
                _ => None,
            };
            calls.push((call.clone(), module));
        }
        Ok(Self { body, folder: folder.to_owned(), calls })
    }

    /// Evaluates everything that is known without the cloud. `given` are the values of variables.
    pub(super) fn evaluate(
        &self,
        given: &Map<String, Value>,
        scope: &Scope,
        proposal: &mut Proposal,
    ) -> Evaluated {
        scope.count_evaluation();
        let mut context = scope.new_context();
        let folder = absolute(".", &self.folder);
        let path = [("module", folder.as_str()), ("root", scope.root.as_str()), ("cwd", scope.root.as_str())];
        context.declare_var("path", Value::from_iter(path));
        context.declare_var("terraform", Value::from_iter([("workspace", scope.workspace.as_str())]));
        let values = variables(&self.body, given, &context, proposal);
        context.declare_var("var", Value::Object(values.clone()));

        let mut known = Map::new();
        let mut called = self.calls.iter().map(|_| Called::new()).collect::<Vec<_>>();
        for _ in 0..MAX_STEPS {
            let next = self.step(&mut context, &mut called, scope, proposal);
            if next == known {
                break;
            }
            for (name, value) in &next {
                context.declare_var(name, value.clone());
            }
            known = next;
        }
        let mut evaluated = self.result(&mut context, &values, scope);
        let own_providers = evaluated.providers.clone();
        for ((call, _), called) in self.calls.iter().zip(called) {
            for (_, _, mut inner) in called {
                providers::rename(call, &mut inner.resources);
                evaluated.resources.extend(inner.resources);
                evaluated.providers.extend(inner.providers);
                evaluated.variables.extend(inner.variables);
                evaluated.remarks.extend(inner.remarks);
            }
        }
        providers::find(&own_providers, &mut evaluated.resources);
        evaluated
    }

    /// Evaluates local values, names of resources and results of modules with what is known so far.
    fn step(
        &self,
        context: &mut Context,
        called: &mut [Called],
        scope: &Scope,
        proposal: &mut Proposal,
    ) -> Map<String, Value> {
        let mut known = Map::new();
        let locals = self.body.blocks("locals").flat_map(|block| block.body.values());
        let mut values = Map::new();
        let mut reasons = Map::new();
        for local in locals {
            match evaluate(&local.expression, context) {
                Ok(value) => drop(values.insert(local.name, value)),
                Err(reason) if reason == TOO_MANY_STEPS => {
                    proposal.remark(Some(&local.place), format!("{}: {TOO_MANY_STEPS}", local.name));
                }
                Err(reason) => drop(reasons.insert(local.name, reason.into())),
            }
        }
        known.insert(FAILED_LOCALS.to_owned(), Value::Object(reasons));
        known.insert("local".to_owned(), Value::Object(values));
        for block in self.body.blocks("resource") {
            insert_by_labels(&mut known, block, resource_value(block, context, scope));
        }
        let mut data = Map::new();
        for block in self.body.blocks("data") {
            if let Some(value) = data_value(block, context) {
                insert_by_labels(&mut data, block, value);
            }
        }
        if !data.is_empty() {
            known.insert("data".to_owned(), Value::Object(data));
        }
        let mut modules = Map::new();
        for ((call, module), called) in self.calls.iter().zip(called) {
            let Some(module) = module else { continue };
            *called = repeat(call, module, std::mem::take(called), context, scope, proposal);
            let results =
                called.iter().map(|(_, key, result)| (key.clone(), Value::Object(result.outputs.clone())));
            modules.insert(call.label(0).to_owned(), seen(call, results.collect()));
        }
        known.insert("module".to_owned(), Value::Object(modules));
        known
    }

    fn result(&self, context: &mut Context, values: &Map<String, Value>, scope: &Scope) -> Evaluated {
        let mut evaluated = Evaluated::default();
        for variable in self.body.blocks("variable") {
            let Some(value) = values.get(variable.label(0)) else { continue };
            let name = variable.label(0).to_owned();
            let place = variable.place.clone();
            evaluated.variables.push(Setting { name, value: Ok(value.clone()), place });
        }
        // Without the module itself, its arguments still say what the variables mean.
        for (call, _) in self.calls.iter().filter(|(_, module)| module.is_none()) {
            evaluated.variables.extend(call.body.attributes.iter().map(|value| Setting::of(value, context)));
        }
        for block in self.body.blocks("provider").filter(|provider| provider.label(0) == "cloudstack") {
            let record = Record::of("provider", &block.labels, &block.place, &block.body, context);
            evaluated.providers.push(record);
        }
        for block in self.body.blocks("output") {
            let value = block.body.value("value").and_then(|value| evaluate(&value.expression, context).ok());
            evaluated.outputs.extend(value.map(|value| (block.label(0).to_owned(), value)));
        }
        for block in self.body.blocks("resource") {
            let Instances { made: instances, count } = instances(block, context, |context, key| {
                let mut record =
                    Record::of(block.label(0), &block.labels, &block.place, &block.body, context);
                let name = "id".to_owned();
                let value = Ok(Value::from(made_id(block, &key, scope)));
                record.settings.push(Setting { name, value, place: block.place.clone() });
                record
            });
            let kind = block.label(0).to_owned();
            let name = block.label(1).to_owned();
            let place = block.place.clone();
            let provider = Provider::of(block);
            evaluated.resources.push(Resource { kind, name, place, provider, instances, count });
        }
        evaluated
    }
}

/// Evaluates each instance of a called module. Those whose arguments are the same as in `known` stay as they are.
fn repeat(
    call: &Block,
    module: &Module,
    mut known: Called,
    context: &mut Context,
    scope: &Scope,
    proposal: &mut Proposal,
) -> Called {
    let mut evaluate_with = |context: &mut Context, key: Value| {
        let arguments = call
            .body
            .values()
            .filter_map(|argument| Some((argument.name, evaluate(&argument.expression, context).ok()?)));
        let arguments = arguments.collect::<Map<_, _>>();
        let same = known.iter().position(|(earlier, one, _)| *earlier == arguments && *one == key);
        if let Some(same) = same {
            return known.swap_remove(same);
        }
        if scope.is_exhausted() {
            let text = format!("module \"{}\": not read, because there are too many modules", call.label(0));
            let remarks = vec![(call.place.clone(), text)];
            return (arguments, key, Evaluated { remarks, ..Evaluated::default() });
        }
        let result = module.evaluate(&arguments, &scope.inside(call, &key), proposal);
        (arguments, key, result)
    };
    let Instances { made: mut called, count } = instances(call, context, &mut evaluate_with);
    match count {
        // The resources of a module that is switched off still say what there is none of.
        Ok(0) => {
            let (arguments, key, mut result) = evaluate_with(context, Value::Null);
            for resource in &mut result.resources {
                resource.instances.clear();
                resource.count = Ok(0);
            }
            result.outputs.clear();
            called.push((arguments, key, result));
        }
        Ok(_) => {}
        Err(reason) => {
            let text = format!("module \"{}\": {reason}; its machines are counted once", call.label(0));
            if let Some((_, _, result)) =
                called.first_mut().filter(|(_, _, result)| !result.has_remark(&text))
            {
                result.remarks.push((call.place.clone(), text));
            }
        }
    }
    called
}

/// Turns the nested objects of JSON into blocks with labels.
fn with_labels(body: Body) -> Body {
    body.lift_labels(|kind| match kind {
        "resource" | "data" => 2,
        "variable" | "module" | "provider" | "output" => 1,
        _ => 0,
    })
}
